package aggregate

import (
	"bytes"
	"encoding/binary"

	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// keyTable numbers distinct byte strings from 0, in the order of their first appearance. It finds the groups of a
// GROUPBY, and the distinct values in them. The zero value is empty.
//
// A Go map would allocate each key, and give the garbage collector a pointer to follow for each. This is a hash table
// with linear probing, whose keys lie end to end in a few large chunks:
//
//	slot:  | hash: 32 bits | chunk + 1: 16 bits | offset: 16 bits |
//	entry: | number, u32 | length, uvarint | key |
type keyTable struct {
	slots  []uint64 // the length is a power of two; a free slot is 0
	chunks [][]byte
	count  int
}

const (
	offsetBits = 16
	hashShift  = 32
	// Each chunk is twice as large as the previous one, within these bounds. A longer entry gets its own chunk.
	// MaxBytes keeps the number of chunks within 16 bits.
	minChunk, maxChunk = 256, 1 << offsetBits

	minSlots     = 16
	slotBytes    = 8
	numberBytes  = 4
	maxEntryHead = numberBytes + binary.MaxVarintLen32
)

// hashedKey is a key with its hash.
type hashedKey struct {
	bytes []byte
	hash  uint64
}

func hashed(key []byte) hashedKey { return hashedKey{key, dict.Hash(key) >> hashShift} }

// prefetch starts loading the slot of a key.
func (t *keyTable) prefetch(key hashedKey) {
	if len(t.slots) > 0 {
		offheap.PrefetchAt(&t.slots[key.hash&uint64(len(t.slots)-1)])
	}
}

// intern returns the number of a key, and whether that is new. It charges p for its memory.
func (t *keyTable) intern(p *Pipeline, key hashedKey) (number int, isNew bool) {
	if 4*t.count >= 3*len(t.slots) {
		t.grow(p)
	}
	hash, mask := key.hash, uint64(len(t.slots)-1)
	i := hash & mask
	for ; t.slots[i] != 0; i = (i + 1) & mask {
		if t.slots[i]>>hashShift != hash {
			continue
		}
		if number, other := t.entry(uint32(t.slots[i])); bytes.Equal(key.bytes, other) {
			return number, false
		}
	}
	t.slots[i] = hash<<hashShift | uint64(t.store(p, key.bytes))
	t.count++
	return t.count - 1, true
}

// entry decodes the entry at place, a location returned by store.
func (t *keyTable) entry(place uint32) (number int, key []byte) {
	b := t.chunks[place>>offsetBits-1][place%maxChunk:]
	length, n := binary.Uvarint(b[numberBytes:])
	return int(binary.LittleEndian.Uint32(b)), b[numberBytes+n:][:length]
}

// store appends the next entry, and returns the lower half of its slot.
func (t *keyTable) store(p *Pipeline, key []byte) (place uint32) {
	var chunk []byte
	if len(t.chunks) > 0 {
		chunk = t.chunks[len(t.chunks)-1]
	}
	if size := maxEntryHead + len(key); size > cap(chunk)-len(chunk) {
		chunk = make([]byte, 0, max(size, minChunk, min(2*cap(chunk), maxChunk)))
		t.chunks = append(t.chunks, nil)
		p.chargeUnpadded(cap(chunk))
	}
	place = uint32(len(t.chunks)<<offsetBits | len(chunk))
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(t.count))
	chunk = binary.AppendUvarint(chunk, uint64(len(key)))
	t.chunks[len(t.chunks)-1] = append(chunk, key...)
	return place
}

// grow doubles the slots. They have the hashes, so it reads no key.
func (t *keyTable) grow(p *Pipeline) {
	const quick = 4096 // slots that can be rehashed without releasing the locks
	size := max(2*len(t.slots), minSlots)
	p.chargeUnpadded(slotBytes * (size - len(t.slots)))
	if size <= quick {
		t.rehash(size)
	} else {
		p.source.Budget().Unlocked(func() { t.rehash(size) })
	}
}

func (t *keyTable) rehash(size int) {
	slots, mask := make([]uint64, size), uint64(size-1)
	for _, slot := range t.slots {
		if slot == 0 {
			continue
		}
		i := slot >> hashShift & mask
		for slots[i] != 0 {
			i = (i + 1) & mask
		}
		slots[i] = slot
	}
	t.slots = slots
}
