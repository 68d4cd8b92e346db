package main

import (
	"time"

	"sigrun/bench/retrieval"
)

const (
	retrievalDocuments = 100_000
	retrievalLeast     = 500 // however small the scale: ten documents must have the tag
	retrievalQueries   = 1000
)

// rival is what Sigrun's search is compared with.
type rival int

const (
	library     rival = iota // tantivy or FAISS
	redisSearch              // in the peer with modules
)

// comparison is a cell about a figure of Sigrun and of one rival.
type comparison struct {
	name      string
	figure    retrieval.Figure
	rival     rival
	bar, goal limit
	about     string
}

var textComparisons = []comparison{
	{"word-tantivy", retrieval.Word, library, times(2), times(1.2),
		"the best 10 of 100,000 definitions of WordNet for one word (peer: tantivy)"},
	{"any4-tantivy", retrieval.AnyOfFour, library, times(1.6), times(1), "the same for any of four words"},
	{"word-redis", retrieval.Word, redisSearch, noLimit, noLimit, "one word (peer: Redis Search)"},
	{"any4-redis", retrieval.AnyOfFour, redisSearch, noLimit, noLimit, "any of four words"},
	{"text-add-redis", retrieval.Add, redisSearch, noLimit, noLimit, "HSET of a definition"},
	{"text-mem-redis", retrieval.Bytes, redisSearch, noLimit, noLimit, "resident growth per definition"},
}

var vectorComparisons = []comparison{
	{"nearest-faiss", retrieval.Nearest, library, times(0.65), times(0.45),
		"the 10 nearest of their embeddings, 256 dimensions, at recall 0.95 (peer: FAISS)"},
	{"nearest-redis", retrieval.Nearest, redisSearch, times(0.45), times(0.3), "the same (peer: Redis Search)"},
	{"nearest-tagged-redis", retrieval.NearestTagged, redisSearch, noLimit, noLimit,
		"the same among the eighth that has a tag"},
	{"vector-add-redis", retrieval.Add, redisSearch, noLimit, noLimit,
		"HSET of an embedding, with its place in the graph"},
	{"vector-mem-redis", retrieval.Bytes, redisSearch, noLimit, noLimit, "resident growth per embedding"},
}

// retrievalCells returns cells that share one run, because indexing takes far longer than the queries.
func retrievalCells(group string, index retrieval.Index, comparisons []comparison) (cells []cell) {
	outcomes := once(func(r *rig) map[string]outcome { return compareEngines(r, index, comparisons) })
	for _, c := range comparisons {
		unit := cpuPerOpUnit
		if c.figure == retrieval.Bytes {
			unit = "B/key"
		}
		run := onAllCores(func(r *rig) outcome {
			out, measured := outcomes(r)[c.name]
			if !measured {
				notRun(modulesMissing)
			}
			return out
		})
		cells = append(cells, cell{c.name, group, unit, low, c.bar, c.goal, run, c.about})
	}
	return cells
}

// startLibrary returns the corpus for a kind of index, and the library that has indexed it.
func startLibrary(r *rig, index retrieval.Index) (*retrieval.Corpus, *retrieval.Engine) {
	python := retrieval.Python{
		Binary:   needProgram("python3"),
		Program:  inputProgram("libraries.py"),
		Packages: r.inputs.folder("libraries"),
		WordNet:  r.inputs.folder("wordnet"),
	}
	documents := int(max(retrievalLeast, r.scaled(retrievalDocuments)))
	return python.Start(r.cell, index, documents, min(retrievalQueries, documents/10))
}

// compareEngines returns the outcomes by the names of their cells. It leaves out those whose rival is not installed.
func compareEngines(r *rig, index retrieval.Index, comparisons []comparison) map[string]outcome {
	corpus, inLibrary := startLibrary(r, index)

	quiet := r.settling(time.Second)
	inSigrun := retrieval.Server{Node: r.start(r.kind(ours)), Scorer: "BM25STD", Quiet: quiet}.Load(corpus, index)
	rivals := map[rival]*retrieval.Engine{library: inLibrary}
	if kind, installed := r.installedPeer(peerWithModules); installed {
		s := r.start(pinned(kind, r.cores.server))
		rivals[redisSearch] = retrieval.Server{Node: s, Scorer: "BM25", Quiet: quiet}.Load(corpus, index)
	}

	outcomes := map[string]outcome{}
	for _, c := range comparisons {
		if rivals[c.rival] == nil {
			continue
		}
		engines := [2]*retrieval.Engine{peer: rivals[c.rival], ours: inSigrun}
		var meters [2]func() float64
		forBoth(func(who int) { meters[who] = engines[who].Meter(c.figure) })
		outcomes[c.name] = sample(r.rounds, func(who int) float64 { return meters[who]() }).least()
	}
	return outcomes
}
