package streamlog

// Delete removes the entry with this ID and reports whether it was there.
func (s Stream) Delete(id ID) bool {
	node := s.r.nodes.seekBack(s.arena(), id)
	if !node.ok() {
		return false
	}
	slot := slotIn(node.words())
	c := openScan(s.blocks().read(slot), node.id())
	for c.next() && c.id.Less(id) {
		c.skip()
	}
	if c.id != id || c.isDeleted() {
		return false
	}
	if n, _ := counts(c.lp); n == 1 {
		s.blocks().removeNode(node.id())
	} else {
		s.blocks().removeFrom(node.id(), slot, func(lp []byte) int64 {
			c.lp = lp
			c.markDeleted()
			return 1
		})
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

// Trim specifies which of the oldest entries to remove.
type Trim struct {
	ByID   bool   // remove entries below MinID; otherwise keep the last MaxLen
	MaxLen uint64 //
	MinID  ID     //
	Whole  bool   // remove only whole blocks, as with "~"
	Limit  int64  // the most entries to remove; 0 or less means no limit
}

// Filter decides whether a trim removes an entry. It is called from the oldest entry on, and may change the groups of
// the stream.
type Filter func(id ID) Verdict

// Verdict is the answer of a Filter.
type Verdict uint8

// The values of Verdict.
const (
	Remove   Verdict = iota
	Keep             // keep this entry and continue
	KeepRest         // keep this entry and all that follow
)

// Trim removes entries as t says, block by block, and returns how many.
func (s Stream) Trim(t Trim) (removed int64) {
	for node := s.r.nodes.seek(s.arena(), ID{}); node.ok(); node = s.r.nodes.seek(s.arena(), ID{}) {
		if !t.ByID && s.r.length <= t.MaxLen {
			break
		}
		key, slot := node.id(), slotIn(node.words())
		entries := s.blocks().entries(*slot)
		if t.Limit > 0 && removed+entries > t.Limit {
			break
		}
		if t.allows(s, node, entries) {
			s.blocks().removeNode(key)
			s.r.length -= uint64(entries)
			removed += entries
			continue
		}
		if !t.Whole {
			n, _ := s.blocks().trimNode(t, nil, slot, key)
			removed += n
		}
		break
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// Filtered trims s, but removes only the entries that f approves, so it can leave holes. It removes single entries even
// if t.Whole is set, but then stops after the first block that t could not remove whole.
func (t Trim) Filtered(s Stream, f Filter) (removed int64) {
	for node := s.r.nodes.seek(s.arena(), ID{}); node.ok(); {
		key, slot := node.id(), slotIn(node.words())
		entries := s.blocks().entries(*slot)
		if t.reached(s.r.length, key) || t.Limit > 0 && removed+entries > t.Limit {
			break
		}
		allowed := t.allows(s, node, entries)
		n, ended := s.blocks().trimNode(t, f, slot, key)
		removed += n
		first := s.r.nodes.seek(s.arena(), ID{})
		mayStayEmpty := !allowed && key == first.id() // as in Redis, which may append to it
		if n == entries && !mayStayEmpty {
			s.blocks().removeNode(key)
		}
		if ended || t.Whole && !allowed || key == MaxID {
			break
		}
		node = s.r.nodes.seek(s.arena(), key.Next())
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// reached reports whether the trimming ends before the entry with this ID, in a stream of this length.
func (t *Trim) reached(length uint64, id ID) bool {
	if t.ByID {
		return !id.Less(t.MinID)
	}
	return length <= t.MaxLen
}

// allows reports whether t permits removing the whole block at node, which has that many live entries.
func (t *Trim) allows(s Stream, node cursor, entries int64) bool {
	if !t.ByID {
		return s.r.length-uint64(entries) >= t.MaxLen
	}
	next := node
	next.next()
	if next.ok() && !t.MinID.Less(next.id()) {
		return true // known without reading the block, which may be compressed
	}
	c := openScan(s.blocks().read(slotIn(node.words())), node.id())
	return c.lastID().Less(t.MinID)
}

// trimNode marks entries of one block as deleted as far as t and f say; f may be nil. ended is set if the
// trimming ends within the block.
func (bs blocks) trimNode(t Trim, f Filter, s *slot, key ID) (removed int64, ended bool) {
	if s.compressed() && t.endsBeforeFirst(bs.r.length, openScan(bs.read(s), key)) {
		return 0, true // without expanding the block
	}
	bs.removeFrom(key, s, func(lp []byte) int64 {
		removed, ended = bs.markTrimmed(t, f, lp, key)
		return removed
	})
	return removed, ended
}

// endsBeforeFirst reports whether the trimming ends before the first live entry of c, in a stream of this length.
func (t *Trim) endsBeforeFirst(length uint64, c scan) bool {
	for ; c.next(); c.skip() {
		if t.reached(length, c.id) {
			return true
		}
		if !c.isDeleted() {
			break
		}
	}
	return false
}

// markTrimmed is trimNode for the listpack lp, whose counts it leaves as they are.
func (bs blocks) markTrimmed(t Trim, f Filter, lp []byte, key ID) (removed int64, ended bool) {
	for c := openScan(lp, key); !ended && c.next(); c.skip() {
		verdict := Remove
		switch {
		case t.reached(bs.r.length, c.id):
			verdict = KeepRest
		case c.isDeleted():
			verdict = Keep
		case f != nil:
			verdict = f(c.id)
		}
		if verdict == Remove {
			c.markDeleted()
			removed++
			bs.r.length--
		}
		ended = verdict == KeepRest
	}
	return removed, ended
}
