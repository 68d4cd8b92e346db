package eviction

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction/adaptive"
)

const (
	accessMask = 1<<24 - 1
	lfuInitial = 5 // a new key's LFU counter, so that the key isn't evicted at once

	stateShift = 24 - adaptive.StateBits
	shortTime  = 1<<stateShift - 1 // the bits that an adaptive policy leaves for the time
)

// Clock interprets and updates the 24 access bits of records, as of one moment. Under an LRU policy the bits are the
// time of the last access, in seconds, and under LRM that of the last change. Under LFU they are 16 bits for the minute
// of the last decay, and 8 bits for a logarithmic (Morris) counter. An adaptive policy keeps an adaptive.State in the
// top 3 bits and the time in the rest, so idle times wrap around after 24 days instead of 194.
//
// The methods that only read a record are safe for concurrent use, and follow the policy at the time of Set. Those that
// change a record follow the current policy, so that they cannot overwrite a State just after a switch.
type Clock struct {
	settings *Settings
	lru      uint32
	minutes  uint32
	policy   Policy
	lrm      bool // cached policy.LRM()
	factor   uint32
	decay    uint32
	random   uint64
}

// Set takes the time, and the present settings.
func (c *Clock) Set(ms clock.UnixMilli, s *Settings) {
	c.Follow(s)
	c.lru = uint32(ms.Unix()) & accessMask
	c.minutes = uint32(int64(ms)/60000) & 0xffff
	c.factor, c.decay = uint32(s.logFactor.Load()), uint32(s.decay.Load())
	if c.random == 0 {
		c.random = dict.Hash([]byte("access")) | 1
	}
}

// Follow turns to records under another policy. The other settings are the same.
func (c *Clock) Follow(s *Settings) {
	c.settings, c.policy = s, s.Policy()
	c.lrm = c.policy.LRM()
}

// Policy is the policy at the time of Set or Follow.
func (c *Clock) Policy() Policy { return c.policy }

// SeesReads reports whether reads count as accesses. Under an LRM policy they do not.
func (c *Clock) SeesReads() bool { return !c.lrm }

// StateOf returns the state in the access bits of an adaptive policy.
func StateOf(bits uint32) adaptive.State { return adaptive.State(bits >> stateShift) }

// WithState returns the access bits with their adaptive state replaced by s.
func WithState(bits uint32, s adaptive.State) uint32 { return uint32(s)<<stateShift | bits&shortTime }

// Use is a kind of access.
type Use uint8

// The kinds of access.
const (
	Read  Use = iota
	Write     // an access by a command that may change the key
)

// Touch notes an access to r.
func (c *Clock) Touch(r dict.Rec, u Use) {
	bits := c.lru
	if p := c.settings.Policy(); p != NoEviction { // saves a call in the default configuration
		bits = c.Touched(p, r.Access(), u)
	}
	if r.Access() != bits {
		r.SetAccess(bits)
	}
}

// Touched returns a key's access bits after an access under p. Under LRM they are unchanged, and the caller must
// refresh them if the key was really modified.
func (c *Clock) Touched(p Policy, bits uint32, u Use) uint32 {
	switch {
	case p.Adaptive():
		// Storing a key often takes several commands, such as HSET and EXPIRE. They must not count as hits.
		beingStored := u == Write && bits == WithState(c.lru, adaptive.New)
		if beingStored {
			return bits
		}
		return WithState(c.lru, StateOf(bits).Hit())
	case p.LFU():
		return c.minutes<<8 | c.increment(c.decayed(bits))
	case p.LRM():
		return bits
	}
	return c.lru
}

// Fresh is the access bits of a new record under p.
func (c *Clock) Fresh(p Policy) uint32 {
	switch {
	case p.Adaptive():
		return WithState(c.lru, adaptive.Old) // until its adaptive.Policy has queued it
	case p.LFU():
		return c.minutes<<8 | lfuInitial
	}
	return c.lru
}

