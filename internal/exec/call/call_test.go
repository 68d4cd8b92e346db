package call_test

import (
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/tracking"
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
			r := exectest.New(t)
			s := r.Connect()
			r.Handlers["ping"] = c.handler
			r.Run(s, "ping")
			exectest.Equal(t, "reply", r.Received(s), c.answer)
			exectest.Equal(t, "counts", r.Counts("ping"), c.counts)
			exectest.Equal(t, "errors", r.Stats.Errors.Total, c.errors)
		})
	}
}

// observer writes into the reply, which then shows the order of the calls.
type observer struct{}

func (observer) BeforeHandler(c *command.Ctx, _ *session.Session) { c.W.Raw("before ") }
func (observer) AfterHandler(c *command.Ctx, _ *session.Session)  { c.W.Raw("after ") }

func TestObserverSeesOnlyTrackingSessions(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	r.Runner.Observer = observer{}
	r.Run(s, "incr n")
	s.Push.Tracker = new(tracking.Client)
	r.Run(s, "incr n")
	exectest.Equal(t, "calls", r.Received(s), ":1 before :2 after")
}

func TestFrameLetsGoOfTheRequest(t *testing.T) {
	r := exectest.New(t)
	s := r.Connect()
	c := r.Load(s, "mset a 1 b 2")
	exectest.Equal(t, "keys", len(c.Keys), 2)
	c.Outcome.Effects.Space = r.Tx.Keyspace().Space()
	r.Frame.Trim()
	exectest.Equal(t, "views of the input", len(c.Argv)+len(c.Keys), 0)
	exectest.Equal(t, "has its space", c.Outcome.Effects.Space != nil, true)
}
