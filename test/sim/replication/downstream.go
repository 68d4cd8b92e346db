package replication

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/repl"
	"sigrun/test/sim"
)

// downstream serves the connections from replicas.
type downstream struct {
	s        *Server
	peers    []*peer
	asking   *peer // the replica whose PSYNC is being served
	lastID   repl.PeerID
	lastDrop time.Duration

	snapshot []byte // nil unless one is being written
	cut      int64
	toDisk   bool
}

type peer struct {
	id      repl.PeerID
	conn    *sim.Conn
	input   []byte
	options repl.Options

	retained, pinned, streaming bool
	position                    int64 // in the stream, if retained
	caughtUp                    bool  // the replica's stream no longer spills to disk
	awaitsSnapshot, inSnapshot  bool  // until its last byte is queued; from its first
	awaitsAck                   bool  // nothing may follow the mark yet
	gone                        bool
}

func (d *downstream) accept(c *sim.Conn) {
	d.lastID++
	p := &peer{id: d.lastID, conn: c, options: repl.Options{Addr: repl.Addr{Host: c.Other().Host().Name}}}
	c.Ready = func() { d.read(p) }
}

func (d *downstream) read(p *peer) {
	var err error
	p.input, err = p.conn.Read(p.input)
	for !p.gone {
		p.input = bytes.TrimLeft(p.input, "\n")
		words, size := parseCommand(p.input)
		if size == 0 {
			break
		}
		p.input = p.input[size:]
		if reply, err := d.serve(p, words); err != nil {
			p.conn.Write([]byte("-" + err.Error() + "\r\n"))
		} else {
			p.conn.Write([]byte(reply))
		}
	}
	d.pump()
	if err != nil {
		p.gone = true
		p.conn.Close()
		d.s.concurrentStep(func(n *repl.Node) { n.Primary.Closed(p.id) })
	}
}

func (d *downstream) serve(p *peer, words []string) (reply string, err error) {
	switch {
	case words[0] == "REPLCONF" && words[1] == "ACK":
		durable := int64(-1)
		p.awaitsAck = false
		if len(words) == 5 {
			durable = atoi(words[4])
		}
		d.s.concurrentStep(func(n *repl.Node) { n.Primary.Ack(p.id, atoi(words[2]), durable) })
		return "", nil
	case slices.Contains(d.peers, p):
		d.s.f.w.Failf(contracts, "a peer of %s sends %q", d.s.Name, words)
	case d.refuses(words):
		return "", repl.Error("ERR refused")
	case words[0] == "REPLCONF":
		return "+OK\r\n", d.replconf(p, words[1:])
	case d.s.up.inPlace:
		return "", repl.Error("LOADING Valkey is loading the dataset in memory")
	case words[0] == "SYNC":
		return "", d.sync(p, repl.Request{Legacy: true})
	case words[0] == "PSYNC":
		return "", d.psync(p, repl.Request{ID: words[1], Next: atoi(words[2]), Failover: len(words) == 4})
	}
	return "+PONG\r\n", nil
}

func (d *downstream) refuses(words []string) bool {
	word, found := d.s.f.Refusals[d.s.Machine]
	return found && slices.Contains(words, word)
}

func (d *downstream) replconf(p *peer, args []string) (err error) {
	for ; len(args) > 0 && err == nil; args = args[2:] {
		err = d.s.node.Primary.SetOption(&p.options, args[0], args[1])
	}
	return err
}

func (d *downstream) sync(p *peer, req repl.Request) (err error) {
	req.Peer, req.Options = p.id, p.options
	d.asking = p
	d.s.step(func(n *repl.Node) {
		d.observe(n)
		var accepted bool
		accepted, err = n.Sync(req)
		if accepted {
			d.peers = append(d.peers, p)
		}
	})
	d.asking = nil
	return err
}

// psync is sync, with the oracle's verdict on the answer.
func (d *downstream) psync(p *peer, req repl.Request) error {
	s, f := d.s, d.s.f
	pinned := s.node.Primary.Pinned(p.options.SnapshotPeer)
	if err := d.sync(p, req); err != nil {
		return err
	}
	from := f.links[p.conn.Other()]
	if req.Failover && !from.forced {
		f.reached["unforced failover"]++
		if last := from.asked.data.Last; !f.includes(s.store.data.Last, last) {
			f.w.Failf(safeFailover, "%s takes over without write %d", s.Name, last)
		}
	}
	switch {
	case p.options.SnapshotPeer == 0:
		f.checkSync(s.store, s.Settings.Primary.BacklogSize, from.asked, p.streaming)
	case pinned && !p.streaming:
		f.w.Failf(partialIfDue, "%s does not continue after its own snapshot", s.Name)
	}
	return nil
}

func (d *downstream) find(a repl.Action, id repl.PeerID) *peer {
	if _, isReply := a.(repl.Reply); isReply && d.asking != nil && d.asking.id == id {
		return d.asking
	}
	i := slices.IndexFunc(d.peers, func(p *peer) bool { return p.id == id })
	d.s.require(i >= 0, a, "there is no such peer")
	return d.peers[i]
}

