package sketch

import (
	"bytes"
	"math"
	"math/bits"

	"sigrun/internal/base/murmur"
	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
)

// Cuckoo is a cuckoo filter (Fan, Andersen, Kaminsky and Mitzenmacher, "Cuckoo Filter: Practically Better Than Bloom",
// CoNEXT 2014). Unlike a Bloom filter, it can delete.
//
// It stores a fingerprint of each item in one of two buckets. Either bucket follows from the other and the fingerprint.
// So when both are full, a fingerprint there can be evicted to its own other bucket without its item, which may evict
// yet another one. If such a chain finds no free slot, the filter adds a table, and lookups then try all tables.
//
// Each array is a table of buckets with fingerprints of one byte. The number of buckets is a power of two, and never
// falls from one table to the next. So a fingerprint's place in an earlier table follows from that in a later one,
// which lets Compact empty the later tables.
type Cuckoo struct{ Sketch }

// CuckooState is the configuration and the counters of a filter.
type CuckooState struct {
	Buckets       uint64 // number of buckets in the first table
	Items         uint64
	Deletes       uint64 // deletions since the last compaction
	BucketSize    uint64 // 1 to 255
	MaxIterations uint64 // evictions for one item, 1 to 65535
	Expansion     uint64 // the ratio of successive tables, up to 32768; 0 if the filter does not grow
}

// PlanCuckoo sizes a filter. It rounds the buckets and the expansion up to powers of two.
func PlanCuckoo(capacity, bucketSize, maxIterations, expansion uint64) CuckooState {
	return CuckooState{
		Buckets:       ceilPowerOfTwo(capacity / bucketSize),
		BucketSize:    bucketSize,
		MaxIterations: maxIterations,
		Expansion:     ceilPowerOfTwo(expansion),
	}
}

// ceilPowerOfTwo rounds n up to a power of two. It leaves 0 as it is.
func ceilPowerOfTwo(n uint64) uint64 { return 1 << bits.Len64(n-1) }

func (s *CuckooState) valid() bool {
	powersOfTwo := bits.OnesCount64(s.Buckets) == 1 && bits.OnesCount64(s.Expansion) <= 1
	return powersOfTwo && s.Expansion <= math.MaxUint16 &&
		s.BucketSize >= 1 && s.BucketSize <= math.MaxUint8 &&
		s.MaxIterations >= 1 && s.MaxIterations <= math.MaxUint16
}

// NewCuckoo returns a filter with that many empty tables. It needs at least one before it is
// used. The state may be hostile.
func NewCuckoo(h *offheap.Heap, s CuckooState, tables uint64, quota *Quota) (Cuckoo, error) {
	if !s.valid() || tables > MaxArrays {
		return Cuckoo{}, ErrInvalid
	}
	sizes := make([]int, tables)
	for i := range sizes {
		size, err := s.takeTable(i, quota)
		if err != nil {
			return Cuckoo{}, err
		}
		sizes[i] = size
	}

	c := Cuckoo{create(h, TypeCuckoo, s)}
	for _, size := range sizes {
		c.addArray(size)
	}
	return c, nil
}

// State is a read-only view of the state.
func (c Cuckoo) State() *CuckooState { return stateOf[CuckooState](c.Sketch) }

// bucketsOf is the number of buckets in table i.
func (s *CuckooState) bucketsOf(i int) uint64 {
	return s.Buckets << uint(i*bits.TrailingZeros64(s.Expansion))
}

// takeTable spends the quota for table i, and returns its size in bytes.
func (s *CuckooState) takeTable(i int, quota *Quota) (size int, err error) {
	if i > 0 && s.Expansion == 0 || i == MaxArrays {
		return 0, ErrFull
	}
	if s.bucketsOf(i) == 0 { // the bucket count has overflowed
		return 0, ErrTooLarge
	}
	return quota.take(s.bucketsOf(i), s.BucketSize)
}

// Grow adds an empty table.
func (c Cuckoo) Grow(quota *Quota) error {
	size, err := c.State().takeTable(c.Arrays(), quota)
	if err == nil {
		c.addArray(size)
	}
	return err
}

// freeSlot marks an empty slot. No fingerprint has this value.
const freeSlot = 0

// candidate is a fingerprint with one of its two buckets.
type candidate struct {
	hash        uint64 // the low bits select the bucket, in a table of any size
	fingerprint byte
}

func candidateOf(item []byte) candidate {
	h := murmur.Sum64(item, 0)
	return candidate{hash: h, fingerprint: byte(h%255 + 1)}
}

// alternate returns the same fingerprint with its other bucket. It is its own inverse.
func (x candidate) alternate() candidate {
	const multiplier = 0x5bd1e995 // MurmurHash2's multiplier
	return candidate{hash: x.hash ^ uint64(x.fingerprint)*multiplier, fingerprint: x.fingerprint}
}

// bucket returns x's bucket in a table, and its offset there.
func (c Cuckoo) bucket(table int, x candidate) (slots []byte, offset int) {
	s := c.State()
	index := x.hash & (s.bucketsOf(table) - 1)
	offset = int(index * s.BucketSize)
	return c.Array(table)[offset:][:s.BucketSize], offset
}

// replace changes the first slot of x's bucket that holds from, and reports whether there is one.
func (c Cuckoo) replace(table int, x candidate, from, to byte) bool {
	slots, offset := c.bucket(table, x)
	i := bytes.IndexByte(slots, from)
	if i < 0 {
		return false
	}
	c.beforeChange(table, offset+i, 1)
	slots[i] = to
	return true
}

