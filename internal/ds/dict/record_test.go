package dict

import (
	"testing"

	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit/heaptest"
)

func TestKindAndPlaceAreIndependent(t *testing.T) {
	const key, word = "key", 0xf1e2d3c4b5a697
	h := heaptest.New(t)
	for kind := int(KindOther); kind <= int(KindTimed); kind++ {
		// Flags, access, klen and the key take 8 bytes. The kind comes out of the 8 or 16 bytes of the value.
		for shape, size := range map[Shape]int{
			{Residency: Plain, Len: 7, Expiry: -1}:                 16,
			{Residency: Incompressible, Len: 7, Expiry: 5}:         24,
			{Residency: Compressed, Len: StubSize, Expiry: -1}:     24,
			{Residency: Residencies - 1, Len: StubSize, Expiry: 5}: 32,
		} {
			shape.Kind = Kind(kind)
			r, _ := NewRecord(h, offheap.Records, shape, []byte(key))
			rec := At(h, r)
			rec.SetEpoch(1)
			rec.SetAccess(0xffffff)
			if rec.Shape() != shape || rec.Size() != size || shape.Size(len(key)) != size {
				t.Fatalf("wrote %+v, and read %+v in %d bytes, want %d", shape, rec.Shape(), rec.Size(), size)
			}
			rec.SetResidency(Plain)
			rec.SetWord(KindTimed, word)
			want := Shape{Kind: KindTimed, Len: 7, Expiry: shape.Expiry}
			if rec.Shape() != want || rec.Word() != word || !rec.hasKey([]byte(key)) || rec.Epoch() != 1 {
				t.Fatalf("shape %+v, key %q, word %x, epoch %d; want %+v, %q, %x, 1",
					rec.Shape(), rec.Key(), rec.Word(), rec.Epoch(), want, key, word)
			}
			h.Free(r, offheap.Records)
		}
	}
}
