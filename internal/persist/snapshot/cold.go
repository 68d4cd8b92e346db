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
	coldUse
	Own          map[int]coldUse  `json:",omitempty"` // replaces coldUse for the databases with their own policy
	Keys         map[int]int      // key count per database, including keys that are not cold
	Dictionaries map[uint8][]byte // see codec.Codec.Export
}

// coldUse says what the records of a database have about the use of their keys.
type coldUse struct {
	LFU  bool // restore the frequencies rather than the idle times
	Ages bool // the values have an adaptive.Age in place of a frequency
}

func useUnder(s *keyspace.Share) coldUse { return coldUse{s.Policy().LFU(), s.Policy().Adaptive()} }

func (h *coldHeader) useIn(db int) coldUse {
	if use, isOwn := h.Own[db]; isOwn {
		return use
	}
	return h.coldUse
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
	header := coldHeader{
		KeepsExpired: keepsExpired, coldUse: useUnder(ks.Rest), Own: map[int]coldUse{},
		Keys: map[int]int{}, Dictionaries: ks.Compression.Codec.Export(),
	}
	for _, s := range ks.Shares()[1:] {
		header.Own[s.DB] = useUnder(s)
	}
	clocks := t.Clocks()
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
		empty, access := len(chunk), clocks.Of(db)
		t.Database().EachCold(func(o value.Object) {
			address = ks.Tier.AppendAddress(address[:0], o)
			chunk = binary.AppendUvarint(chunk, uint64(access.Idle(o.Rec)))
			use := access.Frequency(o.Rec)
			if header.useIn(db).Ages {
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
	kept := l.header.useIn(t.DB())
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
		if kept.Ages {
			t.Restore(adaptive.Age(use))
		}
		o, err := l.adoption.Adopt(t, stub, address)
		if err != nil {
			return err
		}
		if kept.LFU {
			t.Access().SetFrequency(o.Rec, uint8(use))
		} else {
			t.Access().SetIdle(o.Rec, int64(idle))
		}
		l.stats.Loaded++
	}
	return nil
}
