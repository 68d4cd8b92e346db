package forecast

import (
	"math"
	"math/bits"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
)

// The miniatures see the commands that clients send to the real cache, but clients would send other commands to a cache
// of another size. The forecast assumes that a client stores a key after it has missed it:
//
//   - If a miniature misses a key that the real cache has, no write will follow. The miniature stores the key itself.
//   - If a miniature has a key that the real cache misses, the next write would not have happened. The miniature
//     ignores that write, which would otherwise count as a hit and renew the key's expiry.

// ID identifies a key: its hash, with the database in the spare bits.
type ID uint64

// IDOf returns the ID of the key with this hash in a database.
func IDOf(hash uint64, db int) ID {
	const spare = 1<<dict.SpareBits - 1
	return ID(hash&^spare | uint64(db)&spare)
}

const draws = 1 << 32

// draw returns the key's pseudo-random number for sampling, in [0, draws). It depends neither on the key's partition
// nor on its database.
func (id ID) draw() uint64 { return uint64(id) >> dict.SpareBits % draws }

// Value is what a key holds in the real cache.
type Value interface {
	// Size is the bytes of the key and its value, without compression. It may be slow.
	Size() int
	// Expiry is negative if there is none.
	Expiry() clock.UnixMilli
}

// Access is one use of a key in the sample. Its fields are not kept beyond a call.
type Access struct {
	ID    ID
	Value Value // nil if the real cache lacks the key
	Now   clock.UnixMilli
	Clock *eviction.Clock
}

// entry is a key that at least one miniature holds.
type entry struct {
	id     ID
	ttl    int64             // the milliseconds that the key had left at its last write; math.MaxInt64 for no expiry
	size   uint32            // bytes
	writes uint16            // number of writes; wraps around
	missed bool              // the real cache has missed the key since the last write
	places [scenarios]uint16 // for each miniature, 1 + the index in its members, or 0
}

// stripe holds the simulated caches for one part of the sampled keys, under its own lock.
type stripe struct {
	mu         sync.Mutex
	entries    map[ID]*entry
	miniatures []*miniature // indexed by Scenario; nil while the forecast is off
	weight     float64      // how many keys a sampled key stands for

	// Since the last Forecast.Count:
	extraMisses [scenarios]float64
	stored      float64 // see Forecast.stored
	_           [64]byte
}

func (s *stripe) stop() {
	s.entries, s.miniatures = nil, nil
	s.extraMisses, s.stored = [scenarios]float64{}, 0
}

func (s *stripe) resize(c Cache, rate float64) {
	if s.miniatures == nil {
		s.entries = map[ID]*entry{}
		for scenario := range Adaptive {
			s.miniatures = append(s.miniatures, newMiniature(scenario, c.Policy, s.entries))
		}
		if !c.Policy.Adaptive() {
			s.miniatures = append(s.miniatures, newMiniature(Adaptive, eviction.AllKeysAdaptive, s.entries))
		}
	}
	s.weight = 1 / rate
	for scenario, m := range s.miniatures {
		m.room = 1 + int64(min(c.room(memoryFactors[scenario])*rate/stripes, 1<<62))
	}
}

// lock returns the stripe of a key, locked.
func (f *Forecast) lock(id ID) *stripe {
	s := &f.stripes[id.draw()%stripes]
	s.mu.Lock()
	return s
}

// Read notes a lookup that counts as a hit or a miss. touch says whether it also counts as a use of the key.
func (f *Forecast) Read(a *Access, touch bool) {
	s := f.lock(a.ID)
	defer s.mu.Unlock()
	e, exists := s.entries[a.ID], a.Value != nil
	if e == nil {
		// If not even the largest miniature has a key that exists, the key is most likely older than the sample.
		// Counting a miss would make more memory look worse than less.
		if exists && touch {
			s.write(a)
		}
		return
	}
	e.missed = !exists
	for scenario, m := range s.miniatures {
		held := m.lookup(e, a.Now)
		switch {
		case held == nil && exists:
			s.extraMisses[scenario] += s.weight
		case held != nil && !exists:
			s.extraMisses[scenario] -= s.weight
		}
		switch {
		case touch && held != nil:
			held.bits = a.Clock.Touched(m.policy, held.bits, eviction.Read)
		case touch && exists:
			m.add(e, a)
		}
	}
}

// Write notes that a key has been created or changed. a.Value is not nil.
func (f *Forecast) Write(a *Access) {
	s := f.lock(a.ID)
	defer s.mu.Unlock()
	s.write(a)
}

func (s *stripe) write(a *Access) {
	if s.miniatures == nil {
		return // the forecast has been stopped since the caller asked Samples
	}
	e := s.entries[a.ID]
	if e == nil {
		e = &entry{id: a.ID, missed: true}
	}
	s.measure(e, a)
	for _, m := range s.miniatures {
		switch held := m.lookup(e, a.Now); {
		case held == nil:
			m.add(e, a)
		case !e.missed:
			m.change(held, a)
		}
	}
	if e.missed {
		s.stored += float64(e.size) / float64(s.miniatures[Quadruple].room)
	}
	e.missed = false
}

// measure updates the time to live and the size of e after a write.
func (s *stripe) measure(e *entry, a *Access) {
	e.ttl = math.MaxInt64
	if expiry := a.Value.Expiry(); expiry >= 0 {
		e.ttl = expiry.MillisSince(a.Now)
	}
	// Measuring a large collection takes far longer than changing it, so the intervals between measurements double.
	e.writes++
	if bits.OnesCount16(e.writes) > 1 {
		return
	}
	// A value that is a small part of the real cache can exceed a whole miniature, and must not empty it.
	size := min(int64(a.Value.Size()), s.miniatures[Double].room/8, math.MaxUint32)
	for scenario, m := range s.miniatures {
		if e.places[scenario] != 0 {
			m.used += size - int64(e.size)
		}
	}
	e.size = uint32(size)
}

// expiry is when the key expires if it is stored now.
func (e *entry) expiry(now clock.UnixMilli) clock.UnixMilli {
	return now.AddMillis(min(e.ttl, math.MaxInt64-int64(now)))
}

// Delete notes that a client has deleted a key, or has tried to: a miniature may hold a key that the real cache lacks.
func (f *Forecast) Delete(id ID) {
	s := f.lock(id)
	defer s.mu.Unlock()
	if e := s.entries[id]; e != nil {
		s.delete(e)
	}
}

func (s *stripe) delete(e *entry) {
	for scenario, m := range s.miniatures {
		if e.places[scenario] != 0 {
			m.remove(e)
		}
	}
}
