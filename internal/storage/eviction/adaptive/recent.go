package adaptive

import "sync/atomic"

// A Policy compares only the keys of one table. If they are all young, as in a database of locks, it would evict a
// young key. So one rule spans the cache: the most recently written tenth of all keys is not evicted.
//
// Writes are grouped into generations. A generation ends when an eighth of the cache's keys have been written in it,
// not counting those that were deleted again. A key is recent if it was written in this generation or the one before.
// So about three quarters of the keys can be evicted. If the cache shrinks so far that most of its keys are recent,
// the evictor ends the generation early.
//
// A snapshot has its keys in no useful order. So it saves the Age of each, and loading a key is not a write.

const (
	// A generation ends when 1/generationShare of the cache's keys have been written in it.
	generationShare = 8
	// A table updates the shared counters only when its own have changed by 1/reportShare of its keys, so that cores
	// seldom write to them. That leaves a guarantee of 1/8 - 1/64, which is just over a tenth.
	reportShare = 64
)

// Generations is the state that all tables of a cache share. It is safe for concurrent use.
type Generations struct {
	current atomic.Pointer[Generation]
	_       [56]byte // every write reads current, so keys lies in another cache line
	keys    atomic.Int64
}

// Generation is a period in which keys are written.
type Generation struct {
	number  uint64
	written atomic.Int64 // how many keys were written in this period and still exist
}

// NewGenerations returns the state for an empty cache.
func NewGenerations() *Generations {
	g := &Generations{}
	g.current.Store(&Generation{})
	return g
}

// Current returns the generation that has not ended yet.
func (g *Generations) Current() *Generation { return g.current.Load() }

// End starts the generation after last, unless another goroutine has done so.
func (g *Generations) End(last *Generation) {
	g.current.CompareAndSwap(last, &Generation{number: last.number + 1})
}

// Recent holds the hashes of one table's recent keys. It is not safe for concurrent use.
type Recent struct {
	cache             *Generations
	generation        *Generation // the period whose writes are in current
	current, previous hashSet
	reported          struct{ keys, written int } // this table's part of Generations.keys and Generation.written

	// A hash set's slot is seldom in the CPU cache, so the latest hash waits here while the caller prefetches its slot.
	pending    uint64
	hasPending bool
}

// NewRecent returns an empty set for one of the cache's tables. The caller must Close it.
func (g *Generations) NewRecent() Recent { return Recent{cache: g, generation: g.Current()} }

// Close takes the table's keys out of the cache's counts.
func (r *Recent) Close() {
	r.cache.keys.Add(int64(-r.reported.keys))
	r.generation.written.Add(int64(-r.reported.written))
}

// catchUp forgets the keys that are no longer recent.
func (r *Recent) catchUp() {
	if now := r.cache.Current(); now != r.generation {
		r.advance(now)
	}
}

func (r *Recent) advance(now *Generation) {
	r.flush()
	r.previous, r.current = r.current, hashSet{}
	if now.number > r.generation.number+1 {
		r.previous = hashSet{}
	}
	r.generation, r.reported.written = now, 0
}

// Add notes a write to a key.
func (r *Recent) Add(hash uint64) {
	r.catchUp()
	if r.isPending(hash) {
		return
	}
	r.flush()
	r.pending, r.hasPending = hash, true
}

func (r *Recent) isPending(hash uint64) bool { return r.hasPending && r.pending == hash }

func (r *Recent) flush() {
	if r.hasPending {
		r.current.add(r.pending, r.previous.len)
		r.hasPending = false
	}
}

// Remove notes that a key has left the table.
func (r *Recent) Remove(hash uint64) {
	if r.isPending(hash) {
		r.hasPending = false
	}
	r.current.remove(hash)
	r.previous.remove(hash)
}

// Has reports whether a key is recent.
func (r *Recent) Has(hash uint64) bool { return r.Age(hash) != NotRecent }

// Age says in which generation a key was last written. Files have these numbers.
type Age uint8

// The values of Age.
const (
	NotRecent Age = iota
	Previous
	Current
)

// Age returns the age of a key.
func (r *Recent) Age(hash uint64) Age {
	r.catchUp()
	switch {
	case r.isPending(hash) || r.current.has(hash):
		return Current
	case r.previous.has(hash):
		return Previous
	}
	return NotRecent
}

// Restore gives a key that has been loaded the age that it had. Call Count afterwards and not Report, because the other
// keys of the cache may be yet to come.
func (r *Recent) Restore(hash uint64, age Age) {
	r.catchUp()
	switch age {
	case Current:
		r.current.add(hash, 0)
	case Previous:
		r.previous.add(hash, 0)
	}
}

// Len is the number of recent keys. A key that was written in both generations counts twice.
func (r *Recent) Len() int {
	r.catchUp()
	r.flush()
	return r.current.len + r.previous.len
}

// Size is the set's memory in bytes.
func (r *Recent) Size() int { return 8 * (len(r.current.slots) + len(r.previous.slots)) }

// Slots returns where a hash would be stored in each generation, for prefetching. Either may be nil.
func (r *Recent) Slots(hash uint64) (current, previous *uint64) {
	return r.current.firstSlot(hash), r.previous.firstSlot(hash)
}

// Report updates the cache's counts, and ends the generation if it is complete. Call it after Add and Remove, with the
// number of keys that the table has now.
func (r *Recent) Report(keys int) {
	if complete := r.Count(keys); complete {
		r.cache.End(r.generation)
	}
}

// Count is like Report, but only reports whether the generation is complete.
func (r *Recent) Count(keys int) (complete bool) {
	tolerance := keys / reportShare
	if tolerance == 0 {
		r.flush()
	}
	moreKeys, moreWritten := keys-r.reported.keys, r.current.len-r.reported.written
	if max(moreKeys, -moreKeys, moreWritten, -moreWritten) <= tolerance {
		return false
	}
	r.reported.keys, r.reported.written = keys, r.current.len
	allKeys := r.cache.keys.Add(int64(moreKeys))
	allWritten := r.generation.written.Add(int64(moreWritten))
	return allWritten*generationShare > allKeys
}
