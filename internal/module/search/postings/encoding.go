package postings

import (
	"errors"

	"sigrun/internal/sys/offheap"
)

// An encoded block is a header and the block without its free space:
//
//	| number of rows: 1 byte | bits of each column: 4 bytes | rows | payloads | first id |
const headerBytes = 5

var errDamagedBlock = errors.New("a block of postings is damaged")

// EncodeBlock appends the first block that reaches id to dst, and returns its last id. That is 0 if there is none.
func (l *List) EncodeBlock(dst []byte, h *offheap.Heap, id uint64) (_ []byte, last uint64) {
	if id > l.tail.last {
		return dst, 0
	}
	b := l.at(h, l.find(h, id, 0))
	data := b.bytes(h)
	dst = append(dst, b.rows, b.layout.gap, b.layout.freq, b.layout.fields, b.layout.size)
	dst = append(dst, data[:b.layout.rowBytes(b.rows)]...)
	return append(dst, data[len(data)-b.shape().endBytes():]...), b.last
}

// AppendBlock adds the postings of an encoded block, without the ids above maxID and those that l has already.
func (l *List) AppendBlock(h *offheap.Heap, encoded []byte, maxID uint64) error {
	if len(encoded) < headerBytes {
		return errDamagedBlock
	}
	data := encoded[headerBytes:]
	b, err := describe(encoded[0], layout{encoded[1], encoded[2], encoded[3], encoded[4]}, data)
	if err != nil {
		return err
	}
	if b.shape().usedBytes() != len(data) {
		return errDamagedBlock
	}

	// A block overlaps the one before if a sweep has repacked them while they were being saved.
	if overlaps := firstID(data) <= l.tail.last; overlaps || b.last > maxID {
		for p := range b.scan(data) {
			if p.ID <= maxID {
				l.Append(h, &p)
			}
		}
		return nil
	}
	b.shape().copyTo(b.allocate(h, b.shape()), b.layout, data)
	l.push(h, b)
	return nil
}

// describe checks the rows of a block that may be damaged, and derives its entry from them.
func describe(rows uint8, l layout, data []byte) (block, error) {
	b := block{rows: rows, layout: l}
	if rows == 0 || rows > BlockLen || !l.isValid() || b.shape().usedBytes() > len(data) {
		return b, errDamagedBlock
	}
	b.last = firstID(data)
	if !isID(b.last) {
		return b, errDamagedBlock
	}

	var payloadBytes uint64
	for i := range uint(rows) {
		r := l.get(&data[0], i*l.rowBits())
		b.last += r.gap
		payloadBytes += r.size
		if hasGap := r.gap > 0; hasGap != (i > 0) {
			return b, errDamagedBlock
		}
	}
	b.payloadBytes = uint32(payloadBytes)
	if !isID(b.last) || uint64(b.payloadBytes) != payloadBytes {
		return b, errDamagedBlock
	}
	return b, nil
}
