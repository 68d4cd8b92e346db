package lenprefix

import (
	"bytes"
	"testing"
)

func TestCutUndoesAppend(t *testing.T) {
	for length, head := range map[int]string{0: "\x00", 127: "\x7f", 128: "\x80\x01", 1 << 14: "\x80\x80\x01"} {
		want := bytes.Repeat([]byte("x"), length)
		encoded := append(Append(nil, want), "rest"...)
		text, rest := Cut(encoded)
		if !bytes.HasPrefix(encoded, []byte(head)) || !bytes.Equal(text, want) || string(rest) != "rest" {
			t.Errorf("%d bytes: got %d bytes and the rest %q", length, len(text), rest)
		}
		if cap(text) != length {
			t.Errorf("%d bytes: an append to the text would overwrite the rest", length)
		}
	}
}
