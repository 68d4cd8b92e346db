package exec

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// LocalChanges remembers the changes of a replica that did not come from its primary. They are not
// in the feed, and the primary will never send the deletion of such a key when it expires.
// It is safe for concurrent use.
type LocalChanges struct {
	changed atomic.Bool

	mu       sync.Mutex
	expiring map[localKey]clock.UnixMilli // each key's next expiry, as of its last local write
}

type localKey struct {
	db   int
	name string
}

// markChanged notes that the data holds a change which the feed lacks.
func (l *LocalChanges) markChanged() {
	if !l.changed.Load() {
		l.changed.Store(true)
	}
}

// Changed reports whether the data has had a change that is missing from the feed, since the last call of TakeChanged.
func (l *LocalChanges) Changed() bool { return l.changed.Load() }

// TakeChanged reports whether the data has had a change that is missing from the feed, and clears that flag.
func (l *LocalChanges) TakeChanged() bool { return l.changed.Swap(false) }

// wrote notes a client's write. Its partitions are still locked.
func (l *LocalChanges) wrote(c *command.Ctx) {
	l.markChanged()
	for _, k := range c.Keys {
		l.remember(c.Tx, k)
	}
}

func (l *LocalChanges) remember(t *keyspace.Txn, k keyspace.Key) {
	due, ok := t.Expiry().Due(k)
	if !ok {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiring == nil {
		l.expiring = map[localKey]clock.UnixMilli{}
	}
	l.expiring[localKey{t.DB(), string(k.B)}] = due
}

// Expiring returns the number of locally written keys that are tracked for expiry.
func (l *LocalChanges) Expiring() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.expiring)
}

// ForgetExpiring stops tracking the expiry of all locally written keys.
func (l *LocalChanges) ForgetExpiring() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiring = nil
}

// sampleSize is how many keys one call of LocalChanges.Expire checks.
const sampleSize = 512

// Expire deletes what has expired in a sample of the locally written keys. It reports whether so few were due that the
// next call can wait. The owner of t holds its worker lock.
func (l *LocalChanges) Expire(t *keyspace.Txn, sweeper *keyspace.Sweeper) (done bool) {
	defer t.Select(t.DB())
	sample := l.takeDue(t.Now())
	for key, remembered := range sample {
		k := keyspace.KeyOf([]byte(key.name))
		t.Select(key.db)
		t.Locks.LockOne(k.Hash)
		if due, _ := t.Expiry().Due(k); due == remembered { // otherwise the key has been rewritten
			sweeper.Expire(t, k)
			l.remember(t, k)
		}
		t.Unlock()
	}
	return len(sample) < sampleSize/10
}

// takeDue removes and returns the keys of a random sample that were due before now.
func (l *LocalChanges) takeDue(now clock.UnixMilli) map[localKey]clock.UnixMilli {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken, seen := map[localKey]clock.UnixMilli{}, 0
	for key, due := range l.expiring {
		if due < now {
			taken[key] = due
			delete(l.expiring, key)
		}
		seen++
		if seen == sampleSize {
			break
		}
	}
	return taken
}
