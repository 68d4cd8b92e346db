package measure

import (
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/ds/cowlist"
	"sigrun/internal/memory"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/hotkeys"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/telemetry/trace"
)

// Server is the measurements of all workers.
type Server struct {
	Config     *config.Store
	Clock      clock.Clock
	Table      *command.Table
	Delays     *stats.LatencyMonitor
	Limiter    *memory.Limiter
	CommandLog stats.CommandLog
	History    history.History
	Traces     trace.Set
	Stops      stats.Stops

	recorders cowlist.List[*Recorder]
	auditor   atomic.Pointer[auditor]
	slots     atomic.Pointer[[hashslot.Slots]SlotUse] // nil until it is needed

	hotKeySession atomic.Pointer[hotkeys.Session]
}

// Include makes r count toward all sums.
func (m *Server) Include(r *Recorder) { m.recorders.Add(r) }
