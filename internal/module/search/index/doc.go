package index

import (
	"encoding/binary"
	"math"

	"sigrun/internal/base/lenprefix"
	"sigrun/internal/ds/dict"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/knn"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// Doc is a view of an indexed document, valid while the index is locked. It is a record whose key
// is the document's, and whose value is:
//
//	| id u64 | fingerprint u64 | expiry i64 | score f32 | length u32 | highest frequency u32 |
//	| footprint u32 | cells |
//	cell: | field<<3 + kind, uvarint | size, uvarint | bytes |
type Doc struct {
	rec dict.Rec
	b   []byte
}

// Offsets in the value of a record.
const (
	atFingerprint = 8
	atExpiry      = 16
	atScore       = 24
	atLength      = 28
	atMaxFreq     = 32
	atFootprint   = 36
	atCells       = 40
)

var le = binary.LittleEndian

// cellKind says what a cell holds. A document has at most one cell of a kind for each field.
type cellKind uint64

const (
	cellNumbers     cellKind = iota // the document's distinct keys in the field's tree, as f64
	cellColumn                      // the text of a sortable field or a short tag
	cellShape                       // a box of four f64, and the shape
	cellHandle                      // the knn.Handle of the field's vectors, u32
	cellPayload                     // the document's payload; stored under field 0
	cellFieldExpiry                 // when the first indexed field expires, f64; stored under field 0
	cellTextSpans                   // the document's TextSpans; stored under field 0
)

const kindBits = 3

func appendCell(dst []byte, field int, kind cellKind, b []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(field)<<kindBits|uint64(kind))
	return lenprefix.Append(dst, b)
}

func nextCell(b []byte) (field int, kind cellKind, body, rest []byte) {
	tag, n := binary.Uvarint(b)
	size, m := binary.Uvarint(b[n:])
	b = b[n+m:]
	return int(tag >> kindBits), cellKind(tag % (1 << kindBits)), b[:size], b[size:]
}

// cell returns the body of the cell with that field and kind, or nil.
func (d Doc) cell(field int, kind cellKind) []byte {
	for b := d.b[atCells:]; len(b) > 0; {
		if tag, size := b[0], int(b[1]); tag|b[1] < 0x80 { // both varints have one byte, which needs no call
			if uint64(tag) == uint64(field)<<kindBits|uint64(kind) {
				return b[2 : 2+size]
			}
			b = b[2+size:]
			continue
		}
		f, k, body, rest := nextCell(b)
		if f == field && k == kind {
			return body
		}
		b = rest
	}
	return nil
}

// Exists is false for the zero Doc.
func (d Doc) Exists() bool { return d.b != nil }

// Key is the name of the key.
func (d Doc) Key() []byte { return d.rec.Key() }

// ID is positive, and larger for documents that were indexed later.
func (d Doc) ID() uint64 { return le.Uint64(d.b) }

// footprint is about how many bytes of posting lists and terms stay behind when d is deleted.
func (d Doc) footprint() int64 { return int64(le.Uint32(d.b[atFootprint:])) }

// Payload is nil if there is none.
func (d Doc) Payload() []byte { return d.cell(0, cellPayload) }

// Numbers is a list of floats.
type Numbers []byte

const floatBytes = 8

func appendFloat(dst []byte, f float64) []byte { return le.AppendUint64(dst, math.Float64bits(f)) }

// Len is the length of the list.
func (n Numbers) Len() int { return len(n) / floatBytes }

// At is element i.
func (n Numbers) At(i int) float64 { return math.Float64frombits(le.Uint64(n[floatBytes*i:])) }

// Numbers returns the values of a numeric field, or the geohashes of a geo field.
func (d Doc) Numbers(f *schema.Field) Numbers { return d.cell(f.Number, cellNumbers) }

// Text returns the index's copy of a sortable non-numeric field or of a short tag, or nil.
func (d Doc) Text(f *schema.Field) []byte { return d.cell(f.Number, cellColumn) }

// Column returns the first value of a numeric or sortable field, or a short tag.
func (d Doc) Column(f *schema.Field) document.Value {
	if f.Type == schema.Numeric {
		if n := d.Numbers(f); n != nil {
			return document.NumberValue(n.At(0))
		}
	} else if b := d.Text(f); b != nil {
		return document.TextValue(b)
	}
	return document.Value{}
}

// Shape returns the box of a shape field and the bytes for shape.Decode, which are nil without one.
func (d Doc) Shape(f *schema.Field) (box shape.Box, encoded []byte) {
	cell := d.cell(f.Number, cellShape)
	if cell == nil {
		return box, nil
	}
	return boxOf(cell), cell[boxBytes:]
}

const boxBytes = 4 * floatBytes

func boxOf(cell Numbers) shape.Box {
	return shape.Box{MinX: cell.At(0), MaxX: cell.At(1), MinY: cell.At(2), MaxY: cell.At(3)}
}

// Handle names the document's vectors in a vector field. It is 0 if there are none.
func (d Doc) Handle(f *schema.Field) knn.Handle {
	if b := d.cell(f.Number, cellHandle); b != nil {
		return knn.Handle(le.Uint32(b))
	}
	return 0
}
