// Package codec compresses values in memory, with zstd and with dictionaries that it trains from the data.
//
// A value of a few hundred bytes has too few repetitions to shrink by itself. A dictionary supplies what it has in
// common with its siblings. Each Audience may have a current dictionary, which compresses its new values. The earlier
// ones live for as long as a stored Frame needs them.
//
// Frames stay on this machine, in memory or in the tier: snapshots and replicas get the plain values. Nothing of zstd
// runs before the first Encoder is asked for.
package codec

import (
	"encoding/binary"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
)

// The lengths in bytes of the values that are worth compressing. Shorter ones gain too little. Longer ones would take
// more than a millisecond to read.
const (
	MinLength = 64
	MaxLength = 1 << 20
)

// Frame is a compressed value.
type Frame struct {
	Body       []byte // a zstd frame without its header, which follows from the other fields
	Length     int    // the uncompressed length in bytes
	Dictionary uint8
}

// Stats are what a Codec holds and what it has done. They may be read at any time.
type Stats struct {
	Frames          atomic.Int64 // number of retained frames
	PlainBytes      atomic.Int64 // uncompressed size of the retained frames
	FrameBytes      atomic.Int64 // compressed size of the retained frames
	Dictionaries    atomic.Int64
	DictionaryBytes atomic.Int64 // estimated Go heap used by the dictionaries

	// Direct counts the values and nodes that commands have compressed themselves, and not in a batch.
	Direct atomic.Int64

	Decodes     atomic.Int64
	DecodeNanos atomic.Int64 // estimated from a sample
}

// Saved is about how many bytes compression saves. It is negative while the dictionaries cost more.
func (s *Stats) Saved() int64 {
	return s.PlainBytes.Load() - s.FrameBytes.Load() - leastSaving*s.Frames.Load() - s.DictionaryBytes.Load()
}

// Saved is the part of Stats.Saved that a stored copy of f makes up.
func (f Frame) Saved() int64 { return int64(f.Length-len(f.Body)) - leastSaving }

// MaxDictionaries is how many dictionaries can be alive. While there are that many, Train adopts no other.
const MaxDictionaries = 64

// Codec holds the dictionaries of one keyspace. The zero value is ready. It is safe for concurrent use. Set the fields
// after Stats, which may be nil, before it is in use.
type Codec struct {
	Stats     Stats
	Audiences Audiences
	// Contain runs zstd for EncodeOne and may recover from a panic.
	Contain func(encode func())
	// Sample gets the values that EncodeOne has compressed without a dictionary, with the size of the frame or 0.
	Sample func(a Audience, plain []byte, size int)

	slots [MaxDictionaries]atomic.Pointer[dictionary]
	// current has the dictionary for the new values of each audience. That of Blind is blank, and also serves the
	// audiences without one. A stored map never changes.
	current atomic.Pointer[map[Audience]*dictionary]
	mu      sync.Mutex // guards idle, dictionary.encodersInUse, and changes of slots and current
	idle    []*Encoder
}

// dictionary is a zstd dictionary. A blank one compresses without any.
type dictionary struct {
	slot          uint8
	audience      Audience // Blind if it is blank or imported
	encoded       []byte   // in zstd's format; nil if it is blank
	decoder       *zstd.Decoder
	plainBytes    atomic.Int64 // uncompressed size of the retained frames
	held          atomic.Int64 // number of frames outside of the keyspace; see Hold
	encodersInUse int          // number of Encoders that have used it since they left the pool
	writers       writers
}

// dictionaryID is the zstd ID of every dictionary. They can share it, because each has its own decoder.
const dictionaryID = 1

func newDictionary(encoded []byte) (*dictionary, error) {
	options := []zstd.DOption{zstd.WithDecoderConcurrency(runtime.GOMAXPROCS(0))}
	if encoded != nil {
		options = append(options, zstd.WithDecoderDicts(encoded))
	}
	decoder, err := zstd.NewReader(nil, options...)
	return &dictionary{audience: Blind, encoded: encoded, decoder: decoder}, err
}

func (d *dictionary) blank() bool { return d.encoded == nil }

// memory estimates the bytes of d. The decoder has its own copy of the content, and its tables.
func (d *dictionary) memory() int64 {
	const tables = 96 << 10
	return 2*int64(len(d.encoded)) + tables
}

// Retain notes that a copy of f is stored, which keeps its dictionary alive until Release. The caller has the Encoder
// that made f, or has retained f before.
func (c *Codec) Retain(f Frame) { c.count(f, 1) }

// Release undoes one Retain.
func (c *Codec) Release(f Frame) { c.count(f, -1) }

func (c *Codec) count(f Frame, n int64) {
	left := c.slots[f.Dictionary].Load().plainBytes.Add(n * int64(f.Length))
	invariant.Assert(left >= 0, "codec: a frame released twice")
	c.Stats.Frames.Add(n)
	c.Stats.PlainBytes.Add(n * int64(f.Length))
	c.Stats.FrameBytes.Add(n * int64(len(f.Body)))
}

// Hold adds n references to a dictionary for frames that are in the disk tier or wait for a snapshot. They keep the
// dictionary alive, but do not appear in Stats. n may be negative. The caller must already retain or hold a frame of
// that dictionary.
func (c *Codec) Hold(dictionary uint8, n int64) {
	left := c.slots[dictionary].Load().held.Add(n)
	invariant.Assert(left >= 0, "codec: a frame released twice")
}

// timedDecodes is the sampling interval for Stats.DecodeNanos: one in this many decodes is timed.
const timedDecodes = 16

