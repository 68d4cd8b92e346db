// Package hotkeys finds the most used keys and the largest keys. It samples
// continuously at negligible cost: one command in a few hundred, and a slow background
// scan of the keys. A [Session] counts exactly, for as long as an operator asks for that.
package hotkeys

import (
	"cmp"
	"slices"
)

// summary finds the heaviest keys in a stream of samples with the space-saving
// algorithm of Metwally, Agrawal and El Abbadi. It has a fixed number of counters, and a new key takes over the
// smallest one, including its count. A key's true weight is therefore at most its counter, and
// at least the counter minus the inherited count. With n counters, a key with more than 1/n of the
// total weight is always present.
type summary []counter

// maxName is how many bytes are kept of a key.
const maxName = 512

type counter struct {
	hash      uint64
	db        int
	weight    uint64
	inherited uint64 // the part of weight inherited from the evicted key
	writes    uint64 // the part of weight that comes from writes
	key       []byte
	cut       bool // key is truncated
}

// Sample is a use of a key. The key is copied if it is kept.
type Sample struct {
	DB     int
	Hash   uint64
	Key    []byte
	Weight uint64 // the amount to add to the key's counter
	Write  bool
}

// add counts a sample in a summary of width counters.
func (s *summary) add(u *Sample, width int) {
	if *s == nil {
		*s = make(summary, 0, width)
	}
	c := s.counter(u)
	c.weight += u.Weight
	if u.Write {
		c.writes += u.Weight
	}
}

// counter returns the counter for u's key. A new key takes over the smallest counter if all are in use.
func (s *summary) counter(u *Sample) *counter {
	all, least := *s, 0
	for i := range all {
		c := &all[i]
		if c.hash == u.Hash && c.db == u.DB {
			return c
		}
		if c.weight < all[least].weight {
			least = i
		}
	}
	taken := uint64(0)
	if n := len(all); n < cap(all) {
		*s = all[:n+1]
		least = n
	} else {
		taken = all[least].weight
	}
	c := &(*s)[least]
	*c = counter{
		hash: u.Hash, db: u.DB, weight: taken, inherited: taken,
		key: append(c.key[:0], u.Key[:min(len(u.Key), maxName)]...), cut: len(u.Key) > maxName,
	}
	return c
}

// Top is the estimate for one key.
type Top struct {
	DB     int
	Key    []byte
	Cut    bool   // Key is truncated
	Weight uint64 // upper bound of the key's true weight
	Error  uint64 // the part of Weight that may belong to other keys
	Writes uint64 // the part of Weight that comes from writes
}

// Guaranteed is the least that the key's weight can be.
func (t *Top) Guaranteed() uint64 { return t.Weight - t.Error }

// rank adds summaries up, and returns their keys by descending guaranteed weight.
func rank(summaries []summary) (tops []Top) {
	type name struct {
		db   int
		hash uint64
	}
	at := map[name]int{}
	for _, c := range slices.Concat(summaries...) {
		i, ok := at[name{c.db, c.hash}]
		if !ok {
			i = len(tops)
			at[name{c.db, c.hash}] = i
			tops = append(tops, Top{DB: c.db, Key: slices.Clone(c.key), Cut: c.cut})
		}
		t := &tops[i]
		t.Weight += c.weight
		t.Error += c.inherited
		t.Writes += c.writes
	}
	slices.SortFunc(tops, func(a, b Top) int {
		return cmp.Or(cmp.Compare(b.Guaranteed(), a.Guaranteed()), slices.Compare(a.Key, b.Key))
	})
	return tops
}
