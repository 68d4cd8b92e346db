package cluster

import (
	"flag"
	"testing"
	"time"

	"sigrun/internal/cluster/wire"
	"sigrun/test/sim"
)

var scaleNodes = flag.Int("nodes", 80, "how many nodes TestScale simulates")

// replaced reports whether all living nodes are up, and know of successors for the dead.
func (f *fleet) replaced(dead []*host) bool {
	for _, h := range f.hosts {
		for _, d := range dead {
			if seen, _ := h.server.m.Member(d.id); h.Up() && (h.server.m.Down() || !seen.Slots.Empty()) {
				return false
			}
		}
	}
	return true
}

// TestScale compares a large cluster with what the rules of Valkey's protocol allow.
func TestScale(t *testing.T) {
	if v := sim.Run(1, nil, func(w *sim.World) { measureScale(t, newFleet(w, *scaleNodes)) }); v != nil {
		t.Fatal(v)
	}
}

func measureScale(t *testing.T, f *fleet) {
	const timeout, calm = 15 * time.Second, 14 * time.Second
	n := len(f.hosts)
	f.large = true
	for _, h := range f.hosts {
		h.settings.NodeTimeout = timeout
		h.settings.GossipPercent = 1 // less gossip makes the start cheaper
	}
	f.restore(n/2, timeout/3)
	for _, h := range f.hosts {
		h.settings.GossipPercent = 10
		h.server.m.Configure(h.settings)
	}
	f.w.Advance(timeout / 2)
	f.packets, f.bytes = 0, 0
	// Nobody reacts to a death before the timeout, so the traffic until then is the usual one.
	waves := [][]*host{f.hosts[:1], f.hosts[1 : 1+n/20]}
	began := f.w.Now()
	const apart = 2 * time.Second
	for _, dead := range waves {
		for _, h := range dead {
			h.server.kill(false)
		}
		f.w.Advance(apart)
	}
	f.w.Advance(calm - 2*apart)

	// A ping and a pong for each other node per half timeout, and for a random one each second.
	packetLimit := 2 * (float64(n-1)/(timeout/2).Seconds() + 1)
	perNode := func(total int) float64 { return float64(total) / float64(n-1-n/20) / calm.Seconds() }
	byteLimit := packetLimit * float64(wire.HeaderLength+n/10*wire.GossipLength)
	t.Logf("%d nodes each send %.1f packets/s and %.0f KB/s; the formula gives %.1f and %.0f",
		n, perNode(f.packets), perNode(f.bytes)/1000, packetLimit, byteLimit/1000)
	f.expect(perNode(f.packets) <= packetLimit, "too many packets")

	for i, dead := range waves {
		// The timeout, half of it for the reports, and the election delay of the last shard.
		limit := timeout + timeout/2 + time.Duration(1+len(dead))*500*time.Millisecond
		took := f.w.Now() - began - time.Duration(i)*apart
		took += f.await(limit-took, "agreement", func() bool { return f.replaced(dead) })
		t.Logf("%d primaries die: all agree on the successors after %v; the formula gives %v", len(dead), took, limit)
	}
}
