package postings

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// model is a list, and the postings that it should have.
type model struct {
	*testing.T
	heap   *offheap.Heap
	random *rng.Source
	list   List
	want   []Posting
	last   uint64
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{T: t, heap: heaptest.New(t), random: rng.New(seed)}
	t.Cleanup(func() { m.list.Free(m.heap) })
	return m
}

// number returns a random number of up to usual bits, or occasionally up to most bits.
func (m *model) number(usual, most uint64) uint64 {
	if m.random.Uint64n(100) == 0 {
		usual = most
	}
	return m.random.Uint64n(1 << m.random.Uint64n(usual+1))
}

// add appends a random posting. The larger spread is, the more bits its columns take.
func (m *model) add(spread uint64) {
	m.last += 1 + m.number(spread, 40)
	p := Posting{
		ID:      m.last,
		Freq:    1 + m.number(spread, ValueBits),
		Fields:  FirstField ^ m.number(spread, ValueBits),
		Payload: make([]byte, m.number(spread/4, 11)),
	}
	for i := range p.Payload {
		p.Payload[i] = byte(m.random.Uint64n(256))
	}
	if !m.list.Append(m.heap, &p) || m.list.Append(m.heap, &p) {
		m.Fatalf("id %d is not taken exactly once", p.ID)
	}
	m.want = append(m.want, p)
}

func (m *model) sweep(alive func(id uint64) bool) {
	m.want = slices.DeleteFunc(m.want, func(p Posting) bool { return !alive(p.ID) })
	for id := uint64(0); id != End; {
		id, _ = m.list.Sweep(m.heap, id, alive)
	}
}

// reload replaces the list by a copy. Some blocks come twice, at first without their last posting.
func (m *model) reload() {
	var copied List
	for data, id := m.list.EncodeBlock(nil, m.heap, 1); id != 0; data, id = m.list.EncodeBlock(nil, m.heap, id+1) {
		if m.random.Uint64n(2) == 0 {
			testkit.NoError(m, copied.AppendBlock(m.heap, data, id-1))
		}
		testkit.NoError(m, copied.AppendBlock(m.heap, data, End))
	}
	m.list.Free(m.heap)
	m.list = copied
}

func (m *model) expect(it *Iterator, want Posting) {
	m.Helper()
	if it.ID != want.ID {
		m.Fatalf("found id %d, want %d", it.ID, want.ID)
	}
	if it.Freq() != want.Freq || it.Fields() != want.Fields || !bytes.Equal(it.Payload(), want.Payload) {
		m.Fatalf("found %v, want %v", Posting{it.ID, it.Freq(), it.Fields(), it.Payload()}, want)
	}
}

func (m *model) check() {
	testkit.NoError(m, m.list.Check(m.heap, m.last))
	it := m.list.Iterator(m.heap)
	for _, stepBits := range []uint64{0, 3, 9} {
		it.Rewind()
		for i := 1; i < len(m.want); i += 1 + int(m.random.Uint64n(1<<stepBits)) {
			it.Seek(m.want[i-1].ID + 1)
			m.expect(&it, m.want[i])
		}
	}
	m.checkHits()
	if m.list.Len() != len(m.want) || it.Seek(m.last+1) != End {
		m.Fatalf("%d entries, want %d", m.list.Len(), len(m.want))
	}
}

// checkHits reads the list in random pieces.
func (m *model) checkHits() {
	fields := []uint64{AnyField, FirstField, 6}[m.random.Uint64n(3)]
	var got, want []Hit
	for _, p := range m.want {
		if fields == AnyField || p.Fields&fields != 0 {
			want = append(want, Hit{p.ID, float64(p.Freq)})
		}
	}
	for it := m.list.Iterator(m.heap); it.Seek(it.ID+1) != End; {
		last := it.ID + m.number(20, 50)
		got = it.AppendHits(slices.Grow(got, BlockLen), last, fields)
		if it.ID > last {
			m.Fatalf("has read id %d beyond %d", it.ID, last)
		}
	}
	if !slices.Equal(got, want) {
		m.Fatalf("the hits are\n%v, want\n%v", got, want)
	}
}

