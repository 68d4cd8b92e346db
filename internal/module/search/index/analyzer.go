package index

import (
	"bytes"
	"encoding/binary"
	"iter"

	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
)

// docTerm is one term of the document that is being analyzed. Term.Slot is its position in analyzer.terms, which
// spares a hash table for each document. A Slot that is left from an earlier document leads to another term, or none.
type docTerm struct {
	term         *postings.Term
	size         int // length of the term in bytes
	freq         uint64
	mask         schema.Mask
	lastPosition int
	positions    []byte // delta-encoded, as uvarints
}

// analyzer turns the values of a document into postings. Tags are posted at once. The terms of text fields are
// collected first, because each gets one posting for all its occurrences.
type analyzer struct {
	x         *Index
	language  analysis.Language
	terms     []docTerm
	position  int
	spans     spanWriter
	tokenizer analysis.Tokenizer
	lookahead analysis.Tokenizer // runs ahead of tokenizer to prefetch terms
	buf       []byte

	length, maxFreq uint64 // become Metadata.Length and Metadata.MaxFreq
	footprint       uint64 // approximate bytes of the document's postings and terms
}

// analyze writes the postings of the extracted document, under id.
func (a *analyzer) analyze(x *Index, e *extractor, id uint64) {
	*a = analyzer{
		x: x, language: e.language,
		terms: a.terms[:0], tokenizer: a.tokenizer, lookahead: a.lookahead, buf: a.buf,
		spans: spanWriter{body: a.spans.body[:0]},
	}
	for _, f := range x.schema.Fields {
		for i, v := range e.valuesOf(f) {
			switch {
			case f.Is(schema.NoIndex):
			case f.Type == schema.Tag:
				a.addTags(f, v.Bytes, id)
			case f.Type == schema.Text:
				if i > 0 { // no phrase may span two texts of an array
					a.position += max(x.options.Gap-1, 0)
				}
				a.addText(f, v.Bytes)
			}
		}
		a.spans.endField(f, a.position)
	}
	for _, f := range e.missing {
		a.post(a.intern(&x.Missing, []byte(f.Name)), len(f.Name), plainPosting(id))
	}
	for i := range a.terms {
		t, p := &a.terms[i], plainPosting(id)
		t.fill(p, x.schema)
		a.post(t.term, t.size, p)
	}
}

// weigh is what one occurrence adds to a frequency. Frequencies are integers, as in Redis Search.
func weigh(weight float64) uint64 { return uint64(min(max(weight, 1), 1<<24)) }

// stemWeight is the share of a word's weight that its stem gets.
const stemWeight = 0.2

func (a *analyzer) addText(f *schema.Field, s []byte) {
	x, t := a.x, &a.tokenizer
	weight := weigh(f.Weight)
	if len(s) == 0 && f.Is(schema.IndexEmpty) {
		a.position++
		a.length += weight
		a.count(nil, f, weight)
	}
	a.lookahead.Reset(s, a.language)
	for t.Reset(s, a.language); t.Next(); {
		if t.End > a.lookahead.End {
			a.prefetchTerms()
		}
		if x.schema.StopWords.Has(t.Word) {
			continue
		}
		a.position++
		a.length += weight
		term := a.count(t.Word, f, weight)
		if !f.Is(schema.NoStem) && len(t.Word) >= x.options.MinStem && a.stem(term, t.Word) {
			a.count(a.buf, f, weigh(f.Weight*stemWeight))
		}
		if f.Is(schema.Phonetic) && len(t.Word) >= x.options.MinPhonetic {
			a.buf = append(a.buf[:0], analysis.PhoneticMark)
			a.buf = append(a.buf, analysis.PhoneticCode(string(t.Word))...)
			if len(a.buf) > 1 {
				a.count(a.buf, f, weight)
			}
		}
	}
}

// prefetchTerms starts loading the terms of the next words. Waiting for them one by one took a third of the time.
func (a *analyzer) prefetchTerms() {
	var p postings.Prefetcher
	for t := &a.lookahead; !p.Full() && t.Next(); {
		if !a.x.schema.StopWords.Has(t.Word) {
			p.Add(a.x.Heap, &a.x.Terms, t.Word)
		}
	}
	p.Finish(a.x.Heap)
}

