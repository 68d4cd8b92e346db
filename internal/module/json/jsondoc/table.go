package jsondoc

import (
	"bytes"
	"slices"
	"sort"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// A table is a large object. It consists of two trees. The first holds the members in their order. The second is an
// index that finds them by name. It has one key for each member, in ascending order:
//
//	32 bits of the name's hash | 32 bits for the member's position
//
// Removing a member changes only one other position, because the last member fills the gap.

const (
	keySize      = 9 // bytes of a key as an item: tagUint64 and 8 bytes
	positionBits = 32
)

func keyOf(name []byte, position int) uint64 {
	return dict.Hash(name)<<positionBits | uint64(position)
}

// firstKey returns the key at the start of a run of keys.
func firstKey(run []byte) uint64 { return le.Uint64(run[1:]) }

// index is the tree of keys of a table.
func (v Value) index() link { return v.item[1+linkSize:] }

// seek returns how many keys of the index l are below key, and the keys that follow them in the same leaf.
func (l link) seek(s *offheap.Space, key uint64) (rank int, rest []byte) {
	for l.level(s) > 0 {
		// Inner nodes store no separators, so the search reads the first key below each child.
		l = l.run(s)
		skip := sort.Search(len(l)/linkSize-1, func(i int) bool {
			nextChild := l[(i+1)*linkSize:]
			return firstKey(nextChild.itemsFrom(s, 0)) > key
		})
		for range skip {
			rank += l.count()
			l = l[linkSize:]
		}
	}

	run := l.run(s)
	i := sort.Search(l.count(), func(i int) bool { return firstKey(run[i*keySize:]) >= key })
	return rank + i, run[i*keySize:]
}

// findInTable looks up a member in the index of a large object, and returns its value and position, or -1. It tries
// each member whose name has the same hash.
func (v Value) findInTable(name []byte) (Value, int) {
	lowest := keyOf(name, 0)
	keys := Value{v.index(), v.space}.Cursor(0)
	keys.next, keys.run = v.index().seek(v.space, lowest)

	for keys.More() {
		position := firstKey(keys.Next().item) - lowest
		if position>>positionBits != 0 { // the key has another hash
			break
		}
		member := v.Cursor(2 * int(position))
		if bytes.Equal(member.Next().Bytes(), name) {
			return member.Next(), int(position)
		}
	}
	return Value{}, -1
}

// table makes the item of a table from its two trees.
func (e *Editor) table(members, index link) Value {
	return e.view(e.concat([]byte{tagTable}, members, index))
}

// newTable stores the run of an object, which has count items, and builds its index.
func (e *Editor) newTable(run []byte, count int) Value {
	keys := make([]uint64, count/2)
	rest := run
	for i := range keys {
		name := e.view(rest[:itemSize(rest)])
		keys[i] = keyOf(name.Bytes(), i)
		rest = rest[offsetOf(rest, 2):]
	}
	slices.Sort(keys)

	index := e.reserve(len(keys) * keySize)
	for _, key := range keys {
		index = appendUint(index, key)
	}
	return e.table(e.newTree(run, count), e.newTree(index, len(keys)))
}

// addKey enters a member into the index of an object, if that is a table. It returns the changed object.
func (e *Editor) addKey(object Value, name []byte, position int) Value {
	if object.inline() {
		return object
	}
	key := keyOf(name, position)
	item := appendUint(e.reserve(keySize), key)
	at, _ := object.index().seek(e.space, key)
	index := e.spliceTree(object.index(), change{from: at, to: at, run: item, count: 1})
	return e.table(object.tree(), index)
}

// removeKey undoes addKey. At least one other key must remain.
func (e *Editor) removeKey(object Value, name []byte, position int) Value {
	if object.inline() {
		return object
	}
	at, _ := object.index().seek(e.space, keyOf(name, position))
	index := e.spliceTree(object.index(), change{from: at, to: at + 1})
	return e.table(object.tree(), index)
}
