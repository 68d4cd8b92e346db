package array

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// check fails if an invariant of a is broken.
func check(t heaptest.TB, a Array) {
	t.Helper()
	var count, size int
	var end uint64
	err := a.tree().Check(a.heap, func(first uint64, block offheap.Ref) error {
		c, _ := a.chunks().open(first, block)
		tooLarge := listpack.Len(c.pack) > maxEntries || len(c.pack) > maxBytes && c.count() > 1
		if !listpack.Valid(c.pack, true) || tooLarge || first < end || c.last() < first {
			return fmt.Errorf("bad chunk at %d, after %d: %q", first, end, c.pack)
		}
		hasSlack := a.heap.Size(block) != offheap.RoundUp(len(c.pack))
		if hasSlack && c.last()+1 != a.Length() {
			return fmt.Errorf("the inner chunk at %d has %d bytes, and a larger block", first, len(c.pack))
		}
		count, size, end = count+c.count(), size+a.heap.Size(block), c.last()+1
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if count != a.Count() || end != a.Length() || size != int(a.get(bytesField)) {
		t.Fatalf("root = %v, want count %d, length %d, %d bytes", a.header(), count, end, size)
	}
}

// model drives an Array and a map with the same operations.
type model struct {
	t    heaptest.TB
	held *cmdtest.Held
	want map[uint64]string
	next uint64
}

func newModel(t heaptest.TB, h *offheap.Heap) *model {
	return &model{t: t, held: cmdtest.Hold(h, value.KindArray, New(h).Word()), want: map[uint64]string{}}
}

func (m *model) array() Array { return Of(m.held.Object) }

func textOf(v Value) string { return string(listpack.AppendText(nil, v)) }

func (m *model) set(index uint64, text string) {
	_, had := m.want[index]
	m.want[index] = text
	if m.array().Set(index, listpack.TextEntry([]byte(text))) == had {
		m.t.Fatalf("Set(%d) = %t, want %t", index, had, !had)
	}
}

func (m *model) delete(from, to uint64) {
	before := len(m.want)
	maps.DeleteFunc(m.want, func(i uint64, _ string) bool { return min(from, to) <= i && i <= max(from, to) })
	if got := m.array().Delete(from, to); got != before-len(m.want) {
		m.t.Fatalf("deleted %d from %d to %d, want %d", got, from, to, before-len(m.want))
	}
}

func (m *model) indexes() []uint64 { return slices.Sorted(maps.Keys(m.want)) }

func (m *model) compare(from, to uint64) {
	want := slices.DeleteFunc(m.indexes(), func(i uint64) bool { return i < min(from, to) || i > max(from, to) })
	var used []uint64
	for first, last := range m.array().Runs(min(from, to), max(from, to)) {
		for i := range last - first + 1 {
			used = append(used, first+i)
		}
	}
	if !slices.Equal(used, want) {
		m.t.Fatalf("the runs between %d and %d have %v, want %v", from, to, used, want)
	}
	if from > to {
		slices.Reverse(want)
	}
	var values []string
	m.array().EachByKind(from, to, func(integers []int64) {
		for _, n := range integers {
			values = append(values, strconv.FormatInt(n, 10))
		}
	}, func(v Value) { values = append(values, textOf(v)) })
	if !slices.EqualFunc(values, want, func(text string, index uint64) bool { return text == m.want[index] }) {
		m.t.Fatalf("EachByKind(%d, %d) gives %.20q", from, to, values)
	}
	for index, v := range m.array().Range(from, to) {
		if len(want) == 0 || index != want[0] || textOf(v) != m.want[index] {
			m.t.Fatalf("Range(%d, %d) yields %d %.20q, want the model's next element", from, to, index, textOf(v))
		}
		want = want[1:]
	}
	if len(want) > 0 {
		m.t.Fatalf("from %d to %d: %d is missing", from, to, want[0])
	}
	for _, index := range []uint64{from, to} {
		text, exists := m.want[index]
		if v, ok := m.array().Get(index); ok != exists || textOf(v) != text {
			m.t.Fatalf("Get(%d) = %.20q, %t, want %.20q, %t", index, textOf(v), ok, text, exists)
		}
	}
}

// fitRing applies FitRing to the array, and a naive version to the model, which must not be empty.
func (m *model) fitRing(size uint64) {
	m.array().FitRing(size)
	length := slices.Max(m.indexes()) + 1
	if length == size || length < size && (m.next == 0 || m.next >= length) {
		return
	}
	index := length - 1
	if m.next > 0 {
		index = (m.next - 1) % length
	}
	var kept []string
	for uint64(len(kept)) < min(size, length) {
		text, ok := m.want[index]
		if !ok {
			break
		}
		kept = append(kept, text)
		index = min(index-1, length-1)
	}
	m.want, m.next = map[uint64]string{}, uint64(len(kept))
	for i, text := range kept {
		m.want[uint64(len(kept)-1-i)] = text
	}
}

func (m *model) compareNewest(n int) {
	indexes := m.indexes()
	after, _ := slices.BinarySearch(indexes, m.next)
	var want []string
	for _, index := range slices.Concat(indexes[after:], indexes[:after])[len(indexes)-n:] {
		want = append(want, m.want[index])
	}
	for _, newestFirst := range []bool{false, true} {
		var got []string
		for v := range m.array().Newest(n, newestFirst) {
			got = append(got, textOf(v))
		}
		if !slices.Equal(got, want) {
			m.t.Fatalf("the newest %d are %.20q, want %.20q", n, got, want)
		}
		slices.Reverse(want)
	}
}

var (
	texts = []string{
		"", "a", "7", "-300", "007", "1.5", "9223372036854775807", strings.Repeat("m", 70), strings.Repeat("l", 900),
		strings.Repeat("x", 2100),
	}
	anyIndex = rapid.OneOf(
		rapid.Uint64Range(0, 300), rapid.Uint64Range(0, 3000), rapid.Uint64Range(0, MaxIndex),
		rapid.Uint64Range(MaxIndex-300, MaxIndex), rapid.Uint64Range(math.MaxInt64-50, math.MaxInt64+50),
	)
	anyStep = rapid.SampledFrom([]int64{1, 1, -1, 2, -3, 1000, 1 << 57})
)

// run calls f for some indexes at equal distances.
func run(t *rapid.T, f func(index uint64)) {
	index, step := anyIndex.Draw(t, "index"), anyStep.Draw(t, "step")
	for range rapid.IntRange(1, 100).Draw(t, "n") {
		f(min(index, MaxIndex))
		index += uint64(step)
	}
}

// A ring first fills one chunk after another, and then overwrites the elements, here with longer ones.
func TestFillAndOverwrite(t *testing.T) {
	m := newModel(t, heaptest.New(t))
	defer m.held.Free()
	for _, text := range texts {
		for index := range uint64(3 * maxElements) {
			m.set(index, text)
			check(t, m.array())
		}
		m.compare(0, MaxIndex)
	}
}

// The last chunk of a large array grows in place. It has to give up its slack however the next chunk comes about.
func TestAppendToLargeArray(t *testing.T) {
	m, chance := newModel(t, heaptest.New(t)), rng.New(1)
	defer m.held.Free()
	grewInPlace := false
	for range 3000 {
		end, text := m.array().Length(), texts[chance.Uint64n(uint64(len(texts)))]
		switch chance.Uint64n(20) {
		case 0:
			m.set(end+chance.Uint64n(3), text)
		case 1:
			m.set(end-min(end, 1), text)
		case 2:
			m.delete(end-min(end, 2), end)
		case 3:
			m.held.Save(t, 8000)
		case 4:
			m.array().SetAll(end, slices.Repeat([][]byte{[]byte("all")}, minRun))
			for i := range uint64(minRun) {
				m.want[end+i] = "all"
			}
		default:
			size := m.array().Size()
			m.set(end, strings.Repeat("a", 200))
			grewInPlace = grewInPlace || m.array().Size() == size
		}
		check(t, m.array())
	}
	m.compare(0, MaxIndex)
	if !grewInPlace {
		t.Error("every append has allocated")
	}
}

func TestModel(t *testing.T) {
	h := heaptest.New(t)
	rapid.Check(t, func(t *rapid.T) {
		m := newModel(t, h)
		defer m.held.Free()
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				some := rapid.SliceOfN(rapid.SampledFrom(texts), 1, 3).Draw(t, "texts")
				run(t, func(index uint64) { m.set(index, some[index%uint64(len(some))]) })
			},
			"set all": func(t *rapid.T) {
				n, text := rapid.Uint64Range(1, 150).Draw(t, "n"), rapid.SampledFrom(texts).Draw(t, "text")
				first := min(anyIndex.Draw(t, "first"), MaxIndex-(n-1))
				m.array().SetAll(first, slices.Repeat([][]byte{[]byte(text)}, int(n)))
				for i := range n {
					m.want[first+i] = text
				}
			},
			"walk": func(t *rapid.T) {
				w, some := m.array().Walker(), rapid.SliceOfN(rapid.SampledFrom(texts), 1, 3).Draw(t, "texts")
				run(t, func(index uint64) {
					text, exists := m.want[index]
					if v, ok := w.Get(index); ok != exists || textOf(v) != text {
						t.Fatalf("Get(%d) = %.20q, %t, want %.20q, %t", index, textOf(v), ok, text, exists)
					}
					m.want[index] = some[index%uint64(len(some))]
					w.Set(index, listpack.TextEntry([]byte(m.want[index])))
				})
			},
			"delete":       func(t *rapid.T) { run(t, func(index uint64) { m.delete(index, index) }) },
			"delete range": func(t *rapid.T) { m.delete(anyIndex.Draw(t, "from"), anyIndex.Draw(t, "to")) },
			"read":         func(t *rapid.T) { m.compare(anyIndex.Draw(t, "from"), anyIndex.Draw(t, "to")) },
			"seek": func(t *rapid.T) {
				m.next = anyIndex.Draw(t, "cursor") + rapid.Uint64Range(0, 1).Draw(t, "after")
				m.array().SetNext(m.next)
				m.compareNewest(rapid.IntRange(0, len(m.want)).Draw(t, "newest"))
			},
			"ring": func(t *rapid.T) {
				m.set(0, "first")
				m.fitRing(rapid.Uint64Range(1, 400).Draw(t, "size"))
			},
			"save": func(*rapid.T) { m.held.Save(t, 3000) },
			"move": func(*rapid.T) { m.held.Move() },
			"": func(t *rapid.T) {
				check(t, m.array())
				if m.array().Count() != len(m.want) || m.array().Next() != m.next {
					t.Fatalf("Count, Next = %d, %d, want %d, %d",
						m.array().Count(), m.array().Next(), len(m.want), m.next)
				}
			},
		})
		m.compare(0, MaxIndex)
	})
}

