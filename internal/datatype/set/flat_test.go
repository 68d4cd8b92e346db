package set

import (
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/flattest"
	"sigrun/internal/testkit/heaptest"
)

func TestFlat(t *testing.T) {
	h := heaptest.New(t)
	for i := range testkit.Cases(44, 880) {
		src, s, want := rng.New(uint64(i)), New(h, value.KindSetInts), map[string]bool{"0": true}
		members, suffix := uint64(2)<<(i%11), []string{"", "000", "0000000000", "text"}[i%4]
		s.Add(usual, Int(0))
		for _, removals := range []float64{0.1, 0.95, 0.3} { // each round goes on with the restored set
			for range 2 * members {
				m := strconv.Itoa(1+int(src.Uint64n(members))) + suffix
				if src.Float64() < removals {
					s.Remove(Text([]byte(m)))
					delete(want, m)
				} else {
					s.Add(usual, Text([]byte(m)))
					want[m] = true
				}
			}
			s.Word = flattest.RoundTrip(t, h, s.Kind, s.Word, len(want))
			check(t, &s, want)
		}
		s.Free()
	}
}

// TestFlatOfEarlierBuilds has bytes that may be on somebody's disk. They must never change.
func TestFlatOfEarlierBuilds(t *testing.T) {
	const ints = "\x02\x00\x00\x00\x02\x00\x00\x00" + "\xff\xff\x07\x00"
	const pack = "\x0c\x00\x00\x00\x02\x00" + "\x81a\x02\x07\x01" + "\xff"
	const table = "\x02" + "\x01\x02\x02\x01\x02\x03" + "\x02bc" + "\x017" + "\x01a" + "\x00"
	h := heaptest.New(t)
	value.Discard(h, value.KindSetInts, flattest.Golden(t, h, value.KindSetInts, ints, "-1,7"))
	value.Discard(h, value.KindSetPack, flattest.Golden(t, h, value.KindSetPack, pack, "7,a"))
	value.Discard(h, value.KindSet, flattest.Golden(t, h, value.KindSet, table, ",7,a,bc"))
}
