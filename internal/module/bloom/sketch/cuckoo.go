package sketch

import (
	"bytes"
	"math"
	"math/bits"

	"sigrun/internal/base/murmur"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// Cuckoo is a cuckoo filter (Fan and others, 2014). Each array is a table of buckets with
// fingerprints of one byte, where 0 is a free slot. The number of buckets is a power of two
// and never falls from one table to the next. So a fingerprint can move to an earlier table
// without its item.
type Cuckoo struct{ Sketch }

// CuckooState is the configuration and the counters of a filter.
type CuckooState struct {
	Buckets       uint64 // of the first table
	Items         uint64
	Deletes       uint64 // since the last compaction
	BucketSize    uint64 // 1 to 255
	MaxIterations uint64 // evictions for one item, 1 to 65535
	Expansion     uint64 // the ratio of successive tables, up to 32768; 0 if the filter does not grow
}

// PlanCuckoo sizes a filter. It rounds the buckets and the expansion up to powers of two.
func PlanCuckoo(capacity, bucketSize, maxIterations, expansion uint64) CuckooState {
	return CuckooState{
		Buckets: 1 << bits.Len64(capacity/bucketSize-1), Expansion: 1 << bits.Len64(expansion-1),
		BucketSize: bucketSize, MaxIterations: maxIterations,
	}
}

// NewCuckoo returns a filter with that many empty tables. It needs at least one before it is
// used. The state may be hostile.
func NewCuckoo(h *offheap.Heap, s CuckooState, tables uint64, quota *Quota) (Cuckoo, error) {
	if bits.OnesCount64(s.Buckets) != 1 || bits.OnesCount64(s.Expansion) > 1 || min(s.BucketSize, s.MaxIterations) < 1 ||
		s.BucketSize > math.MaxUint8 || max(s.MaxIterations, s.Expansion) > math.MaxUint16 || tables > MaxArrays {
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

func (s *CuckooState) takeTable(i int, quota *Quota) (size int, err error) {
	if i > 0 && s.Expansion == 0 || i == MaxArrays {
		return 0, ErrFull
	}
	if s.bucketsOf(i) == 0 { // it has overflowed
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

// tag is a fingerprint with the hash of one of its two buckets.
type tag struct {
	hash  uint64
	print byte
}

func tagOf(item []byte) tag {
	h := murmur.Sum64(item, 0)
	return tag{h, byte(h%255 + 1)}
}

func (t tag) other() tag { return tag{t.hash ^ uint64(t.print)*0x5bd1e995, t.print} }

// bucket returns t's bucket in a table, and its offset there.
func (c Cuckoo) bucket(table int, t tag) (slots []byte, offset int) {
	s := c.State()
	offset = int(t.hash & (s.bucketsOf(table) - 1) * s.BucketSize)
	return c.Array(table)[offset:][:s.BucketSize], offset
}

// replace changes the first slot of t's bucket that holds from.
func (c Cuckoo) replace(table int, t tag, from, to byte) bool {
	slots, offset := c.bucket(table, t)
	i := bytes.IndexByte(slots, from)
	if i < 0 {
		return false
	}
	c.changing(table, offset+i, 1)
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

func (c Cuckoo) place(table int, t tag) bool {
	return c.replace(table, t, 0, t.print) || c.replace(table, t.other(), 0, t.print)
}

// exchange puts t into a slot of its bucket, and returns what was there.
func (c Cuckoo) exchange(table int, t tag, turn int) tag {
	slots, offset := c.bucket(table, t)
	i := turn % len(slots)
	c.changing(table, offset+i, 1)
	slots[i], t.print = t.print, slots[i]
	return t
}

// force makes room for t by a chain of evictions, which it undoes if no free slot turns up.
// The work is charged afterwards, because one chain is never long.
func (c Cuckoo) force(table int, t tag, work *budget.Budget) bool {
	turns := int(c.State().MaxIterations)
	for turn := range turns {
		t = c.exchange(table, t, turn).other()
		if c.replace(table, t, 0, t.print) {
			work.Work(2 * turn * c.bucketSteps())
			return true
		}
	}
	work.Work(3 * turns * c.bucketSteps())
	for turn := turns - 1; turn >= 0; turn-- {
		t = c.exchange(table, t.other(), turn)
	}
	return false
}

// Add adds item once more. It fails if the filter cannot grow.
func (c Cuckoo) Add(item []byte, quota *Quota) error {
	if !quota.Budget.Work(c.Steps()) {
		return quota.Budget.Err()
	}
	t, last := tagOf(item), c.Arrays()-1
	table := last
	for table >= 0 && !c.place(table, t) {
		table--
	}
	if table < 0 && !c.force(last, t, quota.Budget) {
		if err := c.Grow(quota); err != nil {
			return err
		}
		c.place(last+1, t)
	}
	c.State().Items++
	return nil
}

// Count is at least the number of times that item is in the filter.
func (c Cuckoo) Count(item []byte) (n int) {
	t := tagOf(item)
	for table := range c.Arrays() {
		first, _ := c.bucket(table, t)
		second, _ := c.bucket(table, t.other())
		n += bytes.Count(first, []byte{t.print}) + bytes.Count(second, []byte{t.print})
	}
	return n
}

// Delete removes one fingerprint that matches item. It compacts the filter once a tenth of
// the items have gone.
func (c Cuckoo) Delete(item []byte) bool {
	t, s := tagOf(item), c.State()
	for table := c.Arrays() - 1; table >= 0; table-- {
		if c.replace(table, t, t.print, 0) || c.replace(table, t.other(), t.print, 0) {
			due := c.CompactionDue()
			s.Items -= min(s.Items, 1)
			s.Deletes++
			if due {
				c.Compact(false)
			}
			return true
		}
	}
	return false
}

// CompactionDue reports whether the next successful Delete compacts the filter.
func (c Cuckoo) CompactionDue() bool {
	s := c.State()
	return c.Arrays() > 1 && s.Deletes+1 > (s.Items-min(s.Items, 1))/10
}

// CompactSteps is the most work that Compact may have: each fingerprint tries all earlier tables.
func (c Cuckoo) CompactSteps() int {
	tries := 0
	for table := 1; table < c.Arrays(); table++ {
		slots := c.Array(table)
		tries += table * (len(slots) - bytes.Count(slots, []byte{0}))
	}
	return budget.Product(tries, 2, c.bucketSteps())
}

// Compact moves fingerprints to earlier tables, and frees the empty tables at the end. Unless
// thorough is set, it stops after the first table that it cannot empty.
func (c Cuckoo) Compact(thorough bool) (changed bool) {
	changed, c.State().Deletes = c.State().Deletes > 0, 0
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

func (c Cuckoo) drain(table int) (moved, empty bool) {
	slots := c.Array(table)
	empty = true
	for i := range slots {
		for to := 0; slots[i] != 0 && to < table; to++ {
			if c.place(to, tag{uint64(i) / c.State().BucketSize, slots[i]}) {
				c.changing(table, i, 1)
				slots[i], moved = 0, true
			}
		}
		empty = empty && slots[i] == 0
	}
	return moved, empty
}
