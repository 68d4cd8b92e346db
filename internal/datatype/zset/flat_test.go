package zset

import (
	"math"
	"strconv"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/flattest"
	"sigrun/internal/testkit/heaptest"
)

func checkTree(t *testing.T, s Set) {
	t.Helper()
	if s.Small() {
		return
	}
	if err := s.table().tree().Check(s.Heap, nil); err != nil {
		t.Fatal(err)
	}
}

// TestFlat round-trips sets through the flat form. Comparing their RDB encodings also checks the exact bits of the
// scores.
func TestFlat(t *testing.T) {
	h := heaptest.New(t)
	for i := range testkit.Cases(33, 880) {
		src, s, want := rng.New(uint64(i)), New(h, &limits, 1, 0), map[string]bool{"": true}
		members := uint64(2) << (i % 11)
		s.Put(&limits, nil, 1, PutOptions{})
		for _, removals := range []float64{0.1, 0.95, 0.3} { // each round goes on with the restored set
			for range 2 * members {
				member := strconv.Itoa(int(src.Uint64n(members)))
				some := [...]float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), 5e-324, src.Float64() - 0.5}
				if src.Float64() < removals {
					s.Delete([]byte(member))
					delete(want, member)
				} else {
					s.Put(&limits, []byte(member), some[src.Uint64n(uint64(len(some)))], PutOptions{})
					want[member] = true
				}
			}
			s.Word = flattest.RoundTrip(t, h, s.Kind, s.Word, len(want))
			checkTree(t, s)
		}
		s.Free()
	}
}

// TestFlatOfEarlierBuilds has bytes that may be on somebody's disk. They must never change.
func TestFlatOfEarlierBuilds(t *testing.T) {
	const pack = "\x14\x00\x00\x00\x04\x00" + "\x81b\x02\x831.5\x04" + "\x81a\x02\x07\x01" + "\xff"
	const table = "\x03" + "\x02" + "\x01\x02\x02\x01\x02\x03" +
		"\x01a" + "\x00\x00\x00\x00\x00\x00\xf0\x7f" + "\x02" +
		"\x01b" + "\x00\x00\x00\x00\x00\x00\x00\x80" + "\x00" +
		"\x02cd" + "\x00\x00\x00\x00\x00\x00\xf8\x3f" + "\x01"
	h := heaptest.New(t)
	value.Discard(h, value.KindZSetPack, flattest.Golden(t, h, value.KindZSetPack, pack, "a=7,b=1.5"))
	s := Set{h, value.KindZSet, flattest.Golden(t, h, value.KindZSet, table, "a=inf,b=-0,cd=1.5")}
	checkTree(t, s)
	s.Free()
}
