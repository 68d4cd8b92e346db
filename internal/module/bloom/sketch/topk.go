package sketch

import (
	"bytes"
	"cmp"
	"slices"
	"unsafe"

	"sigrun/internal/base/murmur"
	"sigrun/internal/memory/budget"
	"sigrun/internal/sys/offheap"
)

// TopK finds the most frequent items by HeavyKeeper (Gong et al., "HeavyKeeper: An Accurate Algorithm for Finding Top-k
// Elephant Flows", USENIX ATC 2018).
//
// An item has one bucket in each row of a grid. A bucket counts for a single item, its owner, which it knows by a
// fingerprint. Another item that falls into the bucket lowers the count instead, with a probability that shrinks
// exponentially as the count grows, and takes the bucket over at 0. So rare items are soon forgotten, while frequent
// ones keep nearly their true counts. The k items with the highest estimates, the leaders, are kept by name.
//
// The one array is the grid. The main list is a min-heap of the leaders, and the extra list has their names.
type TopK struct{ Sketch }

// TopKState is the configuration of a list and the state of its random numbers.
type TopKState struct {
	K uint64
	Grid
	Decay float64 // a count of n is lowered with the probability Decay to the n; in (0, 1]
	Clock uint32  // counts the additions, and seeds their random numbers

	namesEnd int // the bytes of the extra list from here on are free
}

// HeapEntry is one of the top k items, in the min-heap ordered by count.
type HeapEntry struct {
	Fingerprint, Count uint32
	at, len            int // offset and length of the item's name in the extra list
}

func (l HeapEntry) vacant() bool { return l.Fingerprint == 0 && l.Count == 0 && l.len == 0 }

// bucket is a view of a cell of the grid: the owner's fingerprint and its count, both little-endian.
type bucket []byte

const bucketSize = 8 // bytes

func (b bucket) owner() uint32 { return le.Uint32(b) }

func (b bucket) count() uint32 { return le.Uint32(b[4:]) }

func (b bucket) setOwner(fingerprint uint32) { le.PutUint32(b, fingerprint) }

func (b bucket) setCount(n uint32) { le.PutUint32(b[4:], n) }

// bucketOf returns item's bucket in a row, and its offset in the array.
func (t TopK) bucketOf(item []byte, row uint64) (b bucket, offset int) {
	offset = bucketSize * t.State().cell(item, row)
	return t.Array(0)[offset:], offset
}

func fingerprintOf(item []byte) uint32 {
	const seed = 1919 // the seed that RedisBloom uses
	return murmur.Sum32(item, seed)
}

// saturatingAdd stops at MaxCount.
func saturatingAdd(count, n uint32) uint32 { return count + min(n, MaxCount-count) }

// NewTopK returns an empty list. The state may be hostile.
func NewTopK(h *offheap.Heap, s TopKState, quota *Quota) (TopK, error) {
	if validDecay := s.Decay > 0 && s.Decay <= 1; s.K < 1 || !validDecay {
		return TopK{}, ErrInvalid
	}
	size, err := s.take(bucketSize, quota)
	if err != nil {
		return TopK{}, err
	}
	if _, err := quota.take(s.K, uint64(unsafe.Sizeof(HeapEntry{}))); err != nil {
		return TopK{}, err
	}

	t := TopK{create(h, TypeTopK, s)}
	t.addArray(size)
	resize[HeapEntry](t.Sketch, &t.header().main, int(s.K))
	return t, nil
}

// State is a read-only view of the state.
func (t TopK) State() *TopKState { return stateOf[TopKState](t.Sketch) }

// HeapEntries is a read-only view of the heap, vacant places included.
func (t TopK) HeapEntries() []HeapEntry { return view[HeapEntry](t.Sketch, t.header().main) }

// Name returns a view of the item that l stands for, valid until the next change.
func (t TopK) Name(l HeapEntry) []byte { return view[byte](t.Sketch, t.header().extra)[l.at:][:l.len] }

