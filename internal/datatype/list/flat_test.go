package list

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/flattest"
	"sigrun/internal/testkit/heaptest"
)

// checkQuick checks the invariants and the settings of a list, if it is a quicklist.
func checkQuick(t *testing.T, l List, fill, compress int) {
	t.Helper()
	q, ok := l.Quick()
	if !ok {
		return
	}
	if err := q.Check(); err != nil {
		t.Fatal(err)
	}
	if q.Fill() != fill || q.Compress() != compress {
		t.Fatalf("fill %d and depth %d, want %d and %d", q.Fill(), q.Compress(), fill, compress)
	}
}

// TestFlat round-trips lists through the flat form. Comparing their RDB encodings also checks node boundaries and
// kinds.
func TestFlat(t *testing.T) {
	h := heaptest.New(t)
	elements := []string{"", "a", "7", "-70000", strings.Repeat("x", 700), strings.Repeat("plain", 2000)}
	ops := []int{0, 0, 0, 1, 1, 1, 2, 3, 4, 5, 6} // operation codes for machine.step
	for i := range testkit.Cases(60, 1200) {
		src := rng.New(uint64(i))
		pick := func(n int) int { return int(src.Uint64n(uint64(n))) }
		lim := value.Limits{ListSize: []int{-2, -1, 0, 3, 100}[i%5], ListCompress: []int{0, 1, 65535}[i%3]}
		m, some := machine{l: New(h), lim: lim}, elements[:len(elements)-i%2]
		for range 3 { // each round goes on with the restored list
			for range 1 + pick(100) {
				m.step(0, some[pick(len(some))], "", 0, 0)
				at := pick(len(m.want))
				m.step(ops[pick(len(ops))], some[pick(len(some))], m.want[at], at, pick(min(len(m.want), 12)))
			}
			m.l.Word = flattest.RoundTrip(t, h, m.l.Kind, m.l.Word, len(m.want))
			if got := texts(&m.l); !slices.Equal(got, m.want) {
				t.Fatalf("case %d: %.20q, want %.20q", i, got, m.want)
			}
			checkQuick(t, m.l, lim.ListSize, lim.ListCompress)
		}
		m.l.Free()
	}
}

// TestFlatOfEarlierBuilds has bytes that may be on somebody's disk. They must never change.
func TestFlatOfEarlierBuilds(t *testing.T) {
	const pack = "\x0c\x00\x00\x00\x02\x00" + "\x81a\x02\x07\x01" + "\xff"
	const quick = "\xfe\xff\xff\xff\x01\x00" + "\x18" + pack + "\x0bplain" + "\x18" + pack
	h := heaptest.New(t)
	value.Discard(h, value.KindListPack, flattest.Golden(t, h, value.KindListPack, pack, "a,7"))
	l := List{h, value.KindList, flattest.Golden(t, h, value.KindList, quick, "a,7,plain,a,7")}
	checkQuick(t, l, -2, 1)
	l.Free()
}
