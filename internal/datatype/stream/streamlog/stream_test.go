package streamlog

import (
	"encoding/binary"
	"fmt"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// TestTree drives a tree far beyond one level, against a map.
func TestTree(t *testing.T) {
	for _, width := range []int{0, 1, nackWords} {
		for _, how := range []string{"up", "down", "random"} {
			t.Run(fmt.Sprintf("%s-%d", how, width), func(t *testing.T) { testTree(t, width, how) })
		}
	}
}

const treeTestSize = 20_000

func testTree(t *testing.T, width int, how string) {
	h := heaptest.New(t)
	s, ref := New(h)
	c := audit{s: s}
	tr := &tree{}
	random := rng.New(7)
	there := map[ID]bool{}
	for i := range treeTestSize {
		id := ID{uint64(i / 3), uint64(i % 3)}
		switch how {
		case "down":
			id = ID{uint64(treeTestSize - i), 0}
		case "random":
			id = ID{random.Uint64n(1 << 20), random.Uint64n(1 << 20)}
		}
		if there[id] {
			continue
		}
		there[id] = true
		for j, w := 0, tr.insert(s.arena(), width, id); j < len(w); j++ {
			w[j] = id.Ms*7 + uint64(j)
		}
	}
	check := func() {
		t.Helper()
		if err := c.tree(tr, width); err != nil {
			t.Fatal(err)
		}
		n := 0
		for p := tr.seek(s.arena(), ID{}); p.ok(); p.next() {
			if !there[p.id()] || width > 0 && p.words()[width-1] != p.id().Ms*7+uint64(width-1) {
				t.Fatalf("entry %v is not in the model, or has the wrong words", p.id())
			}
			n++
		}
		for p := tr.seekBack(s.arena(), MaxID); p.ok(); p.prev() {
			n--
		}
		if n != 0 || tr.count != uint64(len(there)) {
			t.Fatalf("%d more entries forwards than backwards, count %d; want 0, %d", n, tr.count, len(there))
		}
	}
	check()
	if how == "up" && s.r.bytes > uint64(len(there)*(idSize+width*wordSize))*11/10 {
		t.Errorf("%d bytes for %d ascending entries, want at most 10%% overhead", s.r.bytes, len(there))
	}
	left := len(there) / 10
	for id := range there {
		if len(there) == left {
			break
		}
		if !tr.remove(s.arena(), id) || tr.remove(s.arena(), id) {
			t.Fatalf("removing %v twice did not return true, then false", id)
		}
		delete(there, id)
	}
	check()
	if full := uint64(left * (idSize + width*wordSize)); s.r.bytes > 8*full {
		t.Errorf("%d bytes for %d remaining entries, want at most %d", s.r.bytes, left, 8*full)
	}
	for tr.count > 0 {
		tr.dropLeaf(s.arena(), func([]uint64) {})
	}
	Free(h, ref)
	if n := h.Used(); n != 0 {
		t.Errorf("%d bytes leaked", n)
	}
}

// pairsOf makes entries of one field of 16 bytes and a value of as many.
func pairsOf(i int) [][]byte {
	return [][]byte{[]byte("field:0123456789"), fmt.Appendf(nil, "value:%010d", i)}
}

// usual are the default limits of the server.
var usual = Limits{Bytes: 4096, Entries: 100}

// TestMemory bounds the bytes per entry of a large stream.
func TestMemory(t *testing.T) {
	h := heaptest.New(t)
	s, ref := New(h)
	const n = 200_000
	for i := range n {
		s.Append(ID{uint64(1_700_000_000_000 + i/20), uint64(i % 20)}, pairsOf(i), usual)
	}
	if per := float64(h.Used()) / n; per > 28.5 {
		t.Errorf("%.2f bytes per entry, want at most 28.5", per)
	}
	if int64(s.Bytes()) != h.Used() {
		t.Errorf("Bytes = %d, want %d", s.Bytes(), h.Used())
	}
	Free(h, ref)
}

// TestAllocs checks that the common operations do not allocate on the Go heap.
func TestAllocs(t *testing.T) {
	h := heaptest.New(t)
	s, ref := New(h)
	defer Free(h, ref)
	g, _ := s.AddGroup([]byte("g"), ID{}, 0)
	c, _ := g.AddConsumer([]byte("c"), 0)
	pairs := pairsOf(1)
	id := ID{1, 1}
	n := testing.AllocsPerRun(1000, func() {
		s.Append(id, pairs, usual)
		g.AddPending(id, c, 1, 1)
		it := s.Range(id, MaxID, false)
		for it.Next() {
			it.Pair()
		}
		if id.Seq%3 != 0 {
			g.Ack(id)
		}
		if id.Seq%2 == 0 {
			s.Delete(id)
		}
		s.Trim(Trim{MaxLen: 500})
		id = id.Next()
	})
	if n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

// TestEdgeIDs appends the highest IDs.
func TestEdgeIDs(t *testing.T) {
	h := heaptest.New(t)
	s, ref := New(h)
	defer Free(h, ref)
	for _, id := range []ID{{0, 1}, {0, 1 << 63}, {1 << 63, 0}, {^uint64(0), 0}, MaxID.Prev(), MaxID} {
		s.Append(id, pairsOf(1), usual)
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		if !has(s, id) || s.LastValidID() != id || s.Top() != id {
			t.Fatalf("%v is not the last entry after Append", id)
		}
	}
	if n := s.Trim(Trim{ByID: true, MinID: MaxID}); n != 5 || s.FirstID() != MaxID {
		t.Fatalf("Trim = %d, FirstID = %v, want 5 and MaxID", n, s.FirstID())
	}
}

// TestCounts crosses the sizes at which the counts of a block need more bytes.
func TestCounts(t *testing.T) {
	testkit.Long(t, "it searches one long block thousands of times")
	h := heaptest.New(t)
	s, ref := New(h)
	defer Free(h, ref)
	const n = 9000 // a count's encoding grows after 127 and after 4095
	for i := range n {
		s.Append(ID{uint64(i + 1), 0}, pairsOf(i), Limits{})
	}
	if s.Nodes() != 1 {
		t.Fatalf("got %d blocks, want 1", s.Nodes())
	}
	for i := range n - 10 {
		if !s.Delete(ID{uint64(i*7%n + 1), 0}) {
			t.Fatalf("entry %d is not there", i*7%n)
		}
		if i%500 == 0 {
			if err := s.Check(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.Check(); err != nil || s.Len() != 10 {
		t.Fatalf("Check = %v, Len = %d, want nil and 10", err, s.Len())
	}
}

// FuzzNode gives AddNode bytes that may be anything: it must refuse them or be
// able to work with them.
func FuzzNode(f *testing.F) {
	h := heaptest.New(f)
	s, ref := New(h)
	for i := range 5 {
		s.Append(ID{uint64(i + 1), uint64(i)}, pairsOf(i)[:2], usual)
	}
	s.Append(ID{9, 9}, [][]byte{[]byte("x"), []byte("1"), []byte("y"), []byte("z")}, usual)
	s.Delete(ID{2, 1})
	s.EachNode(func(key ID, lp []byte) { f.Add(key.Ms, key.Seq, append([]byte(nil), lp...)) })
	Free(h, ref)
	f.Add(uint64(1), uint64(0), listpack.New())
	f.Fuzz(func(t *testing.T, ms, seq uint64, lp []byte) {
		if len(lp) > 6 && binary.LittleEndian.Uint32(lp) != uint32(len(lp)) {
			binary.LittleEndian.PutUint32(lp, uint32(len(lp))) // or the length check rejects nearly all input
		}
		s, ref := New(h)
		defer func() {
			Free(h, ref)
			if n := h.Used(); n != 0 {
				t.Fatalf("%d bytes leaked", n)
			}
		}()
		if s.AddNode(ID{ms, seq}, lp) != nil {
			return
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		for _, back := range []bool{false, true} {
			for it := s.Range(ID{}, MaxID, back); it.Next(); {
				for range it.Pairs() {
					it.Pair()
				}
			}
		}
		if s.LastID() != MaxID {
			s.Append(s.LastID().Next(), pairsOf(1), Limits{})
		}
		s.Trim(Trim{MaxLen: s.Len() / 2})
		for s.Len() > 0 && s.Delete(s.LastValidID()) {
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
	})
}

func BenchmarkAppend(b *testing.B) {
	h := heaptest.New(b)
	s, ref := New(h)
	pairs := pairsOf(1)
	i := uint64(0)
	for b.Loop() {
		i++
		s.Append(ID{1_700_000_000_000 + i/20, i % 20}, pairs, usual)
	}
	Free(h, ref)
}

func BenchmarkRange10(b *testing.B) {
	h := heaptest.New(b)
	s, ref := New(h)
	for i := range uint64(100_000) {
		s.Append(ID{i + 1, 0}, pairsOf(1), usual)
	}
	i := uint64(0)
	for b.Loop() {
		i = (i + 7919) % 100_000
		it := s.Range(ID{i, 0}, MaxID, false)
		for range 10 {
			if it.Next() {
				it.Pair()
			}
		}
	}
	Free(h, ref)
}

func BenchmarkPending(b *testing.B) {
	h := heaptest.New(b)
	s, ref := New(h)
	g, _ := s.AddGroup([]byte("g"), ID{}, 0)
	c, _ := g.AddConsumer([]byte("c"), 0)
	i := uint64(0)
	for b.Loop() {
		i++
		g.AddPending(ID{i, 0}, c, 1, 1)
		if i > 1000 {
			g.Ack(ID{i - 1000, 0})
		}
	}
	Free(h, ref)
}
