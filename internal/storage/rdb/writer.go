package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/base/crc64"
)

// Header is what a file says about itself, in the order in which it is written.
type Header struct {
	Version   int    // one that is Writable
	ValkeyVer string // version of the server
	CTime     int64  // seconds since the Unix epoch
	UsedMem   int64  // bytes in use when the file was begun
	Repl      *ReplPosition
	AOFBase   bool // the file is the base of an append-only file
	// KeptVersion, unless 0, is the version in which the data should be saved whenever it fits. Only the versions of
	// Valkey 9 record it, since those stand in for an older one.
	KeptVersion int
	// AOFID, unless empty, names the append-only file that recorded the same data, or says that none did.
	AOFID string
	// DropsEmptyJSON says that the commands which follow the file may come from a server that
	// deletes a JSON key when its root is emptied.
	DropsEmptyJSON bool
	// Imports lists the slot imports in progress. They are omitted in the versions of Redis, which cannot hold them.
	Imports []SlotImport
	// Scripts holds the scripts from SCRIPT LOAD. Only the snapshots of a quorum group have any.
	Scripts []string
	// ShardRecord, unless nil, says which slots a quorum group owned in its cluster. The keys of other slots may be
	// incomplete.
	ShardRecord []byte
	Lineage     Lineage // may be empty
}

// AuxShardRecord is the AUX record of Header.ShardRecord. Only Sigrun knows it.
const AuxShardRecord = "sigrun-shard-record"

// AuxScript is the AUX record of each of Header.Scripts. Redis wrote these before 7.0, and later servers skip them.
const AuxScript = "lua"

// auxKeptVersion is the AUX record of Header.KeptVersion. Only Sigrun knows it.
const auxKeptVersion = "sigrun-kept-version"

// AuxAOFID is the AUX record of Header.AOFID. Only Sigrun knows it.
const AuxAOFID = "sigrun-aof-id"

// AuxDropsEmptyJSON is the AUX record of Header.DropsEmptyJSON. It follows the server's version,
// and only Sigrun knows it.
const AuxDropsEmptyJSON = "sigrun-drops-empty-json"

// ReplPosition is a file's position in the replication stream.
type ReplPosition struct {
	DB     int    // the database that the stream has selected
	ID     string // 40 hexadecimal digits
	Offset int64
}

func appendVersion(dst []byte, version int) []byte {
	if version >= Version {
		return fmt.Appendf(dst, "%s%03d", magicValkey, version)
	}
	return fmt.Appendf(dst, "%s%03d", magicRedis, version)
}

// AppendHeader appends the first bytes of a file.
func AppendHeader(dst []byte, h Header) []byte {
	h.Version = Number(h.Version)
	dst = appendVersion(dst, h.Version)
	dst = AppendAux(dst, "valkey-ver", h.ValkeyVer)
	dst = AppendAuxInt(dst, "redis-bits", 64)
	dst = AppendAuxInt(dst, "ctime", h.CTime)
	dst = AppendAuxInt(dst, "used-mem", h.UsedMem)
	if h.Repl != nil {
		dst = AppendAuxInt(dst, "repl-stream-db", int64(h.Repl.DB))
		dst = AppendAux(dst, "repl-id", h.Repl.ID)
		dst = AppendAuxInt(dst, "repl-offset", h.Repl.Offset)
	}
	if h.Lineage != "" {
		dst = AppendAux(dst, AuxLineage, string(h.Lineage))
	}
	if h.AOFID != "" {
		dst = AppendAux(dst, AuxAOFID, h.AOFID)
	}
	if h.Version >= Version && h.KeptVersion != 0 && h.KeptVersion != h.Version {
		dst = AppendAuxInt(dst, auxKeptVersion, int64(h.KeptVersion))
	}
	if h.DropsEmptyJSON {
		dst = AppendAuxInt(dst, AuxDropsEmptyJSON, 1)
	}
	base := int64(0)
	if h.AOFBase {
		base = 1
	}
	dst = AppendAuxInt(dst, "aof-base", base)
	if h.ShardRecord != nil {
		dst = AppendAux(dst, AuxShardRecord, string(h.ShardRecord))
	}
	for _, body := range h.Scripts {
		dst = AppendAux(dst, AuxScript, body)
	}
	for i := 0; h.Version >= Version && i < len(h.Imports); i++ {
		dst = appendSlotImport(dst, h.Imports[i])
	}
	return dst
}

func appendSlotImport(dst []byte, im SlotImport) []byte {
	dst = AppendString(append(dst, OpSlotImport), []byte(im.Name), nil)
	dst = AppendLen(dst, uint64(len(im.Ranges)))
	for _, r := range im.Ranges {
		dst = AppendLen(AppendLen(dst, uint64(r.First)), uint64(r.Last))
	}
	return dst
}

// Writer frames chunks of records into a file. It neither buffers nor closes
// what it writes to. After an error it writes nothing more and repeats the
// error. Not safe for concurrent use: the chunks' order is its caller's.
type Writer struct {
	w       io.Writer
	crc     uint64
	summing bool
	n       int64
	err     error
}

// NewWriter returns a Writer to w after writing the header. With checksum false
// the file ends with eight zero bytes, which loaders take for "not checked".
func NewWriter(w io.Writer, h Header, checksum bool) (*Writer, error) {
	out := &Writer{w: w, summing: checksum}
	return out, out.WriteChunk(AppendHeader(nil, h))
}

// WriteChunk writes whole records, as the Append functions build them. It keeps
// nothing of p.
func (w *Writer) WriteChunk(p []byte) error {
	if w.err != nil {
		return w.err
	}
	if w.summing {
		w.crc = crc64.Update(w.crc, p)
	}
	n, err := w.w.Write(p)
	w.n += int64(n)
	if err == nil && n < len(p) {
		err = io.ErrShortWrite
	}
	if err != nil {
		w.err = fmt.Errorf("write RDB at offset %d: %w", w.n, err)
	}
	return w.err
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	before := w.n
	err := w.WriteChunk(p)
	return int(w.n - before), err
}

// errFinished is what a Writer answers after Finish.
var errFinished = errors.New("RDB file is finished")

// Finish writes the end of the file.
func (w *Writer) Finish() error {
	if err := w.WriteChunk([]byte{OpEOF}); err != nil {
		return err
	}
	crc := w.crc
	w.summing = false
	if err := w.WriteChunk(binary.LittleEndian.AppendUint64(nil, crc)); err != nil {
		return err
	}
	w.err = errFinished
	return nil
}
