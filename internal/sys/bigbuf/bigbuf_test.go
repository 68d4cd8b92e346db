package bigbuf

import (
	"bytes"
	"testing"
)

// noLeaks fails the test if it leaves a mapping in use.
func noLeaks(t *testing.T) {
	t.Cleanup(func() {
		if n := InUse(); n != 0 {
			t.Errorf("%d mappings leaked", n)
		}
	})
}

func TestGrow(t *testing.T) {
	noLeaks(t)
	b := []byte("abc")
	for _, size := range []int{100, Min + 1, 5 << 20, keptEach + 1, 3 * keptEach} {
		b = Grow(b, size)
		if cap(b) < size || string(b) != "abc" {
			t.Errorf("Grow gave capacity %d and %q, want at least %d and abc", cap(b), b, size)
		}
	}
	Free(b)
}

func TestSharedLivesUntilTheLastRelease(t *testing.T) {
	noLeaks(t)
	text := bytes.Repeat([]byte("a"), Min)
	s := Keep(nil, text)
	s.Hold()
	s.Release()
	Keep(nil, make([]byte, Min)).Release() // would reuse the buffer
	if !bytes.Equal(s.Bytes(), text) {
		t.Error("the bytes were freed before the last Release")
	}
	s.Release()
}

func TestSharedArenaOutlivesItsRound(t *testing.T) {
	noLeaks(t)
	var a Arena
	text := bytes.Repeat([]byte("a"), 3<<20)
	first := append(a.Reset(nil), text...)
	s := a.Share()
	next := append(a.Reset(first), make([]byte, len(text))...)
	a.Close(a.Shrink(a.Shrink(a.Reset(next))))
	if !bytes.Equal(first, text) {
		t.Error("a later round changed shared bytes")
	}
	s.Release()
}