// perform carries out an action if it is about peers.
func (d *downstream) perform(action repl.Action) bool {
	s := d.s
	switch a := action.(type) {
	case repl.Reply:
		p := d.find(action, a.Peer)
		s.require(!p.streaming && !p.inSnapshot, action, "the peer is reading data")
		p.conn.Write([]byte(a.Text))
	case repl.TakeSnapshot:
		s.require(!s.up.inPlace, action, "the data is being loaded")
		if d.snapshot == nil {
			d.snapshot = s.store.snapshot()
			d.cut = s.store.offset
			d.toDisk = a.Format.ToDisk
			s.stepper.SnapshotTaken(a.Format, s.store.db)
		}
	case repl.SendSnapshot:
		justTaken := d.snapshot != nil && d.cut == s.store.offset
		s.require(justTaken && len(a.Peers) > 0, action, "none was just taken for anybody")
		d.transfer(a)
	case repl.Retain:
		p := d.find(action, a.Peer)
		s.require(!p.retained, action, "it is retained already")
		inBacklog := s.store.id != "" && d.oldest() <= a.From && a.From <= s.store.offset
		s.require(inBacklog, action, "that is outside of the backlog")
		p.retained = true
		p.pinned = a.Pin
		p.position = a.From
	case repl.Release:
		p := d.find(action, a.Peer)
		s.require(p.pinned, action, "it has no pin")
		p.retained, p.pinned = false, false
	case repl.SendStream:
		p := d.find(action, a.Peer)
		s.require(p.retained && !p.pinned && !p.streaming, action, "no stream waits for it")
		s.require(!p.awaitsSnapshot && !p.awaitsAck, action, "it has yet to find the end of its snapshot")
		p.streaming = true
	case repl.Drop:
		d.drop(d.find(action, a.Peer), a.Flush)
	default:
		return false
	}
	return true
}

func (d *downstream) drop(p *peer, flush bool) {
	d.peers = slices.DeleteFunc(d.peers, func(o *peer) bool { return o == p })
	p.gone = true
	d.lastDrop = d.s.Now()
	if flush {
		p.conn.Close()
	} else {
		p.conn.Abort()
	}
	d.s.soon(func() { d.s.concurrentStep(func(n *repl.Node) { n.Primary.Closed(p.id) }) })
}

// transfer takes a while to write the snapshot, and sends it to each peer at its own pace.
func (d *downstream) transfer(a repl.SendSnapshot) {
	s, snapshot, toDisk := d.s, d.snapshot, d.toDisk
	var peers []*peer
	for _, id := range a.Peers {
		p := d.find(a, id)
		s.require(!p.awaitsSnapshot && !p.inSnapshot && !p.streaming, a, "a peer has its data already")
		p.awaitsSnapshot = true
		p.awaitsAck = !toDisk
		peers = append(peers, p)
		if !toDisk {
			d.sendFrame(p, fmt.Appendf(nil, "$EOF:%s\r\n%s%[1]s", s.f.newID(), snapshot))
		}
	}
	if len(peers) > 1 {
		s.f.reached["shared snapshot"]++
	}
	s.After(s.f.w.UpTo(2*time.Second), func() {
		d.snapshot = nil
		if toDisk {
			d.sendFile(peers, snapshot)
		}
	})
}

func (d *downstream) sendFile(peers []*peer, snapshot []byte) {
	s := d.s
	saved := s.Disk.Replace(rdbFile, snapshot)
	for _, p := range peers {
		if !saved {
			s.f.reached["no room for the snapshot"]++
			s.concurrentStep(func(n *repl.Node) { n.Primary.Failed(p.id, "no space left on device") })
			continue
		}
		s.f.reached["snapshot from disk"]++
		s.concurrentStep(func(n *repl.Node) { n.Primary.SnapshotSaved(p.id) })
		d.sendFrame(p, fmt.Appendf(nil, "$%d\r\n%s", len(snapshot), snapshot))
	}
}

func (d *downstream) sendFrame(p *peer, frame []byte) {
	s := d.s
	p.inSnapshot = true
	if p.conn.Unsent() == 0 {
		n := min(len(frame), 1+s.f.w.Intn(400))
		p.conn.Write(frame[:n])
		frame = frame[n:]
	}
	s.After(s.f.w.UpTo(200*time.Millisecond), func() {
		if len(frame) == 0 { // the replica's ACK may have come first
			p.awaitsSnapshot = false
			s.concurrentStep(func(n *repl.Node) { n.Primary.SnapshotSent(p.id) })
		} else if !p.gone {
			d.sendFrame(p, frame)
		}
	})
}

// oldest is repl.Moment.Start: the feed keeps the backlog, and what peers have yet to read.
func (d *downstream) oldest() int64 {
	offset := d.s.store.offset - d.s.Settings.Primary.BacklogSize
	for _, p := range d.peers {
		if p.retained {
			offset = min(offset, p.position)
		}
	}
	return max(offset, d.s.store.feedStart())
}

// pump sends the stream to the peers whose sockets have room.
func (d *downstream) pump() {
	store := d.s.store
	for _, p := range d.peers {
		if p.streaming && p.conn.Unsent() == 0 {
			rest := store.feed[p.position-store.feedStart():]
			n := min(len(rest), sim.Window)
			p.conn.Write(rest[:n])
			p.position += int64(n)
			p.caughtUp = p.caughtUp || n == len(rest)
		}
	}
}

func (d *downstream) observe(n *repl.Node) {
	for _, p := range d.peers {
		seen := repl.Progress{Received: p.conn.Received, Sent: p.conn.Sent, Stalled: p.conn.Unsent() > 0}
		if p.retained {
			seen.Retained = d.s.store.offset - p.position
			seen.Spilling = !p.pinned && !p.caughtUp && d.s.Disk.Fits(int(seen.Retained))
		}
		n.Primary.Observe(p.id, seen)
	}
}
