package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/crc64"
)

const dumpFooterLen = 2 + checksumLen

// DumpError is what RESTORE replies, after "ERR ", to a payload that it can't
// take.
type DumpError string

// The errors of ParseDump.
const (
	ErrDumpFooter DumpError = "DUMP payload version or checksum are wrong"
	ErrDumpFormat DumpError = "Bad data format"
)

// Error is the reply without "ERR ".
func (e DumpError) Error() string { return string(e) }

// ForeignTypeError is the reply to a payload of Redis 7.4 or later whose type
// byte means something else there.
type ForeignTypeError byte

// Error is the reply without "ERR ".
func (e ForeignTypeError) Error() string {
	return fmt.Sprintf("Unsupported foreign data type: %d", byte(e))
}

// AppendDump appends what DUMP replies: the type byte, the value's body, the
// version as 2 bytes and the CRC-64 of all that, both little endian.
func AppendDump(dst []byte, typ byte, body []byte) []byte {
	start := len(dst)
	return AppendDumpFooter(append(append(dst, typ), body...), start)
}

// AppendDumpFooter ends a payload whose type byte and body are in dst[start:].
func AppendDumpFooter(dst []byte, start int) []byte { return AppendDumpFooterFor(dst, start, Version) }

// AppendDumpFooterFor appends the given RDB version and the checksum to the DUMP payload in dst[start:].
func AppendDumpFooterFor(dst []byte, start, version int) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(version))
	return binary.LittleEndian.AppendUint64(dst, crc64.Checksum(dst[start:]))
}

// AppendPayload reads a value of the type typ from a file, and appends a DUMP payload with the same bytes and the
// file's version. A compact hash, which may refer to other parts of the file, becomes an ordinary one. It returns the
// errors of Skip.
func AppendPayload(dst []byte, r *Reader, typ byte) ([]byte, error) {
	if IsCompactHash(typ) {
		payload, err := AppendCompactHash(append(dst, TypeHash), r, typ)
		return AppendDumpFooterFor(payload, len(dst), r.state().version), err
	}
	code := typ
	if typ >= firstRedisType {
		code = typ - firstRedisType + FirstOwnType
	}
	r.recording, r.recorded = append(dst, code), r.pos
	err := Skip(r, typ)
	r.record()
	payload := r.recording
	r.recording = nil
	return AppendDumpFooterFor(payload, len(dst), r.state().version), err
}

// PayloadVersion returns the RDB version that a DUMP payload names, or 0 if the payload is too short.
func PayloadVersion(payload string) int {
	if len(payload) < dumpFooterLen {
		return 0
	}
	return int(binary.LittleEndian.Uint16([]byte(payload[len(payload)-dumpFooterLen:])))
}

// DumpOptions control what ParseDump accepts.
type DumpOptions struct {
	Relaxed      bool // rdb-version-check relaxed: any version
	SkipChecksum bool // as DEBUG SET-SKIP-CHECKSUM-VALIDATION asks
	// OptionalChecksum treats a checksum of 0 as absent. Redis writes that for the keys of CLUSTER MIGRATION, and the
	// importing node passes them on to its AOF and its replicas.
	OptionalChecksum bool
}

// ParseDump splits a DUMP payload into its type byte and its body, which aliases p. The errors are ErrDumpFooter,
// ErrDumpFormat and ForeignTypeError. A body that later turns out to be damaged is an ErrDumpFormat too. Bytes after a
// complete value are ignored.
func ParseDump(p []byte, o DumpOptions) (typ byte, body []byte, err error) {
	whole, version, err := parseDumpFooter(p, o)
	if err != nil {
		return 0, nil, err
	}
	value, ok := withoutKeyMeta(whole, version)
	if !ok || len(value) == 0 {
		return 0, nil, ErrDumpFormat
	}
	// Migration tools extract values from files and label them with a version that the target accepts. The type bytes
	// that only Redis has are unambiguous in every version that Valkey 9.1 knows, so accept them.
	if version <= Version && !foreign(version) && value[0] > TypePathHash {
		if typ, ok := TypeOf(value[0], lastRedis); ok {
			return typ, value[1:], nil
		}
	}
	typ, ok = TypeOf(value[0], version)
	switch {
	case !ok && foreign(version) && value[0] >= FirstOwnType:
		return 0, nil, ForeignTypeError(value[0])
	case !ok:
		return 0, nil, ErrDumpFormat
	}
	return typ, value[1:], nil
}

// ParseDumpFooter checks the footer of a payload and returns what is before it, a
// view into p. The error is ErrDumpFooter.
func ParseDumpFooter(p []byte, o DumpOptions) ([]byte, error) {
	whole, _, err := parseDumpFooter(p, o)
	return whole, err
}

func parseDumpFooter(p []byte, o DumpOptions) (whole []byte, version int, err error) {
	end := len(p) - dumpFooterLen
	if end < 0 {
		return nil, 0, ErrDumpFooter
	}
	version = int(binary.LittleEndian.Uint16(p[end:]))
	if version < 1 || unknown(version) && !o.Relaxed {
		return nil, 0, ErrDumpFooter
	}
	sum := binary.LittleEndian.Uint64(p[end+2:])
	unchecked := o.SkipChecksum || o.OptionalChecksum && sum == 0
	if !unchecked && crc64.Checksum(p[:end+2]) != sum {
		return nil, 0, ErrDumpFooter
	}
	return p[:end], version, nil
}

// withoutKeyMeta strips the modules' key metadata from the front of p, if there is any and it is marked as optional. ok
// is false if the metadata is damaged.
func withoutKeyMeta(p []byte, version int) (rest []byte, ok bool) {
	if len(p) == 0 || p[0] != OpKeyMeta || !foreign(version) || version < firstKeyMeta {
		return p, true
	}
	r := NewBytesReader(p[1:])
	_, err := r.SkipKeyMeta(false)
	if e, ok := errors.AsType[*Error](err); ok && e.Kind == Refused {
		return p, true
	}
	return p[1+int(r.Offset()):], err == nil
}

// foreign reports whether version is one of Redis 7.4 or later.
func foreign(version int) bool { return version >= firstForeign && version <= lastForeign }

// PlainSize returns how many bytes the body of a payload would have if none of its strings were compressed.
func PlainSize(typ byte, body []byte) (int64, error) {
	r := NewBytesReader(body)
	r.skimming = true
	err := Skip(r, typ)
	return r.Offset() + r.saved, err
}

// WithoutEntries returns the payload of a stream as if its entries had yet to be added: all that XADD and XSETID cannot
// bring about, such as the pending entries of its groups. ok is false for any other payload.
func WithoutEntries(payload []byte) (_ []byte, ok bool) {
	typ, body, err := ParseDump(payload, DumpOptions{Relaxed: true})
	if err != nil || !strings.HasPrefix(TypeName(typ), "stream") {
		return nil, false
	}
	numbers := 7 // the length, and the IDs of the last, the first and the highest deleted entry
	if typ == TypeStream {
		numbers = 3
	}
	r := NewBytesReader(body)
	r.skimming = true
	if r.counted(skipString, skipString) != nil || r.SkipLens(uint64(numbers)) != nil {
		return nil, false
	}
	zeros := make([]byte, 1+numbers) // with the number of nodes
	footer := len(payload) - dumpFooterLen
	code := payload[footer-len(body)-1]
	empty := slices.Concat([]byte{code}, zeros, body[r.Offset():])
	return AppendDumpFooterFor(empty, 0, PayloadVersion(string(payload[footer:]))), true
}
