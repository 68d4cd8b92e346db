// Package tracking records which clients may have cached which keys (CLIENT TRACKING),
// so that they can be notified when a key changes. It knows clients only by ID, and
// nothing of connections or replies.
//
//	Table ── 16 stripes, by the hash of the key, each a lock, a heap and a table:
//	         key ──▶ IDs of the clients that read it, 8 bytes each
//	      ── Clients: id ──▶ *Client, the options of CLIENT TRACKING
//	      ── prefixes: "user:" ──▶ clients in broadcasting mode
//
// A client that reads a key is recorded under the key's name, regardless of the
// database. When the key changes, its entry is removed and each client in it is
// notified once. A client that disconnects or stops tracking leaves stale IDs, which
// disappear with their entries. Entries live off the Go heap.
//
// Reads by a client in broadcasting mode are not recorded. Instead, each writer
// collects the keys that it changes (Changes) and announces them at the end of its
// turn.
//
// # Invariants
//
//  1. An entry is added or removed only with its key's partition locked, so a write after
//     a read always finds the reader. Evict and Flush are the exceptions, and they send the same
//     notification as a change.
//  2. IDs are never reused.
//  3. Counts are exact whenever no operation is in progress.
package tracking

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// stripes is into how many parts the table is divided. A power of two.
const (
	stripeBits = 4
	stripes    = 1 << stripeBits
)

// Table holds all tracking state. It is safe for concurrent use.
type Table struct {
	Clients  Clients
	prefixes prefixes
	parts    [stripes]stripe
	keys     atomic.Int64
	items    atomic.Int64
	account  func(bytes int64)
}

// stripe is a part of the table. Its fields are guarded by mu.
type stripe struct {
	mu   sync.Mutex
	heap *offheap.Heap
	dict dict.Dict
	dead []dict.Dict // flushed tables, freed incrementally
	used int64       // bytes of heap, as accounted
}

// New returns an empty table. newHeap creates each stripe's heap. account receives
// changes in the entries' memory usage, in bytes.
func New(newHeap func() *offheap.Heap, account func(bytes int64)) *Table {
	t := &Table{account: account}
	t.Clients.byID = map[uint64]*Client{}
	for i := range t.parts {
		t.parts[i].heap = newHeap()
		t.parts[i].dict = dict.New(stripeBits)
	}
	return t
}

// Keys is the number of keys that clients may hold.
func (t *Table) Keys() int64 { return t.keys.Load() }

// Items is the number of ids in all entries.
func (t *Table) Items() int64 { return t.items.Load() }

// Active reports whether changes matter: a client is tracking, or an entry remains.
func (t *Table) Active() bool { return t.Clients.Len() > 0 || t.keys.Load() > 0 }

func (t *Table) stripe(hash uint64) *stripe { return &t.parts[hash>>(64-stripeBits)] }

// accountMemory reports the change in the memory usage of s, which is locked, to t.account.
func (t *Table) accountMemory(s *stripe) {
	if used := s.heap.Used(); used != s.used {
		t.account(used - s.used)
		s.used = used
	}
}

