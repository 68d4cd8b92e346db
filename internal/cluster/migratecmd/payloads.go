package migratecmd

import (
	"crypto/sha256"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/bigbuf"
)

// A value is sent while its partition is unlocked, so MIGRATE needs a copy of it: the payload. It needs no second one.
// The payloads of a round lie in one arena, go from there to the socket, and are freed when the round ends. Only their
// digests remain, to tell whether the values have changed meanwhile.

// dumped is a key as it was when it was last serialized.
type dumped struct {
	key     []byte
	expiry  clock.UnixMilli   // or keyspace.NoExpiry
	payload []byte            // a view into payloads, valid until the round ends
	digest  [sha256.Size]byte // hash of payload; set after the round if the key is to be deleted
	stored  bool              // the target has stored the value
}

// payloads holds the serialized values of one round of MIGRATE. The zero value is ready to use. The owner must call
// free.
type payloads struct {
	arena bigbuf.Arena
	buf   []byte
}

// add serializes the value of k as DUMP does, if it exists. It leaves v.key to the caller.
func (p *payloads) add(c *command.Ctx, k keyspace.Key) (v dumped, ok bool) {
	o, ok := c.Tx.LookupNoTouch(k)
	if !ok {
		return v, false
	}
	v.expiry = keyspace.NoExpiry
	if o.Rec.HasExpiry() {
		v.expiry = o.Rec.Expiry()
	}

	if p.buf == nil {
		p.buf = p.arena.Reset(nil)
	}
	compressor := rdb.TakeCompressor(!c.Settings.Dump.Plain)
	defer compressor.Release()
	class, start := o.Class(), len(p.buf)
	p.buf = class.AppendRDB(append(p.buf, class.RDBType(o)), o, compressor)
	p.buf = rdb.AppendDumpFooter(p.buf, start)
	v.payload = p.buf[start:]
	return v, true
}

// free releases the memory and resets p. All payload slices become invalid.
func (p *payloads) free() {
	p.arena.Close(p.buf)
	*p = payloads{}
}

// freeNow is like free, but returns the pages to the OS synchronously. They must be gone before the values are
// serialized again.
func (p *payloads) freeNow() {
	if len(p.buf) >= bigbuf.Min {
		bigbuf.Discard(p.buf)
	}
	p.free()
}
