package compress

import (
	"bytes"
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/nodecodec"
	"sigrun/internal/storage/value"
)

// A list or stream that is not compressed as a whole is compressed node by node. A busy queue is never idle, but most
// nodes of its backlog are. So each such value has a CLOCK hand, which passes over its nodes once per idle time: see
// nodecodec.State. A batch takes at most one node, and the sweep stays with the value until the pass has ended.

// nodeSearch looks for the next node to work on in one value.
type nodeSearch struct {
	chain  nodecodec.Chain
	status *nodecodec.Status
	now    clock.UnixMilli
	// wants reports whether the node at a position should be taken. It may age the node.
	wants func(p nodecodec.Position) bool
	// takesAll is set if wants spares no inner node that may shrink.
	takesAll bool

	visited int
}

var noNode nodecodec.Position

// passNodes limits the nodes that one batch visits, to about 20 microseconds of work.
const passNodes = 128

// sinceLastPass returns the milliseconds since the last pass has ended.
func (s *nodeSearch) sinceLastPass() int64 { return int64(uint32(s.now) - s.status.PassEnded) }

func (s *nodeSearch) passing() bool { return s.status.Left > 0 }

// beginPass starts a pass at the first node. The pass is limited to the present number of nodes, so that it ends even
// if a writer appends faster than the hand moves.
func (s *nodeSearch) beginPass() {
	s.status.Hand, s.status.Left = noNode, uint32(min(int64(s.chain.Len()), math.MaxUint32))
	s.status.Thorough = true
}

// pass moves the hand on, and reports whether it has stopped at a wanted node.
func (s *nodeSearch) pass() (found bool) {
	if !s.takesAll {
		s.status.Gaps, s.status.Thorough = true, false
	}
	for !found && s.passing() && s.visited < passNodes {
		next := s.chain.End(false)
		if s.status.Hand != noNode {
			next = s.chain.Beside(s.status.Hand, false)
		}
		if next == noNode {
			s.status.Left = 0
			break
		}
		s.status.Hand = next
		s.status.Left--
		s.visited++
		found = s.wants(next)
	}
	if !s.passing() {
		s.status.PassEnded, s.status.Gaps = uint32(s.now), !s.status.Thorough
	}
	if !s.passing() && !found {
		s.status.Hand = noNode // or jump would miss the last node, once that is an inner one
	}
	return found
}

// jump moves the hand to a wanted node beside the hand or beside an end, and reports whether there is one. Writers at
// the memory limit cannot wait for a pass over a long backlog, and their new nodes form a run that begins at an end.
func (s *nodeSearch) jump() (found bool) {
	if s.passing() && s.status.Gaps { // the pass would miss them
		return false
	}
	hand := s.status.Hand
	for _, from := range [...]struct {
		node nodecodec.Position
		back bool
	}{{hand, false}, {hand, true}, {s.chain.End(false), false}, {s.chain.End(true), true}} {
		if from.node == noNode {
			continue
		}
		if p := s.chain.Beside(from.node, from.back); p != noNode && s.wants(p) {
			s.status.Hand = p
			return true
		}
	}
	return false
}

// gatherNode adds the next node of o that s selects, if there is one. It reports whether the batch may go on to other
// values.
func (b *batch) gatherNode(t *keyspace.Txn, s selection, table int, o value.Object, chain nodecodec.Chain) (more bool) {
	status := chain.Status()
	status.InUse = status.InUse && !t.Access().Unused(o.Rec, t.Keyspace().Compression.Expansion.Window())
	s.urgent = s.urgent && (s.inUse || !status.InUse) // its idle nodes are still taken
	own := table == keyspace.NewestTable
	if own && !s.urgent {
		return true
	}
	s.sparesNewest = s.sparesNewest && own
	unused := t.Access().Unused(o.Rec, s.idleSeconds)
	choice := nodeChoice{selection: s, batch: b, t: t, value: o, chain: chain, idle: unused && t.Access().SeesReads()}
	choice.audience = b.sweep.Audience(t, table, o)
	search := nodeSearch{chain: chain, status: status, now: t.Now(), wants: choice.visit, takesAll: s.urgent}

	jumped := false
	if s.urgent {
		choice.retry = false // the hand would go back and forth between two nodes that do not shrink
		jumped = search.jump()
		choice.retry = s.retry
	}
	found := jumped
	// The sweep may be a million keys away, so a writer closes the gaps in its own value.
	passes := !jumped && (!own || status.Gaps)
	if passes {
		passIsDue := s.urgent || unused || search.sinceLastPass() >= 1000*int64(s.idleSeconds)
		if passIsDue && !search.passing() {
			search.beginPass()
		}
		b.tally.pending = b.tally.pending || s.plain && !search.passing()
		found = search.passing() && search.pass()
	}
	if found {
		b.addNode(t, table, o, chain.Node(search.status.Hand))
	}
	b.tally.visited += search.visited
	if jumped || passes && (own || search.passing()) { // after a whole pass, the sweep would retry the same nodes
		b.sweep.Again()
		return false
	}
	return !found && b.tally.visited < passNodes
}