// TestLargeArrayIsSavedWhileItChanges also reaches a tree of several levels, which the model's arrays do not.
func TestLargeArrayIsSavedWhileItChanges(t *testing.T) {
	const span = 6000
	m, chance := newModel(t, heaptest.New(t)), rng.New(1)
	defer m.held.Free()
	write := func() { m.set(chance.Uint64n(span), texts[chance.Uint64n(uint64(len(texts)))]) }
	var moved int64
	for range testkit.Cases(2, 20) {
		for range span / 2 {
			write()
		}
		moved += m.held.Move()
		for !m.held.Save(t, 8000) {
			for range 10 {
				write()
			}
			from := chance.Uint64n(span)
			m.delete(from, from+chance.Uint64n(12))
			m.array().SetNext(from)
		}
		check(t, m.array())
		m.compare(MaxIndex, 0)
	}
	loaded, err := cmdtest.Load(m.held.Heap, rdb.TypeModule2, m.held.RDB())
	testkit.NoError(t, err)
	defer loaded.Free()
	check(t, Of(loaded.Object))
	if !bytes.Equal(loaded.RDB(), m.held.RDB()) {
		t.Error("the loaded array differs from the saved one")
	}
	if moved == 0 {
		t.Error("no block has moved")
	}
}

// TestBytesPerElement bounds the memory for values of four bytes, whatever the order of writes.
func TestBytesPerElement(t *testing.T) {
	const n = 10000
	for _, c := range []struct {
		name  string
		index func(i uint64) uint64
		keep  uint64 // only every keep-th element stays
		limit float64
	}{
		{"ascending", func(i uint64) uint64 { return i }, 1, 6.7},
		{"descending", func(i uint64) uint64 { return n - i }, 1, 7.5},
		{"shuffled", func(i uint64) uint64 { return i * 7919 % n }, 1, 10},
		{"sparse", func(i uint64) uint64 { return i * 1000 }, 1, 11},
		{"scattered", func(i uint64) uint64 { return i * 0x9e3779b97f4a7c15 }, 1, 18},
		{"thinned from the start", func(i uint64) uint64 { return i }, 50, 13},
		{"thinned from the end", func(i uint64) uint64 { return n - i }, 50, 13},
	} {
		h := heaptest.NewLoose(t)
		a := New(h)
		for i := range uint64(n) {
			a.Set(c.index(i), listpack.TextEntry([]byte("abcd")))
		}
		for i := range uint64(n) {
			if i%c.keep != 0 {
				a.Delete(c.index(i), c.index(i))
			}
		}
		if got := float64(a.Size()) / float64(a.Count()); got > c.limit || int64(a.Size()) != h.Used() {
			t.Errorf("%s: %.1f bytes each, Size %d; want at most %.1f, Size %d",
				c.name, got, a.Size(), c.limit, h.Used())
		}
	}
}

