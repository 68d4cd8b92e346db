package adaptive

// queue holds the hashes of the new keys, oldest first. The zero value is empty.
//
// A record has no room for its position in the queue, so remove cannot find a key's entry. It leaves a tombstone for
// the hash instead, which cancels the oldest entry with that hash. If the key is stored again, its new entry lies
// behind the cancelled one and keeps its place.
//
// A cache that is not full never pops. So removals also drive an incremental sweep, which moves the entries from back
// to front and drops those that were cancelled before the sweep began. An entry takes this path:
//
//	push -> back -> sweeping -> front -> pending -> pop
type queue struct {
	front, back fifo
	sweeping    tombstones // sweeping cancels entries as they leave back.
	pending     tombstones // pending has the removals since the sweep began.
	live        int        // live is the number of entries that are not cancelled.
}

// sweepRate is how many entries one removal sweeps, once more than 1/sweepRate of them are cancelled.
const sweepRate = 8

func (q *queue) push(hash uint64) {
	q.back.push(hash)
	q.live++
}

// pop removes the oldest entry, and reports whether it was live. The queue must have a live entry.
func (q *queue) pop() (hash uint64, live bool) {
	if q.front.len > 0 {
		hash = q.front.pop()
	} else {
		hash = q.back.pop()
		if q.sweeping.take(hash) {
			return 0, false
		}
	}
	if q.pending.take(hash) {
		return 0, false
	}
	q.live--
	return hash, true
}

// remove cancels the live entry for hash, which must exist.
func (q *queue) remove(hash uint64) {
	q.pending.add(hash)
	q.live--
	entries := q.front.len + q.back.len
	if cancelled := entries - q.live; cancelled > minChunk+entries/sweepRate {
		q.sweep()
	}
}

// sweep advances the sweep by a few entries. When one sweep ends, the next begins.
func (q *queue) sweep() {
	for range min(sweepRate, q.back.len) {
		if hash := q.back.pop(); !q.sweeping.take(hash) {
			q.front.push(hash)
		}
	}
	if q.back.len == 0 {
		*q = queue{back: q.front, sweeping: q.pending, live: q.live}
	}
}

// at returns the entry that has i older ones before it, live or not. i is below minChunk.
func (q *queue) at(i int) (hash uint64, ok bool) {
	switch {
	case i < q.front.len:
		return q.front.at(i), true
	case i < q.front.len+q.back.len:
		return q.back.at(i - q.front.len), true
	}
	return 0, false
}

// size is the queue's memory in bytes.
func (q *queue) size() int {
	const entryBytes, tombstoneBytes = 8, 32 // a Go map is about half full
	return entryBytes*(q.front.capacity+q.back.capacity) + tombstoneBytes*(q.sweeping.peak+q.pending.peak)
}

// tombstones is a multiset of hashes. The zero value is empty.
type tombstones struct {
	counts map[uint64]int
	peak   int // peak is the greatest length of counts, since a Go map never shrinks.
}

func (t *tombstones) add(hash uint64) {
	if t.counts == nil {
		t.counts = map[uint64]int{}
	}
	t.counts[hash]++
	t.peak = max(t.peak, len(t.counts))
}

// take removes one tombstone for hash, and reports whether there was any.
func (t *tombstones) take(hash uint64) bool {
	switch count := t.counts[hash]; {
	case count == 0:
		return false
	case count > 1:
		t.counts[hash]--
	case len(t.counts) > 1:
		delete(t.counts, hash)
	default:
		*t = tombstones{}
	}
	return true
}
