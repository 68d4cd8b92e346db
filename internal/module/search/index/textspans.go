package index

import (
	"encoding/binary"
	"math"
	"sort"

	"sigrun/internal/module/search/schema"
)

// Positions run on from one text field into the next, and a posting only says which fields have its term. So a document
// with words in several fields keeps their boundaries in a cellTextSpans:
//
//	for each of those fields: | its number, uvarint | its last position, uvarint |

// TextSpan is the part of a document's positions that belongs to one field. It begins behind the span before.
type TextSpan struct {
	Field schema.Mask
	Last  int
}

// TextSpans lists the position ranges of a document's text fields, in order.
type TextSpans []TextSpan

// At returns the span that contains position. If there is none, it returns a span that covers all positions and fields.
func (s TextSpans) At(position int) TextSpan {
	i := sort.Search(len(s), func(i int) bool { return s[i].Last >= position })
	if i == len(s) {
		return TextSpan{Field: schema.AllFields, Last: math.MaxInt}
	}
	return s[i]
}

// AppendTextSpans appends the text spans of d, which may be zero. A document has none unless several of its fields have
// words.
func (d Doc) AppendTextSpans(dst TextSpans, s *schema.Schema) TextSpans {
	if !d.Exists() {
		return dst
	}
	for b := d.cell(0, cellTextSpans); len(b) > 0; {
		field, n := binary.Uvarint(b)
		last, m := binary.Uvarint(b[n:])
		if m <= 0 { // only in a forged file
			break
		}
		dst = append(dst, TextSpan{Field: s.Fields[field].Mask, Last: int(last)})
		b = b[n+m:]
	}
	return dst
}

// spanWriter makes the cellTextSpans of a document.
type spanWriter struct {
	body        []byte
	count, last int
}

// endField notes the position that the document has reached at the end of a field.
func (w *spanWriter) endField(f *schema.Field, position int) {
	if position == w.last {
		return
	}
	w.body = binary.AppendUvarint(w.body, uint64(f.Number))
	w.body = binary.AppendUvarint(w.body, uint64(position))
	w.count++
	w.last = position
}

// appendTo appends the cell to a record, if that needs one.
func (w *spanWriter) appendTo(record []byte, s *schema.Schema) []byte {
	if w.count < 2 || !s.Has(schema.Offsets) {
		return record
	}
	return appendCell(record, 0, cellTextSpans, w.body)
}