func TestDamagedArraysAreRefused(t *testing.T) {
	const beyond = "\x81\xff\xff\xff\xff\xff\xff\xff\xff"
	h := heaptest.New(t)
	for body, want := range map[string]string{
		"\x00\x00":                               "without elements",
		"\x01\x02\x00\x00\x01a":                  "cursor flag",
		"\x01\x01" + beyond + "\x00\x00\x01a":    "Invalid array index",
		"\x01\x00" + beyond + "\x00\x01a":        "Invalid array index",
		"\x01\x00\x00\x04\x01a":                  "Unknown form",
		"\x02\x00\x05\x00\x01a\x05\x00\x01b":     "Duplicate",
		beyond + "\x00\x00\x00\x01a\x01\x00\x01": "",
	} {
		_, err := cmdtest.Load(h, rdb.TypeRedisArray, []byte(body))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Load(%q) = %v, want an error with %q", body, err, want)
		}
	}
}

// Redis saves integers in a form of their own.
func TestLoadInteger(t *testing.T) {
	const body = "\x01\x00" + "\x03\x01" + "\xfb\xff\xff\xff\xff\xff\xff\xff"
	held, err := cmdtest.Load(heaptest.New(t), rdb.TypeRedisArray, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	defer held.Free()
	if v, ok := Of(held.Object).Get(3); !ok || textOf(v) != "-5" {
		t.Errorf("got %q, %v, want -5", textOf(v), ok)
	}
}

func FuzzLoad(f *testing.F) {
	const integer, double = "\xfb\xff\xff\xff\xff\xff\xff\xff", "\x00\x00\x00\x00\x00\x00\xf0\x3f"
	cmdtest.FuzzLoad(f, rdb.Array, rdb.VersionRedis88, func(t testing.TB, v *cmdtest.Held) { check(t, Of(v.Object)) },
		"\x04\x01\x02"+"\x00\x03\x01a"+"\x01\x01"+integer+"\x09\x02"+double+"\x40\xff\x00\xc0\x07")
}

func BenchmarkSet(b *testing.B) {
	const n = 1 << 20
	for name, step := range map[string]uint64{"ascending": 1, "shuffled": 0x9e3779b1} {
		b.Run(name, func(b *testing.B) {
			a := New(heaptest.NewLoose(b))
			var text []byte
			for i := uint64(0); b.Loop(); i++ {
				text = strconv.AppendUint(text[:0], i, 10)
				a.Set(i*step%n, listpack.TextEntry(text))
			}
		})
	}
}
