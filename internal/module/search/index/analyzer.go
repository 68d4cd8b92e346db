package index

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"

	"sigrun/internal/base/invariant"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
)

// Occurrence is the payload of a posting: how a term occurs in a document. That of a tag is
// empty. All parts are uvarints:
//
//	| frequency<<2 + words of the mask | the mask, unless it is the first field | gaps between positions |
//
// A single occurrence in the first field is just its position, if that takes one byte. Without
// positions it is empty, and other payloads end in a 0.
type Occurrence []byte

// Freq is the weighted number of times.
func (o Occurrence) Freq() uint64 {
	if len(o) < 2 {
		return 1
	}
	head := uint64(o[0] & 0x7f)
	for i := 1; o[i-1] >= 0x80; i++ { // binary.Uvarint would keep this from being inlined
		head |= uint64(o[i]&0x7f) << (7 * i)
	}
	return head >> 2
}

// Fields returns the text fields, and the bytes of the positions.
func (o Occurrence) Fields() (m schema.Mask, positions []byte) {
	m[0] = 1
	if len(o) < 2 {
		return m, o
	}
	head, n := binary.Uvarint(o)
	for i := range head % 4 {
		o = o[n:]
		m[i], n = binary.Uvarint(o)
	}
	return m, o[n:]
}

// AppendPositions appends the positions in ascending order. They count words from 1, through
// all fields.
func (o Occurrence) AppendPositions(dst []int) []int {
	_, b := o.Fields()
	for at := 0; len(b) > 0 && (at > 0 || b[0] != 0); {
		gap, n := binary.Uvarint(b)
		invariant.Assert(n > 0, "the positions of a term are cut off")
		at, b = at+int(gap), b[n:]
		dst = append(dst, at)
	}
	return dst
}

// tally is one term of the document that is being analyzed. The term's Slot leads to it.
type tally struct {
	term      *postings.Term
	size      int // of its text
	freq      uint64
	mask      schema.Mask
	last      int
	positions []byte
}

// analyzer collects the terms of a document.
type analyzer struct {
	x         *Index
	language  analysis.Language
	tallies   []tally
	position  int
	length    uint64
	maxFreq   uint64
	footprint uint64
	tokenizer analysis.Tokenizer
	buf       []byte
}

func (a *analyzer) begin(x *Index, l analysis.Language) {
	a.x, a.language, a.tallies, a.position, a.length, a.maxFreq = x, l, a.tallies[:0], 0, 0, 0
	a.footprint = 0
}

// addDraft posts the terms of x's draft under id. It returns the figures that scorers need.
func (a *analyzer) addDraft(x *Index, id uint64) (length, maxFreq uint32) {
	d := &x.work.draft
	a.begin(x, d.language)
	for _, f := range x.schema.Fields {
		for i, v := range d.valuesOf(f) {
			switch {
			case f.Is(schema.NoIndex):
			case f.Type == schema.Vector:
				a.maxFreq++ // as in Redis Search, so that scores agree
			case f.Type == schema.Tag:
				a.addTags(f, v.Bytes, id)
			case f.Type == schema.Text:
				a.position += min(i, 1) * max(x.tuning.Gap-1, 0)
				a.addText(f, v.Bytes)
			}
		}
	}
	for _, f := range d.missing {
		a.post(a.intern(&x.Missing, []byte(f.Name)), len(f.Name), id, nil)
	}
	return a.finish(id)
}

// weigh is what one occurrence counts for.
func weigh(weight float64) uint64 { return uint64(min(max(weight, 1), 1<<24)) }

// stemWeight is the share of a word's weight that its stem gets.
const stemWeight = 0.2

func (a *analyzer) addText(f *schema.Field, s []byte) {
	x, t, weight := a.x, &a.tokenizer, weigh(f.Weight)
	if len(s) == 0 && f.Is(schema.IndexEmpty) {
		a.position, a.length = a.position+1, a.length+weight
		a.count(nil, f, weight)
	}
	for t.Reset(s, a.language); t.Next(); {
		if x.schema.StopWords.Has(t.Word) {
			continue
		}
		a.position, a.length = a.position+1, a.length+weight
		term := a.count(t.Word, f, weight)
		if !f.Is(schema.NoStem) && len(t.Word) >= x.tuning.MinStem && a.stem(term, t.Word) {
			a.count(a.buf, f, weigh(f.Weight*stemWeight))
		}
		if f.Is(schema.Phonetic) && len(t.Word) >= x.tuning.MinPhonetic {
			a.buf = append(append(a.buf[:0], analysis.PhoneticMark), analysis.PhoneticCode(string(t.Word))...)
			if len(a.buf) > 1 {
				a.count(a.buf, f, weight)
			}
		}
	}
}

