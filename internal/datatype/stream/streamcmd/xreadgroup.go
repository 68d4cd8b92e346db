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
	// A key that is named again has to see the changes of its first mention.
	for from, to := 0, 0; from < p.n; from = to {
		to = from + countDistinct(c.Keys[from:])
		served, mark := d.r.streams, c.W.Mark()
		if d.serve(from, streams[from:to]) {
			continue
		}
		if from == 0 {
			return nil
		}
		d.r.streams, c.W.Buf, c.W.Overflowed = served, c.W.Buf[:mark], false // the client gets what is delivered
		break
	}
	if d.r.end() {
		return nil
	}
	return p.wait(c, streams)
}

// countDistinct returns how many keys precede the first repetition.
func countDistinct(keys []keyspace.Key) int {
	if len(keys) == 1 {
		return 1
	}
	seen := keyspace.Hashes{}
	for i, k := range keys {
		if seen[k.Hash] {
			return i
		}
		seen[k.Hash] = true
	}
	return len(keys)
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
}

// handout is an entry in the reply.
type handout struct {
	id     streamlog.ID
	stream int32 // the index of its key
	isNew  bool  // the group has not delivered it before
}

// serve replies with the entries of distinct streams, from key number first on. If that has fitted, it delivers them.
func (d *delivery) serve(first int, streams []source) (fitted bool) {
	var few [32]handout
	out := few[:0]
	fitted = d.c.ReplyFirst(func() {
		for i, from := range streams {
			if first > 0 { // a delivery may have outdated from.s
				_, from.s, _, _ = mutate(d.c, d.c.Keys[first+i])
			}
			out = d.list(out, first+i, from)
		}
	})
	for i := 0; fitted && i < len(streams); i++ {
		n := 0
		for n < len(out) && int(out[n].stream) == first+i {
			n++
		}
		d.deliver(d.c.Keys[first+i], streams[i].after != onlyNew, out[:n])
		out = out[n:]
	}
	return fitted
}

// list replies with the consumer's entries from stream number i, and appends them to out. It changes nothing.
func (d *delivery) list(out []handout, i int, from source) []handout {
	s := from.s
	g, _ := s.FindGroup(d.group)
	now := d.c.Now()
	d.r.begin(d.c.Keys[i].B)
	if from.after != onlyNew {
		out = d.listHistory(out, int32(i), s, g, from.after)
		d.r.endHistory()
		return out
	}
	if d.claim && d.hasAny(s, now) {
		for n, entry := range g.Idle().All() {
			if !d.r.wants() || d.claimsAt(n) > now {
				break
			}
			d.reply(&entry, now.MillisSince(max(n.Time(), 0)), n.Count())
			if d.r.accept() {
				out = append(out, handout{n.ID(), int32(i), false})
			}
		}
	}
	if hasEntriesAfter(s, g.LastID()) {
		for it := rangeFrom(s, g.LastID()); d.r.wants() && it.Next(); {
			d.reply(&it, 0, 0)
			if d.r.accept() {
				out = append(out, handout{it.ID(), int32(i), true})
			}
		}
	}
	d.r.endStream()
	return out
}

// listHistory replies with the consumer's pending entries that follow an ID. Deleted entries have no fields, and are
// not appended to out.
func (d *delivery) listHistory(
	out []handout, stream int32, s streamlog.Stream, g streamlog.Group, after streamlog.ID,
) []handout {
	owner, exists := g.FindConsumer(d.consumer)
	if !exists {
		return out
	}
	w, entries := d.c.W, s.Finder()
	for pending := g.PendingOf(owner, after.Next()); d.r.wants() && pending.Ok(); pending.Next() {
		it, there := entries.Find(pending.ID())
		if there {
			replyEntry(w, it)
		} else {
			w.Array(2)
			replyID(w, pending.ID())
			w.NullArray()
		}
		if d.r.accept() && there {
			out = append(out, handout{pending.ID(), stream, false})
		}
	}
	return out
}

// deliver records that the consumer has got entries of the stream k, which are its own pending ones if history is set.
func (d *delivery) deliver(k keyspace.Key, history bool, entries []handout) {
	c, now := d.c, d.c.Now()
	m, s, _, _ := readToChange(c, k)
	g, _ := s.FindGroup(d.group)
	to, created := addConsumer(c, &m, k.B, g, d.consumer)
	to.SetSeen(now)
	if created && (d.noAck || len(entries) == 0) { // otherwise an XCLAIM names it
		propagateConsumer(c, k.B, g, d.consumer)
	}
	last := g.LastID()
	for _, e := range entries {
		if e.isNew {
			advance(s, g, e.id)
			if d.noAck {
				continue
			}
		}
		n := give(g, e, to, now)
		if !history {
			to.SetActive(now)
		}
		if c.Propagating() && (!history || c.Settings.InGroup) {
			propagateClaim(c, k.B, g, e.id, nil, n)
		}
	}
	if c.Propagating() && g.LastID() != last {
		propagateGroupID(c, k.B, g)
	}
	switch {
	case len(entries) > 0 && history:
		m.Amended(1)
	case len(entries) > 0:
		delivered(c, &m, g)
	case history && !c.Settings.InGroup:
		c.Tx.AddChanges(1) // as Valkey counts it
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

// give makes an entry pending for o, and counts the delivery.
func give(g streamlog.Group, e handout, o streamlog.Consumer, now clock.UnixMilli) streamlog.Nack {
	n, pending := g.FindPending(e.id)
	if !pending {
		return g.AddPending(e.id, o, now, 1)
	}
	count := uint64(1)
	if !e.isNew {
		count = oneMore(n.Count())
	}
	g.Give(e.id, n, o)
	n.Set(now, count)
	return n
}
