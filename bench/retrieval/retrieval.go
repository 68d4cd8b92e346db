// Package retrieval measures search on real text and real embeddings, in servers and in libraries.
//
// The documents are WordNet's definitions, and the vectors their WordLlama embeddings of 256 dimensions. The queries
// come from definitions that are not indexed. The libraries are tantivy for text and FAISS for vectors, each on one
// thread. They pay for no network and no protocol.
//
// All functions must run under harness.Try.
package retrieval

import (
	"fmt"
	"slices"

	"sigrun/test/harness"
)

// Index says what is indexed.
type Index string

// The kinds of index.
const (
	Text    Index = "text"
	Vectors Index = "vectors"
)

// Figure is something that can be measured of an engine.
type Figure string

// The figures. All but Bytes are microseconds of CPU. A library has neither Bytes nor NearestTagged.
const (
	Add           Figure = "add"            // for each document, background work included
	Bytes         Figure = "bytes"          // of resident growth for each document
	Word          Figure = "word"           // the best ten documents with one word, by BM25
	AnyOfFour     Figure = "any-of-4"       // the same with any of four words
	Nearest       Figure = "nearest"        // the ten nearest vectors, at a recall of 0.95
	NearestTagged Figure = "nearest-tagged" // the same among the eighth of the documents that has a tag
)

const (
	results      = 10 // of each query
	wantedRecall = 0.95

	// The width of a search, EF, doubles from the first of these to the last.
	narrowest, widest = 10, 640
)

// Corpus is the documents and the queries for one kind of index. A document's number is its position.
type Corpus struct {
	Documents []Document

	Words map[Figure][][]string // of each text query

	Probes     [][]byte           // the vector of each query
	Tag        string             // the filter of NearestTagged
	Neighbours map[Figure][][]int // the right answers for each probe; more than ten if some tie
}

// Document has either a text, or a tag and a vector of little-endian float32.
type Document struct {
	Text   string
	Tag    string
	Vector []byte
}

// Engine is a server or a library that has indexed a corpus.
type Engine struct {
	corpus   *Corpus
	indexing map[Figure]float64 // Add and Bytes
	ask      func(request) answer
}

// request has an engine run all queries of a figure once.
type request struct {
	Query Figure `json:"query"`
	EF    int    `json:"ef"`
}

type answer struct {
	Micros float64 // for each query
	Found  [][]int // the documents that each query has returned
}

// Meter returns a function that measures a figure once, so that the caller can let engines take turns.
func (e *Engine) Meter(which Figure) func() float64 {
	switch which {
	case Add, Bytes:
		return func() float64 { return e.indexing[which] }
	case Nearest, NearestTagged:
		return e.meterAtRecall(which)
	}
	return func() float64 { return e.ask(request{Query: which}).Micros }
}

// meterAtRecall finds the two widths between which the recall reaches wantedRecall. The meter interpolates linearly
// between their times.
func (e *Engine) meterAtRecall(query Figure) func() float64 {
	micros := func(ef int) float64 { return e.ask(request{query, ef}).Micros }

	ef, below, reached := narrowest, 0.0, e.recall(query, narrowest)
	for reached < wantedRecall {
		if ef == widest {
			harness.Must(fmt.Errorf("the recall is only %.3f at EF %d", reached, ef))
		}
		ef *= 2
		below, reached = reached, e.recall(query, ef)
	}
	if ef == narrowest {
		return func() float64 { return micros(ef) }
	}
	weight := (wantedRecall - below) / (reached - below)
	return func() float64 { return (1-weight)*micros(ef/2) + weight*micros(ef) }
}

// recall is the share of the true neighbours that searches of that width find.
func (e *Engine) recall(query Figure, ef int) float64 {
	neighbours := e.corpus.Neighbours[query]
	right := 0
	for probe, found := range e.ask(request{query, ef}).Found {
		for _, document := range found {
			if slices.Contains(neighbours[probe], document) {
				right++
			}
		}
	}
	return float64(right) / float64(results*len(neighbours))
}
