// Package adaptive is the eviction policy behind allkeys-adaptive and volatile-adaptive. It sees a cache only through
// the interface Table, so the keyspace and the simulated caches of package forecast run the same code.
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
//     starts with the full count of hits, and the target shifts in favour of the side that evicted it.
//
// Neither the queue nor the hand evicts a key that was written recently, such as a lock: see recent.go.
//
// A hit changes only the key's own State. The shares are counted in keys and not in bytes, because values grow and
// shrink in place without the policy being told.
package adaptive

import "sigrun/internal/base/invariant"

// State is what the policy keeps in each key: the flag New, plus a count of hits from 0 to 3. The lower a key's
// State, the closer the key is to eviction.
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
	// Next moves the CLOCK hand to the next key, in any cyclic order. To bound its work it may stop short of a key, and
	// then returns false.
	Next() (Key, bool)
	// IsRecent reports whether the key with the given hash was written too recently to be evicted.
	IsRecent(hash uint64) bool
	Hash(Key) uint64
	State(Key) State
	SetState(Key, State)
}

// The target for the share of new keys: its first value and its bounds. It takes several turnovers of the cache to move
// far, so it starts in the middle. From the 10 % of S3-FIFO, a load that favours recent keys would miss more until
// then. minTarget leaves room for two generations of recent keys. In a shorter queue, the keys of a scan would still be
// recent at the front, and would displace old keys.
const (
	firstTarget = 0.5
	minTarget   = 2.0 / generationShare
	maxTarget   = 0.9
)

// handReach is the most keys that the CLOCK hand passes in one call of Step or Force.
const handReach = 16

// Policy chooses the keys to evict from one Table. It is not safe for concurrent use.
type Policy struct {
	table  Table
	queue  queue
	target float64
	ghosts ghosts
}

// NewPolicy returns a policy for a table in which no key is new. Old keys may be added without telling the policy.
func NewPolicy(t Table) *Policy { return &Policy{table: t, target: firstTarget} }

// NewKeys is the number of keys whose State is new.
func (p *Policy) NewKeys() int { return p.queue.live }

// Size is the memory of the queue and the ghosts, in bytes.
func (p *Policy) Size() int { return p.queue.size() + 8*len(p.ghosts.words) }

// Upcoming returns the hash that is i places from the front of the queue, for prefetching. i is below 8.
func (p *Policy) Upcoming(i int) (hash uint64, ok bool) { return p.queue.at(i) }

// GhostWord returns the address at which the fingerprint of hash would be stored after its eviction, for prefetching.
func (p *Policy) GhostWord(hash uint64) *uint64 {
	word, _ := p.ghosts.locate(hash)
	return word
}

// Added queues a key that has just entered the table.
func (p *Policy) Added(k Key, hash uint64) {
	p.queue.push(hash)
	keys := p.table.Len()
	p.ghosts.fit(keys)
	by, returned := p.ghosts.take(hash)
	if !returned {
		p.table.SetState(k, New)
		return
	}
	p.table.SetState(k, New|maxHits)
	// As in ARC, a ghost hit weighs more on the side (queue or CLOCK) that has fewer ghosts, because it sees fewer
	// hits.
	own, other := p.ghosts.count[by]+1, p.ghosts.count[by^1]
	shift := max(1, float64(other)/float64(own)) / float64(keys)
	if by == byHand {
		shift = -shift
	}
	p.target = min(max(p.target+shift, minTarget), maxTarget)
}

// Replayed queues a key that came from a file or a primary. The hits on such keys happened elsewhere, so they leave the
// probation queue without needing any. Only the latest few stay in the queue.
func (p *Policy) Replayed(k Key, hash uint64) {
	p.Added(k, hash)
	if p.queueExceeds(minTarget) {
		p.dequeue()
	}
}

// RemovedNew notes that a key whose State was new has left the table. Old keys may leave without telling the policy.
func (p *Policy) RemovedNew(hash uint64) { p.queue.remove(hash) }

// queueExceeds reports whether the new keys have more than the given share of the table.
func (p *Policy) queueExceeds(share float64) bool {
	return float64(p.queue.live) > share*float64(p.table.Len())
}

// dequeue removes the oldest entry of the queue. Unless its key has been removed, it makes the key old and returns it.
func (p *Policy) dequeue() (k Key, hash uint64, ok bool) {
	hash, live := p.queue.pop()
	if !live {
		return 0, 0, false
	}
	k, ok = p.table.FindNew(hash)
	invariant.Assert(ok, "an entry of the queue has outlived its key")
	if ok {
		p.table.SetState(k, p.table.State(k)&^New)
	}
	return k, hash, ok
}

// Step examines a few keys, in constant time. It may return a victim, which is an old key by then. The caller deletes
// or spares that key. Repeated steps find a victim unless all keys are recent.
func (p *Policy) Step() (victim Key, ok bool) {
	if p.queueExceeds(p.target) {
		return p.stepQueue()
	}
	return p.stepHand()
}

func (p *Policy) stepQueue() (victim Key, ok bool) {
	k, hash, ok := p.dequeue()
	if !ok {
		return 0, false
	}
	if hits := p.table.State(k).hits(); hits > 0 {
		// Hits right after a key was stored say little about its future, so a full count becomes 1 and a lower count 0.
		p.table.SetState(k, hits/maxHits)
		return 0, false
	}
	return k, p.choose(hash, byQueue)
}

// choose reports whether a key without hits is a victim, and if so adds its ghost.
func (p *Policy) choose(hash uint64, by side) bool {
	if p.table.IsRecent(hash) {
		return false
	}
	p.ghosts.add(hash, by)
	return true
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
		if p.choose(p.table.Hash(k), byHand) {
			return k, true
		}
		if p.queue.live > 0 {
			return p.stepQueue() // all old keys may be recent, and then the hand alone would circle for ever
		}
	}
	return 0, false
}

// Force picks a victim for a caller that cannot wait for Step, which needs up to three laps if all keys have been hit.
// It takes the front of the queue despite its hits, or else the key with the lowest State among the next few. It still
// spares recently written keys, so it may fail.
func (p *Policy) Force() (victim Key, ok bool) {
	if p.queueExceeds(p.target) {
		if k, hash, live := p.dequeue(); live && !p.table.IsRecent(hash) {
			return k, true
		}
	}
	for range handReach {
		k, reached := p.table.Next()
		if !reached || p.table.IsRecent(p.table.Hash(k)) {
			continue
		}
		if !ok || p.table.State(k) < p.table.State(victim) {
			victim, ok = k, true
		}
	}
	return victim, ok
}