// decayed is the counter in v, less one for each decay period since it last decayed.
func (c *Clock) decayed(v uint32) uint32 {
	counter := v & 0xff
	if c.decay == 0 {
		return counter
	}
	periods := elapsed(v>>8, c.minutes, 0xffff) / c.decay
	return counter - min(periods, counter)
}

// increment raises the counter with a probability that falls as it grows.
func (c *Clock) increment(counter uint32) uint32 {
	if counter == 255 {
		return 255
	}
	c.random ^= c.random << 13
	c.random ^= c.random >> 7
	c.random ^= c.random << 17
	base := max(counter, lfuInitial) - lfuInitial
	if float64(c.random>>11)/(1<<53)*float64(base*c.factor+1) < 1 {
		counter++
	}
	return counter
}

// Idle is how many seconds ago r was last accessed, unless the policy is LFU.
func (c *Clock) Idle(r dict.Rec) uint32 {
	if c.policy.Adaptive() {
		return (c.lru - r.Access()) & shortTime
	}
	return (c.lru - r.Access()) & accessMask
}

// SetIdle sets the last access of r to that many seconds ago. It does nothing under an LFU policy.
func (c *Clock) SetIdle(r dict.Rec, seconds int64) {
	switch p := c.settings.Policy(); {
	case p.Adaptive():
		r.SetAccess(WithState(c.lru-uint32(min(seconds, shortTime)), StateOf(r.Access())))
	case !p.LFU():
		r.SetAccess((c.lru - uint32(min(seconds, accessMask))) & accessMask)
	}
}

// Frequency is the decayed counter of r, under an LFU policy.
func (c *Clock) Frequency(r dict.Rec) uint8 { return uint8(c.decayed(r.Access())) }

// SetFrequency sets the counter of r. It does nothing unless the policy is LFU.
func (c *Clock) SetFrequency(r dict.Rec, counter uint8) {
	if c.settings.Policy().LFU() {
		r.SetAccess(c.minutes<<8 | uint32(counter))
	}
}

// Unused reports whether r has not been accessed for some seconds. LFU knows only the minute, so there that takes one
// or two minutes.
func (c *Clock) Unused(r dict.Rec, seconds uint32) bool {
	if c.policy.LFU() {
		return (c.minutes-r.Access()>>8)&0xffff > 1+seconds/60
	}
	return c.Idle(r) >= seconds
}

// RarelyUsed reports whether an LFU policy has counted hardly more than one access to r.
func (c *Clock) RarelyUsed(r dict.Rec) bool { return c.policy.LFU() && c.Frequency(r) <= lfuInitial+1 }

// Score ranks r for eviction under p: the higher, the sooner.
func (c *Clock) Score(p Policy, r dict.Rec) uint64 {
	var expiry clock.UnixMilli
	if p == VolatileTTL {
		expiry = r.Expiry()
	}
	return c.ScoreOf(p, r.Access(), expiry)
}

// ScoreOf ranks a key for eviction under p by its access bits and its expiry. Higher scores are
// evicted first.
func (c *Clock) ScoreOf(p Policy, bits uint32, expiry clock.UnixMilli) uint64 {
	switch {
	case p.LFU():
		return uint64(255 - c.decayed(bits))
	case p == VolatileTTL:
		return 1<<63 - uint64(expiry)
	case p.Random():
		return 0
	case p.Adaptive():
		return uint64(^StateOf(bits))
	}
	return uint64(elapsed(bits, c.lru, accessMask))
}

// elapsed returns the ticks from then to now, on a clock that wraps around after mask. Another loop may have used a key
// since this Clock was set. So a time slightly ahead counts as now, and not as the most distant past.
func elapsed(then, now, mask uint32) uint32 {
	const maxLead = 60 // ticks
	if (then-now)&mask <= maxLead {
		return 0
	}
	return (now - then) & mask
}
