package measure

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/quota"
	"sigrun/internal/exec/session"
	"sigrun/internal/telemetry/hotkeys"
)

// timer times the commands of a window.
//
// Reading the clock costs a tenth of a quick command. So only commands that may take long
// are timed one by one. For the others, one window in sampledWindows is timed as a whole,
// and its quick commands share that time.
type timer struct {
	windows    uint32
	began      clock.Mono    // 0 unless this window is timed
	timedTotal time.Duration // total time of the window's individually timed commands
	quick      []quickCall   // the untimed commands in a sampled window
	timeAll    bool          // the slow log, the slots' statistics, HOTKEYS or TRACE need the time of each command
}

// quickCall is a command that gets a share of its window's time.
type quickCall struct {
	id   int         // Spec.ID
	lane *quota.Lane // nil without an account
}

// sampledWindows is the sampling interval: one window in this many is timed.
const sampledWindows = 16

// quickMicros is an upper bound on the duration of a quick command, in microseconds. A slow log threshold below it
// requires timing every command.
const quickMicros = 1000

// BeginWindow is called before the requests of a window run.
func (r *Recorder) BeginWindow(w Window) {
	r.hotKeys.untilSample--
	if r.hotKeys.untilSample <= 0 {
		r.sampleKey(w)
	}
	t := &r.timer
	t.windows++
	if t.windows%sampledWindows == 0 {
		t.began = r.server.Clock.Mono()
	}
	limit := r.config.Int(config.CommandLogExecutionSlowerThan)
	logsQuick := limit >= 0 && limit < quickMicros
	r.hotKeys.session = r.server.hotKeySession.Load()
	t.timedTotal = 0
	t.timeAll = logsQuick || r.slots != nil || r.hotKeys.session.Running()
	r.WatchTraces()
}

// EndWindow is called after the requests of a window have run. If the window was sampled, it divides the time evenly
// among the commands that were not timed individually.
func (r *Recorder) EndWindow() {
	t := &r.timer
	if n := len(t.quick); n > 0 {
		each := uint64(max(r.server.Clock.Mono().Sub(t.began)-t.timedTotal, 0)) / uint64(n)
		for _, call := range t.quick {
			id := call.id
			if call.lane != nil {
				call.lane.Work.Nanos += sampledWindows * each
			}
			r.Commands[id].Nanos += sampledWindows * each
			r.nanos += sampledWindows * each
			r.latencies.record(id, each)
			r.activity.of(id).durations.Record(each, sampledWindows)
		}
	}
	t.began, t.quick = 0, t.quick[:0]
}

// MayBeSlow reports whether a command line needs its own timing.
func (r *Recorder) MayBeSlow(spec *command.Spec, argc int) bool {
	return !spec.Brief(argc) || r.timer.timeAll
}

// Start is called before a request of s runs. It returns the monotonic time
// if the request is timed on its own, or else 0.
func (r *Recorder) Start(s *session.Session, spec *command.Spec, argc int) (began clock.Mono) {
	if r.MayBeSlow(spec, argc) || r.latencies.needsFirst[spec.ID()] {
		return r.server.Clock.Mono()
	}
	if t := &r.timer; t.began != 0 {
		t.quick = append(t.quick, quickCall{spec.ID(), s.Account.Lane})
	}
	return 0
}

// longCall is the duration from which a command's time is always attributed to its keys in the hot key statistics.
const longCall = 100 * time.Microsecond

// Since returns the time since began, a result of Start. It returns 0 for 0.
func (r *Recorder) Since(began clock.Mono) time.Duration {
	if began == 0 {
		return 0
	}
	return r.server.Clock.Mono().Sub(began)
}

// Finished records the duration of a client's command like Took, and charges it to its user and its keys.
func (r *Recorder) Finished(c *command.Ctx, s *session.Session, elapsed time.Duration) {
	r.Took(c, s, elapsed)
	if lane := s.Account.Lane; lane != nil {
		lane.Work.Nanos += uint64(elapsed)
	}
	r.chargeSession(c, hotkeys.CPU, int64(elapsed))
	if elapsed >= longCall {
		r.chargeKeys(c, s, elapsed)
	}
}
