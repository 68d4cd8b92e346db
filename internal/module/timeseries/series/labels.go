package series

import "encoding/binary"

func appendText(dst, text []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func cutText(b []byte) (text, rest []byte) {
	size, n := binary.Uvarint(b)
	return b[n:][:size:size], b[n:][size:]
}

// Labels is a list of names and values, each after its length. A name may occur several times.
type Labels []byte

// With appends a label, like append.
func (l Labels) With(name, value []byte) Labels { return appendText(appendText(l, name), value) }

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
func (l Labels) Get(name []byte) []byte {
	for n, value := range l.All {
		if string(n) == string(name) {
			return value
		}
	}
	return nil
}
