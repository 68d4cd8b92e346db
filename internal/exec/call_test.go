package exec

import (
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/telemetry/stats"
)

func TestRunRepliesAndCounts(t *testing.T) {
	for _, c := range []struct {
		name    string
		handler command.Handler
		answer  string
		counts  stats.Command
		errors  uint64
	}{
		{"success", func(c *command.Ctx) error { c.W.OK(); return nil }, "+OK", stats.Command{Calls: 1}, 0},
		{
			"error", func(*command.Ctx) error { return command.ReplyError("ERR no") }, "-ERR no",
			stats.Command{Calls: 1, Failed: 1}, 1,
		},
		{
			"silent error", func(*command.Ctx) error { return command.ErrNoReply }, "",
			stats.Command{Calls: 1, Failed: 1}, 0,
		},
		{
			"blocked", func(*command.Ctx) error { return &command.Wait{Reason: command.ForKeys} }, "",
			stats.Command{}, 0,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newWorkerRig(t)
			s := r.Connect()
			r.Handlers["ping"] = c.handler
			r.Run(s, "ping")
			exectest.Equal(t, "reply", r.Received(s), c.answer)
			exectest.Equal(t, "counts", r.Counts("ping"), c.counts)
			exectest.Equal(t, "errors", r.w.stats.Errors.Total, c.errors)
		})
	}
}

func TestOnlyReadsOfTrackingSessionsAreRemembered(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.Run(s, "get before")
	r.w.messages.tracker.enable(s, 0, nil, nil)
	r.Run(s, "get after")
	exectest.Equal(t, "tracked keys", r.Sessions.Tracking.Keys(), 1)
}

func TestFrameLetsGoOfTheRequest(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	c := r.Load(s, "mset a 1 b 2")
	exectest.Equal(t, "keys", len(c.Keys), 2)
	c.Outcome.Effects.Space = r.Tx.Keyspace().Space()
	r.w.frame.trim()
	exectest.Equal(t, "views of the input", len(c.Argv)+len(c.Keys), 0)
	exectest.Equal(t, "has its space", c.Outcome.Effects.Space != nil, true)
}
