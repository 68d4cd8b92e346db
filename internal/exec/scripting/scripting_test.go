package scripting_test

import (
	"bytes"
	"fmt"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/scripting"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/telemetry/stats"
	"sigrun/internal/testkit"
)

type rig struct {
	*exectest.Rig
	host scripting.Host
}

func newRig(t *testing.T) *rig {
	r := &rig{Rig: exectest.New(t)}
	r.host = scripting.Host{Turn: &r.Turn, Runner: &r.Runner, Frame: r.NewFrame(new(resp.Writer), command.FromScript),
		Admission: &r.Admission, Messages: &r.Messages, Table: r.Table, Config: r.Config, State: r.State,
		Knobs: new(stats.Knobs)}
	return r
}

// eval runs body as the script of an EVAL.
func (r *rig) eval(s *session.Session, body func(sc *scripting.Script)) {
	r.Handlers["eval"] = func(c *command.Ctx) error {
		sc := r.host.Begin(c, s)
		defer sc.End()
		body(sc)
		return nil
	}
	r.Run(s, "eval body 0")
}

// do returns the reply to a command line, or why it was refused.
func do(sc *scripting.Script, line string) string {
	answer, err := sc.Call(bytes.Fields([]byte(line)))
	if err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(answer))
}

func TestEffectsReplaceTheScript(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.eval(s, func(sc *scripting.Script) {
		do(sc, "incr a")
		s.DB = 1
		exectest.Equal(t, "in another database", do(sc, "incr a"), ":1")
		sc.Propagate(false, false)
		do(sc, "incr hidden")
	})
	exectest.Equal(t, "feed", r.Fed(), "MULTI, SELECT 0, incr a, SELECT 1, incr a, SELECT 0, EXEC")
	exectest.Equal(t, "database afterwards", s.DB, 0)
}

func TestRefusals(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	s.SetUser(r.User("default", "-decr"))
	r.eval(s, func(sc *scripting.Script) {
		sc.ReadOnly = true
		for line, want := range map[string]string{
			"nope": "Unknown command", "get": "Wrong number", "multi": "not allowed from script",
			"decr a": "ACL failure", "incr a": "read-only scripts",
		} {
			exectest.Contains(t, line, do(sc, line), want)
		}
		exectest.Equal(t, "wrote", sc.Wrote(), false)
	})
	exectest.Equal(t, "errors", fmt.Sprint(r.Measured.Totals().Errors), "map[ERR:4 NOPERM:1]")
}

func TestMemoryStopsOnlyTheFirstWrite(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.State.Set(state.MemoryLimit, true)
	r.Admission.MakeRoom = func() (bool, *command.Wait) { return false, nil }
	spec, argv := r.Parse("eval body 0")
	testkit.NoError(t, r.Admission.Admit(s, spec, argv, nil))
	r.eval(s, func(sc *scripting.Script) {
		exectest.Contains(t, "first write", do(sc, "incr a"), "OOM")
		do(sc, "lpop l")
		exectest.Equal(t, "later write", do(sc, "incr a"), ":1")
	})
}

func TestSlowScriptYieldsAndCanBeKilled(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.eval(s, func(sc *scripting.Script) {
		announcements := 0
		sc.DetachIdle(func() { announcements++ })
		exectest.Equal(t, "has stepped aside", r.Tx.Locks.Detached(), true)
		exectest.Equal(t, "its own command", do(sc, "get a"), "$-1")
		sc.DetachIdle(func() { announcements++ })
		exectest.Equal(t, "announcements", announcements, 1)
		exectest.Equal(t, "killed", sc.Kill(), true)
		exectest.Contains(t, "after Kill", do(sc, "get a"), "killed")
	})
	r.eval(s, func(sc *scripting.Script) {
		do(sc, "incr a")
		exectest.Equal(t, "killed after a write", sc.Kill() || sc.Killed(), false)
	})
}

func TestHalfAScriptStaysOutOfTheFeed(t *testing.T) {
	r := newRig(t)
	s := r.Connect()
	r.eval(s, func(sc *scripting.Script) {
		exectest.Equal(t, "write", do(sc, "incr a"), ":1")
		r.State.EndScripts()
	})
	exectest.Equal(t, "feed", r.Fed(), "")
}
