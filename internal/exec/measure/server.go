package measure

import (
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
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
	CommandLog stats.CommandLog
	History    history.History
	Traces     trace.Set

	included atomic.Pointer[[]*Recorder]
	auditor  atomic.Pointer[auditor]
	slots    atomic.Pointer[[hashslot.Slots]SlotUse] // nil until it is needed

	hotKeySession atomic.Pointer[hotkeys.Session]
}

// Include makes r count toward all sums. Only one goroutine at a time may call it.
func (m *Server) Include(r *Recorder) {
	all := append(m.recorders(), r)
	m.included.Store(&all)
}

func (m *Server) recorders() []*Recorder {
	if all := m.included.Load(); all != nil {
		return *all
	}
	return nil
}
