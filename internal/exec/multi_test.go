package exec

import (
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// do queues or runs each line, and returns the replies.
func (r *workerRig) do(s *session.Session, lines ...string) string {
	for _, line := range lines {
		switch c := r.Load(s, line); {
		case s.Queues(c.Spec):
			enqueue(c, s)
		case len(c.Keys) > 0:
			r.Run(s, line)
		case isExec(c.Spec) && s.Is(session.InMulti) && !r.w.multi.lock(c, s).Exists() && r.Tx.Locks.Held():
			r.w.runCommand(&r.w.frame)
			r.w.effects.commit(c, s)
			r.Tx.Unlock()
		default:
			r.w.runCommand(&r.w.frame)
		}
	}
	return r.Received(s)
}

func TestExecGoesOnAfterErrorsAndNeverBlocks(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.do(s, "multi", "incr a", "set a v bad", "blpop l 0", "incr b")
	exectest.Equal(t, "EXEC", r.do(s, "exec"), "*4 :1 -ERR syntax error *-1 :1")
	exectest.Equal(t, "feed", r.Fed(), "MULTI, SELECT 0, incr a, incr b, EXEC")
	exectest.Equal(t, "second EXEC", r.do(s, "exec"), "-ERR EXEC without MULTI")
}

// kindLinked is a type of value that links to other keys. No module is a part of this test, so any of their kinds is
// free.
const kindLinked = value.KindSeries

func init() {
	value.RegisterModule(&value.Class{LinksKeys: true, Free: func(value.Object) {}}, kindLinked)
}

func TestRenameLocksAllPartitionsOnlyForLinkedValues(t *testing.T) {
	rows := append(command.OnFirstKey(
		&command.Spec{Name: "link", Arity: 2, Flags: command.Write},
		&command.Spec{Name: "follow", Arity: 2, Flags: command.Write | command.UndeclaredKeys},
	), &command.Spec{Name: "query", Arity: 1, Flags: command.ReadOnly | command.IndexedKeys})
	for queued, want := range map[string]bool{
		"set a v,rename a b":       false,
		"renamenx text b":          false,
		"del linked":               false,
		"rename linked b":          true,
		"rename text linked":       true,
		"copy linked a,rename a b": true,
		"restore a 0 x,rename a b": true,
		"select 1,rename a b":      true,
		"follow a":                 true,
		"query":                    true,
	} {
		r := newWorkerRig(t, rows...)
		r.Handlers["link"] = func(c *command.Ctx) error {
			c.Tx.Store(c.Keys[0], kindLinked, 0, keyspace.NoExpiry)
			c.W.OK()
			return nil
		}
		s := r.Connect()
		r.do(s, strings.Split("set text v,link linked,multi,"+queued, ",")...)
		if r.w.multi.lock(r.Load(s, "exec"), s).Exists() || r.Tx.Locks.All() != want {
			t.Errorf("%s: all partitions entered: %v, want %v", queued, r.Tx.Locks.All(), want)
		}
		r.Tx.Unlock()
	}
}

func TestWatch(t *testing.T) {
	for between, want := range map[string]string{
		"get k": "*-1", "unwatch": "*0", "multi,discard": "*0", "multi,exec": "*0",
	} {
		r := newWorkerRig(t)
		s, other := r.Connect(), r.Connect()
		r.do(s, strings.Split("watch k,"+between+",multi", ",")...)
		r.do(other, "incr k")
		exectest.Equal(t, "EXEC after "+between, r.do(s, "exec"), want)
	}
}

func TestRefusalAbortsTheTransaction(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	refusal := command.ReplyError("ERR no")
	r.do(s, "multi", "incr a")
	exectest.Contains(t, "refused command", r.w.multi.refused(s, nil, refusal), "ERR no")
	exectest.Contains(t, "its EXEC", r.do(s, "incr a", "exec"), "+QUEUED -EXECABORT")
	r.do(s, "multi", "incr a")
	spec, _ := r.Parse("exec")
	exectest.Contains(t, "refused EXEC", r.w.multi.refused(s, spec, refusal),
		"EXECABORT Transaction discarded because of: no")
	exectest.Equal(t, "afterwards", r.do(s, "get a"), "$-1")
}

func TestExecChecksPermissionsAgain(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.do(s, "multi", "incr a", "incr b")
	s.SetUser(r.User("default", "resetkeys ~b"))
	exectest.Contains(t, "EXEC", r.do(s, "exec"), "*2 -NOPERM")
	exectest.Equal(t, "feed", r.Fed(), "SELECT 0, incr b")
}

func TestQueueFollowsValidSelects(t *testing.T) {
	r := newWorkerRig(t)
	s := r.Connect()
	r.do(s, "multi", "select 1", "select 2", "select x")
	exectest.Equal(t, "database of the queue", s.Multi.DB, 1)
	exectest.Equal(t, "database of the session", s.DB, 0)
}
