package streamcmd

import (
	"math"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
	"sigrun/internal/storage/keyspace"
)

// runXReadGroup answers XREADGROUP: undelivered entries, which become pending for the consumer, or its own pending
// entries. With CLAIM, idle entries of any consumer come before the new ones.
func runXReadGroup(c *command.Ctx) error {
	p, err := parseRead(c, true)
	if err != nil {
		return err
	}
	var few [fewStreams]source
	streams, some := few[:0], false
	for i := range p.n {
		from, err := p.openSource(c, i)
		if err != nil {
			return err
		}
		streams = append(streams, from)
		some = some || c.Resumed == nil || from.after != onlyNew || p.hasAny(from.s, c.Now())
	}
	if !some {
		return p.wait(c, streams) // leaves the consumer as it is
	}
	c.NoEffect()
	d := delivery{readArgs: p, c: c, r: newReading(c.W, p.limits)}
	for i, from := range streams {
		lookedUp(c, c.Keys[i], true)
		d.serve(c.Keys[i], from.after)
	}
	if d.r.end() {
		return nil
	}
	return p.wait(c, streams)
}

// hasAny reports whether s has an entry not yet delivered to p's group, or one idle enough for CLAIM.
func (p *readArgs) hasAny(s streamlog.Stream, now clock.UnixMilli) bool {
	g, _ := s.FindGroup(p.group)
	return hasEntriesAfter(s, g.LastID()) || p.claim && p.firstClaim(g) <= now
}

// never is later than any time.
const never = math.MaxInt64

// claimsAt is when n has been idle for long enough.
func (p *readArgs) claimsAt(n streamlog.Nack) clock.UnixMilli {
	if n.Released() {
		return 0
	}
	since := max(n.Time(), 0)
	return since.AddMillis(min(p.minIdle, never-int64(since)))
}

// firstClaim returns when the longest-idle entry of g can be claimed, or never.
func (p *readArgs) firstClaim(g streamlog.Group) clock.UnixMilli {
	for n := range g.Idle().All() {
		return p.claimsAt(n)
	}
	return never
}

// nextClaim is when a command that has found nothing can claim an entry, for command.KeyWait.RetryAt.
func (p *readArgs) nextClaim(streams []source) clock.UnixMilli {
	if !p.claim {
		return 0
	}
	at := clock.UnixMilli(never)
	for _, from := range streams {
		g, _ := from.s.FindGroup(p.group)
		at = min(at, p.firstClaim(g))
	}
	return at
}

// delivery is an XREADGROUP under way.
type delivery struct {
	readArgs
	c *command.Ctx
	r reading

	// These fields describe the stream being served.
	key  []byte
	s    streamlog.Stream
	g    streamlog.Group
	to   streamlog.Consumer
	owns bool // the consumer has become the owner of an entry, so an effect names it
}

// serve delivers the consumer's entries from one stream. The stream and the group must exist.
func (d *delivery) serve(k keyspace.Key, after streamlog.ID) {
	c := d.c
	m, s, _, _ := mutate(c, k)
	g, _ := s.FindGroup(d.group)
	to, created := addConsumer(c, &m, k.B, g, d.consumer)
	to.SetSeen(c.Now())
	if created && d.noAck {
		propagateConsumer(c, k.B, g, d.consumer)
	}
	d.key, d.s, d.g, d.to, d.owns = k.B, s, g, to, false
	switch {
	case after != onlyNew:
		d.r.begin(k.B)
		if d.history(after) {
			m.Amended(1)
		} else if !c.Settings.InGroup {
			c.Tx.AddChanges(1) // as Valkey counts it
		}
		d.r.endHistory()
	case d.hasAny(s, c.Now()):
		d.r.begin(k.B)
		if d.claim {
			d.claimIdle()
		}
		d.giveNew()
		if d.r.endStream() {
			delivered(c, &m, g)
		}
	}
	if created && !d.noAck && !d.owns {
		propagateConsumer(c, k.B, g, d.consumer)
	}
}

// delivered records that g has delivered entries. It wakes clients blocked in XREADGROUP CLAIM, so that they learn when
// those entries become idle, unless blocked clients are being served right now.
func delivered(c *command.Ctx, m *keyspace.Mutable, g streamlog.Group) {
	if g.Idle().InUse() && c.Resumed == nil {
		m.Changed(1)
	} else {
		m.Amended(1)
	}
}

