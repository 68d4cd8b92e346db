package quorum

import (
	"bytes"
	"errors"
	"io"
	"time"

	"sigrun/internal/quorum"
	"sigrun/internal/quorum/wal"
)

const latency = 2 * time.Millisecond

var (
	errTimeout  = errors.New("i/o timeout")
	errUnwanted = errors.New("the member does not want the snapshot")
)

// network carries messages, probes and snapshots.
type network struct {
	g     *group
	links [maxMachines][maxMachines]link // by sender and receiver
	names [maxMachines]name
	// transferTime is what a snapshot takes, besides the usual.
	transferTime time.Duration
	// tap, unless nil, sees each message that is sent.
	tap func(from, to *machine, m quorum.Message)
}

// link is one direction between two machines.
type link struct {
	cutUntil           time.Duration // the link drops everything until then
	rejectsUntil       time.Duration // a firewall refuses, although a process may be there
	erraticUntil       time.Duration // the link loses, delays and reorders until then
	narrowUntil        time.Duration // the link loses large packets until then
	blocksEntriesUntil time.Duration // the connection for entries gets nothing through
	lastArrival        time.Duration
	breaking           bool // the sender is about to learn of a loss
}

func (n *network) link(from, to *machine) *link { return &n.links[from.index][to.index] }

// blockedReason returns what a connection would meet now, or nil.
func (n *network) blockedReason(from, to *machine) error {
	switch l, now := n.link(from, to), n.g.w.Now(); {
	case now < l.cutUntil || to.powerless:
		return errTimeout
	case now < l.rejectsUntil || to.proc == nil:
		return quorum.ErrRefused
	case from.secret != to.secret:
		return quorum.ErrWrongSecret
	case now < l.erraticUntil && n.g.w.OneIn(6):
		return errTimeout
	}
	return nil
}

// carry calls arrive in the process that the receiver has by then, which need not be its present one.
func (n *network) carry(from, to *machine, arrive func(*process)) error {
	if err := n.blockedReason(from, to); err != nil {
		return err
	}
	w, l := n.g.w, n.link(from, to)
	l.lastArrival = max(l.lastArrival, w.Now()+w.UpTo(latency))
	delay := l.lastArrival - w.Now()
	if w.Now() < l.erraticUntil {
		delay += w.UpTo(n.g.set.timeout)
	}
	w.After(delay, func() {
		if p := to.proc; p != nil {
			p.run(func() { arrive(p) })
		}
	})
	return nil
}

// breakLink lets a process know within some time that its link has broken.
func (n *network) breakLink(p *process, to *machine, within time.Duration) {
	l := n.link(p.m, to)
	if l.breaking && within > latency {
		return
	}
	l.breaking = true
	n.g.w.After(n.g.w.UpTo(within), func() {
		l.breaking = false
		p.run(func() { p.post(func() { p.node.Unreachable(to.addr) }) })
	})
}

func (n *network) breakLinksTo(m *machine) {
	for _, other := range n.g.others(m) {
		if other.proc != nil && n.g.w.Now() >= n.link(m, other).cutUntil {
			n.breakLink(other.proc, m, latency)
		}
	}
}

// call makes a request over a connection of its own. Unless the caller dies, it gets one answer within a timeout.
func (n *network) call(from *process, named *machine, serve func(p *process, answer func(error)), done func(error)) {
	to, ended := n.lookUp(named), false
	end := func(err error) {
		if !ended && !from.dead {
			ended = true
			from.post(func() { done(err) })
		}
	}
	if n.g.w.Now() < max(n.link(from.m, to).narrowUntil, n.link(to, from.m).narrowUntil) { // a handshake is large
		from.after(n.g.set.timeout, func() { end(errTimeout) })
		return
	}
	answer := func(err error) { _ = n.carry(to, from.m, func(*process) { end(err) }) }
	if err := n.carry(from.m, to, func(p *process) { serve(p, answer) }); err != nil && err != errTimeout {
		from.after(n.g.w.UpTo(latency), func() { end(err) })
		return
	}
	from.after(n.g.set.timeout, func() { end(errTimeout) })
}

func (n *network) probe(from *process, to *machine) {
	var hello quorum.Hello
	n.call(from, to, func(p *process, answer func(error)) {
		hello = p.node.Hello()
		answer(nil)
	}, func(err error) {
		if err != nil {
			from.node.Probed(to.addr, nil, err)
		} else {
			from.node.Probed(to.addr, &hello, nil)
		}
	})
}

func (n *network) sendSnapshot(from *process, to *machine, t quorum.Transfer) {
	sent := func(err error) { from.node.SnapshotSent(t, err) }
	for at := time.Duration(0); at < n.transferTime; at += quorum.Beat {
		from.after(at, func() {
			if to.proc != nil && n.g.w.Now() >= to.disk.hangUntil {
				to.proc.downloaded++
			}
		})
	}
	from.after(n.transferTime+n.g.w.UpTo(20*time.Millisecond), func() {
		file, err := snapshotFile(from.log)
		if err != nil {
			from.post(func() { sent(err) })
			return
		}
		n.call(from, to, func(p *process, answer func(error)) { p.receiveSnapshot(t, file, answer) }, sent)
	})
}

func snapshotFile(log *wal.Log) ([]byte, error) {
	f, err := log.OpenSnapshot()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, size := f.Whole()
	file := make([]byte, size)
	_, err = io.ReadFull(r, file)
	return file, err
}

func (p *process) receiveSnapshot(t quorum.Transfer, file []byte, answer func(error)) {
	if !p.node.WantsSnapshot(t) {
		answer(errUnwanted)
		return
	}
	p.g.note(p.m, "receiving a snapshot")
	var staged *wal.Staged
	var err error
	p.onDisk(func() { staged, err = p.log.Receive(bytes.NewReader(file), int64(len(file)), nil) }, func() {
		if err == nil {
			p.node.SnapshotReceived(t, staged)
		}
		answer(err)
	})
}

// cut silences one direction for d.
func (n *network) cut(from, to *machine, d time.Duration) {
	l := n.link(from, to)
	l.cutUntil = max(l.cutUntil, n.g.w.Now()+d)
}

func (n *network) isolate(m *machine, d time.Duration) {
	n.g.w.Logf("=== %v is cut off for %v", m, d)
	for _, other := range n.g.others(m) {
		n.cut(m, other, d)
		n.cut(other, m, d)
	}
}

// reject puts a firewall around m, which resets its connections and refuses new ones.
func (n *network) reject(m *machine, d time.Duration) {
	n.g.w.Logf("=== %v is behind a firewall for %v", m, d)
	until := n.g.w.Now() + d
	for _, other := range n.g.others(m) {
		n.link(m, other).rejectsUntil, n.link(other, m).rejectsUntil = until, until
	}
	n.breakLinksTo(m)
}

func (n *network) heal() { n.links = [maxMachines][maxMachines]link{} }
