package snapshot

import (
	"fmt"
	"io"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/ds/dict"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Loader is an rdb.Sink that stores keys.
type Loader struct {
	// Evicted, unless nil, allows a cache to evict keys if the data does not fit otherwise, and counts them.
	Evicted *atomic.Int64
	// CheckRoom, unless nil, becomes the rdb.Reader.CheckRoom of each value.
	CheckRoom func(size int) error

	expect     func(size int) // makeRoomForPiece, bound once
	tx         *keyspace.Txn
	workerLock *keyspace.WorkerLock
	keep       bool // keep expired keys, as a replica does
	merge      bool // loaded keys may overwrite existing keys
	added      bool // the key that was stored last is new
	key        keyspace.Key
	expiry     clock.UnixMilli
	limits     *value.Limits

	db      int
	staging *keyspace.Staging // nil: keys go to the visible databases
	inside  bool              // the Key method is holding the worker lock and a partition

	bypass      keyspace.Bypass
	stored      uint   // number of keys stored so far
	full        bool   // the last check of the memory usage has found the server full
	checkedUsed int64  // Keyspace.Used after that check
	checkedSize int    // the size of the present value when Growing last checked the memory usage
	keyBudget   uint64 // how many more keys ResizeDB may preallocate for
}

// minKeySize is the minimum number of bytes that a key takes in an RDB file: a type, two lengths and, almost always, a
// byte of text.
const minKeySize = 4

// Merge lets loaded keys replace existing ones. Without it, a duplicate key counts as
// damage.
func (l *Loader) Merge() { l.merge = true }

// Expect sets the file's size, which limits how many keys it can hold. Without it,
// tables are not sized in advance.
func (l *Loader) Expect(bytes int64) { l.keyBudget = uint64(max(0, bytes)) / minKeySize }

// NewLoader returns a sink that stores keys in ks. It drops keys and fields that
// have expired unless keepExpired.
func NewLoader(ks *keyspace.Keyspace, limits *value.Limits, keepExpired bool) *Loader {
	g := ks.NewWorkerLock()
	l := &Loader{tx: ks.NewTxn(g, nil), workerLock: g, keep: keepExpired, limits: limits}
	l.expect = l.makeRoomForPiece
	l.tx.Begin(keyspace.Replay) // treat expired keys as present
	l.tx.Usage.OpenBudget()
	return l
}

// Stage makes l store its keys in s.
func (l *Loader) Stage(s *keyspace.Staging) {
	l.staging = s
	s.Select(l.tx, l.db)
}

// Unlocked wraps src for an rdb.Load whose main sink is l. Values are decoded with their partition locked. The returned
// reader releases l's locks while it reads from src, so that a slow source blocks nobody. The half-built value is safe,
// because no table refers to it yet.
func (l *Loader) Unlocked(src io.Reader) io.Reader { return unlocked{src, l} }

type unlocked struct {
	src io.Reader
	of  *Loader
}

// Read implements io.Reader.
func (u unlocked) Read(p []byte) (int, error) {
	if u.of.inside {
		u.of.leave()
		defer u.of.lock()
	}
	return u.src.Read(p)
}

// lock locks the partition of l's key.
func (l *Loader) lock() {
	l.workerLock.Lock()
	l.tx.Locks.LockOne(l.key.Hash)
	l.inside = true
}

func (l *Loader) leave() {
	l.inside = false
	l.tx.Unlock()
	l.workerLock.Unlock()
}

// Close releases the loader's resources.
func (l *Loader) Close() {
	l.bypass.Close()
	l.tx.Usage.CloseBudget()
	l.tx.Keyspace().DropWorkerLock(l.workerLock)
}

// SelectDB implements rdb.Sink.
func (l *Loader) SelectDB(db int) error {
	l.db = db
	if l.staging != nil {
		l.staging.Select(l.tx, db)
	} else {
		l.tx.Select(db)
	}
	return nil
}

// DB is the selected database.
func (l *Loader) DB() int { return l.db }

// ResizeDB implements rdb.Sink.
func (l *Loader) ResizeDB(keys, _ uint64) error {
	keys = min(keys, l.keyBudget)
	l.keyBudget -= keys // together the databases hold no more than the file
	l.workerLock.Lock()
	l.tx.Reserve(int(keys))
	l.workerLock.Unlock()
	return nil
}

// Aux implements rdb.Sink.
func (l *Loader) Aux(_, _ []byte) error { return nil }

// Key implements rdb.Sink.
func (l *Loader) Key(key []byte, m rdb.Meta, typ byte, r *rdb.Reader) error {
	if l.dead(m) {
		return skipDead(typ, r)
	}
	l.setKey(key, m)
	l.lock()
	err := l.store(m, typ, r)
	l.leave()
	l.makeRoom()
	return err
}

// roomEvery is how many keys are stored between two checks of the memory usage.
const roomEvery = 16

// makeRoom compresses or offloads values if memory is short, since the saved data may only fit that way. It begins with
// the value that was just stored. It checks after every key in a full server, or once a few long values may have filled
// it.
func (l *Loader) makeRoom() {
	l.stored++
	if l.stored%roomEvery == 0 || l.full || l.tx.Tiered() || l.tx.Usage.GrownSince(l.checkedUsed) {
		l.tx.SweepFirst(l.key)
		l.reclaim()
	}
}

// reclaim does the work of makeRoom. The caller holds no lock.
func (l *Loader) reclaim() {
	l.workerLock.Lock()
	defer l.workerLock.Unlock()
	defer l.tx.ForgetFirst()
	l.bypass.Flush(l.tx)
	caller := memory.Loader
	if l.Evicted != nil {
		caller = memory.CacheLoader
	}
	before := l.tx.Stats.Evicted
	l.full, l.checkedUsed = l.tx.MakeRoom(caller, 0), l.tx.Keyspace().Used()
	if evicted := l.tx.Stats.Evicted - before; evicted > 0 {
		l.Evicted.Add(int64(evicted))
	}
}

// roomBytes is by how many bytes a long value grows between two checks of the memory usage.
const roomBytes = 256 << 10

// Growing implements value.CompressingBuilder. It releases l's locks for a while, which is safe because no table refers
// to the value yet.
func (l *Loader) Growing(kind dict.Kind, word uint64, size int) {
	if size < l.checkedSize+roomBytes {
		return
	}
	l.checkedSize = size
	l.leave()
	l.tx.SweepUnfinished(l.key, kind, word)
	l.reclaim()
	l.lock()
	l.Heap() // others may have turned it to their databases
}

// makeRoomForPiece implements rdb.Reader.Expect. Like Growing, it releases l's locks for a while.
func (l *Loader) makeRoomForPiece(size int) {
	if l.tx.Locks.Held() { // the piece is no key
		l.leave()
		defer l.lock()
	}
	l.workerLock.Lock()
	defer l.workerLock.Unlock()
	l.tx.MakeRoomForPiece(memory.Loader, size)
}

// TryKey implements rdb.SharedSink.
func (l *Loader) TryKey(key []byte, m rdb.Meta, typ byte, r *rdb.Reader) error {
	if l.dead(m) {
		return skipDead(typ, r)
	}
	l.setKey(key, m)
	err := rdb.ErrBusy
	l.workerLock.Lock()
	if l.tx.Locks.TryLockOne(l.key.Hash) {
		err = l.store(m, typ, r)
		l.leave()
	} else {
		l.workerLock.Unlock()
	}
	l.makeRoom()
	return err
}

// dead reports whether a key with the metadata m has expired and should be dropped.
func (l *Loader) dead(m rdb.Meta) bool {
	return m.ExpireMs != rdb.None && clock.UnixMilli(m.ExpireMs) < l.tx.Now() && !l.keep
}

func skipDead(typ byte, r *rdb.Reader) error {
	if err := rdb.Skip(r, typ); err != nil {
		return err
	}
	return rdb.ErrExpiredKey
}

// setKey sets the key and expiry of the value that is read next. It copies the key, because reading the value may
// overwrite the buffer.
func (l *Loader) setKey(key []byte, m rdb.Meta) {
	l.key = keyspace.KeyOf(append(l.key.B[:0], key...))
	l.expiry, l.checkedSize = keyspace.NoExpiry, 0
	if m.ExpireMs != rdb.None {
		l.expiry = clock.UnixMilli(max(m.ExpireMs, 0)) // clamp times before 1970
	}
}

// KeyAhead implements rdb.SharedSink.
func (l *Loader) KeyAhead(key []byte) {
	hash := keyspace.KeyOf(key).Hash
	l.workerLock.Lock()
	if l.staging != nil {
		l.staging.Prefetch(l.tx, hash)
	} else {
		l.tx.Keyspace().Prefetcher().Bucket(l.db, hash)
	}
	l.workerLock.Unlock()
}

// store reads the value of l's key, whose partition has been locked.
func (l *Loader) store(m rdb.Meta, typ byte, r *rdb.Reader) error {
	r.Borrow(l.tx.Keyspace().Space())
	r.CheckRoom, r.Expect = l.CheckRoom, l.expect
	l.tx.Restore(ageOf(m))
	ok, err := value.Load(typ, r, l)
	r.Borrow(nil)
	switch {
	case err != nil:
		return err
	case !ok:
		return r.Refusef("values of type %s are not supported yet", rdb.TypeName(typ))
	case !l.added && !l.merge:
		return r.Corruptf("RDB has duplicated key in DB %d", l.db)
	case l.expiry != keyspace.NoExpiry && l.expiry < l.tx.Now():
		return nil // the lookups below could delete the expired key
	}
	if m.LRUIdle != rdb.None {
		l.tx.SetIdle(l.key, m.LRUIdle)
	}
	if m.LFUFreq != rdb.None {
		l.tx.SetFrequency(l.key, uint8(m.LFUFreq))
	}
	l.bypass.Add(l.tx, l.key)
	return nil
}

// String implements value.Builder.
func (l *Loader) String(b []byte) { l.added = l.tx.Strings().Set(l.key, b, l.expiry) }

// Int implements value.Builder.
func (l *Loader) Int(n int64) { l.added = l.tx.Strings().SetInt(l.key, n, l.expiry) }

// Value implements value.Builder.
func (l *Loader) Value(kind dict.Kind, word uint64) {
	l.added = l.tx.Store(l.key, kind, word, l.expiry)
}

// Heap implements value.Builder.
func (l *Loader) Heap() *offheap.Heap { return l.tx.Heap(l.key) }

// Limits implements value.Builder.
func (l *Loader) Limits() *value.Limits { return l.limits }

// Deadline implements value.Builder.
func (l *Loader) Deadline() clock.UnixMilli {
	if l.keep {
		return 0
	}
	return l.tx.Now()
}

// LoadError says which file could not be loaded.
type LoadError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *LoadError) Error() string { return fmt.Sprintf("load %s: %v", e.Path, e.Err) }

// Unwrap returns the underlying error.
func (e *LoadError) Unwrap() error { return e.Err }
