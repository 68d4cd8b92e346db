package feed

import (
	"bytes"
	"slices"
	"testing"

	"sigrun/internal/bigbuf"
	"sigrun/internal/resp"
	"sigrun/internal/rng"
)

// TestUnitsOfAllSizes: a reader gets the bytes of plain RESP, however they were held on the way,
// and no buffer is left.
func TestUnitsOfAllSizes(t *testing.T) {
	sizes := []int{0, 5, 100e3, partMin - 1, partMin, 600e3}
	l, src, before := New(0), rng.New(1), bigbuf.InUse()
	r, _ := l.Tail()
	var u Unit
	for db := range 40 {
		want := AppendSelect(nil, db)
		for range 1 + db%3 {
			var args [][]byte
			for range 1 + src.Uint64n(4) {
				args = append(args, bytes.Repeat([]byte{byte(src.Uint64())}, sizes[src.Uint64n(6)]))
			}
			var c Commands
			c.Add(nil, args...)
			u.Extend(db, 1).AddAll(&c)
			c.Reset()
			want = resp.AppendCommand(want, args...)
		}
		if u.Count() > 1 {
			want = slices.Concat([]byte(Multi), want, []byte(Exec))
		}
		if got := slices.Concat(r.Views(nil, l.AppendUnit(&u))...); !bytes.Equal(got, want) {
			t.Fatalf("unit %d differs: %d bytes, want %d", db, len(got), len(want))
		}
		r.Advance(len(want))
	}
	u.Extend(0, 1).Add(nil, make([]byte, 3*partMin))
	l.AppendUnit(&u) // and is never read
	if r.Close(); bigbuf.InUse() != before {
		t.Errorf("%d buffers are left", bigbuf.InUse()-before)
	}
}
