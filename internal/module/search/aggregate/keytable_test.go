package aggregate

import (
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
)

// The keys have lengths around the size of a chunk, and repeat at random.
func TestKeyTableNumbersLikeAMap(t *testing.T) {
	var table keyTable
	p, random, model := &Pipeline{source: new(counter)}, rng.New(1), map[string]int{}
	for range 30_000 {
		n := int(random.Uint64n(10_000))
		key := strconv.Itoa(n)
		if n < 40 {
			key = strings.Repeat("x", n/20*(maxChunk-30)+n%20*2)
		}
		want, known := model[key]
		if !known {
			want = len(model)
			model[key] = want
		}
		if got, isNew := table.intern(p, hashed([]byte(key))); got != want || isNew == known {
			t.Fatalf("%.20q has the number %d and is new: %t; want %d", key, got, isNew, want)
		}
	}
}

func TestKeyTableTellsKeysWithOneHashApart(t *testing.T) {
	var table keyTable
	p := &Pipeline{source: new(counter)}
	for i := range 200 {
		if got, _ := table.intern(p, hashedKey{[]byte{byte(i % 100)}, 1<<32 - 1}); got != i%100 {
			t.Fatalf("key %d has the number %d, want %d", i%100, got, i%100)
		}
	}
}
