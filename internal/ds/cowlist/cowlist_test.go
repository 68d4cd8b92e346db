package cowlist

import (
	"slices"
	"sync"
	"testing"
)

func TestConcurrentChanges(t *testing.T) {
	var l List[int]
	l.Add(-1)
	before := l.Load()
	l.Remove(-1)
	var writers sync.WaitGroup
	for i := range 4 {
		writers.Go(func() {
			for range 1000 {
				l.Remove(i)
				l.Add(i)
			}
		})
	}
	writers.Wait()
	after := slices.Sorted(slices.Values(l.Load()))
	if !slices.Equal(before, []int{-1}) || !slices.Equal(after, []int{0, 1, 2, 3}) {
		t.Errorf("list before = %v, after = %v; want [-1] and [0 1 2 3]", before, after)
	}
}
