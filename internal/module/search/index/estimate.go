package index

import (
	"github.com/cespare/xxhash/v2"

	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
)

// Room is the memory that indexing a document may take, in bytes. A document can need a thousand
// times its own size, so Put estimates that before it changes anything.
type Room struct {
	Kept int64 // in the index
	Peak int64 // together with the scratch space on the Go heap
}

// About how many bytes the parts of a document take.
const (
	recordBytes     = 128 // of a document, in its tables
	numberBytes     = 40  // in the record and in a tree
	tallyScratch    = scratchFactor * 72
	positionBytes   = 2
	shapeFactor     = 4 // the bytes of a shape for each byte of its text
	wordForms       = 3 // a word, its stem and its sound
	mostPerTextByte = wordForms * (termBytes + tallyScratch)
)

// need is an estimate of the memory for a document.
type need struct{ kept, scratch int64 }

func (n *need) add(kept, scratch int) {
	n.kept += int64(kept)
	n.scratch += int64(scratch)
}

func (n need) fits(r Room) bool { return n.kept <= r.Kept && n.kept+n.scratch <= r.Peak }

// draftFits reports whether there is room to index the values that the draft has gathered.
func draftFits(x *Index, key []byte) bool {
	d := &x.work.draft
	n := need{scratch: d.gathered()}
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
			n.add(x.Parts[f.Number].Vectors.BytesFor(first), 0)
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
	return worst.fits(d.room) || n.fits(d.room) && termsFit(x, n)
}

// termsFit reports whether the words and tags of the draft fit beside n. It costs a pass over the
// text, so it is for documents that are large or come close to the limit.
func termsFit(x *Index, n need) bool {
	c := termCounter{need: n, index: x, seen: map[fieldTerm]struct{}{}}
	for _, f := range x.schema.Fields {
		if f.Is(schema.NoIndex) {
			continue
		}
		for _, v := range x.work.draft.valuesOf(f) {
			if f.Type == schema.Text && !c.countWords(f, v.Bytes) || f.Type == schema.Tag && !c.countTags(f, v.Bytes) {
				return false
			}
		}
	}
	return true
}

// termCounter adds up what the terms of a document need.
type termCounter struct {
	need
	index *Index
	seen  map[fieldTerm]struct{}
}

type fieldTerm struct {
	lexicon *postings.TermDict
	hash    uint64
}

// count adds an occurrence of a term with that many forms, and reports whether all still fits.
func (c *termCounter) count(in *postings.TermDict, term []byte, forms int) bool {
	key := fieldTerm{in, xxhash.Sum64(term)}
	if _, known := c.seen[key]; !known {
		c.seen[key] = struct{}{}
		c.add(forms*postingBytes, forms*(tallyScratch+len(term)))
		if in.Find(c.index.Heap, term) == nil {
			c.add(forms*(termBytes+len(term)), 0)
		}
	}
	return c.fits(c.index.work.draft.room)
}

func (c *termCounter) countWords(f *schema.Field, s []byte) bool {
	forms := 1
	if !f.Is(schema.NoStem) {
		forms++
	}
	if f.Is(schema.Phonetic) {
		forms++
	}
	t := &c.index.work.words.tokenizer
	t.Reset(s, c.index.work.draft.language)
	for t.Next() {
		c.add(forms*positionBytes, forms*positionBytes*scratchFactor)
		if !c.count(&c.index.Terms, t.Word, forms) {
			return false
		}
	}
	return true
}

func (c *termCounter) countTags(f *schema.Field, s []byte) bool {
	for tag := range c.index.work.words.tags(f, s) {
		if !c.count(&c.index.Parts[f.Number].Tags, tag, 1) {
			return false
		}
	}
	return true
}
