package migratecmd

import (
	"crypto/sha256"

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
	expiry  int64             // in Unix milliseconds, or keyspace.NoExpiry
	payload []byte            // a view into payloads, valid until the round ends
	digest  [sha256.Size]byte // of the payload; set when the round ends, if the key is to be deleted
	stored  bool              // the target has it
}

// payloads is the memory of one round. The zero value is ready, and its owner must call free.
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

// free ends all views, and leaves the zero value.
func (p *payloads) free() {
	p.arena.Close(p.buf)
	*p = payloads{}
}

// freeNow is free, but does not leave it to the background to return the pages. They must be gone before the values
// are serialized again.
func (p *payloads) freeNow() {
	if len(p.buf) >= bigbuf.Min {
		bigbuf.Discard(p.buf)
	}
	p.free()
}
