package filter

import (
	"bytes"
	"slices"
)

// literals is a list that the filter spells out. It is sorted, so that searching a long one costs hardly more than
// searching a short one.
type literals struct {
	numbers        []float64
	texts          [][]byte
	textsAsNumbers []float64
}

func (l *literals) add(item *operand) {
	if item.kind == text {
		l.texts = append(l.texts, item.text)
		l.textsAsNumbers = append(l.textsAsNumbers, item.float())
	} else {
		l.numbers = append(l.numbers, item.number)
	}
}

func (l *literals) sort() {
	slices.Sort(l.numbers)
	slices.SortFunc(l.texts, bytes.Compare)
	slices.Sort(l.textsAsNumbers)
}

// has reports whether an item is equal to v, by the rules of equal.
func (l *literals) has(v *operand) bool {
	switch v.kind {
	case null:
		return false
	case text:
		if _, found := slices.BinarySearchFunc(l.texts, v.text, bytes.Compare); found {
			return true
		}
		return len(l.numbers) > 0 && hasNumber(l.numbers, v.float()) // parses v only if that can matter
	}
	return hasNumber(l.numbers, v.number) || hasNumber(l.textsAsNumbers, v.number)
}

func hasNumber(sorted []float64, x float64) bool {
	i, found := slices.BinarySearch(sorted, x)
	return found && sorted[i] == x // NaN is found, but equals nothing
}
