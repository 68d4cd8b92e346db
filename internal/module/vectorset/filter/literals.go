package filter

import (
	"bytes"
	"slices"
)

// literals is a list that the filter spells out. It is sorted, so that a long one costs no more
// for each element than a short one.
type literals struct {
	numbers []float64
	texts   [][]byte
	spelled []float64 // what the texts are as numbers
}

func (l *literals) add(item *operand) {
	if item.kind == text {
		l.texts, l.spelled = append(l.texts, item.text), append(l.spelled, item.float())
	} else {
		l.numbers = append(l.numbers, item.number)
	}
}

func (l *literals) sort() {
	slices.Sort(l.numbers)
	slices.SortFunc(l.texts, bytes.Compare)
	slices.Sort(l.spelled)
}

// has reports whether an item is equal to v.
func (l *literals) has(v *operand) bool {
	switch v.kind {
	case null:
		return false
	case text:
		_, found := slices.BinarySearchFunc(l.texts, v.text, bytes.Compare)
		return found || len(l.numbers) > 0 && hasNumber(l.numbers, v.float())
	}
	return hasNumber(l.numbers, v.number) || hasNumber(l.spelled, v.number)
}

func hasNumber(sorted []float64, x float64) bool {
	i, found := slices.BinarySearch(sorted, x)
	return found && sorted[i] == x // NaN is found, but equals nothing
}
