package streamlog

import (
	"sigrun/internal/sys/offheap"
)

// Delete removes the entry with this ID and reports whether it was there.
func (s Stream) Delete(id ID) bool {
	node := s.r.nodes.seekBack(s.arena(), id)
	if !node.ok() {
		return false
	}
	slot := &node.words()[0]
	lp := s.arena().block(offheap.Ref(*slot))
	c := openScan(lp, node.id())
	for c.next() && c.id.Less(id) {
		c.skip()
	}
	if c.id != id || c.isDeleted() {
		return false
	}
	if n, _ := counts(lp); n == 1 {
		s.blocks().removeNode(node.id())
	} else {
		s.blocks().shieldNode(node.id(), offheap.Ref(*slot))
		c.markDeleted()
		s.blocks().put(slot, addCounts(lp, -1, 1))
	}
	s.r.length--
	if s.r.deleted.Less(id) {
		s.r.deleted = id
	}
	if id == s.r.first || s.r.length == 0 {
		s.findFirst()
	}
	return true
}

// markDeleted marks the current entry.
func (c *scan) markDeleted() { setInt(c.lp, c.at, c.flags|entryDeleted) }

// findFirst finds out which entry is the first.
func (s Stream) findFirst() {
	s.r.first = ID{}
	if s.r.length == 0 {
		return
	}
	if it := s.Range(ID{}, MaxID, false); it.Next() {
		s.r.first = it.ID()
	}
}

// Trim says which of the oldest entries are to go.
type Trim struct {
	ByID   bool   // those below MinID, else all but the last MaxLen
	MaxLen uint64 //
	MinID  ID     //
	Whole  bool   // only as far as whole blocks can go
	Limit  int64  // of the number of entries that go; 0 or less: none
}

// Trim removes entries as t says, block by block, and returns how many.
func (s Stream) Trim(t Trim) (removed int64) {
	for node := s.r.nodes.seek(s.arena(), ID{}); node.ok(); node = s.r.nodes.seek(s.arena(), ID{}) {
		if !t.ByID && s.r.length <= t.MaxLen {
			break
		}
		key := node.id()
		lp := s.arena().list(offheap.Ref(node.words()[0]))
		entries, _ := counts(lp)
		if t.Limit > 0 && removed+entries > t.Limit {
			break
		}
		if t.allows(s, lp, key, entries) {
			s.blocks().removeNode(key)
			s.r.length -= uint64(entries)
			removed += entries
			continue
		}
		if !t.Whole {
			removed += s.blocks().trimNode(t, &node.words()[0], key)
		}
		break
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// allows reports whether a whole block may go.
func (t *Trim) allows(s Stream, lp []byte, key ID, entries int64) bool {
	if !t.ByID {
		return s.r.length-uint64(entries) >= t.MaxLen
	}
	c := openScan(lp, key)
	return c.lastID().Less(t.MinID)
}

// trimNode marks entries of one block as deleted as far as t says.
func (bs blocks) trimNode(t Trim, slot *uint64, key ID) (removed int64) {
	bs.shieldNode(key, offheap.Ref(*slot))
	lp := bs.mem.block(offheap.Ref(*slot))
	for c := openScan(lp, key); c.next(); c.skip() {
		if !t.ByID && bs.r.length <= t.MaxLen || t.ByID && !c.id.Less(t.MinID) {
			break
		}
		if !c.isDeleted() {
			c.markDeleted()
			removed++
			bs.r.length--
		}
	}
	bs.put(slot, addCounts(lp, -removed, removed))
	return removed
}
