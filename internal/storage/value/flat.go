package value

import (
	"sigrun/internal/ds/dict"
	"sigrun/internal/sys/offheap"
)

// FlatForm says how the values of one kind become a single run of bytes without references, and back. Only a value
// with a flat form can be compressed, or stored in the tier.
//
// No client may be able to tell a restored value from the original. So unlike the RDB form, a flat form keeps the
// encoding and the order of the elements, and depends on no setting.
type FlatForm struct {
	// Length estimates the bytes of the flat form of a plain value, in constant time.
	Length func(o Object) int
	// MaxLength is the Length above which a value stays plain, because Append or Restore would take too long.
	MaxLength int
	// Append appends the flat form of a plain value, or returns false if the value cannot be flattened. An unchanged
	// value always produces the same bytes.
	Append func(dst []byte, o Object) (_ []byte, ok bool)
	// Restore builds a plain value in h, and writes the record's payload. flat is a result of Append, possibly from an
	// earlier process, and may have any alignment.
	Restore func(h *offheap.Heap, payload, flat []byte)
}

// MaxFlatCollection is the MaxLength of hashes, sets, sorted sets and lists, in bytes.
const MaxFlatCollection = 1 << 20

// PackForm returns the flat form of a kind whose values are one block without references: the bytes that are in use.
// used returns their number, given the block. See Pack.
func PackForm(used func(block []byte) int) *FlatForm {
	return &FlatForm{
		Length:    func(o Object) int { return used(Pack(o.Heap, o.Rec.Word())) },
		MaxLength: MaxFlatCollection,
		Append: func(dst []byte, o Object) (_ []byte, ok bool) {
			block := Pack(o.Heap, o.Rec.Word())
			return append(dst, block[:used(block)]...), true
		},
		Restore: func(h *offheap.Heap, payload, flat []byte) { dict.PutWord(payload, newPack(h, flat)) },
	}
}

var flatForms [256]*FlatForm

// RegisterFlatForm gives a registered kind a flat form. It is for init functions of types.
func RegisterFlatForm(kind dict.Kind, form *FlatForm) {
	flatForms[kind] = form
	registerCold(kind)
}

// FlatFormOf returns the flat form of a kind, or nil. All string kinds share the form of dict.KindBlob.
func FlatFormOf(kind dict.Kind) *FlatForm { return flatForms[max(kind, dict.KindBlob)] }

// tableElements returns what a value of a kind with a flat form and that many elements adds to TableElements, in
// ColdValues or CompressedValues. An empty hash table takes about as much memory as four elements do.
func tableElements(kind dict.Kind, elements int) int64 {
	const emptyTable = 4
	if kind == KindHash || kind == KindSet || kind == KindZSet {
		return int64(elements + emptyTable)
	}
	return 0
}

// elements returns the number of elements of o, or 0 if its class has no Len.
func (o Object) elements() int {
	if length := o.Class().Len; length != nil {
		return length(o)
	}
	return 0
}

// withoutBlocks returns a copy of the kind's class without the operations that walk a value's blocks. It is the basis
// for the classes of compressed and cold values.
func withoutBlocks(kind dict.Kind) *Class {
	c := *ClassOf(kind)
	c.PartSize, c.OutsideError = nil, nil
	c.Effort, c.FreeSome, c.Defrag, c.Freeze, c.Elements, c.Nodes = nil, nil, nil, nil, nil, nil
	return &c
}