// Decode appends the plain value of a retained or held frame to dst.
func (c *Codec) Decode(dst []byte, f Frame) []byte {
	if c.Stats.Decodes.Add(1)%timedDecodes == 0 {
		began := clock.Real.Mono()
		defer func() { c.Stats.DecodeNanos.Add(int64(timedDecodes * clock.Real.Mono().Sub(began))) }()
	}
	dst, err := c.slots[f.Dictionary].Load().decode(dst, f)
	if err != nil {
		invariant.Failf("codec: a compressed value is damaged: %v", err)
	}
	return dst
}

// wholeFrames pools the buffers in which a frame's header and body are reassembled for decoding.
var wholeFrames = sync.Pool{New: func() any { return new([]byte) }}

// overrun is the spare capacity in bytes with which the decoder may copy in whole words.
const overrun = 64

func (d *dictionary) decode(dst []byte, f Frame) ([]byte, error) {
	whole := wholeFrames.Get().(*[]byte)
	defer wholeFrames.Put(whole)
	*whole = append(d.appendHeader((*whole)[:0], f.Length), f.Body...)
	return d.decoder.DecodeAll(*whole, slices.Grow(dst, f.Length+overrun))
}

// appendHeader appends the header of a frame: see RFC 8878, section 3.1.1.1.
func (d *dictionary) appendHeader(dst []byte, length int) []byte {
	const (
		magic = "\x28\xb5\x2f\xfd"
		// A single segment without a checksum. The dictionary's ID has one byte, and the length four.
		descriptor = 2<<6 | 1<<5 | 1
	)
	id := byte(dictionaryID)
	if d.blank() {
		id = 0
	}
	dst = append(append(dst, magic...), descriptor, id)
	return binary.LittleEndian.AppendUint32(dst, uint32(length))
}

// A dictionary is worth keeping while the uncompressed size of its frames is at least payingRatio times its own memory.
// Values of up to helpedLength bytes shrink much more with a dictionary than without.
const (
	payingRatio  = 4
	helpedLength = 64 << 10
)

// currentOf returns the current dictionary of an audience, or nil.
func (c *Codec) currentOf(a Audience) *dictionary {
	if current := c.current.Load(); current != nil {
		return (*current)[a]
	}
	return nil
}

// Outdated reports whether a retained frame would gain from the current dictionary of a, its value's audience. Either
// it was compressed without a dictionary, or it is among the last frames that keep an old one alive.
func (c *Codec) Outdated(f Frame, a Audience) bool {
	d, current := c.slots[f.Dictionary].Load(), c.currentOf(a)
	if d == current || current == nil || current.blank() {
		return false
	}
	return d.blank() && f.Length <= helpedLength || d.dwindling()
}

// HasOld reports whether a sweep may find frames that are Foreign, or whose dictionary no longer pays for itself.
func (c *Codec) HasOld() bool {
	if c.Stats.Frames.Load() == 0 || c.Stats.Dictionaries.Load() == 0 {
		return false
	}
	if c.HasAudiences() {
		return true
	}
	current := c.currentOf(0)
	for i := range c.slots {
		if d := c.slots[i].Load(); d != nil && current != nil && d != current && d.dwindling() {
			return true
		}
	}
	return false
}

// dwindling reports whether d still has frames, but too few to justify its memory.
func (d *dictionary) dwindling() bool {
	served := d.plainBytes.Load()
	return 0 < served && served < payingRatio*d.memory()
}

// adopt makes d the current dictionary of its audience, unless there are too many. The last slot is kept for a blank
// one. The caller holds mu.
func (c *Codec) adopt(d *dictionary) bool {
	usable := c.slots[:]
	if !d.blank() {
		usable = usable[:len(usable)-1]
	}
	for i := range usable {
		if c.slots[i].Load() != nil {
			continue
		}
		d.slot = uint8(i)
		c.slots[i].Store(d)
		c.setCurrent(d.audience, d)
		c.account(d, 1)
		return true
	}
	return false
}

// setCurrent replaces the current dictionary of an audience. d may be nil. The caller holds mu.
func (c *Codec) setCurrent(a Audience, d *dictionary) {
	next := map[Audience]*dictionary{}
	if current := c.current.Load(); current != nil {
		maps.Copy(next, *current)
	}
	if old := next[a]; old != nil {
		old.writers.releaseIdle()
	}
	next[a] = d
	if d == nil {
		delete(next, a)
	}
	c.current.Store(&next)
}

// Retire leaves an audience without a dictionary for new values. Its frames stay as they are.
func (c *Codec) Retire(a Audience) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setCurrent(a, nil)
}

func (c *Codec) account(d *dictionary, n int64) {
	c.Stats.DictionaryBytes.Add(n * d.memory())
	if !d.blank() {
		c.Stats.Dictionaries.Add(n)
	}
}

// Collect frees the old dictionaries that nothing needs any more.
func (c *Codec) Collect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.slots {
		d := c.slots[i].Load()
		if d != nil && d != c.currentOf(d.audience) && d.unused() {
			c.slots[i].Store(nil)
			c.account(d, -1)
		}
	}
}

// unused reports whether no frame and no encoder needs d. The caller holds Codec.mu.
func (d *dictionary) unused() bool {
	return d.encodersInUse == 0 && d.plainBytes.Load() == 0 && d.held.Load() == 0
}

// ReleaseIdle drops the idle encoders, which take a megabyte each. If no frame is left, it frees all dictionaries too,
// because they contain pieces of values that were deleted.
func (c *Codec) ReleaseIdle() {
	c.mu.Lock()
	c.idle = nil
	for i := range c.slots {
		d := c.slots[i].Load()
		if d == nil {
			continue
		}
		d.writers.releaseIdle()
		if d == c.currentOf(d.audience) && d.unused() && (d.blank() || c.Stats.Frames.Load() == 0) {
			c.setCurrent(d.audience, nil)
		}
	}
	c.mu.Unlock()
	c.Collect()
}