// stem puts the term for the stem of word into buf, and reports whether the stem differs from word.
func (a *analyzer) stem(term *postings.Term, word []byte) bool {
	a.buf = append(a.buf[:0], analysis.StemMark)
	if cache := stemCache(term.StemCache); cache.isFor(a.language) {
		a.buf = cache.appendStem(a.buf, word)
	} else {
		a.buf = append(a.buf, a.language.Stem(string(word))...)
		term.StemCache = uint32(newStemCache(a.language, word, a.buf[1:]))
	}
	return !bytes.Equal(word, a.buf[1:])
}

// count notes an occurrence of a term at the current position.
func (a *analyzer) count(word []byte, f *schema.Field, weight uint64) *postings.Term {
	term := a.intern(&a.x.Terms, word)
	if n := len(a.terms); int(term.Slot) >= n || a.terms[term.Slot].term != term {
		if n == cap(a.terms) {
			a.terms = append(a.terms, docTerm{})
		}
		a.terms = a.terms[:n+1] // the old element's buffer is used again
		a.terms[n] = docTerm{term: term, size: len(word), positions: a.terms[n].positions[:0]}
		term.Slot = uint32(n)
		term.Prefetch(a.x.Heap)
	}

	t := &a.terms[term.Slot]
	t.freq += weight
	t.mask = t.mask.Or(f.Mask)
	a.maxFreq = max(a.maxFreq, t.freq)
	if a.x.schema.Has(schema.Offsets) {
		t.positions = binary.AppendUvarint(t.positions, uint64(a.position-t.lastPosition))
		t.lastPosition = a.position
	}
	return term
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
		a.post(a.intern(&a.x.Fields[f.Number].Tags, tag), len(tag), plainPosting(id))
	}
}

// post appends a posting to a term whose text has size bytes. The document's footprint grows by
// the posting, and by an equal share of the term.
func (a *analyzer) post(t *postings.Term, size int, p *postings.Posting) {
	a.x.Health.changing = true
	if t.Append(a.x.Heap, p) {
		a.x.Stats.Records++
		a.footprint += uint64(postingBytes + len(p.Payload) + (termBytes+size)/t.Len())
	}
	a.x.Health.changing = false
}

func (a *analyzer) intern(l *postings.TermDict, text []byte) *postings.Term {
	a.x.Health.changing = true
	t := l.Intern(a.x.Heap, text)
	a.x.Health.changing = false
	return t
}

// stemCache encodes the stem of a word as an edit of its ending, which fits most stems. Stemming costs more than all
// the rest of indexing a word, and a tenth of a short query. From the lowest, the bytes are: the language plus 1, how
// many bytes to drop from the word, and one byte to append, or 0.
type stemCache uint32

// newStemCache encodes stem relative to word. It returns 0 unless stem is a prefix of word plus at most one byte.
func newStemCache(l analysis.Language, word, stem []byte) stemCache {
	kept, added := stem, byte(0)
	if !bytes.HasPrefix(word, stem) {
		kept, added = stem[:len(stem)-1], stem[len(stem)-1]
	}
	if !bytes.HasPrefix(word, kept) {
		return 0
	}
	return stemCache(l+1) | stemCache(len(word)-len(kept))<<8 | stemCache(added)<<16
}

func (c stemCache) isFor(l analysis.Language) bool { return byte(c) == byte(l)+1 }

func (c stemCache) appendStem(dst, word []byte) []byte {
	dropped, added := byte(c>>8), byte(c>>16)
	dst = append(dst, word[:len(word)-int(dropped)]...)
	if added != 0 {
		dst = append(dst, added)
	}
	return dst
}

// Stem returns the stem of word in language l. It uses the stem cached in the index if there is one.
func (s *Snapshot) Stem(l analysis.Language, word string) string {
	t := s.Terms.Find(s.Heap, []byte(word))
	if t == nil || !stemCache(t.StemCache).isFor(l) {
		return l.Stem(word)
	}
	var buf [32]byte
	return string(stemCache(t.StemCache).appendStem(buf[:0], []byte(word)))
}
