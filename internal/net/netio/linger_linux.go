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
	sockets map[int32]lingerTimes // by descriptor
	trash   []byte                // what input is read into
}

// lingerTimes are by the clock's Mono.
type lingerTimes struct{ began, heard int64 }

// add takes over a socket of e's epoll set, and closes its sending side.
func (g *lingering) add(e *epollLoop, fd int32) {
	l := e.l
	_ = unix.Shutdown(int(fd), unix.SHUT_WR) // the read reports a broken connection
	hasRoom := len(g.sockets) < len(l.free)+lingerSpare
	if g.discard(fd) != nil || !hasRoom || e.set.ctl(unix.EPOLL_CTL_MOD, int(fd), unix.EPOLLIN, lingerKey, fd) != nil {
		g.close(fd)
		return
	}
	if g.sockets == nil {
		g.sockets = map[int32]lingerTimes{}
	}
	now := l.srv.opts.Clock.Mono()
	g.sockets[fd] = lingerTimes{now, now}
}

// discard drops up to readMost bytes of a socket's input. It returns an error once that has ended.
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
func (g *lingering) input(fd int32, now int64) {
	switch times, open := g.sockets[fd]; {
	case !open:
	case g.discard(fd) != nil:
		g.close(fd)
	default:
		g.sockets[fd] = lingerTimes{times.began, now}
	}
}

// expire closes the sockets whose peer has its output and is silent, or has taken too long.
func (g *lingering) expire(now int64) {
	for fd, times := range g.sockets {
		finished := now-times.heard >= int64(lingerTime) && sockets.Delivered(int(fd))
		if finished || now-times.began >= int64(closeTimeout) {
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
	_ = unix.Close(int(fd)) // an error changes nothing now
}
