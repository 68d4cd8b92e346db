package bigbuf

import "testing"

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

func TestGrowCopiesOnlyIntoAnIdleBuffer(t *testing.T) {
	noLeaks(t)
	const size = 1 << 20
	Purge()
	first := Grow(append(Alloc(size), 'a'), 2*size)
	if mappings.kept != 0 {
		t.Errorf("Grow has left a second copy in %d bytes of the pool", mappings.kept)
	}
	idle := &first[0]
	Free(first)

	second := Grow(append(Alloc(size), 'b'), 2*size)
	if &second[0] != idle || string(second) != "b" {
		t.Errorf("Grow gave %q at %p, want b in the idle buffer at %p", second, second, idle)
	}
	Free(second)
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
