package budget

import (
	"cmp"
	"slices"
	"testing"
)

// countingLocks is a Locks that counts the calls of Unlocked.
type countingLocks struct{ releases int }

func (l *countingLocks) Unlocked(work func()) {
	l.releases++
	work()
}

func descending(n int) (s []int) {
	for i := range n {
		s = append(s, n-i)
	}
	return s
}

func TestOnlyLongStepsAreUnlocked(t *testing.T) {
	for n, want := range map[int]int{10: 0, QuickCopy: 2} {
		var locks countingLocks
		var b Budget
		b.SetLocks(&locks)
		s := Append(&b, slices.Clip(descending(n)), 0)
		SortFunc(&b, s, cmp.Compare)
		if len(s) != n+1 || !slices.IsSorted(s) || locks.releases != want {
			t.Errorf("got %d numbers, %d releases; want %d sorted, %d", len(s), locks.releases, n+1, want)
		}
	}
}

func TestASortEndsWithItsBudget(t *testing.T) {
	const polls = 5
	var b Budget
	asked, compared := 0, 0
	b.SetPollSteps(10)
	b.SetDeadline(func() bool {
		asked++
		return asked == polls
	})
	SortFunc(&b, descending(10*quickSort), func(x, y int) int {
		compared++
		return cmp.Compare(x, y)
	})
	if compared != 10*polls-1 {
		t.Errorf("got %d comparisons, want %d", compared, 10*polls-1)
	}
}
