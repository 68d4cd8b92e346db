package index

import (
	"github.com/cespare/xxhash/v2"

	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
)

// MemoryLimit is the memory that indexing a document may take, in bytes. A document can need a thousand
// times its own size, so Put estimates that before it changes anything.
type MemoryLimit struct {
	Kept int64 // bytes that stay in the index
	Peak int64 // Kept plus temporary memory on the Go heap
}

// About how many bytes the parts of a document take.
const (
	recordBytes     = 128 // fixed cost of a document in the tables
	numberBytes     = 40  // per number, in the record and in a tree
	docTermScratch  = scratchFactor * 72
	positionBytes   = 2
	shapeFactor     = 4 // the bytes of a shape for each byte of its text
	wordForms       = 3 // a word, its stem and its phonetic code
	mostPerTextByte = wordForms * (termBytes + docTermScratch)
)

// estimate is an estimate of the memory for a document.
type estimate struct{ kept, scratch int64 }

func (n *estimate) add(kept, scratch int) {
	n.kept += int64(kept)
	n.scratch += int64(scratch)
}

func (n estimate) fits(l MemoryLimit) bool { return n.kept <= l.Kept && n.kept+n.scratch <= l.Peak }

// withinLimit reports whether the extracted values can be indexed within the memory limit. For most documents, even
// the worst case for their text fits, so that their terms need not be counted.
func (w *indexer) withinLimit(key []byte) bool {
	x, d := w.index, &w.extractor
	n := estimate{scratch: d.scratchBytes()}
	record, text := len(key)+len(d.payload.Bytes), 0
	for _, f := range x.schema.Fields {
		values := d.valuesOf(f)
		if len(values) == 0 {
			continue
		}
		first := len(values[0].Bytes)
		if f.Is(schema.Sortable) {
			record += first
		}
		switch f.Type {
		case schema.Vector:
			n.add(x.Fields[f.Number].Vectors.BytesFor(first), 0)
		case schema.Shape:
			record += shapeFactor * first
		case schema.Numeric, schema.Geo:
			record += numberBytes * len(values)
		default:
			for _, v := range values {
				text += len(v.Bytes) + 1
			}
		}
	}
	n.add(recordBytes+record, scratchFactor*record)

	worst := n
	worst.kept += mostPerTextByte * int64(text)
	return worst.fits(d.limit) || n.fits(d.limit) && w.termsFit(n)
}

// termsFit reports whether the words and tags of the document fit beside n. It costs a pass over the
// text, so it is for documents that are large or come close to the limit.
func (w *indexer) termsFit(n estimate) bool {
	x := w.index
	c := termCounter{estimate: n, index: x, w: w, seen: map[fieldTerm]struct{}{}}
	for _, f := range x.schema.Fields {
		if f.Is(schema.NoIndex) {
			continue
		}
		for _, v := range w.extractor.valuesOf(f) {
			if f.Type == schema.Text && !c.countWords(f, v.Bytes) {
				return false
			}
			if f.Type == schema.Tag && !c.countTags(f, v.Bytes) {
				return false
			}
		}
	}
	return true
}

// termCounter adds up what the terms of a document need.
type termCounter struct {
	estimate
	index *Index
	w     *indexer
	seen  map[fieldTerm]struct{}
}

type fieldTerm struct {
	dict *postings.TermDict
	hash uint64
}

// count adds an occurrence of a term with that many forms, and reports whether all still fits.
func (c *termCounter) count(in *postings.TermDict, term []byte, forms int) bool {
	key := fieldTerm{in, xxhash.Sum64(term)}
	if _, known := c.seen[key]; !known {
		c.seen[key] = struct{}{}
		c.add(forms*postingBytes, forms*(docTermScratch+len(term)))
		if in.Find(c.index.Heap, term) == nil {
			c.add(forms*(termBytes+len(term)), 0)
		}
	}
	return c.fits(c.w.extractor.limit)
}

func (c *termCounter) countWords(f *schema.Field, s []byte) bool {
	forms := 1
	if !f.Is(schema.NoStem) {
		forms++
	}
	if f.Is(schema.Phonetic) {
		forms++
	}
	t := &c.w.analyzer.tokenizer
	t.Reset(s, c.w.extractor.language)
	for t.Next() {
		c.add(forms*positionBytes, forms*positionBytes*scratchFactor)
		if !c.count(&c.index.Terms, t.Word, forms) {
			return false
		}
	}
	return true
}

func (c *termCounter) countTags(f *schema.Field, s []byte) bool {
	for tag := range c.w.analyzer.tags(f, s) {
		if !c.count(&c.index.Fields[f.Number].Tags, tag, 1) {
			return false
		}
	}
	return true
}