// NameBytes is the most bytes that the names of the heap entries have together.
func (t TopK) NameBytes() int { return len(view[byte](t.Sketch, t.header().extra)) }

// SetHeapEntry stores an item at index i of the heap, without restoring the heap order.
func (t TopK) SetHeapEntry(i int, item []byte, fingerprint, count uint32) {
	s, l := t.State(), &t.HeapEntries()[i]
	*l = HeapEntry{Fingerprint: fingerprint, Count: count}
	if s.namesEnd+len(item) > t.header().extra.len {
		t.repack(len(item))
	}
	l.at, l.len = s.namesEnd, len(item)
	s.namesEnd += copy(t.Name(*l), item)
}

// repack drops the names of items that have left the top k, and makes room for at least n more bytes.
func (t TopK) repack(n int) {
	leaders := t.HeapEntries()
	for _, l := range leaders {
		n += l.len
	}
	var fresh block
	names := resize[byte](t.Sketch, &fresh, n+n/2+len(leaders))
	end := 0
	for i, l := range leaders {
		leaders[i].at = end
		end += copy(names[end:], t.Name(l))
	}
	t.release(&t.header().extra)
	t.header().extra = fresh
	t.State().namesEnd = end
}

// find returns the place of item in the heap, or -1.
func (t TopK) find(item []byte, fingerprint uint32) int {
	leaders := t.HeapEntries()
	for {
		i := lastWith(leaders, fingerprint)
		if i < 0 || bytes.Equal(t.Name(leaders[i]), item) {
			return i
		}
		leaders = leaders[:i]
	}
}

// lastWith returns the last place with that fingerprint, or -1. It makes no calls, so that its loop is tight.
func lastWith(leaders []HeapEntry, fingerprint uint32) int {
	for ; len(leaders) >= 4; leaders = leaders[:len(leaders)-4] {
		four := (*[4]HeapEntry)(leaders[len(leaders)-4:])
		if four[0].Fingerprint == fingerprint || four[1].Fingerprint == fingerprint ||
			four[2].Fingerprint == fingerprint || four[3].Fingerprint == fingerprint {
			break
		}
	}
	i := len(leaders) - 1
	for i >= 0 && leaders[i].Fingerprint != fingerprint {
		i--
	}
	return i
}

// Has reports whether item is among the top k.
func (t TopK) Has(item []byte) bool { return t.find(item, fingerprintOf(item)) >= 0 }

// Count estimates how often item was added, usually from below.
func (t TopK) Count(item []byte) (count uint32) {
	fingerprint := fingerprintOf(item)
	for row := range t.State().Depth {
		if b, _ := t.bucketOf(item, row); b.owner() == fingerprint {
			count = max(count, b.count())
		}
	}
	if count < t.HeapEntries()[0].Count && t.find(item, fingerprint) >= 0 {
		return 0 // as in RedisBloom, for a top-k item whose buckets have decayed
	}
	return count
}

// Ranking returns the top-k entries with a non-zero count, the most frequent first.
func (t TopK) Ranking() []HeapEntry {
	ranking := slices.DeleteFunc(slices.Clone(t.HeapEntries()), func(l HeapEntry) bool { return l.Count == 0 })
	slices.SortStableFunc(ranking, func(a, b HeapEntry) int { return cmp.Compare(b.Count, a.Count) })
	return ranking
}

