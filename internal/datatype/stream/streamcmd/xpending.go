package streamcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

// errPending is the answer if there is no such key or no such group.
func errPending(c *command.Ctx) error {
	return command.ReplyError("NOGROUP No such key '" + command.Text(c.Arg(1)) + "' or consumer group '" +
		command.Text(c.Arg(2)) + "'")
}

// pendingArgs is XPENDING parsed.
type pendingArgs struct {
	list     bool // list the entries instead of a summary
	idle     int64
	lo, hi   streamlog.ID
	count    int64
	consumer []byte // nil: all
}

// parsePending reads XPENDING key group [[IDLE ms] start end count [consumer]]. Extra arguments after the consumer are
// ignored, as long as the command has at most 9 words.
func parsePending(c *command.Ctx) (p pendingArgs, err error) {
	n := len(c.Argv)
	if n == 3 {
		return p, nil
	}
	if n < 6 || n > 9 {
		return p, command.ErrSyntax
	}
	p.list = true
	a := c.Args(3)
	if a.Flag("idle") {
		p.idle = a.Int()
		if a.Err() == nil && n < 8 {
			a.Fail(command.ErrSyntax)
		}
	}
	start, end := a.Next(), a.Next()
	p.count = a.Int()
	if a.Err() != nil {
		return p, a.Err()
	}
	if p.lo, err = parseLow(start); err != nil {
		return p, err
	}
	if p.hi, err = parseHigh(end); err != nil {
		return p, err
	}
	if a.More() {
		p.consumer = a.Next()
	}
	return p, nil
}

// runXPending answers XPENDING: a summary of the pending entries of a group, or
// some of them.
func runXPending(c *command.Ctx) error {
	p, err := parsePending(c)
	if err != nil {
		return err
	}
	s, ok, err := read(c, c.Keys[0])
	if err != nil {
		return err
	}
	var g streamlog.Group
	if ok {
		g, ok = s.FindGroup(c.Arg(2))
	}
	switch {
	case !ok:
		return errPending(c)
	case p.list:
		p.reply(c, g)
	default:
		replySummary(c, g)
	}
	return nil
}

// replySummary writes the number of pending entries, their first and last IDs, and the number for each consumer.
func replySummary(c *command.Ctx, g streamlog.Group) {
	w := c.W
	w.Array(4)
	w.Int(int64(g.Pending()))
	if g.Pending() == 0 {
		w.Null()
		w.Null()
		w.NullArray()
		return
	}
	first, last := g.PendingFrom(streamlog.ID{}), g.PendingUpTo(streamlog.MaxID)
	replyID(w, first.ID())
	replyID(w, last.ID())
	mark, n := w.Mark(), 0
	for i := range g.Consumers() {
		o := g.Consumer(i)
		if o.Pending() == 0 {
			continue
		}
		n++
		w.Array(2)
		w.Bulk(o.Name())
		w.BulkInt(int64(o.Pending()))
	}
	w.PatchArray(mark, n)
}

// reply writes the pending entries that p selects.
func (p *pendingArgs) reply(c *command.Ctx, g streamlog.Group) {
	w := c.W
	it := g.PendingFrom(p.lo)
	if p.consumer != nil {
		o, ok := g.FindConsumer(p.consumer)
		if !ok {
			w.Array(0)
			return
		}
		it = g.PendingOf(o, p.lo)
	}
	mark, n := w.Mark(), int64(0)
	for ; n < p.count && it.Ok() && !p.hi.Less(it.ID()); it.Next() {
		nack := it.Nack()
		idle := c.Now().MillisSince(nack.Time())
		if p.idle != 0 && idle < p.idle && !nack.Released() {
			continue
		}
		n++
		w.Array(4)
		replyID(w, it.ID())
		w.Bulk(ownerOf(nack))
		if nack.Released() {
			w.Int(streamlog.Never)
		} else {
			w.Int(max(idle, 0))
		}
		w.Int(int64(nack.Count()))
	}
	w.PatchArray(mark, int(n))
}

// ownerOf is the name of a pending entry's consumer. It is empty for a released entry.
func ownerOf(n streamlog.Nack) []byte {
	if n.Released() {
		return nil
	}
	return n.Consumer().Name()
}

// runXAck answers XACK key group id …: how many of them were pending.
func runXAck(c *command.Ctx) error {
	if isDisguised(c) {
		return runDisguised(c)
	}
	m, s, ok, err := readToChange(c, c.Keys[0])
	if !ok {
		return c.OrZero(err)
	}
	g, ok := s.FindGroup(c.Arg(2))
	if !ok {
		return c.OrZero(nil)
	}
	var few [fewIDs]streamlog.ID
	ids, err := parseIDs(few[:0], c.Argv[3:])
	if err != nil {
		return err
	}
	n := 0
	for _, id := range ids {
		if g.Ack(id) {
			n++
		}
	}
	if n > 0 {
		m.Amended(n)
	}
	c.W.Int(int64(n))
	return nil
}
