package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

const (
	formatVersion = 1

	segmentMagic  = "SIGRUNWL"
	markMagic     = "SIGRUNMK"
	snapshotMagic = "SIGRUNSN"

	magicSize     = 8
	crcSize       = 4
	signatureSize = magicSize + 4 + crcSize
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// checksum continues crc over p.
func checksum(crc uint32, p []byte) uint32 { return crc32.Update(crc, castagnoli, p) }

// appendChecksum appends the checksum of b[start:].
func appendChecksum(b []byte, start int) []byte { return le.AppendUint32(b, checksum(0, b[start:])) }

func endsWithChecksum(b []byte) bool {
	n := len(b) - crcSize
	return checksum(0, b[:n]) == le.Uint32(b[n:])
}

func appendSignature(b []byte, magic string) []byte {
	start := len(b)
	b = append(b, magic...)
	b = le.AppendUint32(b, formatVersion)
	return appendChecksum(b, start)
}

// checkSignature checks that b begins with a signature that we can read. The error names path and offset.
func checkSignature(b []byte, magic, path string, offset int64) error {
	intact := len(b) >= signatureSize && string(b[:magicSize]) == magic && endsWithChecksum(b[:signatureSize])
	if !intact {
		return &DamageError{Path: path, Offset: offset, Reason: "bad signature"}
	}
	if version := le.Uint32(b[magicSize:]); version > formatVersion {
		return fmt.Errorf("%s has format version %d, and this server reads up to %d: upgrade the server",
			path, version, formatVersion)
	}
	return nil
}

func appendUint64s(b []byte, values ...uint64) []byte {
	for _, v := range values {
		b = le.AppendUint64(b, v)
	}
	return b
}

// decoder reads fixed-width fields from the front of a byte slice. The caller must have checked the length.
type decoder []byte

func (d *decoder) uint64() uint64 {
	v := le.Uint64(*d)
	*d = (*d)[8:]
	return v
}

func (d *decoder) int64() int64 { return int64(d.uint64()) }

func (d *decoder) uint32() uint32 {
	v := le.Uint32(*d)
	*d = (*d)[4:]
	return v
}
