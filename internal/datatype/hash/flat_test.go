package hash

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/storage/value"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/flattest"
	"sigrun/internal/testkit/heaptest"
)

func TestFlat(t *testing.T) {
	heap := heaptest.New(t)
	for i := range testkit.Cases(44, 880) {
		src, m := rng.New(uint64(i)), newModel(t, heap, usual)
		names, long := uint64(2)<<(i%11), i%2 == 0
		m.set("", "", NoExpiry)
		for _, removals := range []float64{0.1, 0.95, 0.3} { // each round goes on with the restored hash
			for range 2 * names {
				name, text := strconv.Itoa(int(src.Uint64n(names))), strings.Repeat("7", int(src.Uint64n(30)))
				if long && src.Uint64n(20) == 0 {
					text = strings.Repeat("x", value.MaxInline+int(src.Uint64n(2)))
				}
				if src.Float64() < removals {
					m.remove(name)
				} else {
					m.set(name, text, NoExpiry)
				}
			}
			m.h.Word = flattest.RoundTrip(t, heap, m.h.Kind, m.h.Word, len(m.want))
			m.check()
		}
		m.h.Free()
	}
}

// TestFlatOfEarlierBuilds has bytes that may be on somebody's disk. They must never change.
func TestFlatOfEarlierBuilds(t *testing.T) {
	const pack = "\x12\x00\x00\x00\x04\x00" + "\x81a\x02\x81x\x02" + "\x81b\x02\x07\x01" + "\xff"
	const table = "\x02" + "\x01\x02\x02\x01\x02\x03" + "\x01b\x017" + "\x01a\x01x" + "\x02cd\x00"
	h := heaptest.New(t)
	value.Discard(h, value.KindHashPack, flattest.Golden(t, h, value.KindHashPack, pack, "a=x,b=7"))
	value.Discard(h, value.KindHash, flattest.Golden(t, h, value.KindHash, table, "a=x,b=7,cd="))
}

func TestTimedHasNoFlatForm(t *testing.T) {
	if value.FlatFormOf(value.KindHashTimed) != nil {
		t.Error("KindHashTimed has a flat form, which would lose the expiries")
	}
}