// addConsumer looks the consumer with this name up, or makes it.
func addConsumer(
	c *command.Ctx, m *keyspace.Mutable, key []byte, g streamlog.Group, name []byte,
) (o streamlog.Consumer, created bool) {
	o, created = g.AddConsumer(name, c.Now())
	if created {
		m.Amended(1)
		c.Event(command.EventStream, "xgroup-createconsumer", key)
	}
	return o, created
}

// claimIdle gives the consumer the entries that have been idle for long enough.
func (d *delivery) claimIdle() {
	now := d.c.Now()
	var few [fewIDs]streamlog.ID
	ids := few[:0]
	for n, entry := range d.g.Idle().All() {
		if !d.r.wants() || d.claimsAt(n) > now {
			break
		}
		d.reply(&entry, now.MillisSince(max(n.Time(), 0)), n.Count())
		if d.r.accept() {
			ids = append(ids, n.ID())
		}
	}
	for _, id := range ids { // a second pass, because claiming reorders the idle index
		n, _ := d.g.FindPending(id)
		d.g.Give(id, n, d.to)
		n.Set(now, oneMore(n.Count()))
		d.own(n)
	}
}

// giveNew delivers the entries after the group's last delivered ID to the consumer.
func (d *delivery) giveNew() {
	last := d.g.LastID()
	if last == streamlog.MaxID {
		return
	}
	for it := rangeFrom(d.s, last); d.r.wants() && it.Next(); {
		d.reply(&it, 0, 0)
		if !d.r.accept() {
			break
		}
		advance(d.s, d.g, it.ID())
		if !d.noAck {
			d.own(give(d.g, it.ID(), d.to, d.c.Now()))
		}
	}
	if d.c.Propagating() && d.g.LastID() != last {
		propagateGroupID(d.c, d.key, d.g)
	}
}

// reply answers with an entry. With CLAIM, it adds the idle milliseconds and the number of earlier deliveries.
func (d *delivery) reply(it *streamlog.Iter, idle int64, deliveries uint64) {
	w := d.c.W
	if !d.claim {
		replyEntry(w, it)
		return
	}
	w.Array(4)
	replyIDAndFields(w, it)
	w.Int(idle)
	w.Int(int64(deliveries))
}

// own is called after n has been assigned to the consumer. It updates the consumer's active time and propagates an
// XCLAIM.
func (d *delivery) own(n streamlog.Nack) {
	d.owns = true
	d.to.SetActive(d.c.Now())
	if d.c.Propagating() {
		propagateClaim(d.c, d.key, d.g, n.ID(), nil, n)
	}
}

// advance moves g's last delivered ID forward to id, and updates its entries-read counter.
func advance(s streamlog.Stream, g streamlog.Group, id streamlog.ID) {
	switch read := g.EntriesRead(); {
	case read != streamlog.Unknown && !g.LastID().Less(s.FirstID()) && !s.HasDeletedFrom(g.LastID()):
		g.SetEntriesRead(read + 1)
	case s.Added() > 0:
		g.SetEntriesRead(s.EntriesUpTo(id))
	}
	g.SetLastID(id)
}

// give makes the entry with this ID pending for o as if for the first time.
func give(g streamlog.Group, id streamlog.ID, o streamlog.Consumer, now clock.UnixMilli) streamlog.Nack {
	n, pending := g.FindPending(id)
	if !pending {
		return g.AddPending(id, o, now, 1)
	}
	g.Give(id, n, o)
	n.Set(now, 1)
	return n
}

// history replies with the consumer's pending entries that follow an ID. Deleted entries have no fields. It reports
// whether it redelivered any entry.
func (d *delivery) history(after streamlog.ID) (again bool) {
	w, entries := d.c.W, d.s.Finder()
	for pending := d.g.PendingOf(d.to, after.Next()); d.r.wants() && pending.Ok(); pending.Next() {
		it, there := entries.Find(pending.ID())
		if there {
			replyEntry(w, it)
		} else {
			w.Array(2)
			replyID(w, pending.ID())
			w.NullArray()
		}
		if d.r.accept() && there {
			n := pending.Nack()
			n.Set(d.c.Now(), oneMore(n.Count()))
			if d.c.Settings.InGroup && d.c.Propagating() {
				propagateClaim(d.c, d.key, d.g, pending.ID(), nil, n)
			}
			again = true
		}
	}
	return again
}
