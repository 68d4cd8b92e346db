package sketch

import (
	"bytes"
	"cmp"
	"slices"
	"unsafe"

	"sigrun/internal/base/murmur"
	"sigrun/internal/sys/budget"
	"sigrun/internal/sys/offheap"
)

// TopK finds the most frequent items by HeavyKeeper (Gong and others, 2018). Its one array is
// a grid of buckets, each a fingerprint and a count of 32 bits. The main list is a min-heap of
// the leaders, and the extra list has their names.
type TopK struct{ Sketch }

// TopKState is the configuration of a list and the state of its random numbers.
type TopKState struct {
	K uint64
	Grid
	Decay float64 // an item lowers another's count n with the chance Decay to the n; in (0, 1]
	Clock uint32  // counts the additions, and seeds their random numbers

	namesEnd int // the bytes of the extra list from here on are free
}

// Leader is a place in the heap.
type Leader struct {
	Print, Count uint32
	at, len      int // of the name
}

func (l Leader) vacant() bool { return l.Print == 0 && l.Count == 0 && l.len == 0 }

const (
	bucketSize = 8
	printSeed  = 1919
)

// NewTopK returns an empty list. The state may be hostile.
func NewTopK(h *offheap.Heap, s TopKState, quota *Quota) (TopK, error) {
	if s.K < 1 || !IsRate(s.Decay) && s.Decay != 1 {
		return TopK{}, ErrInvalid
	}
	size, err := s.take(bucketSize, quota)
	if err == nil {
		_, err = quota.take(s.K, uint64(unsafe.Sizeof(Leader{})))
	}
	if err != nil {
		return TopK{}, err
	}
	t := TopK{create(h, TypeTopK, s)}
	t.addArray(size)
	resize[Leader](t.Sketch, &t.header().main, int(s.K))
	return t, nil
}

// State is a read-only view of the state.
func (t TopK) State() *TopKState { return stateOf[TopKState](t.Sketch) }

// Leaders is a read-only view of the heap, vacant places included.
func (t TopK) Leaders() []Leader { return view[Leader](t.Sketch, t.header().main) }

// Name is a view of a leader's item, valid until the next change.
func (t TopK) Name(l Leader) []byte { return view[byte](t.Sketch, t.header().extra)[l.at:][:l.len] }

// Seat puts an item into place i of the heap, without restoring its order.
func (t TopK) Seat(i int, item []byte, print, count uint32) {
	s, l := t.State(), &t.Leaders()[i]
	*l = (Leader{Print: print, Count: count})
	if s.namesEnd+len(item) > t.header().extra.len {
		t.repack(len(item))
	}
	l.at, l.len = s.namesEnd, len(item)
	s.namesEnd += copy(t.Name(*l), item)
}

// repack drops the names of former leaders and makes room for at least n more bytes.
func (t TopK) repack(n int) {
	leaders := t.Leaders()
	for _, l := range leaders {
		n += l.len
	}
	var fresh block
	names, end := resize[byte](t.Sketch, &fresh, n+n/2+len(leaders)), 0
	for i, l := range leaders {
		leaders[i].at = end
		end += copy(names[end:], t.Name(l))
	}
	t.release(&t.header().extra)
	t.header().extra, t.State().namesEnd = fresh, end
}

func (t TopK) find(item []byte, print uint32) int {
	for i, l := range slices.Backward(t.Leaders()) {
		if l.Print == print && bytes.Equal(t.Name(l), item) {
			return i
		}
	}
	return -1
}

// Has reports whether item is a leader.
func (t TopK) Has(item []byte) bool { return t.find(item, murmur.Sum32(item, printSeed)) >= 0 }

// Count estimates how often item was added, usually from below.
func (t TopK) Count(item []byte) (count uint32) {
	s, print := t.State(), murmur.Sum32(item, printSeed)
	for row := range s.Depth {
		if bucket := t.Array(0)[bucketSize*s.cell(item, row):]; le.Uint32(bucket) == print {
			count = max(count, le.Uint32(bucket[4:]))
		}
	}
	if count < t.Leaders()[0].Count && t.find(item, print) >= 0 {
		return 0 // as RedisBloom answers for a leader whose buckets have decayed
	}
	return count
}

