package expr

import (
	"bytes"
	"testing"

	"sigrun/internal/testkit"
)

func TestStringsOfAnArenaStay(t *testing.T) {
	var arena Arena
	var all []Value
	text := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, i%(maxShared+9)) }
	for i := range 1000 {
		all = append(all, arena.String(text(i)))
		if i%300 == 0 {
			arena.Reset()
		}
	}
	for i, v := range all {
		if v.Kind() != KindString || v.Text() != string(text(i)) || v.Clone() != v {
			t.Fatalf("string %d = %q, want %q", i, v.Text(), text(i))
		}
	}
	short := text(9)
	testkit.Allocs(t, 0, func() { arena.String(short) }) // chunk allocations average out to 0 per call
}
