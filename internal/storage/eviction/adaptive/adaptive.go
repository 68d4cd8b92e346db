// Package adaptive is the eviction policy behind allkeys-adaptive and volatile-adaptive. It sees a cache only through
// the interface Table, so the keyspace and the miniatures of package forecast run the same code.
//
// Many keys of a cache are never read after they were stored. LRU keeps such a key as long as any other, and LFU is
// slow to forget what was popular once. This policy puts new keys on probation instead, as S3-FIFO does (Yang et al.,
// SOSP 2023), and adapts the length of the probation as ARC does (Megiddo and Modha, FAST 2003):
//
//   - A new key waits in a FIFO queue. If it has been hit when it reaches the front, it becomes an old key. Otherwise
//     it is evicted.
//   - Old keys are managed by CLOCK. A hand goes round the table, lowers each key's count of hits, and evicts the keys
//     whose count is already 0.
//   - The queue advances while the new keys exceed their target share of the table. Otherwise the hand does.
//   - An evicted key leaves a fingerprint, its ghost. A key that returns while it has a ghost was evicted too early. It
//     becomes old at once, and the target shifts in favour of the side that evicted it.
//
// A hit changes only the key's own State. The shares are counted in keys and not in bytes, because values grow and
// shrink in place without the policy being told.
package adaptive

import "sigrun/internal/base/invariant"

// State is what the policy keeps in each key: the flag New, plus a count of hits from 0 to 3.
type State uint8

// The parts of a State, and its width.
const (
	Old       State = 0
	New       State = 4
	maxHits   State = 3
	StateBits       = 3
)

// IsNew reports whether the key is waiting in the queue.
func (s State) IsNew() bool { return s&New != 0 }

func (s State) hits() State { return s & maxHits }

// Hit returns the state after one more hit.
func (s State) Hit() State { return s&New | min(s.hits()+1, maxHits) }

// Key is a Table's handle for one of its keys. A Policy does not keep it beyond one call.
type Key uint64

// Table is the keys that a Policy may evict.
type Table interface {
	Len() int
	// FindNew returns a new key with the given hash, if there is one.
	FindNew(hash uint64) (Key, bool)
	// Next moves the hand to the next key, in any cyclic order. To bound its work it may stop short of a key, and then
	// returns false.
	Next() (Key, bool)
	Hash(Key) uint64
	State(Key) State
	SetState(Key, State)
}

// The target for the share of new keys: its first value and its bounds. It takes several turnovers of the cache to move
// far, so it starts in the middle. From the 10 % of S3-FIFO, a load that favours recent keys would miss more until
// then.
const (
	firstTarget = 0.5
	minTarget   = 0.02
	maxTarget   = 0.9
)

// handReach is the most keys that the hand passes in one call of Step or Force.
const handReach = 16

// Policy chooses the keys to evict from one Table. It is not safe for concurrent use.
type Policy struct {
	table   Table
	queue   queue // has the hashes of all new keys, and of some that were deleted while they were new
	newKeys int
	target  float64
	ghosts  ghosts
}

// NewPolicy returns a policy for a table in which no key is new. Old keys may be added without telling the policy.
func NewPolicy(t Table) *Policy { return &Policy{table: t, target: firstTarget} }

// NewKeys is the number of keys whose State is new.
func (p *Policy) NewKeys() int { return p.newKeys }

// Size is the memory of the queue and the ghosts, in bytes.
func (p *Policy) Size() int { return 8 * (p.queue.capacity + len(p.ghosts.words)) }

// Upcoming returns the hash that is i places from the front of the queue, for prefetching. i is below 8.
func (p *Policy) Upcoming(i int) (hash uint64, ok bool) {
	if i >= p.queue.len {
		return 0, false
	}
	return p.queue.at(i), true
}

// GhostWord returns where the ghost of an Upcoming hash would be stored, for prefetching.
func (p *Policy) GhostWord(hash uint64) *uint64 {
	word, _ := p.ghosts.locate(hash)
	return word
}

// Added sets the state of a key that has just entered the table.
func (p *Policy) Added(k Key, hash uint64) {
	keys := p.table.Len()
	p.ghosts.fit(keys)
	by, returned := p.ghosts.take(hash)
	if !returned {
		p.table.SetState(k, New)
		p.queue.push(hash)
		p.newKeys++
		return
	}
	p.table.SetState(k, Old.Hit())
	// The side that has fewer ghosts sees fewer keys return, so each of them weighs more.
	own, other := p.ghosts.count[by]+1, p.ghosts.count[by^1]
	shift := max(1, float64(other)/float64(own)) / float64(keys)
	if by == byHand {
		shift = -shift
	}
	p.target = min(max(p.target+shift, minTarget), maxTarget)
}

// Removed notes that a key has left the table, for whatever reason. last is the state that it had.
func (p *Policy) Removed(last State) {
	if last.IsNew() {
		p.newKeys--
	}
	// The entry of a deleted key stays in the queue. Short-lived keys would make the queue grow forever in a cache that
	// is not full, so it may have only as many entries as the table has keys.
	if p.queue.len > p.table.Len() {
		p.dequeue()
	}
}

// dequeue removes the oldest entry of the queue. If its key is still new, it makes the key old and returns it.
func (p *Policy) dequeue() (k Key, ok bool) {
	invariant.Assert(p.queue.len >= max(p.newKeys, 1), "a new key is not in the queue")
	k, ok = p.table.FindNew(p.queue.pop())
	if !ok {
		return 0, false
	}
	p.table.SetState(k, p.table.State(k)&^New)
	p.newKeys--
	return k, true
}

// Step examines one key, in constant time. If it returns a victim, the caller deletes that key and calls Removed.
// A victim that the caller spares remains as an old key.
func (p *Policy) Step() (victim Key, ok bool) {
	if float64(p.newKeys) > p.target*float64(p.table.Len()) {
		return p.stepQueue()
	}
	return p.stepHand()
}

func (p *Policy) stepQueue() (victim Key, ok bool) {
	k, ok := p.dequeue()
	if !ok {
		return 0, false
	}
	if p.table.State(k).hits() > 0 {
		p.table.SetState(k, Old) // a burst of hits right after a key was stored says little about its future
		return 0, false
	}
	p.ghosts.add(p.table.Hash(k), byQueue)
	return k, true
}

func (p *Policy) stepHand() (victim Key, ok bool) {
	for range handReach {
		k, ok := p.table.Next()
		if !ok || p.table.State(k).IsNew() {
			continue
		}
		if hits := p.table.State(k).hits(); hits > 0 {
			p.table.SetState(k, hits-1)
			return 0, false
		}
		p.ghosts.add(p.table.Hash(k), byHand)
		return k, true
	}
	return 0, false
}

// Force is Step for a caller that cannot wait any longer: if all keys have been hit, Step needs up to three laps to
// find a victim. Force picks the key with the fewest hits among the next few, and fails only if the hand reaches none.
func (p *Policy) Force() (victim Key, ok bool) {
	fewest := maxHits + 1
	for range handReach {
		k, reached := p.table.Next()
		if reached && p.table.State(k).hits() < fewest {
			victim, fewest = k, p.table.State(k).hits()
		}
	}
	return victim, fewest <= maxHits
}
