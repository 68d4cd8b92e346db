package streamlog

import "sigrun/internal/base/invariant"

// treeSnapshot is a copy-on-write snapshot of a tree, read once in ID order. Before a writer adds, changes or removes
// an entry, it records the old state in a second tree, unless that ID was already read or recorded. Overlaying the
// second tree on the live one gives the original contents.
//
// The blocks of the second tree count towards the stream's size until the save ends.
type treeSnapshot struct {
	live *tree // nil once the tree is freed and all its entries are in kept
	// kept holds the old versions of changed entries. Each has at least one word, and a first word of 0 means that the
	// ID did not exist.
	kept tree
	at   ID     // all lower IDs have been read
	end  ID     // the highest ID at the freeze
	left uint64 // entries still to be read; at 0, writers preserve nothing
	sums []uint64
}

// begin starts a snapshot of t. Invariant builds call sum to checksum each entry.
func (p *treeSnapshot) begin(a arena, t *tree, sum func(id ID, words []uint64) uint64) {
	*p = treeSnapshot{live: t, left: t.count}
	if last := t.seekBack(a, MaxID); last.ok() {
		p.end = last.id()
	}
	if invariant.Enabled {
		for c := t.seek(a, ID{}); c.ok(); c.next() {
			p.sums = append(p.sums, sum(c.id(), c.words()))
		}
	}
}

// needs reports whether the old state of id must be preserved before it changes.
func (p *treeSnapshot) needs(a arena, id ID) bool {
	if p.left == 0 || id.Less(p.at) || p.end.Less(id) {
		return false
	}
	_, noted := p.kept.find(a, id)
	return !noted
}

// note preserves the old words of id, of which the first must not be 0. Passing no words records that id did not exist.
// Call it only if needs returned true.
func (p *treeSnapshot) note(a arena, width int, id ID, words ...uint64) {
	w := p.kept.insert(a, width, id)
	clear(w)
	copy(w, words)
}

// find returns the words that id had at the freeze.
func (p *treeSnapshot) find(a arena, id ID) (words []uint64, ok bool) {
	if words, ok = p.kept.find(a, id); ok {
		return words, words[0] != 0
	}
	return p.live.find(a, id)
}

// next returns the snapshot's next entry. noted means that it is a preserved copy, whose first word the caller may set
// to 0. ok is false if there is none left.
func (p *treeSnapshot) next(a arena) (id ID, words []uint64, noted, ok bool) {
	for p.left > 0 {
		kept, live := p.kept.seek(a, p.at), cursor{}
		if p.live != nil {
			live = p.live.seek(a, p.at)
		}
		switch {
		case kept.ok() && (!live.ok() || !live.id().Less(kept.id())):
			id, words, noted = kept.id(), kept.words(), true
		case live.ok():
			id, words, noted = live.id(), live.words(), false
		default:
			invariant.Failf("%d entries of a stream are lost that are still to be saved", p.left)
		}
		p.at = id.Next()
		if !noted || words[0] != 0 {
			p.left--
			return id, words, noted, true
		}
	}
	return id, nil, false, false
}

// check asserts that the entry just returned by next has the checksum that it had at the freeze.
func (p *treeSnapshot) check(sum uint64) {
	if invariant.Enabled {
		invariant.Assert(sum == p.sums[len(p.sums)-int(p.left)-1], "an entry changed before it was saved")
	}
}

// drop ends the snapshot and discards about n preserved entries, calling free with the words of each. It returns the
// unused part of n; a positive result means that none are left.
func (p *treeSnapshot) drop(a arena, n int, free func(words []uint64)) (rest int) {
	p.left = 0
	for ; p.kept.count > 0 && n > 0; n-- {
		p.kept.dropLeaf(a, func(words []uint64) {
			free(words)
			n--
		})
	}
	return n
}
