package slottable

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

const (
	slots    = 1 << dict.SpareBits
	noExpiry = -1
	timedDue = 50 // when the first part of each record of KindTimed expires
)

// usedSlots lists the hash slots that the keys get, round-robin. The first subtable gets enough keys for several
// segments, the last one is in use, and with eight subtables some between them stay empty.
var usedSlots = []int{0, 1, 2047, 5, 2048, 9000, slots - 1}

// entry is what the model knows about a key. A key is a number, and its record has that in decimal.
type entry struct {
	expiry clock.UnixMilli
	timed  bool
}

// model applies the same changes to a Table and to a map.
type model struct {
	t       *testing.T
	heap    *offheap.Heap
	table   Table
	parts   int
	entries map[int]entry
}

// eachLayout runs test on tables of 1, 2 and 8 subtables, after random changes.
func eachLayout(t *testing.T, test func(t *testing.T, m *model)) {
	dict.SetSeed("partition")
	for parts, table := range map[int]Table{1: Undivided(0), 2: Divided(1), 8: Divided(3)} {
		t.Run(strconv.Itoa(parts), func(t *testing.T) {
			m := &model{t: t, heap: heaptest.New(t), table: table, parts: parts, entries: map[int]entry{}}
			m.table.Reserve(m.heap, 100)
			src := rng.New(1)
			for range 3000 {
				m.change(src)
			}
			m.checkCounts()

			test(t, m)
			m.clear()
		})
	}
}

func slotOf(key int) int { return usedSlots[key%len(usedSlots)] }

func (m *model) partOf(key int) int { return slotOf(key) / (slots / m.parts) }

func (m *model) keyOf(r offheap.Ref) int {
	key, _ := strconv.Atoi(string(dict.At(m.heap, r).Key()))
	return key
}

// locate returns the name, the hash and the subtable of a key.
func (m *model) locate(key int) (name []byte, hash uint64, d *dict.Dict) {
	name = []byte(strconv.Itoa(key))
	hash = dict.Hash(name)&^(slots-1) | uint64(slotOf(key))
	return name, hash, m.table.For(hash)
}

// change inserts, deletes or replaces a random key.
func (m *model) change(src *rng.Source) {
	key := int(src.Uint64n(1500))
	next := entry{expiry: noExpiry, timed: src.Uint64n(8) == 0}
	if src.Uint64n(2) == 0 {
		next.expiry = clock.UnixMilli(1 + src.Uint64n(100))
	}
	shape := dict.Shape{Kind: dict.KindOther, Expiry: next.expiry}
	if next.timed {
		shape.Kind = dict.KindTimed
	}

	name, hash, d := m.locate(key)
	old, exists := m.entries[key]
	var pos dict.Pos
	if d.Find(m.heap, hash, name, &pos) != exists {
		m.t.Fatalf("Find of key %d = %t, want %t", key, !exists, exists)
	}
	if exists && src.Uint64n(3) == 0 {
		r := pos.Ref()
		m.table.Delete(d, m.heap, &pos)
		m.heap.Free(r, offheap.Records)
		delete(m.entries, key)
		return
	}

	r, _ := dict.NewRecord(m.heap, offheap.Records, shape, name)
	m.entries[key] = next
	defer func() {
		if next.timed && d.Find(m.heap, hash, name, &pos) {
			d.NoteDue(m.heap, &pos, timedDue)
		}
	}()
	if !exists {
		m.table.Insert(d, m.heap, hash, r)
		return
	}
	m.heap.Free(pos.Ref(), offheap.Records)
	pos.SetRef(r)
	m.table.SetExpiry(d, m.heap, &pos, old.expiry != noExpiry, next.expiry)
	if old.timed != next.timed {
		m.table.SetTimed(d, next.timed)
	}
}

// keys returns the keys that accept takes, in order.
func (m *model) keys(accept func(key int, e entry) bool) []int {
	keys := slices.Sorted(maps.Keys(m.entries))
	return slices.DeleteFunc(keys, func(key int) bool { return !accept(key, m.entries[key]) })
}

func anyKey(int, entry) bool { return true }

func (m *model) checkCounts() {
	m.t.Helper()
	if err := m.table.Check(m.heap); err != nil {
		m.t.Fatal(err)
	}
	want := tally{
		records: len(m.entries),
		expires: len(m.keys(func(_ int, e entry) bool { return e.expiry != noExpiry })),
		timed:   len(m.keys(func(_ int, e entry) bool { return e.timed })),
	}
	if got := (tally{m.table.Len(), m.table.Expires(), m.table.Timed()}); got != want {
		m.t.Fatalf("the table counts %+v, want %+v", got, want)
	}
}

// stepFunc is a step of a walk through the table. It returns records and the next position.
type stepFunc func(pos uint64) ([]offheap.Ref, uint64)

// walk returns the records of all steps.
func (m *model) walk(step stepFunc) (all []offheap.Ref) {
	m.t.Helper()
	for pos := uint64(0); ; {
		refs, next := step(pos)
		all = append(all, refs...)
		if next == 0 {
			return all
		}
		if next <= pos {
			m.t.Fatalf("next position = %#x, want more than %#x", next, pos)
		}
		pos = next
	}
}

// expect checks that refs are the records of these keys, each once.
func (m *model) expect(refs []offheap.Ref, want []int) {
	m.t.Helper()
	var got []int
	for _, r := range refs {
		got = append(got, m.keyOf(r))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.t.Errorf("got %d keys, want %d:\n%d\n%d", len(got), len(want), got, want)
	}
}

