// Package spotcheck compares the data of a follower with the leader's, a few keys at a time. Replication should make
// them equal, so a difference means a bug or bad memory.
//
// The leader takes a sample at some offset of the group's history, and a follower checks the same keys when it has
// applied exactly that much. Successive samples make up a round over all keys, and the last sample of a round carries
// the total key count. The content is not compared for large values, or for values that reads can change.
package spotcheck

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/datatype/hll"
	"sigrun/internal/quorum"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// All partitions are locked for a sample, so these keep it to a fraction of a millisecond.
const (
	sampleKeys  = 256
	sampleBytes = 64 << 10 // bytes of keys and values; a larger value's content is skipped
)

// Sampler takes the leader's samples. The zero value is at the beginning of a round.
type Sampler struct {
	db     int
	cursor uint64
	number int // the next sample's position in the round
}

// Take returns the next sample, without its offset. t has locked all partitions.
func (s *Sampler) Take(t *keyspace.Txn) quorum.Sample {
	databases := t.Keyspace().InUse()
	next := slices.IndexFunc(databases, func(db int) bool { return db >= s.db && selectDatabase(t, db).Len() > 0 })
	if next < 0 {
		last := quorum.Sample{Number: s.number, EndsRound: true, Total: countKeys(t)}
		*s = Sampler{}
		return last
	}
	if databases[next] != s.db {
		s.db, s.cursor = databases[next], 0
	}
	sample, size := quorum.Sample{Number: s.number, DB: s.db}, 0
	s.number++
	add := func(o value.Object) {
		name, outside := o.Rec.Key(), sizeOutside(o)
		if len(name) > sampleBytes {
			return
		}
		whole := outside <= sampleBytes && !o.Cold() && !changesWhenRead(o)
		key := quorum.SampledKey{Name: slices.Clone(name), Digest: digest(o, whole), Whole: whole}
		sample.Keys = append(sample.Keys, key)
		size += len(name) + min(outside, sampleBytes)
	}
	for len(sample.Keys) < sampleKeys && size < sampleBytes {
		s.cursor, _ = t.Scan(nil, s.cursor, 1, add)
		if s.cursor == 0 {
			s.db++
			break
		}
	}
	return sample
}

func selectDatabase(t *keyspace.Txn, db int) keyspace.Database {
	t.Select(db)
	return t.Database()
}

func countKeys(t *keyspace.Txn) (total int) {
	for _, db := range t.Keyspace().InUse() {
		total += selectDatabase(t, db).Len()
	}
	return total
}

func sizeOutside(o value.Object) int {
	if o.IsString() { // the stored string may be compressed
		return o.StringLen()
	}
	return o.PlainSize()
}

// changesWhenRead reports whether a reader can change a value on one member alone. A HyperLogLog caches its count, and
// a t-digest is compressed.
func changesWhenRead(o value.Object) bool {
	if o.IsString() {
		return hll.Valid(o.AppendString(nil))
	}
	return o.Class().StableDigest != nil
}

// Difference describes a mismatch between a follower's data and the leader's sample.
type Difference struct {
	Key  []byte // nil if the number of keys differs
	Text string // says what is wrong, without the key's name
}

// Compare returns the first difference between a sample and the data, or nil. t has locked all partitions.
func Compare(t *keyspace.Txn, s *quorum.Sample) *Difference {
	if s.EndsRound {
		if total := countKeys(t); total != s.Total {
			return &Difference{Text: fmt.Sprintf("there are %d keys instead of %d", total, s.Total)}
		}
	}
	t.Select(s.DB)
	for _, key := range s.Keys {
		o, found := t.LookupRaw(keyspace.KeyOf(key.Name))
		switch {
		case !found:
			return &Difference{Key: key.Name, Text: fmt.Sprintf("a key of database %d is missing", s.DB)}
		case key.Whole && o.Cold(): // reading from the disk tier would block the whole member
		case digest(o, key.Whole) != key.Digest:
			return &Difference{Key: key.Name, Text: fmt.Sprintf("a key of database %d is different", s.DB)}
		}
	}
	return nil
}

// Verdict says whether a member's data differ. A difference counts until the member has taken part in a whole round
// without one. A follower leaves samples out when it is busy, and those rounds prove nothing.
//
// The zero value has seen no difference. It is safe for concurrent use.
type Verdict struct {
	differs atomic.Bool

	mu    sync.Mutex
	term  uint64 // the leader's term in the current round
	equal int    // consecutive matching samples since the round began
}

// Differs returns the verdict. It is cheap.
func (v *Verdict) Differs() bool { return v.differs.Load() }

// Note takes the outcome for one sample. The leader counts its own samples as equal, because its followers would report
// a difference within the round.
func (v *Verdict) Note(s *quorum.Sample, isEqual bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if s.Number == 0 {
		v.term, v.equal = s.Term, 0
	}
	switch {
	case !isEqual:
		v.differs.Store(true)
	case s.Term != v.term || s.Number != v.equal:
	case s.EndsRound:
		v.differs.Store(false)
	default:
		v.equal++
	}
}

// digest covers a value's type and expiry, and if whole is set its content. It does not depend on the encoding.
func digest(o value.Object, whole bool) uint32 {
	var d digester
	d.Part([]byte(o.TypeName()))
	if o.Rec.HasExpiry() {
		d.Part(binary.LittleEndian.AppendUint64(nil, uint64(o.Rec.Expiry())))
	}
	if whole {
		o.Digest(&d)
	}
	return d.ordered + d.unordered
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// digester implements value.Digester.
type digester struct{ ordered, unordered uint32 }

// Part adds the length too, so that the boundaries between parts count.
func (d *digester) Part(b []byte) { d.ordered = crc32.Update(d.ordered+uint32(len(b)), castagnoli, b) }

// Unordered adds up the digests of the elements.
func (d *digester) Unordered(parts ...[]byte) {
	var element digester
	for _, part := range parts {
		element.Part(part)
	}
	d.unordered += element.ordered
}