// bucketSteps is the work of looking into a bucket.
func (c Cuckoo) bucketSteps() int {
	const slotsPerStep = 128
	return 1 + int(c.State().BucketSize)/slotsPerStep
}

// Steps is the work of looking for an item in all tables.
func (c Cuckoo) Steps() int { return 2 * c.Arrays() * c.bucketSteps() }

// place puts x into a free slot of one of its buckets, if there is one.
func (c Cuckoo) place(table int, x candidate) bool {
	return c.replace(table, x, freeSlot, x.fingerprint) || c.replace(table, x.alternate(), freeSlot, x.fingerprint)
}

// remove frees a slot that holds x in one of its buckets, if there is one.
func (c Cuckoo) remove(table int, x candidate) bool {
	return c.replace(table, x, x.fingerprint, freeSlot) || c.replace(table, x.alternate(), x.fingerprint, freeSlot)
}

// evict puts x into a slot of its bucket, and returns what was there. The turn picks the slot, so that every copy of
// the filter evicts the same fingerprint.
func (c Cuckoo) evict(table int, x candidate, turn int) candidate {
	slots, offset := c.bucket(table, x)
	i := turn % len(slots)
	c.beforeChange(table, offset+i, 1)
	slots[i], x.fingerprint = x.fingerprint, slots[i]
	return x
}

// placeByEvicting makes room for x by a chain of evictions, which it undoes if no free slot turns up. The work is
// charged afterwards, because one chain is never long.
func (c Cuckoo) placeByEvicting(table int, x candidate, work *budget.Budget) bool {
	turns := int(c.State().MaxIterations)
	for turn := range turns {
		x = c.evict(table, x, turn).alternate()
		if c.replace(table, x, freeSlot, x.fingerprint) {
			work.Work(2 * turn * c.bucketSteps())
			return true
		}
	}

	work.Work(3 * turns * c.bucketSteps())
	for turn := turns - 1; turn >= 0; turn-- {
		x = c.evict(table, x.alternate(), turn)
	}
	return false
}

// Add adds item once more. It fails if the filter has no room and cannot grow.
func (c Cuckoo) Add(item []byte, quota *Quota) error {
	if !quota.Budget.Work(c.Steps()) {
		return quota.Budget.Err()
	}
	x := candidateOf(item)
	last := c.Arrays() - 1

	placed := false
	for table := last; table >= 0 && !placed; table-- {
		placed = c.place(table, x)
	}
	if !placed && !c.placeByEvicting(last, x, quota.Budget) {
		if err := c.Grow(quota); err != nil {
			return err
		}
		c.place(last+1, x)
	}
	c.State().Items++
	return nil
}

// Count is at least the number of times that item is in the filter.
func (c Cuckoo) Count(item []byte) (n int) {
	x := candidateOf(item)
	for table := range c.Arrays() {
		first, _ := c.bucket(table, x)
		second, _ := c.bucket(table, x.alternate())
		n += bytes.Count(first, []byte{x.fingerprint}) + bytes.Count(second, []byte{x.fingerprint})
	}
	return n
}

// Delete removes one fingerprint that matches item, and reports whether there was one. It compacts the filter once a
// tenth of the items have gone.
func (c Cuckoo) Delete(item []byte) bool {
	x := candidateOf(item)
	for table := c.Arrays() - 1; table >= 0; table-- {
		if !c.remove(table, x) {
			continue
		}
		due := c.CompactionDue()
		s := c.State()
		s.Items -= min(s.Items, 1) // a loaded filter may have a wrong count
		s.Deletes++
		if due {
			c.Compact(false)
		}
		return true
	}
	return false
}

// CompactionDue reports whether the next successful Delete compacts the filter.
func (c Cuckoo) CompactionDue() bool {
	s := c.State()
	left := s.Items - min(s.Items, 1)
	return c.Arrays() > 1 && s.Deletes+1 > left/10
}

// CompactSteps is the most work that Compact may have: each fingerprint tries all earlier tables.
func (c Cuckoo) CompactSteps() int {
	tries := 0
	for table := 1; table < c.Arrays(); table++ {
		slots := c.Array(table)
		used := len(slots) - bytes.Count(slots, []byte{freeSlot})
		tries += table * used
	}
	return budget.Product(tries, 2, c.bucketSteps())
}

// Compact moves fingerprints to earlier tables, and frees the empty tables at the end. Unless
// thorough is set, it stops after the first table that it cannot empty.
func (c Cuckoo) Compact(thorough bool) (changed bool) {
	changed = c.State().Deletes > 0
	c.State().Deletes = 0
	for table := c.Arrays() - 1; table > 0; table-- {
		moved, empty := c.drain(table)
		changed = changed || moved
		if empty && table == c.Arrays()-1 {
			c.dropArray()
			changed = true
		} else if !thorough {
			break
		}
	}
	return changed
}

// drain moves the fingerprints of a table to earlier ones, as far as they have room.
func (c Cuckoo) drain(table int) (moved, empty bool) {
	slots := c.Array(table)
	empty = true
	for i := range slots {
		for to := 0; slots[i] != freeSlot && to < table; to++ {
			x := candidate{hash: uint64(i) / c.State().BucketSize, fingerprint: slots[i]}
			if c.place(to, x) {
				c.beforeChange(table, i, 1)
				slots[i] = freeSlot
				moved = true
			}
		}
		empty = empty && slots[i] == freeSlot
	}
	return moved, empty
}
