package valkeyschema

import (
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
)

var errDamaged = errors.New("its encoding is damaged")

// message is an encoded message of Protocol Buffers. Its methods find fields by their numbers, and return zero for a
// field that is missing. They skip unknown fields, as the format asks.
type message struct {
	b   []byte
	err *error // the decoding error, shared with all nested messages
}

func newMessage(b []byte) message { return message{b, new(error)} }

// field has a number or bytes, depending on its wire type.
type field struct {
	number uint64
	value  uint64
	bytes  []byte
}

// cutField splits the first field off b. ok is false if b begins with none.
func cutField(b []byte) (f field, rest []byte, ok bool) {
	number, wireType, n := protowire.ConsumeTag(b)
	if n < 0 {
		return f, nil, false
	}
	f.number, b = uint64(number), b[n:]
	switch wireType {
	case protowire.VarintType:
		f.value, n = protowire.ConsumeVarint(b)
	case protowire.Fixed32Type:
		var bits uint32
		bits, n = protowire.ConsumeFixed32(b)
		f.value = uint64(bits)
	case protowire.Fixed64Type:
		f.value, n = protowire.ConsumeFixed64(b)
	case protowire.BytesType:
		f.bytes, n = protowire.ConsumeBytes(b)
	default: // the obsolete groups, or no type at all
		return f, nil, false
	}
	return f, b[max(n, 0):], n >= 0
}

// all yields each occurrence of a field.
func (m message) all(number uint64) func(yield func(field) bool) {
	return func(yield func(field) bool) {
		for b := m.b; len(b) > 0; {
			f, rest, ok := cutField(b)
			if !ok {
				*m.err = errDamaged
				return
			}
			if f.number == number && !yield(f) {
				return
			}
			b = rest
		}
	}
}

// last returns the occurrence that counts for a field that is not repeated.
func (m message) last(number uint64) (last field, found bool) {
	for f := range m.all(number) {
		last, found = f, true
	}
	return last, found
}

func (m message) has(number uint64) bool {
	_, found := m.last(number)
	return found
}

func (m message) uint(number uint64) uint64 {
	f, _ := m.last(number)
	return f.value
}

func (m message) message(number uint64) message {
	f, _ := m.last(number)
	return message{f.bytes, m.err}
}

func (m message) text(number uint64) string { return string(m.message(number).b) }

func (m message) texts(number uint64) (list []string) {
	for f := range m.all(number) {
		list = append(list, string(f.bytes))
	}
	return list
}
