package quorum

import (
	"time"

	"sigrun/test/sim"
)

// reply is output that waits for a commit.
type reply struct {
	barrier uint64
	saw     []byte // the data after its command
	atLeast int    // how many bytes of the data had been shown to anybody when its command arrived
	askedAt time.Duration
	wrote   bool
	then    func() // unless nil, it is the output of a shard, and the group's oracle does not judge it
}

// newUnit returns a write like no other. Its first byte is its length. Some are larger than several entries.
func (g *group) newUnit() []byte {
	g.units++
	size := 4 + g.w.Intn(12)
	if g.w.OneIn(12) {
		size += g.w.Intn(200)
	}
	unit := make([]byte, size)
	for i := range unit {
		unit[i] = byte(g.units >> (i % 3 * 8))
	}
	unit[0] = byte(size)
	return unit
}

// runClients sends commands to every server that takes them, so also to a leader that was replaced without knowing.
func (g *group) runClients() {
	for _, m := range g.machines {
		if p := m.proc; p != nil && p.data.running {
			p.after(0, p.data.serve)
		}
	}
	g.w.After(g.w.UpTo(g.set.clientPause), g.runClients)
}

// serve runs a burst of commands.
func (k *keyspace) serve() {
	p, w := k.p, k.p.g.w
	if !k.running || k.inScript || p.g.idle {
		return
	}
	switch c := p.node.Conditions(); {
	case c.DisksFull:
		p.g.reached["writes refused for full disks"]++
		k.read()
	case c.FollowersBehind:
		p.g.reached["writes held for the followers"]++
		k.read()
	case w.OneIn(3) || w.Now() < p.m.onlyReadsUntil:
		k.read()
	case w.OneIn(12):
		k.runScript()
	default:
		for range sim.Pick(w, 1, 1, 2, 4) {
			k.write()
		}
	}
	p.post(func() {})
}

func (k *keyspace) write() {
	k.appendUnit()
	k.hold(true)
}

func (k *keyspace) appendUnit() {
	k.bytes = append(k.bytes, k.p.g.newUnit()...)
	k.unitEnds = append(k.unitEnds, k.offset())
	if k.term == 0 {
		k.p.m.files = k.bytes[:len(k.bytes):len(k.bytes)]
	}
}

// read needs the lease, or else the commit of a unit that stands for PING.
func (k *keyspace) read() {
	g := k.p.g
	if k.p.now() < k.leaseUntil && !g.set.noLease || g.flaws.skipsLeaseCheck {
		g.reached["read under the lease"]++
	} else {
		g.reached["read behind a PING"]++
		k.appendUnit()
	}
	k.hold(false)
}

// runScript changes the data at once, but has an effect only when it ends. A fence leaves it half done.
func (k *keyspace) runScript() {
	p, term := k.p, k.term
	k.dirty, k.inScript = true, !k.fenced
	longest := p.g.set.timeout / 4
	if p.g.w.Now() < p.g.calmAt {
		longest = min(3*p.g.set.timeout, longest+p.g.calmAt-p.g.w.Now())
	}
	p.after(p.g.w.UpTo(longest), func() {
		if k.inScript && (k.term == term || term == 0) {
			k.dirty, k.inScript = false, false
			k.write()
			p.post(func() {})
		}
	})
}

func (k *keyspace) hold(wrote bool) {
	if k.term == 0 { // a server on its own promises nothing
		return
	}
	g := k.p.g
	shown := len(g.oracle.of(k.group).data)
	k.held = append(k.held, reply{barrier: k.offset(), saw: k.bytes, atLeast: shown, askedAt: g.w.Now(), wrote: wrote})
	k.sendReplies()
}
