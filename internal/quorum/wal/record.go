package wal

import (
	"math/bits"

	pb "go.etcd.io/raft/v3/raftpb"
)

type kind uint8

const (
	kindHeader kind = iota + 1
	kindState
	kindEntry
	kindSnapshot
)

const (
	frameSize       = crcSize + 4 + 1
	stateSize       = 3 * 8
	entryFieldsSize = 3*8 + 1
	snapshotRefSize = 4*8 + crcSize
	headerSize      = 8 + crcSize + 2*8 + stateSize + snapshotRefSize + 8 // without the group
)

// minBodySize has the size of each kind's fixed fields.
var minBodySize = [...]int{
	kindHeader:   headerSize,
	kindState:    stateSize,
	kindEntry:    entryFieldsSize,
	kindSnapshot: snapshotRefSize,
}

// record is the bytes of one record, with its frame.
type record []byte

func (r record) crc() uint32   { return le.Uint32(r) }
func (r record) kind() kind    { return kind(r[frameSize-1]) }
func (r record) body() decoder { return decoder(r[frameSize:]) }

// firstRecord returns the record that b begins with. b must be known to be well-formed.
func firstRecord(b []byte) record { return record(b[:frameSize+int(le.Uint32(b[crcSize:]))]) }

// checkedRecord returns the record that b begins with, or nil unless there is a valid one that follows crc.
func checkedRecord(b []byte, crc uint32) record {
	if len(b) < frameSize || uint64(le.Uint32(b[crcSize:])) > uint64(len(b)-frameSize) {
		return nil
	}
	r := firstRecord(b)
	known := r.kind() >= kindHeader && int(r.kind()) < len(minBodySize)
	if !known || len(r.body()) < minBodySize[r.kind()] || checksum(crc, r[crcSize:]) != r.crc() {
		return nil
	}
	return r
}

// appendFrame begins a record. Its checksum is left to seal, because it depends on where the record goes.
func appendFrame(b []byte, k kind, bodySize int) []byte {
	b = le.AppendUint32(b, 0)
	b = le.AppendUint32(b, uint32(bodySize))
	return append(b, byte(k))
}

// seal fills in the chained checksums of records, starting from crc. It returns the last checksum.
func seal(records []byte, crc uint32) uint32 {
	for len(records) > 0 {
		r := firstRecord(records)
		crc = checksum(crc, r[crcSize:])
		le.PutUint32(r, crc)
		records = records[len(r):]
	}
	return crc
}

// cursor is a place between two records.
type cursor struct {
	segment uint64
	offset  int64
	crc     uint32 // the previous record's checksum
}

func (c *cursor) advance(r record) {
	c.offset += int64(len(r))
	c.crc = r.crc()
}

func appendState(b []byte, s State) []byte { return appendUint64s(b, s.Term, s.Vote, s.Commit) }

func appendStateRecord(b []byte, s State) []byte {
	return appendState(appendFrame(b, kindState, stateSize), s)
}

func (d *decoder) state() State { return State{Term: d.uint64(), Vote: d.uint64(), Commit: d.uint64()} }

// snapshotRef is what the records know about a snapshot file. The zero value stands for none.
type snapshotRef struct {
	number      uint64 // the number in the file's name
	index, term uint64
	fileSize    int64
	crc         uint32
}

func appendSnapshotRef(b []byte, s snapshotRef) []byte {
	b = appendUint64s(b, s.number, s.index, s.term, uint64(s.fileSize))
	return le.AppendUint32(b, s.crc)
}

func appendSnapshotRecord(b []byte, s snapshotRef) []byte {
	return appendSnapshotRef(appendFrame(b, kindSnapshot, snapshotRefSize), s)
}

func (d *decoder) snapshotRef() snapshotRef {
	return snapshotRef{number: d.uint64(), index: d.uint64(), term: d.uint64(), fileSize: d.int64(), crc: d.uint32()}
}

