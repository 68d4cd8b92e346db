package measure

import (
	"strings"
	"time"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/telemetry/trace"
)

// tracing feeds the traces of TRACE START. While one runs, every command is timed on its own.
type tracing struct {
	traces  []*trace.Trace // the traces that were running when the window began
	elapsed time.Duration  // duration of the most recently timed command
}

// traceLimits says how much of a command line a trace keeps.
var traceLimits = stats.LogLimits{Args: 16, Bytes: 128}

var originNames = map[command.Origin]string{command.FromScript: "script", command.FromTransaction: "transaction"}

// WatchTraces makes r feed the traces that run now, from the next command on.
func (r *Recorder) WatchTraces() {
	r.tracing.traces = r.server.Traces.Running()
	r.timer.timeAll = r.timer.timeAll || r.tracing.traces != nil
}

// Trace offers a finished command of s to the running traces. Call it after Took, which supplies the duration.
func (r *Recorder) Trace(c *command.Ctx, s *session.Session, replyBytes int) {
	if r.tracing.traces != nil {
		r.trace(c, s, replyBytes)
	}
}

func (r *Recorder) trace(c *command.Ctx, s *session.Session, replyBytes int) {
	if c.Spec.Is(command.Admin) { // as for MONITOR: its arguments may be secrets that no handler has marked
		return
	}
	elapsed := r.tracing.elapsed
	if c.Outcome.Unfinished() { // a blocked command is timed when its wait ends
		elapsed = 0
	}
	user := s.User().Name()
	describe := func() trace.Entry {
		return trace.Entry{
			Time: r.server.Clock.Wall(), Duration: elapsed, ReplyBytes: replyBytes, DB: s.DB,
			Addr: s.Addr(), Name: strings.Clone(s.Name[:min(len(s.Name), traceLimits.Bytes)]), User: user,
			Within: originNames[c.Origin], Args: traceLimits.Cut(c.Outcome.Secrets.Redact(c.Argv)),
		}
	}
	for _, t := range r.tracing.traces {
		sampled := t.Running() && r.tx.Rand().Uint64n(t.Sample) == 0
		if sampled && t.SelectsCommand(c.Spec.Name, c.Keys, elapsed) && t.SelectsClient(user, s.Name, s.Addr) {
			t.Add(describe)
		}
	}
}