func FuzzList(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		m := newModel(t, seed)
		for range 20 {
			spread := m.random.Uint64n(24)
			for range m.random.Uint64n(600) {
				m.add(spread)
			}
			m.check()
			every := 1 + m.random.Uint64n(12)
			m.sweep(func(id uint64) bool { return id%every != 0 })
			m.check()
			m.reload()
			m.check()
		}
	})
}

// A paused query keeps its iterators while writers go on. The index then keeps freed blocks intact; here a copy does.
func TestIteratorSurvivesChanges(t *testing.T) {
	m := newModel(t, 1)
	for range 300 {
		m.add(3)
	}
	it := m.list.Iterator(m.heap)
	var current Posting
	for step := range 3000 {
		it.Seek(it.ID + 1)
		ahead := slices.IndexFunc(m.want, func(p Posting) bool { return p.ID > current.ID })
		current = m.want[ahead]

		intact, tail := bytes.Clone(it.data), m.list.tail.ref()
		if ahead == len(m.want)-1 || step%3 == 0 { // the iterator catches up, and then stays in the tail
			m.add(3)
		}
		sweeps := step%50 == 0
		if sweeps {
			m.sweep(func(id uint64) bool { return id >= current.ID || id%4 != 0 })
		}
		if sweeps || m.list.tail.ref() != tail {
			it.data = intact
		}
		m.expect(&it, current)
	}
}

func TestUsualPostingsTakeFewBits(t *testing.T) {
	const postings, gap = 100 * BlockLen, 7
	m := newModel(t, 1)
	for i := range uint64(postings) {
		outliers := i / 1000 << 30
		m.list.Append(m.heap, &Posting{ID: 1 + gap*i + outliers, Freq: 1, Fields: FirstField})
	}
	if bits := 8 * m.heap.Used() / postings; bits > 7 {
		t.Errorf("a posting takes %d bits, want at most 7", bits)
	}
}

// AppendBlock must either reject its input or produce a valid list.
func FuzzAppendBlock(f *testing.F) {
	h := heaptest.New(f)
	var source List
	for id := range uint64(5) {
		source.Append(h, &Posting{ID: 1 + id*id, Freq: 1 + id, Fields: id, Payload: make([]byte, id)})
	}
	intact, _ := source.EncodeBlock(nil, h, 1)
	source.Free(h)
	for i := range intact {
		f.Add(intact[:i])
		for _, damage := range []byte{1, 0x10, 0xff} {
			damaged := bytes.Clone(intact)
			damaged[i] ^= damage
			f.Add(damaged)
		}
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var l List
		defer l.Free(h)
		if err := l.AppendBlock(h, encoded, End); (err == nil) != (l.Len() > 0) {
			t.Fatalf("got %d postings and error %v, want either postings or an error", l.Len(), err)
		}
		testkit.NoError(t, l.Check(h, End))
		it, found := l.Iterator(h), 0
		for ; it.Seek(it.ID+1) != End; found++ {
			it.Payload()
		}
		if found != l.Len() {
			t.Errorf("found %d of %d postings", found, l.Len())
		}
	})
}

func TestLexiconOrder(t *testing.T) {
	h, r := heaptest.New(t), rng.New(1)
	var x TermDict
	want := map[string]bool{}
	for range 3000 {
		text := strconv.FormatUint(r.Uint64n(1<<r.Uint64n(14)), 2)[1:]
		x.Intern(h, []byte(text)).Append(h, &Posting{ID: 1, Freq: 1})
		want[text] = true
	}
	for _, text := range slices.Sorted(maps.Keys(want)) {
		if got, term := x.First(h, nil); string(got) != text || term != x.Find(h, got) {
			t.Fatalf("the first term is %q, want %q", got, text)
		}
		x.Delete(h, []byte(text))
	}
}
