package offheap

import (
	"encoding/binary"
	"testing"

	"sigrun/internal/base/rng"
)

func newTestHeap(t testing.TB) *Heap {
	t.Helper()
	s, err := NewSpace(Options{Reserve: 1 << 32})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Check(); err != nil {
			t.Error(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return NewHeap(s, 1)
}

func TestClasses(t *testing.T) {
	for n := 1; n <= maxClass; n++ {
		c := classOf(n)
		if got := classSize(c); got < n {
			t.Fatalf("class %d of %d holds only %d", c, n, got)
		}
		if c > 0 && classSize(c-1) >= n {
			t.Fatalf("class %d of %d is not the smallest", c, n)
		}
	}
	for i, c := range classes {
		blocks := c.pages << pageShift / c.size
		for b := range uint64(blocks) {
			if got := b * uint64(c.size) * uint64(c.inverse) >> 32; got != b {
				t.Fatalf("class %d: block index = %d, want %d", i, got, b)
			}
		}
		if waste := c.pages<<pageShift - blocks*c.size; waste*16 > c.pages<<pageShift {
			t.Errorf("class %d (%d bytes) wastes %d bytes of %d pages, want at most 1/16", i, c.size, waste, c.pages)
		}
	}
}

// block is an allocation of the model. Its mark is written at both ends.
type block struct {
	ref  Ref
	size int
	mark uint64
	p    Purpose
}

// model keeps account of what a heap holds, and finds blocks that overlap others.
type model struct {
	t     testing.TB
	h     *Heap
	live  []block
	total int64
	marks uint64 // the last mark assigned
}

// alloc takes a block of n bytes, 8 at least.
func (m *model) alloc(n int, p Purpose) {
	m.marks++
	b := block{ref: m.h.Alloc(n, p), size: n, mark: m.marks * 0x9e3779b97f4a7c15, p: p}
	v := m.h.space.Bytes(b.ref, n)
	binary.LittleEndian.PutUint64(v, b.mark)
	binary.LittleEndian.PutUint64(v[n-8:], b.mark)
	m.total += int64(RoundUp(n))
	if m.h.Size(b.ref) != RoundUp(n) {
		m.t.Fatalf("Size after Alloc(%d) = %d, want %d", n, m.h.Size(b.ref), RoundUp(n))
	}
	m.live = append(m.live, b)
}

// free gives the block with that number back.
func (m *model) free(i int) {
	b := m.live[i]
	v := m.h.space.Bytes(b.ref, b.size)
	head := binary.LittleEndian.Uint64(v)
	if tail := binary.LittleEndian.Uint64(v[b.size-8:]); tail != b.mark || b.size >= 16 && head != b.mark {
		m.t.Fatalf("block %d of %d bytes was overwritten", i, b.size)
	}
	m.h.Free(b.ref, b.p)
	m.total -= int64(RoundUp(b.size))
	m.live[i] = m.live[len(m.live)-1]
	m.live = m.live[:len(m.live)-1]
}

// end checks that the counts are right and that everything comes back.
func (m *model) end() {
	h := m.h
	if h.Used() != m.total {
		m.t.Fatalf("used %d, want %d", h.Used(), m.total)
	}
	for len(m.live) > 0 {
		m.free(len(m.live) - 1)
	}
	h.Trim()
	if h.Used() != 0 || h.space.InUse() != 0 {
		m.t.Fatalf("Used = %d, InUse = %d, want 0", h.Used(), h.space.InUse())
	}
	mapped := h.space.Mapped()
	given := h.space.Scavenge(func(int64) bool { return true })
	if left := h.space.Mapped(); left != mapped-given || left > 64<<10 {
		m.t.Fatalf("Scavenge = %d of %d bytes, %d left; want the rest, at most 64 KiB", given, mapped, left)
	}
}

// TestModel allocates and frees at random.
func TestModel(t *testing.T) {
	const seed = 42
	r := rng.New(seed)
	m := &model{t: t, h: newTestHeap(t)}
	for step := range 60000 {
		if len(m.live) > 0 && (step >= 50000 || r.Uint64n(100) >= 55) {
			m.free(int(r.Uint64n(uint64(len(m.live)))))
			continue
		}
		n := int(r.Uint64n(300)) + 8
		switch r.Uint64n(50) {
		case 0:
			n = int(r.Uint64n(100_000)) + 8
		case 1:
			n = int(r.Uint64n(8000)) + 8
		}
		m.alloc(n, Purpose(r.Uint64n(uint64(purposes))))
	}
	m.end()
}

// fuzzRoom is how many bytes FuzzModel holds at most, and one block more.
const fuzzRoom = 32 << 20

// FuzzModel reads four input bytes per step. Each step allocates 1 to 16 blocks of one size, or frees as many.
func FuzzModel(f *testing.F) {
	f.Add([]byte("\x0f\x00\x10\x00\x1e\x07\xff\x00\x8f\x00\x00\x05\x02\x01\x00\x20\x90\x00\x01\x00\xf0\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, in []byte) {
		m := &model{t: t, h: newTestHeap(t)}
		for in = in[:min(len(in), 2000)]; len(in) >= 4; in = in[4:] {
			what, number := in[0], int(in[1])<<16|int(in[2])<<8|int(in[3]) // sizes up to 16 MB
			for range what&15 + 1 {
				switch {
				case what < 0x80 && m.total < fuzzRoom:
					m.alloc(8+number>>(what>>4*2), Purpose(number%int(purposes)))
				case len(m.live) > 0:
					m.free(number % len(m.live))
				}
			}
		}
		m.end()
	})
}

func BenchmarkAllocFree(b *testing.B) {
	h := newTestHeap(b)
	for b.Loop() {
		h.Free(h.Alloc(40, Records), Records)
	}
}

func TestHeapKeepsAFewEmptySlabs(t *testing.T) {
	h := newTestHeap(t)
	for class := range fineClasses {
		h.Free(h.Alloc(classSize(class), Values), Values)
		if want := int64(min(class+1, 4)); h.pages != want {
			t.Fatalf("%d pages after blocks of %d classes have come and gone, want %d", h.pages, class+1, want)
		}
	}
}
