package search

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Scores depend on how many documents have each term, in the whole cluster. So a query that needs scores takes two
// rounds, like dfs_query_then_fetch of Elasticsearch: the first adds up the statistics of the cluster shards, and the
// second searches with the sums.
//
// A cluster shard is a primary with its replicas.

// Positions in the array with which a cluster shard answers its part of a query.
const (
	atSchemaHash = iota
	atContent    // what the command has written, or nil
	atCorpus     // nil, or the cluster shard's statistics in place of the content
	atWarnings
	partElements
)

var errNeedsCorpus = errors.New("the statistics of all shards are needed")

// schemaHash is a hash of what cluster shards must agree on to merge their results.
func schemaHash(s *schema.Schema) int64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%q %t %q %q", s.Name, s.JSON, s.Prefixes, s.Filter.Source)
	for _, f := range s.Fields {
		fmt.Fprintf(h, "%q %q %d", f.Name, f.Path.Text, f.Type)
	}
	return int64(h.Sum64())
}

// ReadPart is like Read, but runs one cluster shard's part of a query. f writes a single reply, which Merge passes to
// its MergeFunc.
func (s *Service) ReadPart(c *command.Ctx, ix *Index, r *Request, f func(*View) error) error {
	if r.corpus == nil {
		r.corpus = &searcher.Corpus{Terms: map[string]int{}}
	}
	return s.Read(c, ix, r, func(v *View) error {
		c.W.Array(partElements)
		c.W.Int(schemaHash(v.Index().Schema()))
		err := f(v)
		// This null fills the content position if f wrote nothing, and otherwise the corpus position.
		c.W.Null()
		if errors.Is(err, errNeedsCorpus) {
			writeStrings(c.W, corpusWords(r.corpus))
			err = nil
		}
		writeStrings(c.W, v.Warnings())
		return err
	})
}

// NeedScores is called after Match by a cluster shard that is going to compute scores. It fails if the cluster-wide
// term statistics are needed but missing. The caller must return that error before writing anything, and the query then
// runs again with the statistics.
func (v *View) NeedScores() error {
	if r := v.request; !r.corpus.Complete && r.Scorer != "DOCSCORE" && r.Scorer != "DISMAX" {
		return errNeedsCorpus
	}
	return nil
}

func writeStrings(w *resp.Writer, all []string) {
	w.Array(len(all))
	for _, s := range all {
		w.BulkString(s)
	}
}

func corpusWords(c *searcher.Corpus) []string {
	words := []string{strconv.Itoa(c.Documents), strconv.Itoa(c.Length), strconv.Itoa(len(c.Terms))}
	for _, term := range slices.Sorted(maps.Keys(c.Terms)) {
		words = append(words, term, strconv.Itoa(c.Terms[term]))
	}
	return words
}

func asArgs(words []string) (argv [][]byte) {
	for _, word := range words {
		argv = append(argv, []byte(word))
	}
	return argv
}

// HasOnlyCorpus reports whether a cluster shard has answered with its term statistics instead of results.
func HasOnlyCorpus(part client.Reply) bool { return !part.At(atCorpus).Nil }

// MergeFunc writes the final reply. contents holds what the callback of ReadPart wrote on each cluster shard.
type MergeFunc func(v *View, contents []client.Reply) error

// Merge combines the replies that the cluster shards wrote with ReadPart. It calls f with a view that has their
// warnings and the schema, but no documents. If the shards sent term statistics instead of results, Merge adds those up
// and has the query repeated with the sums.
func (s *Service) Merge(c *command.Ctx, ix *Index, r *Request, parts []client.Reply, f MergeFunc) error {
	var contents []client.Reply
	var warnings []string
	var sum Request
	want := schemaHash(ix.Schema())
	for _, part := range parts {
		if part.At(atSchemaHash).Int() != want {
			return command.Errorf("Index `%s` differs between the nodes. "+
				"Repeat its last change, or drop it and create it again", c.Arg(1))
		}
		if HasOnlyCorpus(part) {
			sum.addCorpus(command.NewArgs(asArgs(part.At(atCorpus).Texts())))
		}
		contents = append(contents, part.At(atContent))
		warnings = append(warnings, part.At(atWarnings).Texts()...)
	}
	if sum.corpus != nil {
		option := append([]string{corpusOption}, corpusWords(sum.corpus)...)
		return gather.Again(asArgs(option))
	}

	slices.Sort(warnings)
	warnings = slices.Compact(warnings)
	r.Merged = true
	return s.Read(c, ix, r, func(v *View) error {
		v.reported = warnings
		return f(v, contents)
	})
}

// NotKNN is the K that a cluster shard reports for a query without a KNN clause.
const NotKNN = -1
