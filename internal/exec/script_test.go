package exec

import (
	"bytes"
	"fmt"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// eval runs body as the script of an EVAL.
func (r *workerRig) eval(s *session.Session, body func(sc *Script)) {
	r.Handlers["eval"] = func(c *command.Ctx) error {
		sc := BeginScript(c, s)
		defer sc.End()
		body(sc)
		return nil
	}
	r.Run(s, "eval body 0")
}

// callInScript returns the reply to a command line, or why it was refused.
func callInScript(sc *Script, line string) string {
	answer, err := sc.Call(bytes.Fields([]byte(line)))
	if err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(answer))
}

func TestEffectsReplaceTheScript(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.eval(s, func(sc *Script) {
		callInScript(sc, "incr a")
		s.DB = 1
		exectest.Equal(t, "in another database", callInScript(sc, "incr a"), ":1")
		sc.Propagate(false, false)
		callInScript(sc, "incr hidden")
	})
	exectest.Equal(t, "feed", r.Fed(), "MULTI, SELECT 0, incr a, SELECT 1, incr a, SELECT 0, EXEC")
	exectest.Equal(t, "database afterwards", s.DB, 0)
}

func TestRefusals(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	s.SetUser(r.User("default", "-decr"))
	r.eval(s, func(sc *Script) {
		sc.ReadOnly = true
		for line, want := range map[string]string{
			"nope": "Unknown command", "get": "Wrong number", "multi": "not allowed from script",
			"decr a": "ACL failure", "incr a": "read-only scripts",
		} {
			exectest.Contains(t, line, callInScript(sc, line), want)
		}
		exectest.Equal(t, "wrote", sc.Wrote(), false)
	})
	exectest.Equal(t, "errors", fmt.Sprint(r.w.engine.Stats.Totals().Errors), "map[ERR:4 NOPERM:1]")
}

func TestMemoryStopsOnlyTheFirstWrite(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.State.Set(state.MemoryLimit, true)
	r.w.engine.Evictor = fullMemory{}
	spec, argv := r.Parse("eval body 0")
	testkit.NoError(t, r.w.admission.Admit(s, spec, argv, nil))
	r.eval(s, func(sc *Script) {
		exectest.Contains(t, "first write", callInScript(sc, "incr a"), "OOM")
		callInScript(sc, "lpop l")
		exectest.Equal(t, "later write", callInScript(sc, "incr a"), ":1")
	})
}

func TestSlowScriptYieldsAndCanBeKilled(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.eval(s, func(sc *Script) {
		announcements := 0
		sc.DetachIdle(func() { announcements++ })
		exectest.Equal(t, "detached", r.Tx.Locks.Detached(), true)
		exectest.Equal(t, "its own command", callInScript(sc, "get a"), "$-1")
		sc.DetachIdle(func() { announcements++ })
		exectest.Equal(t, "announcements", announcements, 1)
		exectest.Equal(t, "killed", sc.Kill(), true)
		exectest.Contains(t, "after Kill", callInScript(sc, "get a"), "killed")
	})
	r.eval(s, func(sc *Script) {
		callInScript(sc, "incr a")
		exectest.Equal(t, "killed after a write", sc.Kill() || sc.Killed(), false)
	})
}

func TestHalfAScriptStaysOutOfTheFeed(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.eval(s, func(sc *Script) {
		exectest.Equal(t, "write", callInScript(sc, "incr a"), ":1")
		r.State.EndScripts()
	})
	exectest.Equal(t, "feed", r.Fed(), "")
}

type fullMemory struct{ Evictor }

func (fullMemory) Evict(*command.Ctx, *keyspace.Evictor, int64, bool) (bool, *command.Wait) {
	return false, nil
}
