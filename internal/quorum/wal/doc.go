// Package wal keeps what a member of a quorum group must not forget: its identity, its term and vote, the entries of
// its Raft log, and the snapshot that the entries follow. It starts no goroutine and uses no clock, so a simulation
// can run it.
//
// # Files
//
//	segment-N.wal     records; the numbers have no gaps, and only the last segment is written
//	snapshot-N.rdb    the snapshot; the records say which one counts
//	mark              which segments there are, and how far the last one is known to be synced
//	spare.tmp         zeros that become the next segment, so that a sync changes no metadata
//	rewrite.tmp       the segment that Offline.Rewrite is writing
//	draft-N.tmp       a snapshot that is not part of the log yet
//	setting-aside     Quarantine has begun, and Open finishes it
//	belonged          Quarantine has finished
//	damaged/          the files that it moved; QuarantineAs gives the directory another name
//
// # Formats
//
// Widths are in bytes, numbers are little-endian, and checksums are CRC-32C. Every kind of file has a signature. Its
// own checksum tells a newer version from a flipped bit, so later versions must keep it in its place.
//
//	signature  magic:8 version:4 crc:4
//
// A segment is a signature, a header record, other records, and zeros. A record's checksum covers the rest of the
// record, and continues the checksum of the record before. The header's continues that of the segment's number. So a
// record is valid only in its own place, in its own member's log.
//
//	record     crc:4 length:4 kind:1 body:length
//	1 header   previousEnd:8 previousCRC:4 lastIndex:8 lastTerm:8 state snapshot member:8 group:rest
//	2 state    term:8 vote:8 commit:8
//	3 entry    index:8 term:8 commit:8 type:1 data:rest
//	4 snapshot number:8 index:8 term:8 fileSize:8 crc:4
//
// A header sums up all earlier segments, so that they can be deleted. With a previousEnd of 0 it begins a new log. An
// entry replaces the one with the same index, and all later ones. Its type is Raft's plus one, or 0 if it has none.
//
// The mark has two slots, 4096 bytes apart. Writes go to the one that was not synced last, and the later one counts.
//
//	slot       signature firstSegment:8 lastSegment:8 offset:8 crc:4
//
// A snapshot file begins with its payload, so that a reader of RDB files can load it. Its checksum covers all that
// comes before.
//
//	snapshot   payload meta index:8 term:8 offset:8 payloadSize:8 metaSize:4 crc:4 signature
//
// # Torn or damaged
//
// A crash can leave half a record at the end of the log, and the usual remedy is to cut the log at its first bad
// record. But a record that has rotted looks the same. Cutting there would make the member forget entries that it has
// acknowledged, and its vote could then elect a leader that lacks a committed write. The mark tells the two apart.
//
// A file gets its name only when its beginning is durable, and the mark moves only after a sync. So no crash leaves a
// bad byte before the mark, and Open reports one as damage. A bad record beyond the mark is a torn write, which nobody
// was told about, and Open cuts it off. The exception is damage to the very last writes, together with a power cut
// before Upkeep has synced the mark: it passes for a torn write.
//
// Files also rot while they are open. A [Scrubber] finds that, and a [Repair] replaces them.
package wal
