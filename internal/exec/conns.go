package exec

import (
	"fmt"
	"io"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/waits"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/logs"
)

// Open implements netio.Handler.
func (e *Engine) Open(c *netio.Conn) {
	w := e.turnOn(c.Loop())
	defer w.turn.workerLock.Unlock()
	s := e.Sessions.Open(c, w.turn.loopIndex, w.turn.now)
	switch {
	case !w.verbose():
	case c.Socket().Unix():
		e.Logf(logs.Verbose, "Accepted connection to %s", c.Socket().Listener().Addr())
	default:
		e.Logf(logs.Verbose, "Accepted %s", c.Socket().RemoteAddr())
	}
	if !w.limits.accept(s) {
		return
	}
	if err := w.logInByCertificate(s); err != nil {
		w.limits.refuse(s, "-"+err.Error()+"\r\n")
		return
	}
	if e.Hooks.Opened != nil {
		e.Hooks.Opened(s)
	}
	// If this fails the connection is gone, and the next read says so.
	_ = c.Socket().InitKeepAlive(time.Duration(e.Config.Int(config.TCPKeepAlive)) * time.Second)
	s.Measure()
}

// Moved implements netio.Handler. It takes all worker locks, so nobody sees a session on
// both workers or on neither, and no command publishes.
func (e *Engine) Moved(conns []*netio.Conn, from *netio.Loop) {
	w := e.turnOn(conns[0].Loop())
	w.tx.Locks.Observe()
	old := e.loops[from.Index].worker
	for _, c := range conns {
		s := session.Of(c)
		invariant.Assert(s.Worker == from.Index && !s.Is(session.Detached), "a session leaves a loop that it is not on")
		e.Sessions.Move(s, w.turn.loopIndex)
		w.messages.mailbox.adopt(s)
	}
	old.publish() // a loop without connections has no cron
	w.tx.Unlock()
	w.turn.workerLock.Unlock()
	w.output.endTurn()
}

// Closed implements netio.Handler.
func (e *Engine) Closed(c *netio.Conn, err error) {
	s := session.Of(c)
	w := e.loops[s.Worker].worker
	w.beginTurn(c.Loop())
	defer w.turn.workerLock.Unlock()
	switch {
	case err == nil || s.Is(session.Closing) || !w.verbose():
	case err == io.EOF:
		e.Logf(logs.Verbose, "Client closed connection %s", w.turn.view().ForLog(s))
	default:
		e.Logf(logs.Verbose, "Reading from client: %v", err)
	}
	w.limits.uncount(s)
	if s.Is(session.Replica) {
		e.Sessions.Counts.Replicas.Add(-1)
	}
	s.Set(session.Closing, true)
	w.forget(s)
}

// forget drops all that belongs to a session whose connection is gone.
func (w *worker) forget(s *session.Session) {
	// This comes first, because another loop may be running the command that s is blocked in.
	if stall := w.blocked.forget(s); stall.Exists() {
		w.turn.postAfter(stall, func(w *worker) { w.forget(s) })
		return
	}
	w.multi.reset(s)
	s.Drop()
	if d := s.Input.Debugger; d != nil {
		d.Close(s)
	}
	if s.Link != nil {
		s.Link.Closed()
	}
	w.engine.Sessions.Remove(s)
	w.publish() // a loop without connections has no cron
}

// Backlog implements netio.Handler.
func (e *Engine) Backlog(c *netio.Conn) {
	w := e.turnOn(c.Loop())
	defer w.turn.workerLock.Unlock()
	w.limits.backlogged(session.Of(c))
}

// Drained implements netio.Handler.
func (e *Engine) Drained(c *netio.Conn) {
	w := e.turnOn(c.Loop())
	defer w.turn.workerLock.Unlock()
	s := session.Of(c)
	s.Backlog = session.Backlog{}
	s.OutputMoved()
	s.Measure()
	if s.Link != nil {
		s.Link.Drained()
	}
}

// Message implements netio.Handler. m is a wake-up or a function, and runs in a turn of its own.
func (e *Engine) Message(l *netio.Loop, m any) {
	w := e.turnOn(l)
	w.messages.beginTurn()
	switch f := m.(type) {
	case waits.Wakeup:
		f.Deliver(&w.blocked, w.turn.now)
	case func():
		f()
	case func(*worker):
		f(w)
	default:
		panic(fmt.Sprintf("BUG: a %T was posted to a loop", m))
	}
	invariant.Assert(!w.tx.Locks.Held(), "a message ends with locked partitions")
	w.messages.flush()
	w.messages.endTurn()
	w.turn.workerLock.Unlock()
	w.output.endTurn()
}

// turnOn begins a turn of the worker that serves l. The caller unlocks its worker lock.
func (e *Engine) turnOn(l *netio.Loop) *worker {
	w := e.loops[l.Index].worker
	w.beginTurn(l)
	return w
}
