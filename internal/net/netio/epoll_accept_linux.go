//go:build linux && !portable

package netio

import (
	"errors"
	"maps"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// acceptMost bounds the connections taken from one listener per turn.
const acceptMost = 64

// acceptor maps epoll event keys to the listeners that loop 0 polls.
type acceptor map[int32]*watched

// watched is a listener that loop 0 watches.
type watched struct {
	*Listener
	key    int32
	halted bool // not polled for a while: descriptors or memory ran out
}

// beginEpoll has loop 0 watch ln. Any goroutine may call it.
func (ln *Listener) beginEpoll() {
	e := ln.srv.epolls[0]
	e.l.postCall(func(*Loop) {
		if ln.stopped.Load() {
			return
		}
		if e.accepts == nil {
			e.accepts = acceptor{}
		}
		w := &watched{Listener: ln, key: lingerKey - 1}
		for e.accepts[w.key] != nil {
			w.key--
		}
		e.accepts[w.key] = w
		e.watch(w, unix.EPOLL_CTL_ADD, unix.EPOLLIN)
	})
}

// stopEpoll stops ln's socket from accepting connections at once. Loop 0 closes the descriptor
// later, when it cannot be using it.
func (ln *Listener) stopEpoll() {
	_ = unix.Shutdown(ln.sock.Fd, unix.SHUT_RDWR)
	e := ln.srv.epolls[0]
	e.l.postCall(func(*Loop) {
		maps.DeleteFunc(e.accepts, func(_ int32, w *watched) bool { return w.Listener == ln })
		_ = unix.Close(ln.sock.Fd)
	})
}

func (e *epollLoop) watch(w *watched, op int, events uint32) {
	if err := e.set.ctl(op, w.sock.Fd, events, w.key, 0); err != nil {
		w.srv.acceptFailed(os.NewSyscallError("epoll_ctl", err))
	}
}

// accept accepts the pending connections of the listener with that key. It pauses the listener when
// descriptors or memory run out. An error of one connection does not stop it.
func (e *epollLoop) accept(key int32) {
	w := e.accepts[key]
	if w == nil || w.halted || w.stopped.Load() {
		return
	}
	for range acceptMost {
		fd, remote, err := acceptRaw(w.sock.Fd)
		switch {
		case err == nil:
			e.serve(w.Listener, fd, remote)
		case err == unix.EAGAIN || w.stopped.Load():
			return
		case peerGaveUp(err):
		default:
			w.halted = true
			w.srv.shakes.MakeRoom(acceptMost)
			e.watch(w, unix.EPOLL_CTL_MOD, 0)
			w.srv.acceptFailed(os.NewSyscallError("accept4", err))
			return
		}
	}
}

// peerGaveUp reports whether an error of accept4 concerns only one connection.
func peerGaveUp(err error) bool {
	switch err {
	case unix.EINTR, unix.ECONNABORTED, unix.EPROTO, unix.EPERM, unix.ENETDOWN, unix.ENOPROTOOPT,
		unix.EHOSTDOWN, unix.ENONET, unix.EHOSTUNREACH, unix.ENETUNREACH, unix.ETIMEDOUT, unix.ECONNRESET:
		return true
	}
	return false
}

// retryAccepts polls the paused listeners again, and reports whether there were any.
func (e *epollLoop) retryAccepts() (any bool) {
	for _, w := range e.accepts {
		if w.halted {
			any, w.halted = true, false
			e.watch(w, unix.EPOLL_CTL_MOD, unix.EPOLLIN)
		}
	}
	return any
}

// serve takes care of a socket that ln has accepted.
func (e *epollLoop) serve(ln *Listener, fd int, remote netip.AddrPort) {
	switch take := ln.diversion(); {
	case take != nil:
		go ln.divert(fd, take)
	case ln.usesTLS() && e.l.Crowded(): // an error reply would need the handshake
		ln.srv.handshakeFailed(errCrowded, remote.String(), localAddr(fd))
		_ = unix.Close(fd)
	case ln.usesTLS():
		ln.srv.wg.Go(func() { ln.serveTLS(fd, remote) })
	default:
		c := ln.srv.newConn(peerOf(ln, remote, nil), fd)
		c.state |= isInheriting
		e.assignToLoop(c)
	}
}

// divert passes a socket to take, as a connection of Go's poller.
func (ln *Listener) divert(fd int, take func(nc net.Conn, ln *Listener)) {
	f := os.NewFile(uintptr(fd), "diverted")
	nc, err := net.FileConn(f)
	_ = f.Close() // nc has a duplicate
	if err != nil {
		return // descriptors have run out, which the next accept reports
	}
	ln.tune(nc)
	take(nc, ln)
}

// serveTLS makes the handshake over a socket, and then gives it to a loop.
func (ln *Listener) serveTLS(fd int, remote netip.AddrPort) {
	local := localAddr(fd)
	a := adoption{ln.srv, AdoptOptions{Listener: ln}}
	if err := a.toEpollLoop(os.NewFile(uintptr(fd), "tls"), remote); err != nil {
		ln.srv.handshakeFailed(err, remote.String(), local)
	}
}

// assignToLoop gives a new connection to a loop.
func (e *epollLoop) assignToLoop(c *Conn) {
	to := e.l.srv.chooseActive()
	c.loop.Store(to)
	if to == e.l {
		e.adopt(c)
		return
	}
	to.postCall(func(l *Loop) { l.drv.(*epollLoop).adopt(c) })
}

var errCrowded = errors.New("Memory is short, and there are too many connections")
