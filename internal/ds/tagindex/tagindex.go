// Package tagindex finds keys by their tags, which are hashes of whatever describes them.
//
// Each key gets a number, and each tag has a list of numbers. Removing a key only marks its
// number. Once half of the lists' content is dead, all lists are compacted, so every operation
// costs O(1) per tag on average.
package tagindex

import (
	"math"
	"slices"
)

// Estimates of the memory that a key, a tag and an element of a list take, in bytes.
const (
	keyBytes     = 72
	tagBytes     = 56
	postingBytes = 6
)

type entry struct {
	key  string
	tags int // number of tags; 0 if the key was removed
}

// Index is an inverted index from tags to keys. It is not safe for concurrent use.
type Index struct {
	entries    []entry            // indexed by key number
	numbers    map[string]int32   // key → key number
	lists      map[uint64][]int32 // tag → numbers of the keys with that tag
	live, dead int                // list elements that refer to existing and to removed keys
	text       int                // bytes in keys
}

// New returns an empty index.
func New() *Index { return &Index{numbers: map[string]int32{}, lists: map[uint64][]int32{}} }

// Size estimates the memory in bytes. It is 0 if there are no keys.
func (x *Index) Size() int {
	return x.text + keyBytes*len(x.numbers) + tagBytes*len(x.lists) + postingBytes*(x.live+x.dead)
}

// Set replaces the tags of key. Without tags it removes the key. It copies key and reorders tags.
func (x *Index) Set(key []byte, tags []uint64) {
	if n, ok := x.numbers[string(key)]; ok {
		x.remove(n)
	}
	if len(tags) == 0 {
		return
	}

	slices.Sort(tags)
	tags = slices.Compact(tags)
	n := x.add(entry{key: string(key), tags: len(tags)})
	for _, tag := range tags {
		x.lists[tag] = append(x.lists[tag], n)
	}
}

// add gives a key the next number. The caller adds that to the lists.
func (x *Index) add(e entry) (n int32) {
	n = int32(len(x.entries))
	x.entries = append(x.entries, e)
	x.numbers[e.key] = n
	x.live += e.tags
	x.text += len(e.key)
	return n
}

// remove marks number n as dead, and leaves it in the lists.
func (x *Index) remove(n int32) {
	e := x.entries[n]
	x.entries[n] = entry{}
	delete(x.numbers, e.key)
	x.live -= e.tags
	x.dead += e.tags
	x.text -= len(e.key)
	if x.dead > x.live {
		x.compact()
	}
}

// compact builds the index again from the live keys. New maps give back the memory that Go's maps keep.
func (x *Index) compact() {
	next := New()
	renumbered := make([]int32, len(x.entries))
	for n, e := range x.entries {
		if e.tags > 0 {
			renumbered[n] = next.add(e)
		}
	}

	for tag, list := range x.lists {
		var kept []int32
		for _, n := range list {
			if x.entries[n].tags > 0 {
				kept = append(kept, renumbered[n])
			}
		}
		if kept != nil {
			next.lists[tag] = kept
		}
	}
	*x = *next
}

// Candidates visits at least the keys that have a tag of each clause, and without clauses all keys.
// It follows the clause with the fewest keys, and visits a key once for each of its tags there.
//
// The index may change during visit. Only the keys that are set meanwhile may then be missed, or
// found by their old tags. That is because lists only grow at their ends, and compact makes new ones.
func (x *Index) Candidates(clauses [][]uint64, visit func(key string) (more bool)) (complete bool) {
	if len(clauses) == 0 {
		for _, e := range x.entries {
			if e.tags > 0 && !visit(e.key) {
				return false
			}
		}
		return true
	}
	for _, tag := range x.rarest(clauses) {
		entries := x.entries // visit may compact x, which renumbers the entries
		for _, n := range x.lists[tag] {
			if e := entries[n]; e.tags > 0 && !visit(e.key) {
				return false
			}
		}
	}
	return true
}

// rarest returns the clause whose lists are the shortest.
func (x *Index) rarest(clauses [][]uint64) (best []uint64) {
	if len(clauses) == 1 {
		return clauses[0]
	}
	least := math.MaxInt
	for _, clause := range clauses {
		n := 0
		for _, tag := range clause {
			n += len(x.lists[tag])
		}
		if n < least {
			best, least = clause, n
		}
	}
	return best
}
