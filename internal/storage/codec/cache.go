package codec

import (
	"bytes"

	"sigrun/internal/base/invariant"
)

// Cache keeps the last few frames that were decoded through it, and reuses the buffers of the oldest. A consumer of a
// stream reads the same node with several commands in a row. It should decode that node only once, even if there is no
// memory to expand it, and should leave no garbage.
//
// An entry is found by the frame's content, so nobody has to invalidate it when a frame is freed or moved. The zero
// value is ready. A Cache is not safe for concurrent use.
type Cache struct {
	entries [4]decoded // the most recently used first
}

type decoded struct {
	dictionary  *dictionary // nil if the entry is empty
	body, plain []byte
}

// Find returns the plain value of f, a frame that c retains, or nil if the cache lacks it. The result must not be
// changed, and is valid until the next call of Decode.
func (cache *Cache) Find(c *Codec, f Frame) []byte {
	dictionary := c.slots[f.Dictionary].Load()
	for i := range cache.entries {
		if e := &cache.entries[i]; e.dictionary == dictionary && bytes.Equal(e.body, f.Body) {
			return cache.moveToFront(i).plain
		}
	}
	return nil
}

// Decode adds f to the cache, and then returns what Find would.
func (cache *Cache) Decode(c *Codec, f Frame) []byte {
	if invariant.Enabled {
		cache.poison()
	}
	e := cache.moveToFront(len(cache.entries) - 1)
	e.dictionary = c.slots[f.Dictionary].Load()
	e.body = append(e.body[:0], f.Body...)
	e.plain = c.Decode(e.plain[:0], f)
	return e.plain
}

func (cache *Cache) moveToFront(i int) *decoded {
	e := cache.entries[i]
	copy(cache.entries[1:], cache.entries[:i])
	cache.entries[0] = e
	return &cache.entries[0]
}

// poison overwrites all that the cache has returned so far, so that using such a result too late fails at once.
func (cache *Cache) poison() {
	const poisonByte = 0xdb
	for i := range cache.entries {
		e := &cache.entries[i]
		stale := e.plain
		e.plain = bytes.Clone(stale)
		for at := range stale {
			stale[at] = poisonByte
		}
	}
}
