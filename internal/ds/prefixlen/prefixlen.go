// Package prefixlen keeps the lengths of a changing collection of prefixes. With them, a hash map finds all prefixes of
// a key in one look-up for each length, however many prefixes it has.
package prefixlen

import "slices"

// Set counts the prefixes of each length. The zero value is empty.
type Set struct {
	lengths []int // ascending
	counts  []int // for each of lengths
}

// Lengths returns the lengths that some prefix has, in ascending order. The slice is valid until s changes.
func (s *Set) Lengths() []int { return s.lengths }

// Add counts a prefix.
func (s *Set) Add(prefix string) {
	i, found := slices.BinarySearch(s.lengths, len(prefix))
	if !found {
		s.lengths, s.counts = slices.Insert(s.lengths, i, len(prefix)), slices.Insert(s.counts, i, 0)
	}
	s.counts[i]++
}

// Remove undoes an Add of prefix.
func (s *Set) Remove(prefix string) {
	i, _ := slices.BinarySearch(s.lengths, len(prefix))
	s.counts[i]--
	if s.counts[i] == 0 {
		s.lengths, s.counts = slices.Delete(s.lengths, i, i+1), slices.Delete(s.counts, i, i+1)
	}
}