// stem puts the term for the stem of word into buf, and reports whether it differs from word.
// Stemming costs more than all the rest, so the word's Memo keeps the usual result. Its bytes
// are: the language plus 1, how many bytes to drop, and one byte to append, or 0.
func (a *analyzer) stem(term *postings.Term, word []byte) bool {
	a.buf = append(a.buf[:0], analysis.StemMark)
	if m := term.StemCache; byte(m) == byte(a.language)+1 {
		a.buf = append(a.buf, word[:len(word)-int(byte(m>>8))]...)
		if m>>16 != 0 {
			a.buf = append(a.buf, byte(m>>16))
		}
		return m>>8 != 0
	}
	a.buf = append(a.buf, a.language.Stem(string(word))...)
	kept, added := a.buf[1:], byte(0)
	if !bytes.HasPrefix(word, kept) {
		kept, added = kept[:len(kept)-1], kept[len(kept)-1]
	}
	if bytes.HasPrefix(word, kept) {
		term.StemCache = uint32(a.language+1) | uint32(len(word)-len(kept))<<8 | uint32(added)<<16
	}
	return !bytes.Equal(word, a.buf[1:])
}

func (a *analyzer) count(word []byte, f *schema.Field, weight uint64) *postings.Term {
	term := a.intern(&a.x.Terms, word)
	if n := len(a.tallies); int(term.Slot) >= n || a.tallies[term.Slot].term != term {
		if n == cap(a.tallies) {
			a.tallies = append(a.tallies, tally{})
		}
		a.tallies, term.Slot = a.tallies[:n+1], uint32(n)
		a.tallies[n] = tally{term: term, size: len(word), positions: a.tallies[n].positions[:0]}
		term.Prefetch(a.x.Heap)
	}
	t := &a.tallies[term.Slot]
	t.freq, t.mask = t.freq+weight, t.mask.Or(f.Mask)
	a.maxFreq = max(a.maxFreq, t.freq)
	if a.x.schema.Has(schema.Offsets) {
		t.positions, t.last = binary.AppendUvarint(t.positions, uint64(a.position-t.last)), a.position
	}
	return term
}

// finish writes the postings of the text fields. It returns the figures that scorers need.
func (a *analyzer) finish(id uint64) (length, maxFreq uint32) {
	s := a.x.schema
	for i := range a.tallies {
		t := &a.tallies[i]
		if !s.Has(schema.Freqs) {
			t.freq = 1
		}
		mask := t.mask[:]
		if t.mask == (schema.Mask{1}) || !s.Has(schema.FieldMasks) {
			mask = nil
		} else if mask[1] == 0 {
			mask = mask[:1]
		}
		b := binary.AppendUvarint(a.buf[:0], t.freq<<2|uint64(len(mask)))
		for _, word := range mask {
			b = binary.AppendUvarint(b, word)
		}
		if t.freq == 1 && mask == nil && len(t.positions) < 2 {
			b = b[:0]
		} else if len(t.positions) == 0 {
			b = append(b, 0)
		}
		a.buf = append(b, t.positions...)
		a.post(t.term, t.size, id, a.buf)
	}
	return uint32(min(a.length, math.MaxUint32)), uint32(min(a.maxFreq, math.MaxUint32))
}

// tags yields the tags in one value of a tag field. Each is valid until the next.
func (a *analyzer) tags(f *schema.Field, s []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for more := true; more; {
			tag := s
			more = false
			if f.Separator != "" {
				tag, s, more = bytes.Cut(s, []byte(f.Separator))
				tag = bytes.Trim(tag, " \t\r\n\v\f")
			}
			if !f.Is(schema.CaseSensitive) {
				a.buf = analysis.AppendFold(a.buf[:0], tag)
				tag = a.buf
			}
			if (len(tag) > 0 || f.Is(schema.IndexEmpty)) && !yield(tag) {
				return
			}
		}
	}
}

// addTags writes the postings of one value of a tag field.
func (a *analyzer) addTags(f *schema.Field, s []byte, id uint64) {
	for tag := range a.tags(f, s) {
		a.post(a.intern(&a.x.Parts[f.Number].Tags, tag), len(tag), id, nil)
	}
}

// post appends a posting to a term whose text has size bytes. The document's footprint grows by
// the posting, and by an equal share of the term.
func (a *analyzer) post(t *postings.Term, size int, id uint64, payload []byte) {
	a.x.Health.changing = true
	if t.Append(a.x.Heap, id, payload) {
		a.x.Stats.Records++
		a.footprint += uint64(postingBytes + len(payload) + (termBytes+size)/t.Len())
	}
	a.x.Health.changing = false
}

func (a *analyzer) intern(l *postings.TermDict, text []byte) *postings.Term {
	a.x.Health.changing = true
	t := l.Intern(a.x.Heap, text)
	a.x.Health.changing = false
	return t
}
