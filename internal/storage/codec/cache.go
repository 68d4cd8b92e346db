package codec

import (
	"bytes"
	"hash/maphash"
	"sync/atomic"
)

// cache keeps a few decoded frames. A consumer of a stream reads the same node with several commands in a row, and
// should decode it only once, even if there is no memory to expand it.
//
// The cache is direct-mapped, and an entry is found by the frame's content. So nobody has to invalidate an entry when a
// frame is freed or moved.
type cache [cacheEntries]atomic.Pointer[decoded]

// The cache takes up to about 3 MB, and usually a tenth of that.
const (
	cacheEntries    = 32
	maxCachedLength = 64 << 10
)

// decoded is an entry of the cache. It never changes.
type decoded struct {
	dictionary  *dictionary
	body, plain []byte
}

var cacheSeed = maphash.MakeSeed()

func (c *cache) entry(f Frame) *atomic.Pointer[decoded] {
	const hashed = 64 // bytes at the end of the body
	return &c[maphash.Bytes(cacheSeed, f.Body[max(len(f.Body)-hashed, 0):])%cacheEntries]
}

func (c *cache) clear() {
	for i := range c {
		c[i].Store(nil)
	}
}

// Cached returns the plain value of a retained frame if DecodeToCache has decoded it lately, or else nil. The caller
// may keep the result, but must not change it.
func (c *Codec) Cached(f Frame) []byte {
	d := c.cache.entry(f).Load()
	if d == nil || d.dictionary != c.slots[f.Dictionary].Load() || !bytes.Equal(d.body, f.Body) {
		return nil
	}
	return d.plain
}

// DecodeToCache returns the plain value of a retained frame in a new slice, and remembers it for Cached. The caller may
// keep the result, but must not change it.
func (c *Codec) DecodeToCache(f Frame) []byte {
	plain := c.Decode(nil, f)
	if f.Length <= maxCachedLength {
		c.cache.entry(f).Store(&decoded{c.slots[f.Dictionary].Load(), bytes.Clone(f.Body), plain})
	}
	return plain
}
