//go:build linux && !portable

package netio

import "golang.org/x/sys/unix"

// innerEpoll is what an epoll loop puts aside during an inner turn, or uses in it.
type innerEpoll struct {
	in     []byte
	inAt   int
	events [eventsMax]unix.EpollEvent
}

// innerTurn implements driver.
func (e *epollLoop) innerTurn() {
	l := e.l
	own, _ := l.inner.drv.(*innerEpoll)
	if own == nil {
		own = &innerEpoll{in: make([]byte, arenaSize)}
		l.inner.drv = own
	}
	e.swapInner(own)
	n := e.pollNow()
	l.receive()
	e.collect(n)
	l.turn()
	e.endings()
	e.inAt = 0
	e.swapInner(own)
}

func (e *epollLoop) swapInner(own *innerEpoll) {
	e.in, own.in = own.in, e.in
	e.inAt, own.inAt = own.inAt, e.inAt
	e.events, own.events = own.events, e.events
}
