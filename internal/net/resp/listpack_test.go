package resp

import (
	"bytes"
	"slices"
	"testing"

	"sigrun/internal/ds/listpack"
)

// TestListpack compares Listpack with Bulk for every short length, at the end of a
// listpack and within it, and with every amount of room in the buffer.
func TestListpack(t *testing.T) {
	text := bytes.Repeat([]byte("abcdefg"), 10)
	for size := range len(text) {
		lp := listpack.New()
		var want Writer
		for _, b := range [][]byte{text[:size], []byte("-70000"), text[:20], text[:size]} {
			lp = listpack.Insert(lp, listpack.End, listpack.ItemOf(b))
			want.Bulk(b)
		}
		lp = slices.Clip(lp)
		for room := range len(want.Buf) + shortRoom {
			w := Writer{Buf: make([]byte, 0, room)}
			p, first := w.Listpack(lp, listpack.First(lp), 1)
			p, rest := w.Listpack(lp, p, 100)
			if first != 1 || rest != 3 || p != listpack.End || !bytes.Equal(w.Buf, want.Buf) {
				t.Fatalf("room %d: %d and %d entries: got %q, want %q", room, first, rest, w.Buf, want.Buf)
			}
		}
	}
}
