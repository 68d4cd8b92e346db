package streamlog

import (
	"errors"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/sys/offheap"
)

// ErrBlock reports a malformed block of entries.
var ErrBlock = errors.New("damaged block of stream entries")

// AddNode validates a block of entries from an RDB file and appends a copy. key is the ID of its first entry. It
// updates the stream's length and LastID.
func (s Stream) AddNode(key ID, lp []byte) error {
	if !s.r.last.Less(key) {
		return ErrBlock
	}
	last, entries, err := checkNode(key, lp)
	if err != nil {
		return err
	}
	if entries > 0 || s.Nodes() == 0 { // only the first block may be empty
		s.blocks().addBlock(key, slot(s.arena().copyOf(lp)))
	}
	s.r.length += uint64(entries)
	s.r.last = last
	if s.r.first.IsZero() {
		s.findFirst()
	}
	return nil
}

// checkNode checks the bytes of a block and returns the ID of its last entry,
// deleted or not, and the number of those that are there.
func checkNode(key ID, lp []byte) (last ID, entries int64, err error) {
	if !listpack.Valid(lp, true) {
		return last, 0, ErrBlock
	}
	c := checker{lp: lp, pos: listpack.First(lp)}
	live, deleted, width := c.int(), c.int(), c.int()
	c.elements(width)
	if c.int() != 0 || live < 0 || deleted < 0 {
		return last, 0, ErrBlock
	}
	for first := true; !c.bad && c.pos != listpack.End; first = false {
		id, gone := c.entry(key, width)
		if first && id.Less(key) || !first && !last.Less(id) {
			return last, 0, ErrBlock
		}
		last = id
		if gone {
			deleted--
		} else {
			live--
			entries++
		}
	}
	if c.bad || live != 0 || deleted != 0 || last.IsZero() {
		return last, 0, ErrBlock
	}
	return last, entries, nil
}

// checker reads a valid listpack that need not be a block of entries.
type checker struct {
	lp  []byte
	pos listpack.Pos
	bad bool
}

// int takes an element that must be an integer.
func (c *checker) int() int64 {
	if c.bad || c.pos == listpack.End {
		c.bad = true
		return 0
	}
	e, next := listpack.GetNext(c.lp, c.pos)
	c.pos = next
	c.bad = !e.IsInt
	return e.Int
}

// elements skips n elements, and sets c.bad if there are fewer.
func (c *checker) elements(n int64) {
	c.bad = c.bad || n < 0
	for ; n > 0 && !c.bad; n-- {
		if c.pos == listpack.End {
			c.bad = true
			return
		}
		c.pos = listpack.Next(c.lp, c.pos)
	}
}

// entry validates and consumes one entry. width is the master entry's field count.
func (c *checker) entry(key ID, width int64) (id ID, deleted bool) {
	at := c.pos
	flags := c.int()
	if !c.bad && c.lp[at] > 0x7f { // flags must take one byte, because deletion rewrites them in place
		c.bad = true
	}
	id = key.plus(c.int(), c.int())
	extra, n := int64(extraSame), width
	if flags&entrySame == 0 {
		n = c.int()
		extra = extraOther
		if n < 0 || n > int64(len(c.lp)) {
			c.bad = true
			return id, false
		}
		n *= 2
	}
	c.elements(n)
	if c.int() != extra+n {
		c.bad = true
	}
	return id, flags&entryDeleted != 0
}

// AppendGroup adds a group behind the others, whatever its name. SortGroups has to follow
// before any is looked up. Inserting each in its place could take quadratic time.
func AppendGroup(s Stream, name []byte, last ID, read int64) Group {
	return insertGroup(s, s.Groups(), name, last, read)
}

// SortGroups ends a series of AppendGroup.
func SortGroups(s Stream) Order { return s.r.groups.sort(s.arena()) }

// AppendConsumer adds a consumer after the others, whatever its name. Call SortConsumers before any lookup.
func AppendConsumer(g Group, name []byte, seen clock.UnixMilli) Consumer {
	return insertConsumer(g, g.Consumers(), name, seen)
}

// SortConsumers ends a series of AppendConsumer.
func SortConsumers(g Group) Order { return g.p.consumers.sort(g.s.arena()) }

// AddLoose adds a pending entry without an owner during loading; Take assigns it later. ok is false if it already
// exists.
func (g Group) AddLoose(id ID, ms clock.UnixMilli, count uint64) (ok bool) {
	if _, there := g.FindPending(id); there {
		return false
	}
	n := Nack{g, id, g.p.pending.insert(g.s.arena(), nackWords, id)}
	n.set(0, ms, count)
	return true
}

// Take gives c an entry that AddLoose added. ok is false if it is not there or
// has a consumer.
func (g Group) Take(id ID, c Consumer) (ok bool) {
	n, there := g.FindPending(id)
	if !there || !n.loose() {
		return false
	}
	n.setOwner(c.ref)
	c.p.pending.insert(g.s.arena(), 0, id)
	return true
}

// Take marks an entry that AddLoose added as released. ok is false if it is missing or already assigned.
func (r Released) Take(id ID) (ok bool) {
	n, there := r.g.FindPending(id)
	if !there || !n.loose() {
		return false
	}
	n.enqueue(n.Count())
	return true
}

func (n Nack) loose() bool { return !n.Released() && n.owner() == 0 }

// AllTaken reports whether each pending entry has a consumer or is released. The stream must be
// freed if not.
func (g Group) AllTaken() bool {
	n := g.Released().Len()
	for i := range g.Consumers() {
		n += g.Consumer(i).Pending()
	}
	return n == g.p.pending.count
}

// Free frees all blocks of the stream with root ref.
func Free(h *offheap.Heap, ref offheap.Ref) { FreeSome(h, ref, 1<<62) }