// Ranking returns the leaders that have a count, the most frequent first.
func (t TopK) Ranking() []Leader {
	ranking := slices.DeleteFunc(slices.Clone(t.Leaders()), func(l Leader) bool { return l.Count == 0 })
	slices.SortStableFunc(ranking, func(a, b Leader) int { return cmp.Compare(b.Count, a.Count) })
	return ranking
}

// Add counts item n times. If that expels a leader, it calls expel with a view of its name.
func (t TopK) Add(item []byte, n uint32, expel func(name []byte)) (expelled bool) {
	s, print, best := t.State(), murmur.Sum32(item, printSeed), uint32(0)
	s.Clock++
	chance := splitMix(s.Clock)<<32 | splitMix(print)
	for row := range s.Depth {
		at := bucketSize * s.cell(item, row)
		t.changing(0, at, bucketSize)
		best = max(best, s.contest(t.Array(0)[at:], print, n, &chance))
	}
	leaders := t.Leaders()
	if best < leaders[0].Count {
		return false
	}
	i := t.find(item, print)
	if i < 0 {
		i, expelled = 0, !leaders[0].vacant()
		if expelled {
			expel(t.Name(leaders[0]))
		}
		t.Seat(0, item, print, best)
	}
	leaders[i].Count = best
	sink(leaders, i)
	return expelled
}

// FindSteps is the work of searching the leaders for an item.
func (t TopK) FindSteps() int { return len(t.Leaders()) / 8 }

// AddSteps is about the work of Add beyond Grid.Steps. Unless that is little, it takes as long as Count.
func (t TopK) AddSteps(item []byte, n uint32) int {
	const drawsPerStep = 4
	s := t.State()
	const cheap = 128 // steps
	if most := budget.Product(s.Depth, uint64(n)) + t.FindSteps(); most <= cheap {
		return most
	}
	print := murmur.Sum32(item, printSeed)
	draws, best := 0.0, n
	for row := range s.Depth {
		bucket := t.Array(0)[bucketSize*s.cell(item, row):]
		count := le.Uint32(bucket[4:])
		if count == 0 || le.Uint32(bucket) == print {
			best = max(best, count+min(n, MaxCount-count))
		} else if odds := power(s.Decay, count); odds > negligible {
			// Each draw that succeeds computes new odds.
			draws += min(float64(n), float64(count)/odds) + 2*drawsPerStep*min(float64(n)*odds, float64(count))
		}
	}
	steps := int(draws / drawsPerStep)
	if best >= t.Leaders()[0].Count {
		steps += t.FindSteps()
	}
	return steps
}

// negligible is a chance that no draw can meet.
const negligible = 0x1p-53

// contest lets n occurrences of an item wear down the owner of a bucket. It returns the item's
// count there, which is 0 if the owner holds out.
func (s *TopKState) contest(bucket []byte, print, n uint32, chance *splitMix) uint32 {
	count := le.Uint32(bucket[4:])
	if count > 0 && le.Uint32(bucket) != print {
		for odds := power(s.Decay, count); n > 0 && odds > negligible; n-- {
			if chance.float() < odds {
				count--
				if count == 0 {
					break
				}
				odds = power(s.Decay, count)
			}
		}
		if count > 0 {
			le.PutUint32(bucket[4:], count)
			return 0
		}
	}
	count += min(n, MaxCount-count)
	le.PutUint32(bucket, print)
	le.PutUint32(bucket[4:], count)
	return count
}

// sink moves a leader down the heap. Its first step passes an equal count too, so that the
// older of two equal leaders is expelled first.
func sink(heap []Leader, start int) {
	for i, child := start, 2*start+1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && heap[child+1].Count < heap[child].Count {
			child++
		}
		if heap[child].Count > heap[i].Count || heap[child].Count == heap[i].Count && i != start {
			return
		}
		heap[i], heap[child] = heap[child], heap[i]
	}
}

// splitMix is the generator SplitMix64. Replicas and AOFs rely on its exact sequence.
type splitMix uint64

// float returns a number in [0, 1).
func (s *splitMix) float() float64 {
	*s += 0x9e3779b97f4a7c15
	z := (*s ^ *s>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return float64((z^z>>31)>>11) * 0x1p-53
}
