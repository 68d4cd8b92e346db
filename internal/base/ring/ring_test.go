package ring

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b Buffer[int]
		var want []int // newest first
		item := 0
		for _, limit := range rapid.SliceOf(rapid.IntRange(1, 9)).Draw(t, "limits") {
			if rapid.Bool().Draw(t, "trim") {
				b.Trim(limit)
				if !slices.Equal(b.Latest(100), want[:min(limit, len(want))]) {
					t.Fatalf("%v trimmed to %d: %v", want, limit, b.Latest(100))
				}
			}
			for range rapid.IntRange(1, 20).Draw(t, "pushes") {
				item++
				b.Push(item, limit)
				want = slices.Insert(want, 0, item)[:min(limit, len(want)+1)]
				if got := b.Latest(100); !slices.Equal(got, want) || b.Len() != len(want) {
					t.Fatalf("got %v, want %v", got, want)
				}
			}
		}
	})
}

func TestFullBufferMovesNothing(t *testing.T) {
	const limit = 100
	var b Buffer[int]
	for i := range limit {
		b.Push(i, limit)
	}
	for i := range 3 * limit {
		newest := b.At(0)
		b.Push(i, limit)
		if b.At(1) != newest {
			t.Fatalf("push %d moved the previous item", i)
		}
	}
}
