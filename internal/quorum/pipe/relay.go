package pipe

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
)

const (
	// silenceTime is how long a draining pipe waits for further replies.
	silenceTime = 200 * time.Millisecond
	// drainTime bounds all of draining, for a client that does not read or a leader that does not fall silent.
	drainTime = 10 * time.Second
)

// relay is an open pipe that netio.Forwarder no longer handles. It copies with one goroutine for each direction.
//
// It ends by draining: it discards further requests, delivers the remaining replies, and then closes gracefully. Only a
// broken client makes it close at once.
type relay struct {
	client     net.Conn
	leader     *tls.Conn
	leadership *leadership
	lingerTime time.Duration
	running    atomic.Int32 // number of copying goroutines still running

	drainOnce sync.Once
	stopTimer func() // cancels the drainTime timer; set under drainOnce
	drains    atomic.Bool
	delivered atomic.Bool // the client gets no more replies
}

// startRelay takes over both connections. The caller is one of r.tasks, and has counted the client as relayed.
//
// A pipe stays on the forwarder's loops until it has to wait for a socket, or to end. It waits for that on a new
// goroutine, because handshakes have made the caller's stack large.
func (r *Router) startRelay(client net.Conn, leader *tls.Conn, t *leadership) {
	setResetOnClose(leader, false) // the requests of a client that leaves must still arrive
	r.opts.Net.Unattended.Watch(client, leader)
	r.tasks.Go(func() {
		r.forwarder.Forward(t.ctx, client, leader, func() bool { return !t.over.Load() })
		r.startGoroutines(&relay{client: client, leader: leader, leadership: t, lingerTime: r.lingerTime})
	})
}

func (r *Router) startGoroutines(p *relay) {
	forgetLeadership := context.AfterFunc(p.leadership.ctx, p.drain)
	forgetRouter := context.AfterFunc(r.ctx, p.abort)
	finish := func() {
		if p.running.Add(-1) > 0 {
			return
		}
		forgetLeadership()
		forgetRouter()
		p.stopTimer()
		p.abort()
		r.count(0, -1)
	}
	directions := []func(){p.passRequests, p.passReplies}
	p.running.Store(int32(len(directions)))
	for _, pass := range directions {
		r.tasks.Go(func() {
			pass()
			finish()
		})
	}
}

// draining reports whether requests must no longer be passed on.
func (p *relay) draining() bool { return p.drains.Load() || p.leadership.over.Load() }

// drain starts draining, and interrupts both copying goroutines with expired deadlines. Only the first call sets
// deadlines, so the goroutines can set their own afterwards.
func (p *relay) drain() {
	p.drainOnce.Do(func() {
		p.drains.Store(true)
		p.stopTimer = clock.AfterFunc(clock.Real, drainTime, p.abort)
		past := clock.Deadline(-time.Second)
		_ = p.client.SetReadDeadline(past) // a closed connection needs no interruption
		_ = p.leader.SetDeadline(past)
	})
}

// abort closes both connections.
func (p *relay) abort() {
	closeSocket(p.client)
	closeSocket(p.leader)
}

// passRequests copies from the client to the leader.
func (p *relay) passRequests() {
	in := newSource(p.client)
	leaderAlive := netio.FlushForwarded(p.leader) == nil
	for leaderAlive && !p.draining() {
		requests, err := in.read()
		if p.draining() || !write(p.leader, requests) {
			break
		}
		if err == nil {
			continue
		}
		in.release()
		if err == io.EOF {
			closeWrite(p.leader)
		} else {
			p.abort()
		}
		return
	}
	in.release()
	p.drain()
	// Discard input while replies are still being sent, because a client may not read until it has sent everything.
	discardInput(beneath(p.client), p.lingerTime, p.delivered.Load)
}

// passReplies copies from the leader to the client.
func (p *relay) passReplies() {
	clientAlive := netio.FlushForwarded(p.client) == nil && p.copyReplies()
	p.drain()
	closeSocket(p.leader)
	if clientAlive {
		closeWrite(p.client)
	} else {
		p.abort()
	}
	p.delivered.Store(true)
}

// copyReplies copies until the leader's replies end. It returns false if a write to the client fails.
func (p *relay) copyReplies() bool {
	in := newSource(p.leader)
	defer in.release()
	for {
		var replies []byte
		var err error
		if p.draining() {
			p.drain()
			replies, err = in.readWithin(max(silenceTime, time.Duration(p.leadership.drainTimeout.Load())))
		} else {
			replies, err = in.read()
		}
		if err == io.EOF { // the leader has sent everything, and reads no more; see netio.Origin.Resets
			setResetOnClose(p.leader, true)
		}
		if !write(p.client, replies) {
			return false
		}
		if err != nil {
			return true
		}
	}
}

// write writes b, which may be empty, and reports whether that has worked.
func write(conn net.Conn, b []byte) bool {
	if len(b) == 0 {
		return true
	}
	_, err := conn.Write(b)
	return err == nil
}