func appendEntryRecord(b []byte, e *pb.Entry, commit uint64) []byte {
	var entryType byte
	if e.Type != nil {
		entryType = byte(*e.Type) + 1
	}
	b = appendFrame(b, kindEntry, entryFieldsSize+len(e.Data))
	b = appendUint64s(b, e.GetIndex(), e.GetTerm(), commit)
	b = append(b, entryType)
	return append(b, e.Data...)
}

// entryFields returns the numbers in a record of kindEntry.
func (r record) entryFields() (index, term, commit uint64) {
	d := r.body()
	return d.uint64(), d.uint64(), d.uint64()
}

// entry decodes a record of kindEntry. The entry's data are part of r.
func (r record) entry() *pb.Entry {
	var e struct { // one allocation for the entry and all that it points to
		pb.Entry
		index, term uint64
		entryType   pb.EntryType
	}
	e.index, e.term, _ = r.entryFields()
	e.Index, e.Term = &e.index, &e.term
	body := r.body()
	if t := body[entryFieldsSize-1]; t != 0 {
		e.entryType = pb.EntryType(t - 1)
		e.Type = &e.entryType
	}
	if len(body) > entryFieldsSize {
		e.Data = body[entryFieldsSize:len(body):len(body)]
	}
	return &e.Entry
}

// wireSize is the size of e as a protocol buffer, which is how Raft measures entries.
func wireSize(e *pb.Entry) uint64 {
	field := func(v uint64) uint64 { return 1 + uint64(bits.Len64(v|1)+6)/7 } // a tag and a varint
	size := field(e.GetIndex()) + field(e.GetTerm())
	if e.Type != nil {
		size += field(uint64(*e.Type))
	}
	if e.Data != nil {
		size += field(uint64(len(e.Data))) + uint64(len(e.Data))
	}
	return size
}

// header is the first record of a segment.
type header struct {
	previousEnd         int64 // where the records of the segment before end; 0 if this one begins a log
	previousCRC         uint32
	lastIndex, lastTerm uint64
	state               State
	snapshot            snapshotRef
	id                  Identity
}

func (h *header) beginsLog() bool { return h.previousEnd == 0 }

func segmentSeed(segment uint64) uint32 { return checksum(0, le.AppendUint64(nil, segment)) }

// encode returns the first bytes of a segment, and the place after them.
func (h *header) encode(segment uint64) ([]byte, cursor) {
	size := headerSize + len(h.id.Group)
	b := appendSignature(make([]byte, 0, signatureSize+frameSize+size), segmentMagic)
	b = appendFrame(b, kindHeader, size)
	b = appendUint64s(b, uint64(h.previousEnd))
	b = le.AppendUint32(b, h.previousCRC)
	b = appendUint64s(b, h.lastIndex, h.lastTerm)
	b = appendState(b, h.state)
	b = appendSnapshotRef(b, h.snapshot)
	b = appendUint64s(b, h.id.Member)
	b = append(b, h.id.Group...)
	crc := seal(b[signatureSize:], segmentSeed(segment))
	return b, cursor{segment: segment, offset: int64(len(b)), crc: crc}
}

// decodeHeader returns the header in the bytes of a segment, and the place after it. Errors name path.
func decodeHeader(b []byte, segment uint64, path string) (*header, cursor, error) {
	if err := checkSignature(b, segmentMagic, path, 0); err != nil {
		return nil, cursor{}, err
	}
	at := cursor{segment: segment, offset: signatureSize, crc: segmentSeed(segment)}
	r := checkedRecord(b[at.offset:], at.crc)
	if r == nil || r.kind() != kindHeader {
		return nil, cursor{}, &DamageError{Path: path, Offset: at.offset, Reason: "bad header"}
	}
	at.advance(r)
	d := r.body()
	h := &header{
		previousEnd: d.int64(), previousCRC: d.uint32(), lastIndex: d.uint64(), lastTerm: d.uint64(),
		state: d.state(), snapshot: d.snapshotRef(), id: Identity{Member: d.uint64()},
	}
	h.id.Group = string(d)
	return h, at, nil
}
