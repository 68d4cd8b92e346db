package cells

import (
	"time"

	"sigrun/bench/retrieval"
	"sigrun/bench/rig"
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
	bar, goal Limit
	about     string
}

var textComparisons = []comparison{
	{"word-tantivy", retrieval.Word, library, Times(2), Times(1.2),
		"the best 10 of 100,000 definitions of WordNet for one word (peer: tantivy)"},
	{"any4-tantivy", retrieval.AnyOfFour, library, Times(1.6), Times(1), "the same for any of four words"},
	{"word-redis", retrieval.Word, redisSearch, NoLimit, NoLimit, "one word (peer: Redis Search)"},
	{"any4-redis", retrieval.AnyOfFour, redisSearch, NoLimit, NoLimit, "any of four words"},
	{"text-add-redis", retrieval.Add, redisSearch, NoLimit, NoLimit, "HSET of a definition"},
	{"text-mem-redis", retrieval.Bytes, redisSearch, NoLimit, NoLimit, "resident growth per definition"},
}

var vectorComparisons = []comparison{
	{"nearest-faiss", retrieval.Nearest, library, Times(0.65), Times(0.45),
		"the 10 nearest of their embeddings, 256 dimensions, at recall 0.95 (peer: FAISS)"},
	{"nearest-redis", retrieval.Nearest, redisSearch, Times(0.45), Times(0.3), "the same (peer: Redis Search)"},
	{"nearest-tagged-redis", retrieval.NearestTagged, redisSearch, NoLimit, NoLimit,
		"the same among the eighth that has a tag"},
	{"vector-add-redis", retrieval.Add, redisSearch, NoLimit, NoLimit,
		"HSET of an embedding, with its place in the graph"},
	{"vector-mem-redis", retrieval.Bytes, redisSearch, NoLimit, NoLimit, "resident growth per embedding"},
}

// retrievalCells returns cells that share one run, because indexing takes far longer than the queries.
func retrievalCells(group string, index retrieval.Index, comparisons []comparison) (cells []Cell) {
	outcomes := rig.Once(func(r *rig.Rig) map[string]rig.Outcome { return compareEngines(r, index, comparisons) })
	for _, c := range comparisons {
		unit := CPUPerOpUnit
		if c.figure == retrieval.Bytes {
			unit = "B/key"
		}
		run := rig.OnAllCores(func(r *rig.Rig) rig.Outcome {
			out, measured := outcomes(r)[c.name]
			if !measured {
				rig.NotRun(rig.ModulesMissing)
			}
			return out
		})
		cells = append(cells, Cell{c.name, group, unit, low, c.bar, c.goal, run, c.about})
	}
	return cells
}

// startLibrary returns the corpus for a kind of index, and the library that has indexed it.
func startLibrary(r *rig.Rig, index retrieval.Index) (*retrieval.Corpus, *retrieval.Engine) {
	python := retrieval.Python{
		Binary:   rig.NeedProgram("python3"),
		Program:  rig.InputProgram("libraries.py"),
		Packages: r.Inputs.Folder("libraries"),
		WordNet:  r.Inputs.Folder("wordnet"),
	}
	documents := int(max(retrievalLeast, r.Scaled(retrievalDocuments)))
	return python.Start(r.Scope, index, documents, min(retrievalQueries, documents/10))
}

// compareEngines returns the outcomes by the names of their cells. It leaves out those whose rival is not installed.
func compareEngines(r *rig.Rig, index retrieval.Index, comparisons []comparison) map[string]rig.Outcome {
	corpus, inLibrary := startLibrary(r, index)

	quiet := r.Settling(time.Second)
	inSigrun := retrieval.Server{Node: r.Start(r.Kind(ours)), Scorer: "BM25STD", Quiet: quiet}.Load(corpus, index)
	rivals := map[rival]*retrieval.Engine{library: inLibrary}
	if kind, installed := r.InstalledPeer(rig.PeerWithModules); installed {
		s := r.Start(rig.Pinned(kind, r.Cores.Server))
		rivals[redisSearch] = retrieval.Server{Node: s, Scorer: "BM25", Quiet: quiet}.Load(corpus, index)
	}

	outcomes := map[string]rig.Outcome{}
	for _, c := range comparisons {
		if rivals[c.rival] == nil {
			continue
		}
		engines := [2]*retrieval.Engine{peer: rivals[c.rival], ours: inSigrun}
		var meters [2]func() float64
		rig.ForBoth(func(who int) { meters[who] = engines[who].Meter(c.figure) })
		outcomes[c.name] = rig.Sample(r.Rounds, func(who int) float64 { return meters[who]() }).Least()
	}
	return outcomes
}
