//go:build linux && !portable

package netio

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Forwarder copies bytes between pairs of connections on a few epoll loops. A goroutine for each direction costs half
// as much again, because each message makes it run, read once more in vain, and sleep.
//
// The loops handle only the usual case, in which the other socket takes at once whatever has arrived. Everything else
// is left to the caller. They are not the loops of a Server, which may have to wait for its handler.
//
// It is safe for concurrent use, and holds no goroutine or descriptor while it has no connections.
type Forwarder struct {
	loops []forwardLoop
	turn  atomic.Uint32
}

// NewForwarder returns a Forwarder with at most that many loops, which must be 1 or more.
func NewForwarder(loops int) *Forwarder { return &Forwarder{loops: make([]forwardLoop, loops)} }

// Forward copies both ways until ctx ends, a socket is full, or a connection ends or fails. It also returns if admits
// is false after a read from the client, and drops those bytes. admits must not block.
//
// It returns at once unless both connections are, or run over, a result of Forwardable. Nobody else may use them
// meanwhile. Afterwards they are ordinary connections without deadlines, and reads report any end or failure.
// The caller must then call FlushForwarded for each.
func (f *Forwarder) Forward(ctx context.Context, client, server net.Conn, admits func() bool) {
	near, far := forwardableOf(client), forwardableOf(server)
	if !far.leavePoller() {
		return
	}
	defer far.rejoinPoller()
	if !near.leavePoller() {
		return
	}
	defer near.rejoinPoller()

	p := &pair{stopped: make(chan struct{})}
	p.flows[0] = flow{pair: p, from: client, to: server, source: near, sink: far, admits: admits}
	p.flows[1] = flow{pair: p, from: server, to: client, source: far, sink: near, admits: func() bool { return true }}
	l := &f.loops[f.turn.Add(1)%uint32(len(f.loops))]
	if !l.add(p) {
		return
	}
	select {
	case <-p.stopped:
	case <-ctx.Done():
		l.mu.Lock()
		defer l.mu.Unlock()
		l.remove(p)
	}
}

// pair is one call of Forward.
type pair struct {
	flows   [2]flow
	stopped chan struct{} // closed when the pair is removed from its loop
}

// flow is one direction of a pair.
type flow struct {
	pair         *pair
	from, to     net.Conn
	source, sink *forwardable // the sockets underlying from and to
	admits       func() bool
}

// pass copies what one read of the socket brings, and all that TLS has buffered. It reports whether the pair can stay
// on the loop.
func (f *flow) pass(buffer []byte) bool {
	f.source.mayRead = true
	for {
		n, err := readAvailable(f.from, buffer)
		if n > 0 && !f.send(buffer[:n]) {
			return false
		}
		if err != nil {
			return err == errLater && len(f.source.unsent) == 0 // TLS may have answered a key update
		}
	}
}

// send forwards b, and reports whether the socket accepted all of it.
func (f *flow) send(b []byte) bool {
	if !f.admits() {
		return false
	}
	_, err := f.to.Write(b)
	return err == nil && len(f.sink.unsent) == 0
}

// readAvailable reads until buffer is full or a read fails.
func readAvailable(nc net.Conn, buffer []byte) (n int, err error) {
	for n < len(buffer) && err == nil {
		var k int
		k, err = nc.Read(buffer[n:])
		n += k
	}
	return n, err
}

// forwardLoop is one epoll loop of a Forwarder. Its goroutine runs only while it has connection pairs.
type forwardLoop struct {
	mu     sync.Mutex // guards what follows, and the connections of the pairs
	set    *epollSet  // nil without a goroutine
	flows  map[int32]*flow
	buffer []byte
}

// add puts p on the loop, and returns false if the loop cannot start. p may already have been removed again when add
// returns.
func (l *forwardLoop) add(p *pair) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.set == nil {
		set := new(epollSet)
		if set.open() != nil {
			return false
		}
		l.set, l.flows, l.buffer = set, map[int32]*flow{}, make([]byte, readRoom)
		go l.run(set)
	}
	stays := true
	for i := range p.flows {
		f := &p.flows[i]
		key := int32(f.source.fd)
		l.flows[key] = f
		// TLS may hold input that came with the handshake, which epoll would never report.
		stays = stays && f.pass(l.buffer) && l.set.ctl(unix.EPOLL_CTL_ADD, f.source.fd, unix.EPOLLIN, key, 0) == nil
	}
	if !stays {
		l.remove(p)
	}
	return true
}

// remove takes p off the loop, unless it has been removed already. REQUIRES: l.mu.
func (l *forwardLoop) remove(p *pair) {
	if l.flows[int32(p.flows[0].source.fd)] == nil {
		return
	}
	for _, f := range p.flows {
		delete(l.flows, int32(f.source.fd))
		_ = l.set.ctl(unix.EPOLL_CTL_DEL, f.source.fd, 0, 0, 0) // fails only if add never registered the socket
	}
	close(p.stopped)
	if len(l.flows) == 0 {
		l.set.wake()
	}
}

func (l *forwardLoop) run(set *epollSet) {
	defer set.release()
	for {
		n := set.pollNow()
		if n == 0 {
			n = set.sleep()
		}
		if !l.turn(set.events[:n]) {
			return
		}
	}
}

// turn handles events, and reports whether any pairs are left. An event may be old, which only costs a read.
func (l *forwardLoop) turn(events []unix.EpollEvent) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, event := range events {
		if f := l.flows[event.Fd]; f != nil && !f.pass(l.buffer) {
			l.remove(f.pair)
		}
	}
	if len(l.flows) == 0 {
		l.set, l.flows, l.buffer = nil, nil, nil
	}
	return l.set != nil
}
