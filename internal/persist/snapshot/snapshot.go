// Package snapshot writes a cut of the keyspace as an RDB file, and loads such a file
// back into the keyspace.
//
// One mechanism serves SAVE, BGSAVE, AOF rewrites, full syncs and
// slot migrations. The caller starts a cut with an Encoder's two Savers, and walks
// it into an rdb.Writer. storage/keyspace/snapshot.go explains how a cut shows one instant.
package snapshot

import (
	"io"
	"sync"

	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Options say what a file looks like.
type Options struct {
	Header   rdb.Header
	Compress bool // rdbcompression
	Checksum bool // rdbchecksum
	// Access tells what a record's access bits mean at the cut.
	Access eviction.Clock
	// Keyspace is what is saved.
	Keyspace *keyspace.Keyspace
	// Functions are the sources of the libraries that are saved with it.
	Functions [][]byte
	// Definitions precede the keys. They are encoded already.
	Definitions []byte
}

// Encoder is a Saver that appends records as an RDB file holds them. With a
// Packer it belongs to one goroutine, without one it is safe for several.
type Encoder struct {
	pack     *rdb.Compressor
	spare    []byte // for Finish
	access   eviction.Clock
	keyspace *keyspace.Keyspace
}

// NewEncoders returns one encoder for a cut's walker and one for the writers. The
// second doesn't compress, because a client is waiting.
func NewEncoders(o Options) (walker, writers *Encoder) {
	walker = &Encoder{access: o.Access, keyspace: o.Keyspace}
	w := *walker
	writers = &w
	if o.Compress {
		walker.pack = new(rdb.Compressor)
		walker.pack.Later(true)
	}
	return walker, writers
}

// Select implements keyspace.Saver.
func (e *Encoder) Select(dst []byte, slot int) []byte {
	return rdb.AppendSelectDB(dst, e.keyspace.Number(slot))
}

// Record implements keyspace.Saver.
func (e *Encoder) Record(dst []byte, o value.Object) []byte {
	dst, _ = e.key(dst, o)
	return o.Class().AppendRDB(dst, o, e.pack)
}

// Contiguous implements keyspace.Saver.
func (e *Encoder) Contiguous() bool { return true }

// Ends implements keyspace.Saver: nothing follows the elements or parts.
func (e *Encoder) Ends(o value.Object, n int) (head, tail []byte, typ byte) {
	head, typ = e.key(nil, o)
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

// Parts implements keyspace.Saver. Nobody waits meanwhile.
func (e *Encoder) Parts(dst []byte, s value.Saving, _ []byte) []byte {
	if e.pack != nil {
		e.pack.Later(false)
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

// maxSpare is the largest slice, in bytes, that is kept for the next Finish.
const maxSpare = 1 << 20

// Finish implements keyspace.Saver: it compresses the strings.
func (e *Encoder) Finish(p []byte) []byte {
	if e.pack == nil {
		return p
	}
	out := e.pack.Pack(e.spare[:0], p)
	if cap(out) <= maxSpare {
		e.spare = out
	}
	return out
}

// key appends all of a record that comes before its value.
func (e *Encoder) key(dst []byte, o value.Object) (_ []byte, typ byte) {
	m := rdb.NoMeta
	if o.Rec.HasExpiry() {
		m.ExpireMs = int64(o.Rec.Expiry())
	}
	if p := e.access.Policy(); p.ByAge() || p.Adaptive() {
		m.LRUIdle = int64(e.access.Idle(o.Rec))
	}
	if e.access.Policy().LFU() {
		m.LFUFreq = int(e.access.Frequency(o.Rec))
	}
	typ = o.Class().RDBType(o)
	return rdb.AppendKey(dst, m, typ, o.Rec.Key(), e.pack), typ
}

// WriteFunctions writes a whole file that has o.Functions and no keys.
func WriteFunctions(w io.Writer, o Options) error {
	out, _ := rdb.NewWriter(w, o.Header, o.Checksum) // Finish repeats any error
	for _, code := range o.Functions {
		_ = out.WriteChunk(rdb.AppendFunction(nil, code, nil))
	}
	return out.Finish()
}

// bufferSize is how much is gathered before it is written, in bytes. Some kernels let
// nobody else have the core before a write has ended.
const bufferSize = 64 << 10

// Write walks the cut into w as a whole file. It ends the cut in any case.
// delay, unless nil, is called with a number of keys when these have been saved
// (rdb-key-save-delay). Data that o.Header.Version cannot hold is an *rdb.UnsupportedError.
func Write(c *keyspace.Snapshot, w io.Writer, o Options, delay func(keys int64)) (size int64, err error) {
	if o.Header.Version != rdb.Version {
		return writeOlder(c, w, o, delay)
	}
	out, err := rdb.NewWriter(w, o.Header, o.Checksum)
	if err != nil {
		c.Abort()
	}
	buf := make([]byte, 0, bufferSize)
	for _, code := range o.Functions {
		buf = rdb.AppendFunction(buf, code, nil)
	}
	if len(o.Definitions) > 0 { // they can be too large to copy; out keeps an error for its next call
		_ = out.WriteChunk(buf)
		_ = out.WriteChunk(o.Definitions)
		buf = buf[:0]
	}
	for db := range c.Databases() {
		if n, expires := c.Len(db); n > 0 {
			buf = rdb.AppendResizeDB(rdb.AppendSelectDB(buf, o.Keyspace.Number(db)), uint64(n), uint64(expires))
		}
	}
	saved := int64(0)
	werr := c.Walk(func(p []byte) error {
		for len(p) > bufferSize { // a large element is not to be copied as a whole once more
			buf, p = append(buf, p[:bufferSize]...), p[bufferSize:]
			if err := out.WriteChunk(buf); err != nil {
				return err
			}
			buf = buf[:0]
		}
		buf = append(buf, p...)
		if delay != nil {
			now := c.Saved()
			delay(now - saved)
			saved = now
		}
		if len(buf) < bufferSize {
			return nil
		}
		defer func() { buf = buf[:0] }()
		return out.WriteChunk(buf)
	})
	switch {
	case err != nil:
		return 0, err
	case werr != nil:
		return out.Size(), werr
	}
	if err := out.WriteChunk(buf); err != nil {
		return out.Size(), err
	}
	return out.Size(), out.Finish()
}

// writeOlder is Write for any other version: a second goroutine converts the usual bytes
// while they are made.
func writeOlder(c *keyspace.Snapshot, w io.Writer, o Options, delay func(keys int64)) (size int64, err error) {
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
		size = out.Size()
		from.CloseWithError(err) // which ends the walk
	})
	usual := o
	usual.Header.Version, usual.Header.Imports, usual.Checksum = rdb.Version, nil, false
	_, walkErr := Write(c, to, usual, delay)
	to.CloseWithError(walkErr)
	converter.Wait()
	return size, err
}
