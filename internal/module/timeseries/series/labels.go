package series

import "encoding/binary"

// appendText appends text after its length.
func appendText(dst, text []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(text)))
	return append(dst, text...)
}

// cutText returns a view of the text that b begins with, and the rest of b.
func cutText(b []byte) (text, rest []byte) {
	size, n := binary.Uvarint(b)
	b = b[n:]
	return b[:size:size], b[size:]
}

// Labels is a list of names and values, each after its length. A name may occur several times.
type Labels []byte

// With appends a label, like append.
func (l Labels) With(name, value []byte) Labels {
	l = appendText(l, name)
	return appendText(l, value)
}

// All yields views of the names and values.
func (l Labels) All(yield func(name, value []byte) bool) {
	for len(l) > 0 {
		name, rest := cutText(l)
		value, rest := cutText(rest)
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
