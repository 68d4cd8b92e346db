package rdb

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// TestPackLater: strings that are compressed afterwards take the same bytes as those that
// are compressed at once, whatever lies between them.
func TestPackLater(t *testing.T) {
	var late Compressor
	var room []byte
	late.Later(true)
	rapid.Check(t, func(t *rapid.T) {
		var at Compressor
		var want, raw []byte
		for range rapid.IntRange(0, 6).Draw(t, "strings") {
			s := rapid.OneOf(
				rapid.SliceOfN(rapid.Byte(), 0, 100),
				rapid.Map(rapid.IntRange(0, 20_000), func(n int) []byte { return bytes.Repeat([]byte("abc"), n) }),
			).Draw(t, "string")
			between := rapid.SliceOfN(rapid.Byte(), 0, 9).Draw(t, "between")
			want = append(AppendString(want, s, &at), between...)
			raw = append(AppendString(raw, s, &late), between...)
		}
		room = late.Pack(append(room[:0], "head"...), raw)
		if !bytes.Equal(room, append([]byte("head"), want...)) {
			t.Fatalf("%d bytes, want %d", len(room)-4, len(want))
		}
	})
}
