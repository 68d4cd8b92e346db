package snapshot

import (
	"io"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
)

// Commands is a keyspace.Saver that encodes keys as the commands that recreate them, for an append-only file without an
// RDB base. It is safe for concurrent use.
type Commands struct{}

// Select implements keyspace.Saver.
func (Commands) Select(dst []byte, db int) []byte { return feed.AppendSelect(dst, db) }

// Record implements keyspace.Saver.
func (Commands) Record(dst []byte, _ int, o value.Object) []byte {
	key := o.Rec.Key()
	return appendExpiry(o.Class().AppendCommands(dst, key, o), o)
}

func appendExpiry(dst []byte, o value.Object) []byte {
	if !o.Rec.HasExpiry() {
		return dst
	}
	var text [num.MaxIntLen]byte
	return resp.AppendCommand(dst, pexpireat, o.Rec.Key(), num.AppendInt(text[:0], int64(o.Rec.Expiry())))
}

// Contiguous implements keyspace.Saver: each command is self-contained.
func (Commands) Contiguous() bool { return false }

// Ends implements keyspace.Saver.
func (Commands) Ends(_ int, o value.Object, _ int) (head, tail []byte, typ byte) {
	return nil, appendExpiry(nil, o), 0
}

// Elements implements keyspace.Saver.
func (Commands) Elements(dst, key []byte, e *value.Elements, h *offheap.Heap, refs []offheap.Ref, _ byte) []byte {
	return e.AppendCommands(dst, key, h, refs)
}

// Parts implements keyspace.Saver.
func (Commands) Parts(dst []byte, s value.Saving, key []byte, _ func([]byte)) []byte {
	return s.AppendCommands(dst, key)
}

// Text implements keyspace.Saver.
func (Commands) Text(key, s []byte) func() ([]byte, bool) {
	var w resp.Writer
	w.Array(3)
	w.BulkString("SET")
	w.Bulk(key)
	w.BulkHeader(len(s))
	return func() (p []byte, more bool) {
		n := min(len(s), bufferSize)
		w.RawBytes(s[:n])
		s = s[n:]
		if len(s) == 0 {
			w.BulkEnd()
		}
		p, w.Buf = w.Buf, w.Buf[:0]
		return p, len(s) > 0
	}
}

// Finish implements keyspace.Saver.
func (Commands) Finish(p []byte, put func([]byte)) { put(p) }

// Take implements keyspace.Saver.
func (Commands) Take(s value.Saving, key []byte, h *offheap.Heap, n int) (done bool) {
	return s.TakeCommands(key, h, n)
}

var (
	pexpireat    = []byte("PEXPIREAT")
	functionLoad = [][]byte{[]byte("FUNCTION"), []byte("LOAD")}
)

// WriteCommands writes head, FUNCTION LOAD commands for the libraries, and then the snapshot c to w. c must have been
// started with Commands, and is released even on failure. delay is called with the number of keys saved since its last
// call (rdb-key-save-delay).
func WriteCommands(c *keyspace.Snapshot, w io.Writer, head, libraries [][]byte, delay func(keys int64)) error {
	buffered := newBuffer(w) // the walk reports its errors
	for _, p := range head {
		_ = buffered.write(p)
	}
	for _, code := range libraries {
		_ = buffered.write(resp.AppendCommand(nil, append(functionLoad[:2:2], code)...))
	}
	return buffered.walk(c, delay)
}