func (m *model) scan(pos uint64) ([]offheap.Ref, uint64) { return m.table.Scan(m.heap, pos, nil) }

// clear frees everything. The heap then reports what has leaked.
func (m *model) clear() {
	refs := m.walk(m.scan)
	m.table.Clear(m.heap)
	m.free(refs)
	if !m.table.Unused(m.heap) {
		m.t.Error("the table is in use after Clear")
	}
}

func (m *model) free(refs []offheap.Ref) {
	for _, r := range refs {
		delete(m.entries, m.keyOf(r))
		m.heap.Free(r, offheap.Records)
	}
	m.checkCounts()
}

func isEven(part int) bool { return part%2 == 0 }

func TestScan(t *testing.T) {
	eachLayout(t, func(_ *testing.T, m *model) {
		m.expect(m.walk(m.scan), m.keys(anyKey))

		some := m.walk(func(pos uint64) ([]offheap.Ref, uint64) { return m.table.ScanSome(m.heap, pos, isEven, nil) })
		m.expect(some, m.keys(func(key int, _ entry) bool { return isEven(m.partOf(key)) }))
	})
}

func TestScanFinishesThePartitionThatItHasBegun(t *testing.T) {
	eachLayout(t, func(_ *testing.T, m *model) {
		begun := m.walk(func(pos uint64) ([]offheap.Ref, uint64) {
			return m.table.ScanSome(m.heap, pos, func(int) bool { return pos == 0 }, nil)
		})
		m.expect(begun, m.keys(func(key int, _ entry) bool { return m.partOf(key) == 0 }))
	})
}

func TestExpired(t *testing.T) {
	due := func(dict.Rec) clock.UnixMilli { return timedDue }
	eachLayout(t, func(_ *testing.T, m *model) {
		for _, now := range []clock.UnixMilli{0, 1, timedDue - 1, timedDue, 100} {
			expired := m.walk(func(pos uint64) ([]offheap.Ref, uint64) {
				return m.table.Expired(m.heap, pos, now, due, nil)
			})
			m.expect(expired, m.keys(func(_ int, e entry) bool {
				return e.expiry != noExpiry && e.expiry <= now || e.timed && timedDue <= now
			}))
		}
	})
}

func TestDrain(t *testing.T) {
	eachLayout(t, func(_ *testing.T, m *model) {
		drained := m.walk(func(pos uint64) ([]offheap.Ref, uint64) { return m.table.Drain(m.heap, pos, nil) })
		m.expect(drained, m.keys(anyKey))
		m.table.Clear(m.heap)
		m.free(drained)
	})
}

func TestDefragOffersEachRecord(t *testing.T) {
	eachLayout(t, func(_ *testing.T, m *model) {
		offered := m.walk(func(pos uint64) (refs []offheap.Ref, next uint64) {
			next = m.table.Defrag(&offheap.Mover{Heap: m.heap, Budget: 20}, pos, func(r offheap.Ref) offheap.Ref {
				refs = append(refs, r)
				return r
			})
			return refs, next
		})
		m.expect(offered, m.keys(anyKey))
		m.checkCounts()
	})
}

func TestCountAndPick(t *testing.T) {
	eachLayout(t, func(t *testing.T, m *model) {
		for _, volatile := range []bool{false, true} {
			for _, want := range []func(int) bool{nil, isEven} {
				counted := m.keys(func(key int, e entry) bool {
					return (!volatile || e.expiry != noExpiry) && (want == nil || want(m.partOf(key)))
				})
				if got := m.table.Count(volatile, want); got != len(counted) {
					t.Fatalf("Count(%t) = %d, want %d", volatile, got, len(counted))
				}

				// Pick must draw as from a list of the counted keys, in the order of their subtables.
				slices.SortFunc(counted, func(a, b int) int { return m.partOf(a) - m.partOf(b) })
				src, twin := rng.New(2), rng.New(2)
				for range 3000 {
					key := counted[twin.Uint64n(uint64(len(counted)))]
					if _, _, d := m.locate(key); m.table.Pick(src, volatile, want) != d {
						t.Fatalf("Pick(%t) misses the subtable of key %d", volatile, key)
					}
				}
			}
		}
	})
}

// Only a table with many subtables uses rejection sampling.
func TestPickAmongManyPartitions(t *testing.T) {
	m := &model{t: t, heap: heaptest.New(t), table: Divided(9), parts: 512, entries: map[int]entry{}}
	defer m.clear()
	src := rng.New(1)
	for range 3000 {
		m.change(src)
	}
	const picksPerKey = 50
	visible := func(part int) bool { return part != m.parts-1 }
	picks := map[*dict.Dict]int{}
	for range picksPerKey * m.table.Count(false, visible) {
		picks[m.table.Pick(src, false, visible)]++
	}
	for i := range m.table.parts {
		d, want := &m.table.parts[i], 0
		if visible(i) {
			want = picksPerKey * d.Len()
		}
		if got := picks[d]; max(got-want, want-got) > want/25 {
			t.Errorf("subtable %d was picked %d times, want about %d", i, got, want)
		}
	}
}

func TestPickFromNothing(t *testing.T) {
	for _, table := range []Table{Undivided(0), Divided(3)} {
		if table.Pick(rng.New(1), false, nil) != nil {
			t.Error("an empty table has a subtable to pick")
		}
	}
}

func TestCheckFindsWrongCounts(t *testing.T) {
	eachLayout(t, func(t *testing.T, m *model) {
		m.table.sum.expires++
		if m.table.Check(m.heap) == nil {
			t.Error("Check accepts a wrong count")
		}
		m.table.sum.expires--
	})
}
