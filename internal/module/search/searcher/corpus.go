package searcher

import (
	"strconv"

	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
)

// Corpus is what scores depend on besides the document itself. The cluster shards add
// theirs up, so that their scores are those of a single index.
type Corpus struct {
	Documents, Length int
	Terms             map[string]int // in how many documents each term of the query occurs
	Complete          bool           // holds the cluster-wide sums; if false, a query fills in local values
}

// statistics provides document and term counts for scoring. It uses the corpus if that is complete. Otherwise it uses
// the local index, and records the counts in the corpus.
type statistics struct {
	index  *index.Snapshot
	corpus *Corpus // nil outside a cluster
}

// size returns the number of documents, and their length in words.
func (s statistics) size() (documents, length int) {
	c := s.corpus
	if c != nil && c.Complete {
		return c.Documents, c.Length
	}
	documents, length = s.index.Docs.Len(), int(s.index.Stats.Length)
	if c != nil {
		c.Documents, c.Length = documents, length
	}
	return documents, length
}

// documentFrequency returns the number of documents that contain term, cluster-wide if that is known. If terms is nil,
// term names a group of synonyms. own is the number for the local index.
func (s statistics) documentFrequency(terms *postings.TermDict, term []byte, own int) int {
	c := s.corpus
	if c == nil {
		return own
	}
	key := s.dictName(terms) + ":" + string(term)
	if !c.Complete {
		c.Terms[key] = own
	}
	return max(own, c.Terms[key])
}

// dictName names a dictionary in the same way on all cluster shards.
func (s statistics) dictName(terms *postings.TermDict) string {
	if terms == nil {
		return "synonyms"
	}
	for i, f := range s.index.Fields {
		if terms == &f.Tags {
			return strconv.Itoa(i)
		}
	}
	return "text"
}

// clusterSize estimates how many documents n matches in all cluster shards.
func (s statistics) clusterSize(n *node) (size int) {
	switch {
	case s.corpus == nil:
		return n.size
	case n.term != nil:
		return n.term.documents
	case !n.isDisjunction():
		return n.size * (s.corpus.Documents / max(s.index.Docs.Len(), 1))
	}
	for _, child := range n.children {
		size += s.clusterSize(child)
	}
	return size
}

// scoringRank orders the children of a conjunction as Redis Search does. Scores depend on which of them are neighbors.
func (s statistics) scoringRank(n *node) int {
	if _, nested := n.iter.(*conjunction); nested {
		return 0
	}
	return s.clusterSize(n)
}
