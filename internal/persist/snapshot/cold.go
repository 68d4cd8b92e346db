package snapshot

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"sigrun/internal/base/lenprefix"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction/adaptive"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// coldHeader is the first chunk of the file that keeps the records of cold values across a planned restart:
//
//	chunk:   length:4  CRC-32:4  bytes
//	first:   coldHeader as JSON
//	others:  database, and then for each value: idle seconds, frequency or age, record, address
//	last:    no bytes
//
// The numbers in a chunk are uvarints. The record is a dict.Rec, and the address locates the value in the tier. Both
// are prefixed with their length.
type coldHeader struct {
	KeepsExpired bool
	LFU          bool             // restore the frequencies rather than the idle times
	Ages         bool             // the values have an adaptive.Age in place of a frequency
	Keys         map[int]int      // key count per database, including keys that are not cold
	Dictionaries map[uint8][]byte // see codec.Codec.Export
}

const (
	coldChunkSize = 256 << 10
	chunkHead     = 8
)

var errColdDamaged = errors.New("the list of its keys is damaged")

// WriteCold writes the records of all cold values. t has locked all partitions. keepsExpired says that LoadCold must
// not drop the keys that have expired by then, because an AOF or another server still has them.
func WriteCold(w io.Writer, t *keyspace.Txn, keepsExpired bool) error {
	ks := t.Keyspace()
	policy := t.Access().Policy()
	header := coldHeader{keepsExpired, policy.LFU(), policy.Adaptive(), map[int]int{}, ks.Compression.Codec.Export()}
	for _, db := range ks.InUse() {
		t.Select(db)
		if n := t.Database().Len(); n > 0 {
			header.Keys[db] = n
		}
	}
	text, err := json.Marshal(header)
	write := func(chunk []byte) {
		head := binary.LittleEndian.AppendUint32(nil, uint32(len(chunk)))
		if err == nil {
			_, err = w.Write(slices.Concat(binary.LittleEndian.AppendUint32(head, crc32.ChecksumIEEE(chunk)), chunk))
		}
	}
	write(text)
	var chunk, address []byte
	for _, db := range ks.InUse() {
		t.Select(db)
		chunk = binary.AppendUvarint(chunk[:0], uint64(db))
		empty := len(chunk)
		t.Database().EachCold(func(o value.Object) {
			address = ks.Tier.AppendAddress(address[:0], o)
			chunk = binary.AppendUvarint(chunk, uint64(t.Access().Idle(o.Rec)))
			use := t.Access().Frequency(o.Rec)
			if header.Ages {
				use = uint8(t.Age(o))
			}
			chunk = binary.AppendUvarint(chunk, uint64(use))
			chunk = lenprefix.Append(lenprefix.Append(chunk, o.Rec.Bytes()), address)
			if len(chunk) >= coldChunkSize {
				write(chunk)
				chunk = chunk[:empty]
			}
		})
		if len(chunk) > empty {
			write(chunk)
		}
	}
	write(nil)
	return err
}

// ColdStats is what LoadCold has found.
type ColdStats struct {
	Loaded, Expired int64 // numbers of keys
	KeepsExpired    bool  // as passed to WriteCold
}

// LoadCold loads the output of WriteCold into an empty keyspace. The tier's file must be unchanged since WriteCold.
// segments is passed to keyspace.Tier.Resume. t holds its worker lock and no partition. After an error the keyspace may
// have some of the keys.
func LoadCold(src io.Reader, t *keyspace.Txn, segments []byte) (ColdStats, error) {
	l := coldLoader{src: src, t: t}
	if err := l.readHeader(); err != nil {
		return l.stats, err
	}
	ks := t.Keyspace()
	release, err := ks.Compression.Codec.Import(l.header.Dictionaries)
	if err != nil {
		return l.stats, err
	}
	defer release()
	l.adoption, err = ks.Tier.Resume(segments)
	if err != nil {
		return l.stats, err
	}
	defer l.adoption.End()
	for {
		if err := l.readChunk(); err != nil || l.chunk.Len() == 0 {
			return l.stats, err
		}
		if err := l.storeChunk(); err != nil {
			return l.stats, err
		}
	}
}

type coldLoader struct {
	src      io.Reader
	t        *keyspace.Txn
	header   coldHeader
	adoption keyspace.Adoption
	chunk    bytes.Buffer
	stats    ColdStats
}

// readChunk reads the next chunk. It releases the worker lock during the read, so that INFO can report the progress.
func (l *coldLoader) readChunk() (err error) {
	var head [chunkHead]byte
	l.chunk.Reset()
	l.t.Locks.WithoutWorkerLock(func() {
		if _, err = io.ReadFull(l.src, head[:]); err == nil {
			_, err = io.CopyN(&l.chunk, l.src, int64(binary.LittleEndian.Uint32(head[:])))
		}
	})
	if err == nil && crc32.ChecksumIEEE(l.chunk.Bytes()) != binary.LittleEndian.Uint32(head[4:]) {
		return errColdDamaged
	}
	return err
}

func (l *coldLoader) readHeader() error {
	if err := l.readChunk(); err != nil {
		return err
	}
	if err := json.Unmarshal(l.chunk.Bytes(), &l.header); err != nil {
		return err
	}
	l.stats.KeepsExpired = l.header.KeepsExpired
	for db, keys := range l.header.Keys {
		if db >= l.t.Keyspace().Databases() {
			return fmt.Errorf("there is no database %d", db)
		}
		l.t.Select(db)
		l.t.Reserve(keys)
	}
	return nil
}

// number reads a uvarint from the chunk. It ignores errors, because the chunk's checksum has been verified.
func (l *coldLoader) number() int {
	n, _ := binary.ReadUvarint(&l.chunk)
	return int(n)
}

func (l *coldLoader) field() []byte { return l.chunk.Next(l.number()) }

func (l *coldLoader) storeChunk() error {
	t := l.t
	t.LockAll()
	defer t.Unlock()
	t.Begin(keyspace.Replay | keyspace.Import) // treat expired keys as present
	t.Select(l.number())
	for l.chunk.Len() > 0 {
		idle, use := l.number(), l.number()
		stub, address := value.Object{Rec: dict.In(l.field())}, l.field()
		switch {
		case !stub.Cold() || stub.Class() == nil:
			return errors.New("it has a value of a type that this server lacks")
		case stub.Rec.HasExpiry() && stub.Rec.Expiry() < t.Now() && !l.header.KeepsExpired:
			l.stats.Expired++
			continue
		}
		t.Restore(adaptive.NotRecent)
		if l.header.Ages {
			t.Restore(adaptive.Age(use))
		}
		o, err := l.adoption.Adopt(t, stub, address)
		if err != nil {
			return err
		}
		if l.header.LFU {
			t.Access().SetFrequency(o.Rec, uint8(use))
		} else {
			t.Access().SetIdle(o.Rec, int64(idle))
		}
		l.stats.Loaded++
	}
	return nil
}
