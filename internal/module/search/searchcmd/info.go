package searchcmd

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/document"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// busyBacklog is the number of waiting vectors from which an index counts as being built.
const busyBacklog = 1024

// How Redis 8 tells of a scan that has run out of memory.
const (
	scanStatus = "background indexing status"
	haltReason = "Used memory is more than 100 percent of max memory, cancelling the scan"
)

// FT.INFO index. Frameworks read the reply by position, so its order is fixed.

func (f *family) info(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownName)
	if err != nil {
		return err
	}
	ix.RLock()
	defer ix.RUnlock()
	s, stats := ix.Schema(), ix.Stats
	if err := ix.Health.Err(); err != nil {
		stats.Failures.Reason = err.Error()
	}
	var attributes, statistics list
	for _, field := range s.Fields {
		attributes = append(attributes, attribute(field, c.W.Proto3))
		statistics = append(statistics, pairs{"identifier", field.Path.Text, "attribute", field.Name, "Index Errors", failures(ix.Parts[field.Number].Failures)})
	}
	indexing, progress := 0, ix.Progress()
	left, halted := f.svc.Halted(ix)
	if progress < 1 && !halted || ix.Backlog() > busyBacklog {
		indexing = 1
	}
	failed, status := stats.Failures, pairs{}
	if halted {
		failed, status = index.Failures{Count: failed.Count + 1, Reason: haltReason, Key: left}, pairs{scanStatus, "OOM failure"}
	}
	reply := slices.Concat(pairs{
		"index_name", s.Name, "index_options", words(s.Flags.Words()), "index_definition", definition(s), "attributes", attributes,
		"num_docs", ix.Len() - f.hiddenDocs(c.Tx, ix), "max_doc_id", int64(stats.LastID), "num_terms", ix.Terms.Len(), "num_records", stats.Records,
	}, sizes(ix), pairs{
		"hash_indexing_failures", failed.Count, "total_indexing_time", float64(ix.Usage.Nanos.Load()) / 1e6,
		"indexing", indexing, "percent_indexed", progress, "number_of_uses", ix.Usage.Uses.Load(), "cleaning", 0,
		"gc_stats", pairs{
			"bytes_collected", float64(stats.SweptBytes), "total_ms_run", 0.0, "total_cycles", float64(stats.Sweeps), "average_cycle_time_ms", 0.0,
			"last_run_time_ms", 0.0, "gc_numeric_trees_missed", 0.0, "gc_blocks_denied", 0.0,
		},
		"cursor_stats", f.cursors(ix),
	})
	if s.StopWords != nil {
		reply = append(reply, "stopwords_list", bulks(slices.Sorted(maps.Keys(s.StopWords))))
	}
	var dialects pairs
	for n := 1; n <= 4; n++ {
		dialects = append(dialects, "dialect_"+strconv.Itoa(n), int(ix.Usage.Dialects.Load()>>n&1))
	}
	reply = append(reply, "dialect_stats", dialects, "Index Errors", append(failures(failed), status...), "field statistics", statistics)
	if n := ix.Usage.Incomplete.Load(); n > 0 {
		reply = append(reply, "incomplete_queries", n)
	}
	write(c.W, reply)
	return nil
}

// hiddenDocs counts the documents in slots that are arriving or have left.
func (f *family) hiddenDocs(t *keyspace.Txn, ix *search.Index) (n int) {
	if !f.svc.Config.Bool(config.ClusterEnabled) || ix.Health.Disabled() {
		return 0
	}
	slot := 0
	for slot < hashslot.Slots && !t.HashSlots().Hidden(slot) {
		slot++
	}
	for id := ix.Next(1); slot < hashslot.Slots && id != postings.End; id = ix.Next(id + 1) {
		if t.Hidden(ix.Doc(id).Key()) {
			n++
		}
	}
	return n
}

func (f *family) cursors(ix *search.Index) pairs {
	var all int64
	for _, other := range f.svc.Indexes(-1) {
		all += other.Usage.Cursors.Load()
	}
	return pairs{
		"global_idle", all, "global_total", all,
		"index_capacity", f.svc.Config.Int(search.SettingIndexCursorLimit), "index_total", ix.Usage.Cursors.Load(),
	}
}

// sizes divides the memory of the index. The parts add up to the total.
func sizes(ix *search.Index) pairs {
	mb := func(bytes int64) float64 { return float64(bytes) / (1 << 20) }
	s, total, vectors := &ix.Stats, ix.Heap.Used(), int64(0)
	for _, p := range ix.Parts {
		if p.Vectors != nil {
			vectors += p.Vectors.Bytes()
		}
	}
	inverted, records := max(0, total-vectors-s.DocBytes), float64(s.Records)
	return pairs{
		"inverted_sz_mb", mb(inverted), "vector_index_sz_mb", mb(vectors), "total_inverted_index_blocks", 0,
		"offset_vectors_sz_mb", 0.0, "doc_table_size_mb", mb(s.DocBytes - s.ColumnBytes - s.ShapeBytes),
		"sortable_values_size_mb", mb(s.ColumnBytes), "key_table_size_mb", 0.0, "tag_overhead_sz_mb", 0.0, "text_overhead_sz_mb", 0.0,
		"total_index_memory_sz_mb", mb(total), "geoshapes_sz_mb", mb(s.ShapeBytes),
		"records_per_doc_avg", records / float64(max(ix.Len(), 1)), "bytes_per_record_avg", float64(inverted) / max(records, 1),
		"offsets_per_term_avg", float64(s.Length) / max(records, 1), "offset_bits_per_record_avg", 0.0,
	}
}

func failures(f index.Failures) pairs {
	return pairs{"indexing failures", f.Count, "last indexing error", cmp.Or(f.Reason, "N/A"), "last indexing error key", bulk(cmp.Or(f.Key, "N/A"))}
}

func definition(s *schema.Schema) pairs {
	d := pairs{"key_type", s.KeyType(), "prefixes", words(s.Prefixes)}
	path := func(name string, p *document.Path) {
		if p != nil {
			d = append(d, name, p.Text)
		}
	}
	if s.Filter.Source != "" {
		d = append(d, "filter", s.Filter.Source)
	}
	if s.Language != analysis.English {
		d = append(d, "default_language", s.Language.String())
	}
	path("language_field", s.LanguageField)
	if s.Score != 0 {
		d = append(d, "default_score", s.Score)
	}
	path("score_field", s.ScoreField)
	path("payload_field", s.PayloadField)
	return d
}

func attribute(f *schema.Field, resp3 bool) pairs {
	a := pairs{"identifier", f.Path.Text, "attribute", f.Name, "type", f.Type.String()}
	switch v := &f.Vector; f.Type {
	case schema.Text:
		a = append(a, "WEIGHT", f.Weight)
	case schema.Tag:
		a = append(a, "SEPARATOR", f.Separator)
	case schema.Shape:
		a = append(a, "coord_system", f.CoordSystem())
	case schema.Vector:
		a = append(a, "algorithm", v.Algorithm(), "data_type", v.Type.String(), "dim", v.Dim, "distance_metric", v.Metric.String())
		if v.Graph {
			a = append(a, "M", v.M, "ef_construction", v.EFConstruction)
		}
	}
	if resp3 {
		return append(a, "flags", words(f.Options.Words()))
	}
	return append(a, words(f.Options.Words())...)
}
