package searcher

import (
	"strconv"

	"sigrun/internal/module/search/postings"
)

// Corpus is what scores depend on besides the document itself. The shards of a cluster add
// theirs up, so that their scores are those of a single index.
type Corpus struct {
	Documents, Length int
	Terms             map[string]int // in how many documents each term of the query occurs
	Complete          bool           // it is the sum; otherwise a query fills it in
}

// size returns the number of documents, and their length in words.
func (o *Options) size() (documents, length int) {
	c := o.Corpus
	if c != nil && c.Complete {
		return c.Documents, c.Length
	}
	documents, length = o.Index.Len(), int(o.Index.Stats.Length)
	if c != nil {
		c.Documents, c.Length = documents, length
	}
	return documents, length
}

// frequency returns in how many documents a term of a lexicon occurs, or without a lexicon a word
// and its synonyms. own is that number for this index.
func (o *Options) frequency(in *postings.TermDict, term []byte, own int) int {
	c := o.Corpus
	if c == nil {
		return own
	}
	kind := "text"
	if in == nil {
		kind = "synonyms"
	}
	for i := range o.Index.Parts {
		if in == &o.Index.Parts[i].Tags {
			kind = strconv.Itoa(i)
		}
	}
	key := kind + ":" + string(term)
	if !c.Complete {
		c.Terms[key] = own
	}
	return max(own, c.Terms[key])
}

// extent is the size of n, in all shards as far as the corpus knows it.
func (o *Options) extent(n *node) (size int) {
	switch _, either := n.set.(*union); {
	case o.Corpus == nil:
		return n.size
	case n.term != nil:
		return n.term.documents
	case !either:
		return n.size * (o.Corpus.Documents / max(o.Index.Len(), 1))
	}
	for _, k := range n.kids {
		size += o.extent(k)
	}
	return size
}
