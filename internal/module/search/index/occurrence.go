package index

import (
	"encoding/binary"
	"slices"

	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
)

// The posting of a word has its weighted frequency, the mask of its text fields, and its Positions as the payload. A
// mask that is too wide for a posting precedes the positions instead, as two uvarints.

// wideMask is the Fields of a posting whose mask is in its payload.
const wideMask = 0

// plainPosting is the posting of a tag, or of a word about which nothing more is stored.
func plainPosting(id uint64) *postings.Posting {
	return &postings.Posting{ID: id, Freq: 1, Fields: postings.FirstField}
}

func isWide(m schema.Mask) bool { return m[0]>>postings.ValueBits != 0 || m[1] != 0 }

// MayHaveWideMasks reports whether s has so many fields that a field mask may not fit into Posting.Fields.
func MayHaveWideMasks(s *schema.Schema) bool { return len(s.Fields) > postings.ValueBits }

// fill sets the frequency, field mask and positions of p from t, except for those that s turns off. It may be called
// only once.
func (t *docTerm) fill(p *postings.Posting, s *schema.Schema) {
	if s.Has(schema.Freqs) {
		p.Freq = t.freq
	}
	switch {
	case !s.Has(schema.FieldMasks):
	case isWide(t.mask):
		p.Fields = wideMask
		words := binary.AppendUvarint(make([]byte, 0, 2*binary.MaxVarintLen64), t.mask[0])
		t.positions = slices.Insert(t.positions, 0, binary.AppendUvarint(words, t.mask[1])...)
	default:
		p.Fields = t.mask[0]
	}
	p.Payload = t.positions
}

func splitWideMask(payload []byte) (m schema.Mask, rest Positions) {
	for i := range m {
		var n int
		m[i], n = binary.Uvarint(payload)
		payload = payload[n:]
	}
	return m, payload
}

// FieldsOf returns the text fields in which the term of an iterator occurs in its current document.
func FieldsOf(it *postings.Iterator) schema.Mask {
	if fields := it.Fields(); fields != wideMask {
		return schema.Mask{fields}
	}
	m, _ := splitWideMask(it.Payload())
	return m
}

// PositionsOf returns a view of where the term of an iterator occurs in its current document.
func PositionsOf(it *postings.Iterator) Positions {
	if it.Fields() != wideMask {
		return it.Payload()
	}
	_, positions := splitWideMask(it.Payload())
	return positions
}

// Positions are the gaps between the positions of a term, as uvarints. So there is at least a byte for each. Positions
// count words from 1, through all fields; TextSpans tell those apart.
type Positions []byte

// AppendTo appends the positions in ascending order.
func (p Positions) AppendTo(dst []int) []int {
	const more = 0x80
	at, shift := 0, uint(0)
	for _, b := range p {
		at += int(b&^more) << (shift % 64)
		shift += 7
		if b < more {
			dst = append(dst, at)
			shift = 0
		}
	}
	return dst
}