// Remember notes that the client with this id may hold key, whose hash is
// dict.Hash of it. The caller has locked the key's partition.
func (t *Table) Remember(hash uint64, key []byte, id uint64) {
	s := t.stripe(hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	var p dict.Pos
	if !s.dict.Find(s.heap, hash, key, &p) {
		r, ids := dict.NewRecord(s.heap, offheap.Records, dict.Shape{Kind: dict.KindRaw, Len: idSize, Expiry: -1}, key)
		binary.LittleEndian.PutUint64(ids, id)
		s.dict.Insert(s.heap, hash, r)
		t.keys.Add(1)
	} else if !s.join(&p, id) {
		return
	}
	t.items.Add(1)
	t.accountMemory(s)
}

// join adds an id to the entry at p, and reports whether it is new there.
func (s *stripe) join(p *dict.Pos, id uint64) bool {
	old := p.Ref()
	rec := dict.At(s.heap, old)
	held := holders(rec.Value())
	if held.has(id) {
		return false
	}
	if held.add(id) {
		return true
	}
	ordered, loose, _ := held.ids()
	size := newSize((len(ordered) + len(loose)) / idSize)
	r, room := dict.NewRecord(s.heap, offheap.Records, dict.Shape{Kind: dict.KindRaw, Len: size, Expiry: -1}, rec.Key())
	holders(room).fill(held, id)
	p.SetRef(r)
	s.heap.Free(old, offheap.Records)
	return true
}

// Take takes the entry of key out of the table and appends the ids in it, in
// ascending order. The caller has locked the key's partition.
func (t *Table) Take(hash uint64, key []byte, ids []uint64) []uint64 {
	s := t.stripe(hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	var p dict.Pos
	if !s.dict.Find(s.heap, hash, key, &p) {
		return ids
	}
	return t.remove(s, &p, ids)
}

// remove takes out the entry at p.
func (t *Table) remove(s *stripe, p *dict.Pos, ids []uint64) []uint64 {
	r := p.Ref()
	before := len(ids)
	ids = holders(dict.At(s.heap, r).Value()).take(ids)
	t.items.Add(int64(before - len(ids)))
	s.dict.Delete(s.heap, p)
	s.heap.Free(r, offheap.Records)
	t.keys.Add(-1)
	t.accountMemory(s)
	return ids
}

// Evict removes a random entry, and appends its key and its ids. It reports false if
// there is none.
func (t *Table) Evict(chance *rng.Source, key []byte, ids []uint64) ([]byte, []uint64, bool) {
	first := chance.Uint64()
	for i := range uint64(stripes) {
		s := &t.parts[(first+i)%stripes]
		s.mu.Lock()
		if s.dict.Len() > 0 {
			key = append(key, dict.At(s.heap, s.dict.Random(s.heap, chance)).Key()...)
			var p dict.Pos
			s.dict.Find(s.heap, dict.Hash(key), key, &p)
			ids = t.remove(s, &p, ids)
			s.mu.Unlock()
			return key, ids, true
		}
		s.mu.Unlock()
	}
	return key, ids, false
}

// Flush empties the table. The memory is freed by FreeFlushed. No other change may
// run meanwhile.
func (t *Table) Flush() {
	for i := range t.parts {
		s := &t.parts[i]
		s.mu.Lock()
		if s.dict.Len() > 0 {
			s.dead = append(s.dead, s.dict)
			s.dict = dict.New(stripeBits)
		}
		s.mu.Unlock()
	}
	t.keys.Store(0)
	t.items.Store(0)
}

// freeSlice is how many entries are freed while a stripe is locked, about.
const freeSlice = 256

// FreeFlushed frees some of what Flush has left, and reports whether there is more.
func (t *Table) FreeFlushed() (more bool) {
	for i := range t.parts {
		s := &t.parts[i]
		s.mu.Lock()
		t.freeFlushedIn(s)
		more = more || len(s.dead) > 0
		s.mu.Unlock()
	}
	return more
}

// freeFlushedIn frees about freeSlice entries of the flushed tables of s, which is locked.
func (t *Table) freeFlushedIn(s *stripe) {
	n := len(s.dead)
	if n == 0 {
		return
	}
	d := &s.dead[n-1]
	var room [64]offheap.Ref
	pos := uint64(0)
	for freed := 0; freed < freeSlice; {
		var refs []offheap.Ref
		refs, pos = d.Drain(s.heap, pos, room[:0])
		for _, r := range refs {
			s.heap.Free(r, offheap.Records)
		}
		if pos == 0 {
			d.Clear(s.heap)
			s.dead = s.dead[:n-1]
			break
		}
		freed += len(refs)
	}
	t.accountMemory(s)
}

// Check verifies the tables and counts, for tests. No other goroutine may use the table
// meanwhile.
func (t *Table) Check() error {
	keys := int64(0)
	for i := range t.parts {
		s := &t.parts[i]
		if err := s.dict.Check(s.heap); err != nil {
			return err
		}
		keys += int64(s.dict.Len())
	}
	if keys != t.keys.Load() {
		return errCount(keys, t.keys.Load())
	}
	return nil
}
