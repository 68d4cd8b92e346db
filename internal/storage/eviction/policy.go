// Package eviction has the policies of maxmemory-policy, the access bits of records by which they rank keys, and the
// pool of the best candidates. keyspace.Evictor samples the keys and deletes them.
package eviction

import "sync/atomic"

// Policy says which keys may be evicted, and in which order.
type Policy uint8

// The policies of maxmemory-policy.
const (
	NoEviction Policy = iota
	VolatileLRU
	VolatileLFU
	VolatileRandom
	VolatileTTL
	AllKeysLRU
	AllKeysLFU
	AllKeysRandom
	VolatileLRM // least recently modified: as LRU, but only a change renews a key
	AllKeysLRM
	VolatileAdaptive // see package adaptive
	AllKeysAdaptive
)

// Adaptive reports whether package adaptive chooses the keys.
func (p Policy) Adaptive() bool { return p == VolatileAdaptive || p == AllKeysAdaptive }

// ByAge reports whether p evicts the least recently used or modified key first.
func (p Policy) ByAge() bool { return p == VolatileLRU || p == AllKeysLRU || p.LRM() }

// LRM reports whether only changes count as accesses.
func (p Policy) LRM() bool { return p == VolatileLRM || p == AllKeysLRM }

// LFU reports whether p evicts the least frequently used key first.
func (p Policy) LFU() bool { return p == VolatileLFU || p == AllKeysLFU }

// Random reports whether p evicts keys in random order.
func (p Policy) Random() bool { return p == VolatileRandom || p == AllKeysRandom }

// Volatile reports whether p evicts only keys with an expiry.
func (p Policy) Volatile() bool {
	return p >= VolatileLRU && p <= VolatileTTL || p == VolatileLRM || p == VolatileAdaptive
}

// Settings are the settings of eviction. They may change at any time.
type Settings struct {
	policy    atomic.Uint32
	samples   atomic.Int32
	logFactor atomic.Int32
	decay     atomic.Int32 // minutes
}

// Set takes maxmemory-policy, maxmemory-samples, lfu-log-factor and lfu-decay-time, which is in minutes.
func (s *Settings) Set(p Policy, samples, logFactor, decay int) {
	s.policy.Store(uint32(p))
	s.samples.Store(int32(samples))
	s.logFactor.Store(int32(logFactor))
	s.decay.Store(int32(decay))
}

// Copy takes the settings of from, but the policy p.
func (s *Settings) Copy(from *Settings, p Policy) {
	s.Set(p, from.Samples(), int(from.logFactor.Load()), int(from.decay.Load()))
}

// SetDefaults takes the defaults of the four settings.
func (s *Settings) SetDefaults() { s.Set(NoEviction, 5, 10, 1) }

// Policy is the current policy.
func (s *Settings) Policy() Policy { return Policy(s.policy.Load()) }

// Samples is how many keys are compared for one eviction.
func (s *Settings) Samples() int { return int(s.samples.Load()) }
