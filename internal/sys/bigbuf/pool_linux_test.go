package bigbuf

import (
	"bytes"
	"testing"
)

func TestPoolIsBoundedAndDrains(t *testing.T) {
	noLeaks(t)
	var all [][]byte
	for range 2 * keptAll >> 20 {
		all = append(all, append(Alloc(1<<20), 0))
	}
	for _, b := range all {
		Free(b)
	}
	Trim()
	if mappings.kept != keptAll {
		t.Errorf("%d bytes are kept, want %d", mappings.kept, keptAll)
	}
	again := append(Alloc(1e6), 0)
	if &again[0] != &all[len(all)-1][0] {
		t.Error("the buffer freed last was not reused")
	}
	Trim()
	if mappings.kept != 0 {
		t.Errorf("%d idle bytes after Trim, want 0", mappings.kept)
	}
	Free(again)
}

func TestGrowCopiesOnlyIntoWrittenPages(t *testing.T) {
	noLeaks(t)
	const size = 1 << 20
	text := bytes.Repeat([]byte("a"), size)
	for _, written := range []int{0, size - 1, size} {
		Purge()
		idle := append(Alloc(2*size), text[:written]...)
		Free(idle)

		b := Grow(append(Alloc(size), text...), 2*size)
		if !bytes.Equal(b, text) {
			t.Error("Grow has changed the bytes")
		}
		wantKept := 2 * size // the idle buffer, and no second copy of the text
		if written == size {
			wantKept = size // the old buffer, in exchange for the idle one
		}
		if mappings.kept != wantKept {
			t.Errorf("with %d idle bytes written, the pool keeps %d bytes, want %d", written, mappings.kept, wantKept)
		}
		Free(b)
	}
}

func TestFreeTwicePanics(t *testing.T) {
	b := Alloc(Min)
	Free(b)
	defer func() {
		if recover() == nil {
			t.Error("a second Free did not panic")
		}
	}()
	Free(b)
}
