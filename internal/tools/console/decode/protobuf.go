package decode

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// readProtobuf shows a message by the numbers of its fields, because it has no schema.
func readProtobuf(r *reader) *node {
	message := object("")
	for r.more() {
		number, wireType := protowire.DecodeTag(consume(r, protowire.ConsumeVarint))
		if !number.IsValid() {
			return r.fail("a bad field number")
		}
		message.set(scalar(number), protobufField(r, wireType))
	}
	return message
}

func protobufField(r *reader, wireType protowire.Type) *node {
	switch wireType {
	case protowire.VarintType:
		return scalar(int64(consume(r, protowire.ConsumeVarint)))
	case protowire.Fixed64Type:
		n := consume(r, protowire.ConsumeFixed64)
		return scalar(fmt.Sprint(n, " or ", math.Float64frombits(n)))
	case protowire.Fixed32Type:
		n := consume(r, protowire.ConsumeFixed32)
		return scalar(fmt.Sprint(n, " or ", math.Float32frombits(n)))
	case protowire.BytesType:
		return messageOrString(consume(r, protowire.ConsumeBytes), r.depth)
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

// consume reads a value with one of protowire's Consume functions.
func consume[T any](r *reader, parse func([]byte) (T, int)) T {
	value, size := parse(r.data[r.pos:])
	r.take(size) // fails for a negative size, which is how parse reports an error
	return value
}
