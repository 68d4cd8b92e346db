//go:build linux && !portable

package netio

import (
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/sockets"
)

// lingerSpare is how many descriptors a loop may have beyond the most connections that it ever had.
// That way all of them can linger at once, but refused clients cannot use up the descriptors.
const lingerSpare = 16

// lingering is the sockets of a loop whose connections have closed gracefully. They discard input
// until the peer has its output; see "Closing" in the package comment.
type lingering struct {
	loop    *epollLoop            // set by add
	sockets map[int32]lingerState // by descriptor
	trash   []byte                // read buffer for discarded input
}

type lingerState struct {
	began, heard clock.Mono // start of lingering and time of the last input
	awaitsReset  bool       // the end of the input does not close the socket; see Origin.Resets
}

// add takes over a socket of e's epoll set. Unless it awaits a reset, it closes its sending side.
func (g *lingering) add(e *epollLoop, fd int32, awaitsReset bool) {
	l := e.l
	g.loop = e
	if !awaitsReset {
		_ = unix.Shutdown(int(fd), unix.SHUT_WR) // the read reports a broken connection
	}
	hasRoom := len(g.sockets) < len(l.free)+lingerSpare
	ended := g.discard(fd) != nil && !awaitsReset
	if ended || !hasRoom || e.set.ctl(unix.EPOLL_CTL_MOD, int(fd), unix.EPOLLIN, lingerKey, fd) != nil {
		g.close(fd)
		return
	}
	if g.sockets == nil {
		g.sockets = map[int32]lingerState{}
	}
	now := l.srv.opts.Clock.Mono()
	g.sockets[fd] = lingerState{now, now, awaitsReset}
}

// discard drops up to readMost bytes of a socket's input. It returns an error at EOF or if the connection is broken.
func (g *lingering) discard(fd int32) error {
	if g.trash == nil {
		g.trash = make([]byte, readRoom)
	}
	for range readMost / readRoom {
		if n, err := readRaw(int(fd), g.trash); n == 0 {
			return err
		}
	}
	return nil
}

// input handles an event of a socket, which may have been closed since.
func (g *lingering) input(e *epollLoop, fd int32) {
	switch state, open := g.sockets[fd]; {
	case !open:
	case g.discard(fd) == nil:
		state.heard = e.l.srv.opts.Clock.Mono()
		g.sockets[fd] = state
	case state.awaitsReset && e.set.ctl(unix.EPOLL_CTL_MOD, int(fd), unix.EPOLLHUP, lingerKey, fd) == nil:
		state.awaitsReset = false // the next event is the reset
		g.sockets[fd] = state
	default:
		g.close(fd)
	}
}

// expire closes the sockets whose peer has its output and is silent, or has taken too long.
func (g *lingering) expire(now clock.Mono) {
	for fd, state := range g.sockets {
		finished := now.Sub(state.heard) >= lingerTime && sockets.Delivered(int(fd))
		if finished || now.Sub(state.began) >= closeTimeout {
			g.close(fd)
		}
	}
}

// end closes all sockets. It waits for up to lingerTime for those whose output is still on its way.
func (g *lingering) end() {
	const step = 5 * time.Millisecond
	for left := lingerTime; len(g.sockets) > 0; left -= step {
		for fd := range g.sockets {
			if g.discard(fd) != nil || sockets.Delivered(int(fd)) || left <= 0 {
				g.close(fd)
			}
		}
		if len(g.sockets) > 0 {
			clock.Sleep(step)
		}
	}
}

func (g *lingering) close(fd int32) {
	delete(g.sockets, fd)
	g.loop.closeSocket(fd)
}
