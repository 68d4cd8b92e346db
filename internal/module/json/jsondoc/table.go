package jsondoc

import (
	"bytes"
	"slices"
	"sort"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// The index of a table is a tree of ascending keys, one for each member: 32 bits of the
// name's hash, then the member's position. Positions hardly change, because the last
// member takes the place of one that is removed.

const keySize = 9 // bytes of a key as an item

func keyOf(name []byte, position int) uint64 { return dict.Hash(name)<<32 | uint64(position) }

func (v Value) index() link { return v.item[1+linkSize:] }

// seek returns how many keys of an index are below key, and what follows them in their leaf.
func (l link) seek(s *offheap.Space, key uint64) (rank int, rest []byte) {
	for l.level(s) > 0 {
		l = l.run(s)
		before := sort.Search(len(l)/linkSize-1, func(i int) bool {
			return le.Uint64(l[(i+1)*linkSize:].from(s, 0)[1:]) > key
		})
		for range before {
			rank, l = rank+l.count(), l[linkSize:]
		}
	}
	run := l.run(s)
	i := sort.Search(l.count(), func(i int) bool { return le.Uint64(run[i*keySize+1:]) >= key })
	return rank + i, run[i*keySize:]
}

// lookUp is Find for a table.
func (v Value) lookUp(name []byte) (Value, int) {
	lowest := keyOf(name, 0)
	keys := Value{v.index(), v.space}.Cursor(0)
	for keys.next, keys.run = v.index().seek(v.space, lowest); keys.More(); {
		position := le.Uint64(keys.Next().item[1:]) - lowest
		if position>>32 != 0 {
			break
		}
		if member := v.Cursor(2 * int(position)); bytes.Equal(member.Next().Bytes(), name) {
			return member.Next(), int(position)
		}
	}
	return Value{}, -1
}

func (e *Editor) table(members, index link) Value {
	return e.value(e.concat([]byte{tagTable}, members, index))
}

// newTable stores the run of an object, which has count items.
func (e *Editor) newTable(run []byte, count int) Value {
	keys := make([]uint64, count/2)
	for i, rest := 0, run; i < len(keys); i, rest = i+1, rest[offsetOf(rest, 2):] {
		keys[i] = keyOf(e.value(rest[:sizeOf(rest)]).Bytes(), i)
	}
	slices.Sort(keys)
	index := e.room(len(keys) * keySize)
	for _, key := range keys {
		index = appendUint(index, key)
	}
	return e.table(e.newTree(run, count), e.newTree(index, len(keys)))
}

// addKey enters a member into the index of an object, if it has one.
func (e *Editor) addKey(object Value, name []byte, position int) Value {
	if object.inline() {
		return object
	}
	key := keyOf(name, position)
	at, _ := object.index().seek(e.space, key)
	return e.table(object.tree(), e.spliceTree(object.index(), change{at, at, appendUint(e.room(keySize), key), 1}))
}

// removeKey undoes addKey. Another key must remain.
func (e *Editor) removeKey(object Value, name []byte, position int) Value {
	if object.inline() {
		return object
	}
	at, _ := object.index().seek(e.space, keyOf(name, position))
	return e.table(object.tree(), e.spliceTree(object.index(), change{from: at, to: at + 1}))
}
