package rdb

import (
	"bytes"
	"strconv"

	"sigrun/internal/storage/rdb/envelope"
)

// FileVersion is the first nine bytes of a file.
type FileVersion struct {
	Version int
	Valkey  bool // magic "VALKEY", not "REDIS"
}

// HasMagic reports whether a file that begins with head is meant to be an RDB file, plain or compressed. Six bytes are
// enough to tell.
func HasMagic(head []byte) bool {
	begins := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	return begins("REDIS") || begins(magicValkey) || begins(envelope.Magic)
}

// ReadVersion reads the first nine bytes of a file. Bytes that are no RDB file
// are an error of kind Refused; the version may be any number.
func (r *Reader) ReadVersion() (FileVersion, error) {
	p, err := r.Bytes(headerLen)
	if err != nil {
		return FileVersion{}, err
	}
	magic := string(p[:len(magicValkey)])
	if magic != magicValkey && magic != magicRedis {
		return FileVersion{}, r.Refusef("Wrong signature trying to load DB from file: %s", printable(p))
	}
	// The trailing 0 of Redis's magic is the version's first digit.
	version := FileVersion{int(leadingInt(p[len(magic):])), magic == magicValkey}
	file := r.state()
	file.hasHeader, file.version = true, version.Version
	return version, nil
}

// printable returns p with all bytes other than printable ASCII replaced by '?', for logging.
func printable(p []byte) string {
	out := []byte(string(p))
	for i, b := range out {
		if b < ' ' || b > '~' {
			out[i] = '?'
		}
	}
	return string(out)
}

// Impossible reports whether v's version number cannot occur with its magic string. The versions of Redis 7.4 and later
// are allowed with either magic.
func (v FileVersion) Impossible() bool {
	if v.Valkey {
		return v.Version < firstForeign
	}
	return v.Version < 1 || v.Version > lastForeign
}

// Foreign reports that v is a version of Redis 7.4 or later, which shares its
// type bytes with Valkey only below 22.
func (v FileVersion) Foreign() bool { return foreign(v.Version) }

// Future reports that v is newer than this package.
func (v FileVersion) Future() bool { return v.Version > Version }

// HasChecksum reports whether files of this version end with a checksum.
func (v FileVersion) HasChecksum() bool { return v.Version >= firstChecksum }

// Accepted reports whether the server loads such a file. Unless relaxed is set, the
// version must be one that this package knows. That includes Redis 7.4 and later and
// Valkey 9.2, which Valkey 9.1 refuses, so that their users can migrate.
func (v FileVersion) Accepted(relaxed bool) bool {
	switch {
	case v.Impossible(), v.Valkey && v.Foreign():
		return false
	case unknown(v.Version):
		return relaxed
	}
	return true
}

// unknown reports whether version is none of those that this package knows.
func unknown(version int) bool {
	return version < 1 || version > lastRedis && foreign(version) || version > newest
}

// leadingInt reads the number that p begins with as C's strtoll does: spaces, a
// sign, digits up to the first other byte; 0 if there are none.
func leadingInt(p []byte) int64 {
	p = bytes.TrimLeft(p, " \t\n\v\f\r")
	rest := bytes.TrimLeft(bytes.TrimLeft(p, "+-"), "0123456789")
	n, _ := strconv.ParseInt(string(p[:len(p)-len(rest)]), 10, 64) // on errors 0, or the nearest limit
	return n
}
