package decode

import (
	"encoding/binary"
	"fmt"
	"math"
)

// The wire types of protobuf.dev/programming-guides/encoding, without the obsolete groups.
const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5

	maxFieldNumber = 1<<29 - 1
)

// readProtobuf shows a message by the numbers of its fields, because it has no schema.
func readProtobuf(r *reader) *node {
	message := object("")
	for r.more() {
		tag := varint(r)
		number := tag >> 3
		if number == 0 || number > maxFieldNumber {
			return r.fail("a bad field number")
		}
		message.set(scalar(number), protobufField(r, tag&7))
	}
	return message
}

func protobufField(r *reader, wireType uint64) *node {
	switch wireType {
	case wireVarint:
		return scalar(int64(varint(r)))
	case wireFixed64:
		n := r.littleEndian(8)
		return scalar(fmt.Sprint(n, " or ", math.Float64frombits(n)))
	case wireFixed32:
		n := r.littleEndian(4)
		return scalar(fmt.Sprint(n, " or ", math.Float32frombits(uint32(n))))
	case wireBytes:
		return messageOrString(r.take(int(varint(r))), r.depth)
	}
	return r.fail("an unknown wire type")
}

func messageOrString(b []byte, depth int) *node {
	if isText(b) {
		return quoted(b)
	}
	inner := &reader{data: b, depth: depth}
	message := inner.nested(func() *node { return readProtobuf(inner) })
	if inner.err == nil {
		return message
	}
	return quoted(b)
}

func varint(r *reader) uint64 {
	n, size := binary.Uvarint(r.data[r.pos:])
	if size <= 0 {
		r.fail("a bad varint")
	}
	r.take(size)
	return n
}
