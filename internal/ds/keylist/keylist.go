// Package keylist has a set of keys that a cursor can go through while keys are added and removed.
package keylist

import "slices"

// keyBytes estimates the memory that a key takes besides its text.
const keyBytes = 56

// List is a set of keys, numbered from 0. The zero value is empty. It is not safe for concurrent use.
type List struct {
	keys []string
	has  map[string]struct{}
	size int
}

// Keys returns the keys by number. The slice is valid until the list changes.
func (l *List) Keys() []string { return l.keys }

// Size estimates the memory in bytes. It is 0 if there are no keys.
func (l *List) Size() int { return l.size }

// Add gives a copy of key the next number, unless the list has it. It returns by how much Size has grown.
func (l *List) Add(key []byte) (grown int) {
	if _, ok := l.has[string(key)]; ok {
		return 0
	}
	if l.has == nil {
		l.has = map[string]struct{}{}
	}
	text := string(key)
	l.keys, l.has[text] = append(l.keys, text), struct{}{}
	l.size += keyBytes + len(text)
	return keyBytes + len(text)
}

// Remove removes key i and moves the last key to that index. It returns by how much Size has shrunk.
func (l *List) Remove(i int) (shrunk int) {
	last := len(l.keys) - 1
	shrunk = keyBytes + len(l.keys[i])
	l.size -= shrunk
	delete(l.has, l.keys[i])
	l.keys[i] = l.keys[last]
	l.keys = slices.Delete(l.keys, last, last+1)
	if last == 0 {
		*l = List{} // Go's maps never shrink
	}
	return shrunk
}
