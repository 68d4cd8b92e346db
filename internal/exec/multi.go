package exec

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// This file implements transactions: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
//
// A transaction has to look like one step, although other loops run commands meanwhile. Locking all partitions would
// do, but many clients wrap every pipeline in MULTI, and the server would be back to one thread. Locking each command's
// partitions as it comes could deadlock, and there is no rollback to get out of that.
//
// But all commands are known before the first one runs. So EXEC locks the partitions of all queued and watched keys,
// and of those in its conditions, at once and in order. It then checks the watched keys and the conditions, runs the
// commands, and appends their effects as one unit. Only a transaction that may reach keys which are not known by then
// locks all partitions.

// multiExecutor runs the transactions of one worker's sessions.
type multiExecutor struct {
	w     *worker
	frame *frame // runs the queued commands; replies go to worker.output

	keys      command.KeyFinder
	valueKeys []keyspace.Key
	spare     *session.Queue   // the last transaction's queue, for reuse; may be nil
	unseen    map[uint64]error // why commands of the running transaction lacked memory, by their keys' hashes
}

// Handlers returns the handlers of MULTI, EXEC, DISCARD, WATCH and UNWATCH.
func Handlers() map[string]command.Handler {
	bind := func(method func(*multiExecutor, *command.Ctx, *session.Session) error) command.Handler {
		return func(c *command.Ctx) error { return method(&workerOf(c).multi, c, SessionOf(c)) }
	}
	return map[string]command.Handler{
		"multi":   bind((*multiExecutor).multi),
		"exec":    bind((*multiExecutor).exec),
		"discard": bind((*multiExecutor).discard),
		"watch":   bind((*multiExecutor).watch),
		"unwatch": bind((*multiExecutor).unwatch),
	}
}

func (x *multiExecutor) multi(c *command.Ctx, s *session.Session) error {
	if s.Is(session.InMulti) {
		return command.ReplyError("ERR MULTI calls can not be nested")
	}
	if x.spare == nil {
		x.spare = new(session.Queue)
	}
	s.Multi.Queue, x.spare = x.spare, nil
	s.Multi.DB, s.Multi.Used = s.DB, true
	s.Set(session.InMulti, true)
	c.W.OK()
	return nil
}

// enqueue adds the command to the transaction of s, and replies.
func enqueue(c *command.Ctx, s *session.Session) {
	if q := s.Multi.Queue; !q.Aborted && !s.Multi.WatchChanged() { // a doomed transaction needs no copy
		q.Add(c.Tx.Keyspace().Space(), c.Spec, c.Argv)
	}
	if db, selects := selectedBy(session.Queued{Spec: c.Spec, Argv: c.Argv}, c.Tx.Keyspace().Databases()); selects {
		s.Multi.DB = db
	}
	c.W.Raw("+QUEUED\r\n")
}

// isExec reports whether spec, which may be nil, is EXEC.
func isExec(spec *command.Spec) bool { return spec != nil && spec.Name == "exec" }

// refused aborts the transaction of s, if it has one, because a command was refused with
// err. It returns the error for the client.
func (x *multiExecutor) refused(s *session.Session, spec *command.Spec, err error) error {
	switch {
	case isExec(spec):
		x.reset(s)
		if _, ok := err.(command.RouteError); ok {
			return err
		}
		return errDiscarded(strings.TrimPrefix(err.Error(), "ERR "))
	case s.Is(session.InMulti):
		s.Multi.Queue.Abort()
	}
	return err
}

func errDiscarded(cause string) error {
	return command.ReplyError("EXECABORT Transaction discarded because of: " + cause)
}

func (x *multiExecutor) discard(c *command.Ctx, s *session.Session) error {
	if !s.Is(session.InMulti) {
		return command.ReplyError("ERR DISCARD without MULTI")
	}
	x.reset(s)
	c.W.OK()
	return nil
}

// reset drops the transaction and the watched keys of s. No partition is locked.
func (x *multiExecutor) reset(s *session.Session) {
	x.leaveMulti(s)
	x.forgetWatched(s)
}

func (x *multiExecutor) leaveMulti(s *session.Session) {
	if q := s.Multi.Queue; q != nil {
		q.Recycle()
		x.spare = q
	}
	s.Multi.Queue = nil
	s.Set(session.InMulti, false)
}

func (x *multiExecutor) watch(c *command.Ctx, s *session.Session) error {
	if s.Is(session.InMulti) {
		return command.ReplyError("ERR WATCH inside MULTI is not allowed")
	}
	for _, k := range c.Keys {
		c.Tx.Watch(s.Watcher(), k)
	}
	c.W.OK()
	return nil
}

func (x *multiExecutor) unwatch(c *command.Ctx, s *session.Session) error {
	x.forgetWatched(s)
	c.W.OK()
	return nil
}

func (x *multiExecutor) forgetWatched(s *session.Session) {
	if w := s.Multi.Watch; w != nil && w.Len() > 0 {
		w.Uncount() // update the count now; unwatch may wait for a slow command
		unwatch(&x.w.turn, w)
	}
	s.Multi.Watch = nil
}

// unwatch ends the watches of a Watcher that no session uses any more, now or after a slow command.
func unwatch(t *turn, w *keyspace.Watcher) {
	if stall := t.lock(w.Keys(nil)); stall.Exists() {
		t.postAfter(stall, func(next *worker) { unwatch(&next.turn, w) })
		return
	}
	w.Unwatch()
	t.tx.Unlock()
}
