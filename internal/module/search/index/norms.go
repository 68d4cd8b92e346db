package index

import "sigrun/internal/module/search/postings"

// Norm is the Metadata of a usual document in two bytes: one that exists, has postings, never expires, has a score of
// 1, and is not very long. Any other has NoNorm.
//
// A query needs the metadata of each match. Norms take a quarter of the map of ids, so they mostly stay in the
// processor's cache. Unlike those of Lucene they are exact, and so are the scores.
//
//	| length + 1: 10 bits | highest frequency: 6 bits |
type Norm uint16

// NoNorm says that DocTable.Metadata has the answer.
const NoNorm Norm = 0

const (
	normBits     = 16
	normFreqBits = 6
	normsPerWord = 64 / normBits
)

// MaxNormLength is the highest Length of a norm.
const MaxNormLength = 1<<(normBits-normFreqBits) - 2

// Length returns the document's weighted word count.
func (n Norm) Length() uint32 { return uint32(n>>normFreqBits) - 1 }

// MaxFreq returns the weighted count of the document's most frequent term.
func (n Norm) MaxFreq() uint32 { return uint32(n % (1 << normFreqBits)) }

// Metadata is what a norm other than NoNorm stands for.
func (n Norm) Metadata() Metadata { return usualMetadata(n.Length(), n.MaxFreq()) }

func (d Doc) norm() Norm {
	m := d.metadata()
	n := Norm((m.Length+1)<<normFreqBits | m.MaxFreq)
	if hasPostings := d.footprint() > 0; !hasPostings || n.Metadata() != m {
		return NoNorm
	}
	return n
}

// normShift returns the bit offset of id's norm within its 64-bit word.
func normShift(id uint64) uint64 { return id % normsPerWord * normBits }

func (t *DocTable) setNorm(id uint64, n Norm) {
	word := t.norms.Get(t.heap, id/normsPerWord)
	if changed := Norm(word>>normShift(id)) ^ n; changed != 0 {
		t.norms.Set(t.heap, id/normsPerWord, word^uint64(changed)<<normShift(id))
	}
}

// Norm returns the compact metadata of a document, or NoNorm.
func (t *DocTable) Norm(id uint64) Norm {
	if id > t.last {
		return NoNorm
	}
	return Norm(t.norms.Get(t.heap, id/normsPerWord) >> normShift(id))
}

// ReadNorms stores the norm of each hit in dst. The ids must not be newer than the table. Nothing in the loop waits
// for the hit before, so cache misses overlap.
func (t *DocTable) ReadNorms(dst []Norm, hits []postings.Hit) {
	const idsPerLeaf = leafLen * normsPerWord
	const idsPerBranch = branchLen * idsPerLeaf
	dst = dst[:len(hits)]
	space := t.heap.Space()
	leaves, first := &emptyBranch, uint64(postings.End/2) // the branch of the ids from first on
	for i := range hits {
		id := hits[i].ID
		if id-first >= idsPerBranch {
			leaves, first = t.norms.branchOf(t.heap, id/normsPerWord), id-id%idsPerBranch
		}
		dst[i] = NoNorm
		if ref := leaves[id/idsPerLeaf%branchLen]; ref != 0 {
			dst[i] = Norm((*leaf)(space.Ptr(ref))[id/normsPerWord%leafLen] >> normShift(id))
		}
	}
}