// nodeChoice decides which nodes of one value a batch takes.
type nodeChoice struct {
	selection
	batch *batch
	t     *keyspace.Txn
	value value.Object
	chain nodecodec.Chain
	idle  bool // the whole value is idle

	audience codec.Audience
}

// visit reports whether the node at p should be compressed now. If that node is merely not idle yet, visit ages it.
func (c *nodeChoice) visit(p nodecodec.Position) (take bool) {
	n := c.chain.Node(p)
	switch {
	case n.State == nodecodec.Compressed:
		return c.batch.recompresses(c.t, n.Frame, c.audience)
	case !c.plain, n.State == nodecodec.Incompressible && !c.retry:
		return false
	case n.Length() < codec.MinLength, n.Length() > codec.MaxLength:
		return false
	case nodecodec.IsEnd(c.chain, p):
		return c.takesEnd()
	case n.State == nodecodec.Used && !c.urgent && !c.idle:
		c.chain.Mark(p, nodecodec.Idle)
		c.batch.tally.pending = true
		return false
	}
	return true
}

// takesEnd decides on the first or the last node. The ends of a short stream follow the rules for a whole value.
func (c *nodeChoice) takesEnd() bool {
	spared := c.sparesNewest || c.chain.Status().InUse && !c.inUse
	return c.chain.PlainSize() <= nodecodec.MaxShort && !spared && c.batch.isSpare(c.t, c.selection, c.value)
}

func (b *batch) addNode(t *keyspace.Txn, table int, o value.Object, n nodecodec.Node) {
	start := len(b.buf)
	b.buf = appendContents(b.buf, t, n)
	b.addItem(t, item{table: table, flat: b.buf[start:], isNode: true}, o)
}

func appendContents(dst []byte, t *keyspace.Txn, n nodecodec.Node) []byte {
	if n.State == nodecodec.Compressed {
		return t.Keyspace().Compression.Codec.Decode(dst, n.Frame)
	}
	return append(dst, n.Plain...)
}

// commitNode stores the result for an item that is a node of o. It reports whether that node still exists.
func (b *batch) commitNode(t *keyspace.Txn, it *item, o value.Object) bool {
	chain := o.Nodes()
	if chain == nil {
		return false
	}
	p := b.findNode(t, chain, it)
	switch {
	case p == noNode:
		return false
	case it.frame.Body != nil:
		chain.Compress(p, it.frame)
		return true
	case chain.Node(p).State == nodecodec.Compressed: // expand the node, so that its old dictionary can be freed
		chain.Expand(p)
	}
	chain.Mark(p, nodecodec.Incompressible)
	return true
}

// handDrift is how many nodes other workers may have moved the hand since a batch has gathered its node.
const handDrift = 8

// findNode returns a node near the hand that has the item's contents and still needs compressing, or noNode. Any such
// node will do, whatever has happened to the value since gather.
func (b *batch) findNode(t *keyspace.Txn, chain nodecodec.Chain, it *item) nodecodec.Position {
	for _, back := range [...]bool{true, false} {
		p := chain.Status().Hand
		for distance := 0; p != noNode && distance <= handDrift; distance++ {
			if b.nodeHolds(t, chain.Node(p), it) {
				return p
			}
			p = chain.Beside(p, back)
		}
	}
	return noNode
}

func (b *batch) nodeHolds(t *keyspace.Txn, n nodecodec.Node, it *item) bool {
	c := &t.Keyspace().Compression.Codec
	isDone := n.State == nodecodec.Compressed && !c.Outdated(n.Frame, it.audience) && !c.Foreign(n.Frame, it.audience)
	if isDone || n.Length() != len(it.flat) {
		return false
	}
	b.scratch = appendContents(b.scratch[:0], t, n)
	return bytes.Equal(b.scratch, it.flat)
}

// expandNode decompresses the next compressed node of a value, if free memory allows. It reports whether the batch may
// go on to other values.
func (b *batch) expandNode(t *keyspace.Txn, chain nodecodec.Chain) (more bool) {
	search := nodeSearch{chain: chain, status: chain.Status(), now: t.Now()}
	search.wants = func(p nodecodec.Position) bool {
		n := chain.Node(p)
		return n.State == nodecodec.Compressed && b.sweep.Share.Room.Ample(n.Frame)
	}
	if !search.passing() {
		search.beginPass()
	}
	if search.pass() {
		b.tally.gathered += chain.Node(search.status.Hand).Length()
		b.tally.stored++
		chain.Expand(search.status.Hand)
	}
	b.tally.visited += search.visited
	if search.passing() {
		b.sweep.Again()
		return false
	}
	return b.tally.visited < passNodes
}
