// Package expansion tells the values in steady use from the rest. Such a value is worth its plain size, because each
// use of a compressed value decodes all of it, and each change encodes it again. Package memory says if there is room.
package expansion

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/memory"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/value"
)

// Policy decides when the compressed values of one keyspace become plain. It is safe for concurrent use, but the caller
// must have locked the partition of any value that it passes. The hash parameters are the hash of a key.
type Policy struct {
	// Never is for tests that keep all values compressed. Set it before the keyspace is in use.
	Never bool
	// Count is the number of values decompressed so far.
	Count atomic.Int64

	window atomic.Uint32
	// marks has a bit for each key whose value was needed again after it had been compressed. A record has no bit to
	// spare, and a false positive only delays compression.
	marks atomic.Pointer[[markWords]atomic.Uint64]

	// Only the caller of Age uses these.
	agedAt  clock.Mono
	windows int
}

// Room is what a Policy knows of the data under one limit. It is safe for concurrent use.
type Room struct {
	// Usage measures that data. While it is nil, there is no room. Set it before the Room is in use.
	Usage func() memory.Usage

	// victims is positive if most of the keys that were evicted last were in steady use.
	victims atomic.Int32
}

const (
	markWords = 1 << 14
	// markWindows is after how many windows all marks are cleared, to get rid of those of deleted keys.
	markWindows = 10
	// majority is how many evicted keys it takes to change the answer of Crowded.
	majority = 8
)

// SetIdle derives the window from the seconds after which an unused value is idle.
func (p *Policy) SetIdle(seconds uint32) { p.window.Store(min(10*seconds, codec.MaxWindow)) }

// Window returns the longest time in seconds between two uses of a value in steady use.
func (p *Policy) Window() uint32 { return p.window.Load() }

// Age forgets what has been learned long ago. One goroutine calls it at least once a second, and clears each Room
// if it returns true.
func (p *Policy) Age(now clock.Mono) (aged bool) {
	if now.Sub(p.agedAt) <= time.Duration(p.Window())*time.Second {
		return false
	}
	p.agedAt, p.windows = now, p.windows+1
	if p.windows%markWindows == 0 {
		p.marks.Store(nil)
	}
	return true
}

// largeValue is the length from which decoding a value costs about as much as encoding a typical one.
const largeValue = 32 << 10

// Admit counts a use of f in the given second, and reports whether f may become plain. An edit has to expand it anyway,
// so only a read waits for steady use.
func (p *Policy) Admit(r *Room, f codec.Frame, uses *codec.ReadCount, edit bool, second int64) bool {
	weight := 1
	if edit || f.Length >= largeValue {
		weight = memory.SteadyUses / 2
	}
	steady := uses.Add(weight, second, p.Window()) >= memory.SteadyUses
	return (steady || edit) && p.Fits(r, f, steady)
}

// Fits reports whether there is room for f in its plain form.
func (p *Policy) Fits(r *Room, f codec.Frame, steady bool) bool {
	if r.Usage == nil || p.Never {
		return false
	}
	u := r.Usage()
	return u.MayExpand(int64(f.Length-len(f.Body)), steady)
}

// AdmitNode is Admit for a node of a value.
func (p *Policy) AdmitNode(r *Room, f codec.Frame, uses *codec.ReadCount, edit bool) bool {
	admitted := p.Admit(r, f, uses, edit, int64(clock.Real.Mono())/int64(time.Second))
	if admitted {
		p.Count.Add(1)
	}
	return admitted
}

// Ample reports whether memory stays plentiful if f becomes plain.
func (r *Room) Ample(f codec.Frame) bool {
	u := r.Usage()
	return u.Ample(int64(f.Length))
}

// NoteRead counts a read of the compressed value o, and expands it if it deserves the memory. That cannot be left to
// the background: a script may read a value a million times before anybody else gets its partition.
func (p *Policy) NoteRead(r *Room, hash uint64, o value.Object, now clock.UnixMilli) {
	if p.Admit(r, o.Frame(), o.Reads(), false, now.Unix()) {
		p.Mark(hash)
		p.Expand(o)
	}
}

// Expand makes the compressed value o plain.
func (p *Policy) Expand(o value.Object) {
	o.Expand()
	p.Count.Add(1)
}

// Mark notes that the value of a key was needed after it had been compressed.
func (p *Policy) Mark(hash uint64) {
	marks := p.marks.Load()
	if marks == nil {
		marks = new([markWords]atomic.Uint64)
		p.marks.Store(marks)
	}
	marks[hash>>32%markWords].Or(1 << (hash % 64))
}

// Marked reports whether Mark was called for a key lately.
func (p *Policy) Marked(hash uint64) bool {
	marks := p.marks.Load()
	return marks != nil && marks[hash>>32%markWords].Load()&(1<<(hash%64)) != 0
}

// NoteVictim is called with each key that is evicted.
func (r *Room) NoteVictim(inUse bool) {
	switch n := r.victims.Load(); {
	case inUse && n < majority:
		r.victims.Store(n + 1)
	case !inUse && n > -majority:
		r.victims.Store(n - 1)
	}
}

// NoteNoVictim is called when nothing is left to evict.
func (r *Room) NoteNoVictim() { r.victims.Store(majority) }

// Crowded reports whether the values in steady use do not fit uncompressed.
func (r *Room) Crowded() bool { return r.victims.Load() > 0 }

// Clear forgets the evicted keys.
func (r *Room) Clear() { r.victims.Store(0) }
