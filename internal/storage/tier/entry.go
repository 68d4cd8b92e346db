package tier

import (
	"encoding/binary"
	"hash/crc32"
)

// An entry begins at a multiple of entryAlignment, and lies within one segment. Its numbers are little endian.
//
//	checksum:4 id:4 length:4 bytes padding
//
// The checksum is a CRC-32C of the id, the length and the bytes. It starts from the generation of the segment, which is
// new each time that the segment is opened. Otherwise a disk that has lost a write could return an earlier entry that
// passes all checks: ids are reused, and values often have equal lengths.
const (
	headerSize     = 12
	entryAlignment = 8
	// entriesPerSegment is how many of the largest entries fit into a segment. A longer value is stored in pieces.
	entriesPerSegment = 8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func roundUp(n, multiple int) int { return (n + multiple - 1) &^ (multiple - 1) }

// entrySize returns the size of an entry with length bytes of data, including its header and padding.
func entrySize(length int) int { return roundUp(headerSize+length, entryAlignment) }

// appendEntry appends an entry to dst, which must have enough capacity.
func appendEntry(dst []byte, generation, id uint32, data []byte) []byte {
	entry := dst[len(dst):][:entrySize(len(data))]
	binary.LittleEndian.PutUint32(entry[4:], id)
	binary.LittleEndian.PutUint32(entry[8:], uint32(len(data)))
	end := headerSize + copy(entry[headerSize:], data)
	clear(entry[end:])
	binary.LittleEndian.PutUint32(entry, crc32.Update(generation, castagnoli, entry[4:end]))
	return dst[:len(dst)+len(entry)]
}

// headerOf returns the unverified ID and length of the entry at the start of b. b has at least headerSize bytes.
func headerOf(b []byte) Handle {
	return Handle{ID: binary.LittleEndian.Uint32(b[4:]), Length: binary.LittleEndian.Uint32(b[8:])}
}

// verifyEntry returns the data of the entry at the start of b. ok reports whether its header matches want and its
// checksum is valid. b must be long enough for the wanted entry.
func verifyEntry(b []byte, generation uint32, want Handle) (data []byte, ok bool) {
	end := headerSize + int(want.Length)
	ok = headerOf(b) == want && binary.LittleEndian.Uint32(b) == crc32.Update(generation, castagnoli, b[4:end])
	return b[headerSize:end], ok
}
