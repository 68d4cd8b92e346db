package suggest

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"unicode/utf8"

	"sigrun/internal/sys/offheap"
)

// The entries that begin with a prefix are neighbors in the tree, so Complete walks only that range. A fuzzy search
// first turns the prefix into all its variants, and walks the range of each. Entries gather in a list that is cut back
// to the best whenever it has twice as many as are wanted. The worst score that survives is the floor, and subtrees
// that cannot beat it are skipped.

// typoWeight multiplies the score of an entry that matches only after an edit.
const typoWeight = 1 / (math.E * math.E)

// search is one call of Complete.
type search struct {
	d      Dictionary
	prefix []byte
	most   int
	found  []Entry
	floor  float32 // once there are enough entries: the score to beat
	full   bool    // there are enough entries, so floor is set
}

// Complete returns the best entries that begin with prefix in any case, up to most, which
// is positive. With fuzzy, the prefix may be wrong by one edit.
//
// Their scores are those of Redis Search. An entry's own score is divided by the root of 1
// plus the difference in length, and an entry that equals the prefix has the score 2^31.
// Equal scores come in the dictionary's order.
func (d Dictionary) Complete(prefix []byte, fuzzy bool, most int) []Entry {
	s := search{d: d, prefix: bytes.ToLower(prefix), most: most}
	prefixes := [][]byte{s.prefix}
	if fuzzy {
		prefixes = s.variants()
	}
	if e, ok := d.Get(s.prefix); ok {
		e.Score = s.discount(math.MaxInt32, utf8.RuneCount(e.Text))
		s.found = append(s.found, e)
	}
	for _, variant := range prefixes {
		s.visit(d.head().top, variant)
	}
	s.trim()
	return s.found
}

// variants lists the prefixes within one edit that may occur, in order. None begins with
// another. At each character it tries a deletion, and a substitution and an insertion of each character that follows
// the same beginning in the dictionary.
func (s *search) variants() (prefixes [][]byte) {
	all := [][]byte{s.prefix}
	for i, typed := range string(s.prefix) {
		head, tail := s.prefix[:i], s.prefix[i+utf8.RuneLen(typed):]
		all = append(all, slices.Concat(head, tail))
		for from := slices.Concat(head, []byte{0}); len(tail) > 0; {
			link := s.d.seek(key{lower: from}, 0)
			if link == nil || !bytes.HasPrefix(s.d.at(*link).key().lower, head) {
				break
			}
			branch := s.d.at(*link).key().lower
			_, size := utf8.DecodeRune(branch[i:])
			branch = branch[:i+size]
			all = append(all, slices.Concat(branch, tail), slices.Concat(branch, s.prefix[i:]))
			from = slices.Concat(branch, []byte{0xff}) // no byte of UTF-8 is as great
		}
	}
	// A variant that begins with another would visit the same entries again.
	slices.SortFunc(all, bytes.Compare)
	for _, variant := range all {
		if len(prefixes) == 0 || !bytes.HasPrefix(variant, prefixes[len(prefixes)-1]) {
			prefixes = append(prefixes, variant)
		}
	}
	return prefixes
}

// discount lowers a score by the difference in length between the entry and the prefix. It measures the prefix in bytes
// and the entry in characters, as Redis Search does.
func (s *search) discount(score float32, runes int) float32 {
	return float32(float64(score) / math.Sqrt(1+math.Abs(float64(runes-len(s.prefix)))))
}

// visit offers the entries of a subtree that begin with variant, in order. It skips a subtree whose best
// possible score is too low (branch and bound).
func (s *search) visit(r offheap.Ref, variant []byte) {
	if r == 0 {
		return
	}
	n := s.d.at(r)
	if s.full && s.discount(max(n.best, 0), max(int(n.shortestRunes), len(s.prefix))) <= s.floor {
		return
	}
	lower := n.key().lower
	order := bytes.Compare(lower[:min(len(lower), len(variant))], variant)
	if order >= 0 {
		s.visit(n.child[0], variant)
	}
	if order == 0 {
		s.offer(n)
	}
	if order <= 0 {
		s.visit(n.child[1], variant)
	}
}

// offer adds the entry of n if it can be among the best. It leaves out the exact match, which Complete has added.
func (s *search) offer(n *node) {
	e := n.entry()
	if !bytes.HasPrefix(n.key().lower, s.prefix) {
		e.Score = float32(float64(e.Score) * typoWeight)
	}
	e.Score = s.discount(e.Score, int(n.runes))
	if s.full && e.Score <= s.floor || bytes.Equal(e.Text, s.prefix) {
		return
	}
	s.found = append(s.found, e)
	if len(s.found)/2 >= s.most {
		s.trim()
	}
}

// trim keeps the best entries, and raises the floor. The sort is stable, so equal scores keep their order.
func (s *search) trim() {
	slices.SortStableFunc(s.found, func(a, b Entry) int { return cmp.Compare(b.Score, a.Score) })
	if len(s.found) >= s.most {
		s.found = s.found[:s.most]
		s.floor = s.found[s.most-1].Score
		s.full = true
	}
}
