package bloomcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom"
	"sigrun/internal/module/bloom/sketch"
	"sigrun/internal/storage/keyspace"
)

// SCANDUMP and LOADCHUNK move a filter in chunks. The header has the cursor 1. The cursor of
// any other chunk is 1 plus the position of its end in the concatenation of all arrays.

const (
	headerCursor = 1
	maxChunk     = 16 << 20 // bytes
)

const (
	errBadData     = command.ReplyError("ERR received bad data")
	errBadPosition = command.ReplyError("Invalid position")
	errNoChunks    = command.ReplyError("ERR filters of the type bloomfltr have no chunks; use DUMP and RESTORE")
)

// chunkAfter returns the next chunk and its cursor, or nil and 0 at the end.
func chunkAfter(s sketch.Sketch, cursor int64) (next int64, chunk []byte) {
	array, offset, ok := s.Locate(cursor - headerCursor)
	if !ok {
		return 0, nil
	}
	chunk = s.Array(array)[offset:]
	chunk = chunk[:min(len(chunk), maxChunk)]
	return cursor + int64(len(chunk)), chunk
}

// loadChunk writes the command's chunk into the filter that is open in m. The cursor marks the end of the chunk, so its
// length leads back to its start. A chunk must lie within one array.
func loadChunk(c *command.Ctx, m *keyspace.Mutable, cursor int64) error {
	s, chunk := bloom.Of(m.Object), c.Arg(3)
	array, offset, ok := s.Locate(cursor - headerCursor - int64(len(chunk)))
	switch {
	case cursor < max(headerCursor, int64(len(chunk))):
		return errBadData
	case !ok:
		return command.ReplyError("ERR invalid offset - no link found")
	case offset+len(chunk) > len(s.Array(array)):
		return command.ReplyError("ERR invalid chunk - Too big for current filter")
	}
	s.Write(array, offset, chunk)
	m.Changed(1)
	return replyOK(c)
}

// bloomScanDump answers BF.SCANDUMP key cursor with the next cursor and a chunk. A client begins with the cursor 0,
// which gives the header, and has all chunks when it gets 0 back.
func bloomScanDump(c *command.Ctx) error {
	b, err := blooms.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	cursor, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ReplyError("Second argument must be numeric")
	}
	if b.Config().Valkey {
		return errNoChunks
	}

	next, chunk := chunkAfter(b.Sketch, cursor)
	if cursor == 0 {
		next, chunk = headerCursor, bloom.BloomHeader(b)
	}
	c.W.Array(2)
	c.W.Int(next)
	c.W.Bulk(chunk)
	return nil
}

// bloomLoadChunk answers BF.LOADCHUNK key cursor chunk. The header creates the filter, and the other chunks fill it.
func (in *instance) bloomLoadChunk(c *command.Ctx) error {
	cursor, ok := num.ParseInt(c.Arg(2))
	if !ok {
		return command.ReplyError("ERR Second argument must be numeric")
	}
	var m keyspace.Mutable
	switch b, err := blooms.mutate(c, &m, nil); {
	case err != nil:
		return err
	case b.Exists() && b.Config().Valkey:
		return errNoChunks
	case b.Exists():
		return loadChunk(c, &m, cursor)
	case cursor != headerCursor:
		return errNotFound
	}

	s, err := bloom.BloomFromHeader(heap(c), c.Arg(3), new(in.quota(c)))
	if err != nil {
		return limitErrorOr(err, errBadData)
	}
	store(c, s)
	return replyOK(c)
}

// bloomLoad answers BF.LOAD key dump. It creates a whole filter from a dump in Valkey's format.
func bloomLoad(c *command.Ctx) error {
	const failed = command.ReplyError("ERR bloom object decoding failed")
	if err := blooms.checkAbsent(c, command.ErrBusyKey); err != nil {
		return err
	}
	if dump := c.Arg(2); len(dump) > 0 && dump[0] != bloom.ValkeyVersion {
		return failed + ". Unsupported version"
	}
	s, ok := bloom.ParseValkeyBloom(heap(c), c.Arg(2))
	if !ok {
		return failed
	}
	store(c, s)
	bloomEvent(c, sketch.Bloom{Sketch: s}, "bloom.reserve")
	return replyOK(c)
}

// cuckooScanDump answers CF.SCANDUMP key cursor like bloomScanDump. But a filter without items has no chunks, not even
// a header.
func cuckooScanDump(c *command.Ctx) error {
	cursor, ok := num.ParseInt(c.Arg(2))
	if !ok || cursor < 0 {
		return errBadPosition
	}
	filter, err := cuckoos.read(c, 0, errNotFound)
	if err != nil {
		return err
	}
	next, chunk := chunkAfter(filter.Sketch, cursor)
	if cursor == 0 {
		next, chunk = headerCursor, bloom.CuckooHeader(filter)
	}
	c.W.Array(2)
	if next == 0 || filter.State().Items == 0 {
		c.W.Int(0)
		c.W.Null()
		return nil
	}
	c.W.Int(next)
	c.W.Bulk(chunk)
	return nil
}

// cuckooLoadChunk answers CF.LOADCHUNK key cursor chunk like bloomLoadChunk, but with other errors.
func (in *instance) cuckooLoadChunk(c *command.Ctx) error {
	cursor, ok := num.ParseInt(c.Arg(2))
	if !ok || cursor == 0 {
		return errBadPosition
	}
	if cursor == headerCursor {
		return in.cuckooLoadHeader(c)
	}

	const failed = command.ReplyError("Couldn't load chunk!")
	var m keyspace.Mutable
	if _, err := cuckoos.mutate(c, &m, errNotFound); err != nil {
		return err
	}
	if len(c.Arg(3)) == 0 {
		return failed
	}
	if err := loadChunk(c, &m, cursor); err != nil {
		return failed
	}
	return nil
}

func (in *instance) cuckooLoadHeader(c *command.Ctx) error {
	if err := cuckoos.checkAbsent(c, errExists); err != nil {
		return err
	}
	if len(c.Arg(3)) != bloom.CuckooHeaderSize {
		return command.ReplyError("Invalid header")
	}
	s, err := bloom.CuckooFromHeader(heap(c), c.Arg(3), new(in.quota(c)))
	if err != nil {
		return limitErrorOr(err, "Couldn't create filter!")
	}
	store(c, s)
	return replyOK(c)
}
