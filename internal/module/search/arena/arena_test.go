package arena

import (
	"runtime"
	"testing"
)

func TestValuesAreZeroAndDistinct(t *testing.T) {
	for _, a := range []*Of[int]{nil, {}} {
		for range 2 {
			for range 100 {
				v := a.New()
				if *v != 0 {
					t.Fatalf("a new value is %d, want 0", *v)
				}
				*v = 1
			}
			if a != nil {
				a.Reset()
			}
		}
	}
}

func TestPoolKeepsOneValueAndSharesNone(t *testing.T) {
	var p Pool[int]
	kept := p.Get()
	p.Put(kept)
	runtime.GC() // a sync.Pool is empty after two collections
	runtime.GC()
	if first, second := p.Get(), p.Get(); first != kept || second == kept {
		t.Errorf("Get returned %p and %p, want %p and then a different value", first, second, kept)
	}
}
