// Package hotkeys finds the most used keys and the largest keys. It samples
// continuously at negligible cost: one command in a few hundred, and a slow background
// scan of the keys.
package hotkeys

import "slices"

// Sketch finds the heaviest keys in a stream of samples with the space-saving
// algorithm. It has a fixed number of counters, and a new key takes over the smallest
// one, including its count. A key's true weight is therefore at most its counter, and
// at least the counter minus the inherited count. A key with more than 1/width of the
// total weight is always present.
//
// A Sketch covers the current time span and the previous one. It is not safe for
// concurrent use. The zero value is empty.
type Sketch struct {
	now, before []counter
	began       int64 // when now began, and
	begunBefore int64 // when before did, in Unix milliseconds
}

const (
	width   = 64     // counters
	span    = 60_000 // milliseconds
	maxName = 512    // bytes that are kept of a key
)

type counter struct {
	hash   uint64
	db     int
	weight uint64
	taken  uint64 // the part of weight that others may have
	writes uint64 // the part of weight that changes
	key    []byte
	cut    bool // key is only its beginning
}

// Sample is a use of a key. The key is copied if it is kept.
type Sample struct {
	DB     int
	Hash   uint64
	Key    []byte
	Weight uint64 // what it stands for
	Write  bool
}

// Add counts a sample taken at now, in Unix milliseconds.
func (s *Sketch) Add(u *Sample, now int64) {
	s.turn(now)
	if s.now == nil {
		s.now = make([]counter, 0, width)
	}
	c := s.counter(u)
	c.weight += u.Weight
	if u.Write {
		c.writes += u.Weight
	}
}

// turn begins another span if the present one is over.
func (s *Sketch) turn(now int64) {
	switch age := now - s.began; {
	case age >= 0 && age < span:
		return
	case age < 0 || age >= 2*span: // the clock was set, or nothing came for long
		s.before = s.before[:0]
		s.begunBefore = now
	default:
		s.before, s.now = s.now, s.before
		s.begunBefore = s.began
	}
	s.now = s.now[:0]
	s.began = now
}

// counter is the one of u's key.
func (s *Sketch) counter(u *Sample) *counter {
	least := 0
	for i := range s.now {
		c := &s.now[i]
		if c.hash == u.Hash && c.db == u.DB {
			return c
		}
		if c.weight < s.now[least].weight {
			least = i
		}
	}
	taken := uint64(0)
	if n := len(s.now); n < width {
		s.now = s.now[:n+1]
		least = n
	} else {
		taken = s.now[least].weight
	}
	c := &s.now[least]
	*c = counter{
		hash: u.Hash, db: u.DB, weight: taken, taken: taken,
		key: append(c.key[:0], u.Key[:min(len(u.Key), maxName)]...), cut: len(u.Key) > maxName,
	}
	return c
}

// Reset forgets everything.
func (s *Sketch) Reset() { *s = Sketch{} }

// Top is the estimate for one key.
type Top struct {
	DB     int
	Key    []byte
	Cut    bool   // Key is only its beginning
	Weight uint64 // the most that it can be
	Error  uint64 // the part of it that may be others'
	Writes uint64 // the part that changes

	hash uint64
}

// Merge combines sketches. It returns their keys by descending guaranteed weight, and
// the period that they cover in milliseconds.
func Merge(now int64, sketches ...*Sketch) (tops []Top, over int64) {
	type name struct {
		db   int
		hash uint64
	}
	at := map[name]int{}
	for _, s := range sketches {
		if s.began == 0 || now-s.began >= 2*span {
			continue
		}
		since := s.began
		if s.begunBefore != 0 {
			since = s.begunBefore
		}
		over = max(over, now-since)
		for _, list := range [][]counter{s.now, s.before} {
			for _, c := range list {
				i, ok := at[name{c.db, c.hash}]
				if !ok {
					i = len(tops)
					at[name{c.db, c.hash}] = i
					tops = append(tops, Top{DB: c.db, Key: slices.Clone(c.key), Cut: c.cut, hash: c.hash})
				}
				t := &tops[i]
				t.Weight += c.weight
				t.Error += c.taken
				t.Writes += c.writes
			}
		}
	}
	slices.SortFunc(tops, func(a, b Top) int {
		if x, y := a.Weight-a.Error, b.Weight-b.Error; x != y {
			if x > y {
				return -1
			}
			return 1
		}
		return slices.Compare(a.Key, b.Key)
	})
	return tops, over
}
