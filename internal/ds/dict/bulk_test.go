package dict

import (
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

func TestReserve(t *testing.T) {
	for _, n := range []int{0, 1, 10, 11, 200, 256, 257, 1000, 100_000} {
		h := heaptest.New(t)
		var d Dict
		d.Reserve(h, n)
		room := h.UsedFor(offheap.Tables)
		if err := d.Check(h); err != nil {
			t.Fatal(err)
		}
		for i := range n {
			key := fmt.Appendf(nil, "member:%d", i)
			r, _ := NewRecord(h, offheap.Values, Shape{Kind: KindKey, Expiry: -1}, key)
			d.Insert(h, Hash(key), r)
		}
		if err := d.Check(h); err != nil {
			t.Fatal(err)
		}
		if used := h.UsedFor(offheap.Tables); n > 10 && used > room+room/3 {
			t.Errorf("%d records: table takes %d bytes, want at most 4/3 of the %d reserved", n, used, room)
		}
		freed, _ := dismantle(h, &d)
		if freed != n || h.Used() != 0 && n > 0 {
			t.Errorf("freed %d records with %d bytes left, want %d and 0", freed, h.Used(), n)
		}
	}
}

func TestFindEach(t *testing.T) {
	for _, n := range []int{3000, 30_000} {
		h := heaptest.NewLoose(t)
		_, a := subTable(h, 20_000)
		_, b := subTable(h, n)
		compareTables(t, h, a, b)
	}
}

// compareTables looks for the records of a in b.
func compareTables(t *testing.T, h *offheap.Heap, a, b *Dict) {
	for pos, first := uint64(0), true; first || pos != 0; first = false {
		var refs []offheap.Ref
		for len(refs) < 150 {
			refs, pos = a.Scan(h, pos, refs)
			if pos == 0 {
				break
			}
		}
		calls := 0
		b.FindEach(h, refs, func(r offheap.Ref, found bool) bool {
			key := At(h, r).Key()
			var p Pos
			if want := b.Find(h, Hash(key), key, &p); found != want || r != refs[calls] {
				t.Fatalf("visit %d (%s): found = %v, want %v and input order", calls, key, found, want)
			}
			calls++
			return calls < 140
		})
		if calls != min(len(refs), 140) {
			t.Fatalf("FindEach made %d visits, want %d", calls, min(len(refs), 140))
		}
	}
}

func TestFitShrinksWhatReserveHasOverestimated(t *testing.T) {
	const reserved = 100_000
	h := heaptest.NewLoose(t)
	var d Dict
	d.Reserve(h, reserved)
	r, _ := NewRecord(h, offheap.Values, Shape{Kind: KindKey, Expiry: -1}, []byte("only"))
	d.Insert(h, Hash([]byte("only")), r)
	d.Fit(h, reserved)
	if err := d.Check(h); err != nil || d.Len() != 1 || d.Stats(h).Buckets != 1 {
		t.Errorf("got %d records in %+v, %v; want one in one bucket", d.Len(), d.Stats(h), err)
	}
}

func TestCompareAgainstFind(t *testing.T) {
	h := heaptest.NewLoose(t)
	filled := func(n, step int) Root {
		root := NewRoot(h, 0)
		for i := range n {
			key := fmt.Appendf(nil, "member:%d", i*step)
			r, _ := NewRecord(h, offheap.Values, Shape{Kind: KindKey, Expiry: -1}, key)
			root.Dict().Insert(h, Hash(key), r)
		}
		return root
	}
	sizes := []int{0, 1, 30, 400, 700, 12_000}
	for _, n := range sizes {
		for _, m := range sizes {
			a, b := filled(n, 2), filled(m, 3).Dict()
			var visited, all []offheap.Ref
			a.Compare(b, func(r offheap.Ref, found bool) bool {
				var p Pos
				key := At(h, r).Key()
				if found != b.Find(h, Hash(key), key, &p) {
					t.Fatalf("%d beside %d records: %s found = %t", n, m, key, found)
				}
				if !found { // as a union does
					b.Insert(h, Hash(key), r)
				}
				visited = append(visited, r)
				return true
			})
			a.Each(func(r offheap.Ref) bool { all = append(all, r); return true })
			if !slices.Equal(visited, all) {
				t.Fatalf("%d beside %d records: %d visits, or in another order", n, m, len(visited))
			}
		}
	}
}
