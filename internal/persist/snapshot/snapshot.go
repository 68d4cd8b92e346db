// Package snapshot writes a snapshot of the keyspace as an RDB file, and loads such a file back into the keyspace.
//
// One mechanism serves SAVE, BGSAVE, AOF rewrites, full syncs and slot migrations. The caller starts a
// keyspace.Snapshot with the two encoders from NewEncoders, and passes it to Write. storage/keyspace/snapshot.go
// explains how a snapshot provides a point-in-time view.
package snapshot

import (
	"cmp"
	"io"
	"sync"

	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Options describe the format and content of an RDB file.
type Options struct {
	Header   rdb.Header
	Compress bool // rdbcompression
	Checksum bool // rdbchecksum
	// Access interprets the LRU or LFU bits of records as of the start of the snapshot.
	Access keyspace.Clocks
	// Keyspace is what is saved.
	Keyspace *keyspace.Keyspace
	// Functions are the sources of the function libraries to save.
	Functions [][]byte
	// Definitions is module state, such as index definitions. It is already encoded, and is written before the keys.
	Definitions []byte
}

// Encoder is a keyspace.Saver that encodes records in RDB format. It is safe for concurrent use only if it does not
// compress.
type Encoder struct {
	pack   *rdb.Compressor
	spare  []byte // output buffer that Finish reuses
	access keyspace.Clocks
}

// NewEncoders returns one encoder for the goroutine that walks a snapshot, and one for write commands that must save a
// key before changing it. The second doesn't compress, because a client is waiting.
func NewEncoders(o Options) (walker, writers *Encoder) {
	walker = &Encoder{access: o.Access}
	w := *walker
	writers = &w
	if o.Compress {
		walker.pack = new(rdb.Compressor)
		walker.pack.Later(true)
	}
	return walker, writers
}

// Select implements keyspace.Saver.
func (e *Encoder) Select(dst []byte, db int) []byte { return rdb.AppendSelectDB(dst, db) }

// Record implements keyspace.Saver.
func (e *Encoder) Record(dst []byte, db int, o value.Object) []byte {
	dst, _ = e.key(dst, db, o)
	return o.Class().AppendRDB(dst, o, e.pack)
}

// Contiguous implements keyspace.Saver.
func (e *Encoder) Contiguous() bool { return true }

// Ends implements keyspace.Saver: nothing follows the elements or parts.
func (e *Encoder) Ends(db int, o value.Object, n int) (head, tail []byte, typ byte) {
	head, typ = e.key(nil, db, o)
	if n >= 0 {
		head = rdb.AppendLen(head, uint64(n))
	}
	return head, nil, typ
}

// Elements implements keyspace.Saver.
func (e *Encoder) Elements(dst, _ []byte, el *value.Elements, h *offheap.Heap, refs []offheap.Ref, typ byte) []byte {
	for _, r := range refs {
		dst = el.AppendRDB(dst, h, r, typ, e.pack)
	}
	return dst
}

// Parts implements keyspace.Saver. It runs without locks, so it compresses at once instead of leaving that to Finish.
func (e *Encoder) Parts(dst []byte, s value.Saving, _ []byte, put func([]byte)) []byte {
	if e.pack != nil {
		e.pack.Later(false)
		e.pack.Stream(put)
		defer e.pack.Later(true)
	}
	return s.AppendRDB(dst, e.pack)
}

// Text implements keyspace.Saver.
func (e *Encoder) Text(_, s []byte) func() ([]byte, bool) { return rdb.NewLongString(s, e.pack).Next }

// Take implements keyspace.Saver.
func (e *Encoder) Take(s value.Saving, _ []byte, h *offheap.Heap, n int) (done bool) {
	return s.TakeRDB(h, n)
}

// Finish implements keyspace.Saver: it compresses the strings.
func (e *Encoder) Finish(p []byte, put func([]byte)) {
	if e.pack != nil {
		e.pack.Stream(put)
		e.spare = e.pack.Pack(e.spare[:0], p)
		p = e.spare
	}
	put(p)
}

// key appends the part of an RDB entry that precedes the value: metadata, type and key.
func (e *Encoder) key(dst []byte, db int, o value.Object) (_ []byte, typ byte) {
	m, access := rdb.NoMeta, e.access.Of(db)
	if o.Rec.HasExpiry() {
		m.ExpireMs = int64(o.Rec.Expiry())
	}
	if p := access.Policy(); p.ByAge() || p.Adaptive() {
		m.LRUIdle = int64(access.Idle(o.Rec))
	}
	if access.Policy().Adaptive() {
		m = withAge(m, keyspace.SavedAge(o))
	}
	if access.Policy().LFU() {
		m.LFUFreq = int(access.Frequency(o.Rec))
	}
	typ = o.Class().RDBType(o)
	return rdb.AppendKey(dst, m, typ, o.Rec.Key(), e.pack), typ
}

// WriteFunctions writes a whole file that has o.Functions and no keys.
func WriteFunctions(w io.Writer, o Options) error {
	out, _ := rdb.NewWriter(w, o.Header, o.Checksum) // errors are sticky, so Finish returns them
	for _, code := range o.Functions {
		_ = out.WriteChunk(rdb.AppendFunction(nil, code, nil))
	}
	return out.Finish()
}

// Write writes the snapshot c to w as a complete RDB file, and releases c even on failure. delay, unless nil, is called
// with the number of keys saved since its last call (rdb-key-save-delay). Data that o.Header.Version cannot hold causes
// an *rdb.UnsupportedError.
func Write(c *keyspace.Snapshot, w io.Writer, o Options, delay func(keys int64)) error {
	if o.Header.Version != rdb.Version {
		return writeOlder(c, w, o, delay)
	}
	out, err := rdb.NewWriter(w, o.Header, o.Checksum)
	if err != nil {
		c.Abort()
	}
	// Errors of buffered are sticky, so the walk or the last call reports them.
	buffered := newBuffer(out)
	for _, code := range o.Functions {
		_ = buffered.write(rdb.AppendFunction(nil, code, nil))
	}
	_ = buffered.write(o.Definitions)
	for db := range c.Databases() {
		if n, expires := c.Len(db); n > 0 {
			_ = buffered.write(rdb.AppendResizeDB(rdb.AppendSelectDB(nil, db), uint64(n), uint64(expires)))
		}
	}
	if err := cmp.Or(err, buffered.walk(c, delay)); err != nil {
		return err
	}
	return out.Finish()
}

// writeOlder writes the snapshot in an RDB version other than rdb.Version. It pipes the native format through a second
// goroutine, which converts it.
func writeOlder(c *keyspace.Snapshot, w io.Writer, o Options, delay func(keys int64)) (err error) {
	var pack *rdb.Compressor
	if o.Compress {
		pack = new(rdb.Compressor)
	}
	from, to := io.Pipe()
	var converter sync.WaitGroup
	converter.Go(func() {
		var out *rdb.Writer
		if out, err = rdb.NewWriter(w, o.Header, o.Checksum); err == nil {
			err = rdb.Downgrade(out, from, o.Header.Version, pack)
		}
		from.CloseWithError(err) // makes the Write below stop
	})
	usual := o
	usual.Header.Version, usual.Header.Imports, usual.Checksum = rdb.Version, nil, false
	walkErr := Write(c, to, usual, delay)
	to.CloseWithError(walkErr)
	converter.Wait()
	return err
}
