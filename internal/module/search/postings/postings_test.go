package postings

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit/heaptest"
)

func payloadOf(id uint64) []byte {
	return bytes.Repeat([]byte{byte(id)}, []int{0, 1, 2, 3, 9, 130, 700}[id%7])
}

func FuzzList(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		h, r := heaptest.New(t), rng.New(seed)
		var l List
		var want []uint64
		for last, round := uint64(0), 0; round < 20; round++ {
			for range r.Uint64n(300) {
				last += 1 + r.Uint64n(1<<r.Uint64n(20))
				l.Append(h, last, payloadOf(last))
				want = append(want, last)
			}
			every := 1 + r.Uint64n(7)
			want = slices.DeleteFunc(want, func(id uint64) bool { return id%every == 0 })
			for id := uint64(0); id != End; {
				id, _ = l.Sweep(h, id, func(id uint64) bool { return id%every != 0 })
			}
			var copied List
			for data, id := l.Block(h, 1); data != nil; data, id = l.Block(h, id+1) {
				copied.AppendBlock(h, data, id-1)
				copied.AppendBlock(h, data, End)
			}
			l.Free(h)
			l = copied
			if err := l.Check(h, last); err != nil {
				t.Fatal(err)
			}
			c := l.Iterator(h)
			for i := 1; i < len(want); i += 1 + int(r.Uint64n(9)) {
				if c.Seek(want[i-1]+1) != want[i] || !bytes.Equal(c.Payload(), payloadOf(c.ID)) {
					t.Fatalf("found %d, want %d", c.ID, want[i])
				}
			}
			if l.Len() != len(want) || c.Seek(last+1) != End {
				t.Fatalf("%d entries, want %d", l.Len(), len(want))
			}
		}
		l.Free(h)
	})
}

func TestLexiconOrder(t *testing.T) {
	h, r := heaptest.New(t), rng.New(1)
	var x TermDict
	want := map[string]bool{}
	for range 3000 {
		text := strconv.FormatUint(r.Uint64n(1<<r.Uint64n(14)), 2)[1:]
		x.Intern(h, []byte(text)).Append(h, 1, nil)
		want[text] = true
	}
	for _, text := range slices.Sorted(maps.Keys(want)) {
		if got, term := x.First(h, nil); string(got) != text || term != x.Find(h, got) {
			t.Fatalf("the first term is %q, want %q", got, text)
		}
		x.Delete(h, []byte(text))
	}
}