// Add counts item n times. If that pushes another item out of the top k, it calls expel with a view of that item.
func (t TopK) Add(item []byte, n uint32, expel func(name []byte)) (expelled bool) {
	s := t.State()
	s.Clock++
	fingerprint := fingerprintOf(item)
	random := splitMix(s.Clock)<<32 | splitMix(fingerprint)
	var estimate uint32
	for row := range s.Depth {
		b, offset := t.bucketOf(item, row)
		t.beforeChange(0, offset, bucketSize)
		estimate = max(estimate, b.add(fingerprint, n, s.Decay, &random))
	}

	leaders := t.HeapEntries()
	if estimate < leaders[0].Count {
		return false
	}
	i := t.find(item, fingerprint)
	if i < 0 { // item replaces the entry with the lowest count
		i = 0
		expelled = !leaders[0].vacant()
		if expelled {
			expel(t.Name(leaders[0]))
		}
		t.SetHeapEntry(0, item, fingerprint, estimate)
	}
	leaders[i].Count = estimate
	siftDown(leaders, i)
	return expelled
}

// negligible is the resolution of the random numbers. A probability this small is treated as 0.
const negligible = 0x1p-53

// add counts n occurrences of an item. If another item owns b, they first have to decay its count to 0. add returns the
// item's count in b, which is 0 if the owner holds out.
func (b bucket) add(fingerprint, n uint32, decay float64, random *splitMix) uint32 {
	count := b.count()
	if count > 0 && b.owner() != fingerprint {
		for odds := power(decay, count); n > 0 && odds > negligible; n-- {
			if random.float() < odds {
				count--
				if count == 0 {
					break // this occurrence counts for the new owner
				}
				odds = power(decay, count)
			}
		}
		if count > 0 {
			b.setCount(count)
			return 0
		}
	}
	count = saturatingAdd(count, n)
	b.setOwner(fingerprint)
	b.setCount(count)
	return count
}

// FindSteps is the budget cost of searching the top k for an item.
func (t TopK) FindSteps() int {
	const leadersPerStep = 8
	return len(t.HeapEntries()) / leadersPerStep
}

// AddSteps is about the work of Add beyond Grid.Steps. If the worst case is cheap, it returns that. Otherwise it looks
// at the buckets, which takes as long as Count.
func (t TopK) AddSteps(item []byte, n uint32) int {
	const (
		cheap        = 128 // steps
		drawsPerStep = 4
	)
	s := t.State()
	if worst := budget.Product(s.Depth, uint64(n)) + t.FindSteps(); worst <= cheap {
		return worst
	}

	fingerprint := fingerprintOf(item)
	estimate := n
	var draws float64
	for row := range s.Depth {
		b, _ := t.bucketOf(item, row)
		count := b.count()
		if count == 0 || b.owner() == fingerprint {
			estimate = max(estimate, saturatingAdd(count, n))
		} else if odds := power(s.Decay, count); odds > negligible {
			tries := min(float64(n), float64(count)/odds)
			successes := min(float64(n)*odds, float64(count)) // each decay recomputes the odds, for 2 steps
			draws += tries + 2*drawsPerStep*successes
		}
	}
	steps := int(draws / drawsPerStep)
	if estimate >= t.HeapEntries()[0].Count {
		steps += t.FindSteps()
	}
	return steps
}

// siftDown moves an entry down the heap. Its first step also swaps with an equal count, so that the older of two equal
// entries is expelled first.
func siftDown(heap []HeapEntry, start int) {
	for i := start; 2*i+1 < len(heap); {
		child := 2*i + 1
		if child+1 < len(heap) && heap[child+1].Count < heap[child].Count {
			child++
		}
		passes := heap[child].Count < heap[i].Count || heap[child].Count == heap[i].Count && i == start
		if !passes {
			return
		}
		heap[i], heap[child] = heap[child], heap[i]
		i = child
	}
}

// splitMix is the generator SplitMix64 (after Steele, Lea and Flood, "Fast Splittable Pseudorandom Number Generators",
// OOPSLA 2014). Replicas and AOFs rely on its exact sequence.
type splitMix uint64

// float returns a number in [0, 1).
func (s *splitMix) float() float64 {
	*s += 0x9e3779b97f4a7c15
	z := *s
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	z ^= z >> 31
	return float64(z>>11) * 0x1p-53
}
