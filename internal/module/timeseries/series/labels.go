package series

import "sigrun/internal/base/lenprefix"

// Labels is a list of names and values, each after its length. A name may occur several times.
type Labels []byte

// With appends a label, like append.
func (l Labels) With(name, value []byte) Labels {
	l = lenprefix.Append(l, name)
	return lenprefix.Append(l, value)
}

// All yields views of the names and values.
func (l Labels) All(yield func(name, value []byte) bool) {
	for len(l) > 0 {
		name, rest := lenprefix.Cut(l)
		value, rest := lenprefix.Cut(rest)
		l = rest
		if !yield(name, value) {
			return
		}
	}
}

// Len counts the labels.
func (l Labels) Len() (n int) {
	for range l.All {
		n++
	}
	return n
}

// Get returns the first value of a label, or nil.
func (l Labels) Get(wanted []byte) []byte {
	for name, value := range l.All {
		if string(name) == string(wanted) {
			return value
		}
	}
	return nil
}
