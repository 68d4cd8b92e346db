package searchcmd

import (
	"cmp"
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/module"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/schema"
)

// valkey-search describes an index with other names than Redis Search, in flat lists, and gives many numbers as
// strings. This file has its form of FT.INFO.

// infoOptions are the options of FT.INFO. Only valkey-search has any, so giving one selects its reply format.
type infoOptions struct {
	valkey bool
	local  bool   // no other node is asked
	mode   string // "primary", "cluster", or none
}

func parseInfoOptions(c *command.Ctx) (infoOptions, error) {
	a := c.Args(2)
	o := infoOptions{valkey: a.More() || module.ForValkey(c)}
	for a.More() {
		switch {
		case a.Flag("LOCAL"):
			o.local, o.mode = true, ""
		case a.Flag("PRIMARY"):
			o.local, o.mode = false, "primary"
		case a.Flag("CLUSTER"):
			o.local, o.mode = false, "cluster"
		case !search.SkipShardOption(&a):
			args.Unknown(&a)
		}
	}
	return o, a.Err()
}

func isLocalInfo(c *command.Ctx) bool {
	o, _ := parseInfoOptions(c) // the handler reports errors
	return o.local
}

// The states of a backfill.
const (
	stateReady       = "ready"
	stateBackfilling = "backfill_in_progress"
	stateHalted      = "backfill_paused_by_oom"
)

// describeForValkey returns FT.INFO in valkey-search's format, followed by the pairs from redis whose names it does not
// use. Valkey's client libraries descend from Redis's, and their users may wait for "indexing" to be 0.
func describeForValkey(ix *search.Index, mode string, redis pairs) (reply pairs) {
	s, status := ix.Schema(), indexingStatusOf(ix)
	if mode != "" {
		reply = pairs{"mode", mode}
	}
	var attributes list
	for _, f := range s.Fields {
		attributes = append(attributes, valkeyAttribute(ix.Index, f))
	}
	reply = append(reply,
		"index_name", s.Name,
		"index_definition", valkeyDefinition(s),
		"attributes", attributes,
		"num_docs", ix.Docs.Len(),
		"num_records", ix.Stats.Records,
		"total_term_occurrences", int64(ix.Stats.Length),
		"num_terms", ix.Terms.Len(),
		"hash_indexing_failures", bulk(strconv.FormatInt(status.failures.Count, 10)),
	)
	reply = slices.Concat(reply, valkeyBackfill(status, mode), valkeyTextOptions(ix.Index))
	reply = append(reply, "language", s.Language.String())

	for pair := range slices.Chunk(redis, 2) {
		if reply.find(pair[0]) < 0 {
			reply = append(reply, pair...)
		}
	}
	return reply
}

func valkeyDefinition(s *schema.Schema) list {
	scoreField := ""
	if s.ScoreField != nil {
		scoreField = s.ScoreField.Text
	}
	return list{
		"key_type", s.KeyType(),
		"prefixes", simpleStrings(s.Prefixes),
		"default_score", s.Score,
		"score_field", scoreField,
	}
}

func valkeyBackfill(status indexingStatus, mode string) pairs {
	state := stateReady
	if status.halted {
		state = stateHalted
	} else if status.progress < 1 {
		state = stateBackfilling
	}
	progress := bulk(strconv.FormatFloat(status.progress, 'f', progressDigits, 64))
	backfill := pairs{
		"backfill_in_progress", bulk(digit(state != stateReady)),
		"backfill_complete_percent", progress,
		"mutation_queue_size", bulk("0"), // a write is indexed before it returns
		"recent_mutations_queue_delay", bulk("0 sec"),
		"state", state,
	}
	if mode == "cluster" {
		return append(backfill, "backfill_complete_percent_max", progress, "backfill_complete_percent_min", progress)
	}
	return backfill
}

// progressDigits is the number of decimal places in the progress of a backfill.
const progressDigits = 6

func digit(b bool) string { return strconv.Itoa(zeroOrOne(b)) }

func valkeyTextOptions(x *index.Index) pairs {
	s := x.Schema()
	if !slices.ContainsFunc(s.Fields, func(f *schema.Field) bool { return f.Type == schema.Text }) {
		return nil
	}
	return pairs{
		"punctuation", cmp.Or(s.Text.Punctuation, analysis.DefaultPunctuation),
		"stop_words", simpleStrings(s.StopWords.Sorted()),
		"with_offsets", digit(s.Has(schema.Offsets)),
		"min_stem_size", x.Options().MinStem,
	}
}

func valkeyAttribute(x *index.Index, f *schema.Field) list {
	const numberBytes = 8
	size, bytes := x.Values(f), 0
	var details list
	switch f.Type {
	case schema.Text:
		details = list{
			"WITH_SUFFIX_TRIE", digit(f.Is(schema.SuffixTrie)),
			"NO_STEM", digit(f.Is(schema.NoStem)),
			"WEIGHT", strconv.FormatFloat(f.Weight, 'g', -1, 64),
		}
	case schema.Tag: // the index does not count the documents that have a tag
		details = list{
			"SEPARATOR", f.Separator,
			"CASESENSITIVE", digit(f.Is(schema.CaseSensitive)),
			"size", bulk(strconv.Itoa(x.Docs.Len())),
		}
	case schema.Vector:
		bytes = size * f.Vector.Bytes()
		details = list{"index", valkeyVectorIndex(&f.Vector, size)}
	default:
		bytes = size * numberBytes
		details = list{"size", bulk(strconv.Itoa(size))}
	}
	head := list{"identifier", f.Path.Text, "attribute", f.Name, "user_indexed_memory", bytes, "type", f.Type.String()}
	return append(head, details...)
}

func valkeyVectorIndex(v *schema.VectorOptions, size int) list {
	const defaultBlockSize = 1024
	parameters := list{"block_size", defaultBlockSize}
	if v.Graph {
		parameters = list{"m", v.M, "ef_construction", v.EFConstruction, "ef_runtime", v.EFRuntime}
	}
	return list{
		"capacity", size, // the index grows by itself
		"dimensions", v.Dim,
		"distance_metric", v.Metric.String(),
		"size", bulk(strconv.Itoa(size)),
		"data_type", v.Type.String(),
		"algorithm", append(list{"name", v.Algorithm()}, parameters...),
	}
}

// flattened returns a tree with a list in place of each map.
func flattened(tree any) any {
	var children []any
	switch v := tree.(type) {
	case pairs:
		children = v
	case list:
		children = v
	default:
		return tree
	}
	flat := make(list, len(children))
	for i, child := range children {
		flat[i] = flattened(child)
	}
	return flat
}
