package cluster

import (
	"time"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
	"sigrun/test/sim"
)

const latency = 4 * time.Millisecond // the most that a healthy packet takes

// socket is one end of a connection that keeps the order of packets. Unlike sim.Conn it does not
// cut them into segments, which would take most of the time of a run.
type socket struct {
	server *server
	link   *cluster.Link
	other  *socket
	queue  []*wire.Packet // on their way to other; nil is the end of the stream
	closed bool
}

func socketOf(l *cluster.Link) *socket { return l.Conn.(*socket) }

// Dial implements cluster.Transport.
func (s *server) Dial(a cluster.Dial) {
	near := &socket{server: s, link: a.Link}
	to := s.fleet.byIP[a.Host]
	a.Link.Conn = near
	s.After(s.w.UpTo(latency)+s.ApartFor(to.Host), func() {
		switch {
		case near.closed:
		case !to.Up() || s.ApartFor(to.Host) > 0:
			s.step(func() { s.m.Lost(a.Link) })
		default:
			near.other = &socket{server: to.server, other: near}
			s.step(func() { s.m.Connected(a.Link) })
		}
	})
}

func (k *socket) write(p *wire.Packet) {
	if k.closed || k.other == nil {
		return
	}
	k.queue = append(k.queue, p)
	if len(k.queue) == 1 {
		delay := latency
		if s := k.server; s.w.Now() < s.slowUntil {
			delay = slowLatency
		}
		k.server.w.After(k.server.w.UpTo(delay), k.deliver)
	}
}

func (k *socket) close() {
	k.write(nil)
	k.closed = true
}

// deliver hands all packets to the other end, or waits while that is cut off or frozen.
func (k *socket) deliver() {
	from, to := k.server, k.other.server
	switch wait := from.ApartFor(to.Host); {
	case wait > 0:
		from.w.After(wait, k.deliver)
	case to.dead && to.Up(): // the new process knows nothing of this connection
		k.other.close()
	case to.dead && !k.closed, !to.dead && !to.Running():
		from.w.After(cluster.TickPeriod/2+from.w.UpTo(latency), k.deliver)
	case !to.dead:
		packets := k.queue
		k.queue = nil
		for _, p := range packets {
			k.other.receive(p)
		}
	}
}

func (k *socket) receive(p *wire.Packet) {
	s := k.server
	if p != nil && s.w.OneIn(50) {
		var err error
		if p, err = wire.Parse(wire.Append(nil, p)); err != nil {
			s.w.Failf(sim.NoPanic, "a packet does not parse: %v", err)
		}
	}
	s.step(func() {
		if k.link == nil {
			k.link = s.m.Accept(k.other.server.Name, s.Name)
			k.link.Conn = k
		}
		if p == nil {
			s.m.Lost(k.link)
		} else if s.fleet.flaws.drop == nil || !s.fleet.flaws.drop(s, p) {
			s.m.Receive(k.link, p)
		}
	})
}
