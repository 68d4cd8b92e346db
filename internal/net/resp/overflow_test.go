package resp

import (
	"bytes"
	"testing"
)

// writeNested writes a reply with every method that looks back at the buffer.
func writeNested(w *Writer, elements int) {
	value := bytes.Repeat([]byte("v"), 100)
	outer := w.Mark()
	for i := range elements {
		inner := w.Mark()
		w.Bulk(value)
		w.View(value)
		w.Int(int64(i))
		w.PatchArray(inner, 3)
		w.Lengthen(inner)
		w.NullArray()
	}
	w.PatchArray(outer, elements)
	w.UpgradeNulls(outer)
}

func TestOverflowStopsTheGrowthAtAnyByte(t *testing.T) {
	const earlier, elements, slack = "+earlier\r\n", 20, 64
	unlimited := Writer{Buf: []byte(earlier)}
	writeNested(&unlimited, elements)

	for most := len(earlier); most < len(unlimited.Buf)+4*slack; most++ {
		w := Writer{Buf: []byte(earlier)}
		w.MayGrow = func(size int) bool {
			w.Limit = min(size, most)
			return size <= most
		}
		writeNested(&w, elements)
		switch {
		case !bytes.HasPrefix(w.Buf, []byte(earlier)):
			t.Fatalf("limit %d: the earlier reply has become %.20q", most, w.Buf)
		case len(w.Buf) > most+slack:
			t.Fatalf("limit %d: the buffer has grown to %d", most, len(w.Buf))
		case !w.Overflowed && !bytes.Equal(w.Buf, unlimited.Buf):
			t.Fatalf("limit %d: the reply is wrong, but has not overflowed", most)
		case w.Overflowed && most > len(unlimited.Buf)+2*slack:
			t.Fatalf("limit %d: a reply of %d bytes has overflowed", most, len(unlimited.Buf))
		}
	}
}
