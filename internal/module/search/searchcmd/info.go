package searchcmd

import (
	"cmp"
	"strconv"
	"time"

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

// How Redis 8 reports a backfill that has run out of memory.
const (
	backfillStatus = "background indexing status"
	backfillOK     = "OK"
	haltReason     = "Used memory is more than 100 percent of max memory, cancelling the scan"
)

// noError stands for the last error of an index that has had none.
const noError = "N/A"

// info is FT.INFO index [option ...]. Frameworks read the reply by position, so its order is fixed. Numbers about
// structures that only Redis Search has are 0.
func (f indexCommands) info(c *command.Ctx) error {
	o, err := parseInfoOptions(c)
	if err != nil {
		return err
	}
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return err
	}
	reply := f.describe(ix, o, c.W.Proto3)
	if f.hidesSlots(c.Tx) && !ix.Health.Disabled() {
		if reply[reply.find("num_docs")], err = f.countServed(c, ix); err != nil {
			return err
		}
	}
	if o.valkey {
		write(c.W, flattened(reply))
	} else {
		write(c.W, reply)
	}
	return nil
}

// describe builds the reply of FT.INFO under the index's read lock. It waits for at most one write or one time slice of
// a query.
func (f indexCommands) describe(ix *search.Index, o infoOptions, resp3 bool) pairs {
	ix.RLock()
	defer ix.RUnlock()
	reply := f.describeForRedis(ix, resp3)
	if o.valkey {
		return describeForValkey(ix, o.mode, reply)
	}
	return reply
}

func (f indexCommands) describeForRedis(ix *search.Index, resp3 bool) pairs {
	s, status := ix.Schema(), indexingStatusOf(ix)

	var attributes list
	for _, field := range s.Fields {
		attributes = append(attributes, attribute(field, resp3))
	}
	reply := pairs{
		"index_name", s.Name,
		"index_options", simpleStrings(s.Flags.Words()),
		"index_definition", definition(s),
		"attributes", attributes,
		"num_docs", ix.Docs.Len(),
		"max_doc_id", int64(ix.Stats.LastID),
		"num_terms", ix.Terms.Len(),
		"num_records", ix.Stats.Records,
	}
	reply = append(reply, sizes(ix)...)
	reply = append(reply,
		"hash_indexing_failures", status.failures.Count,
		"total_indexing_time", search.Millis(time.Duration(ix.Usage.Nanos.Load())),
		"indexing", zeroOrOne(status.busy),
		"percent_indexed", status.progress,
		"number_of_uses", ix.Usage.Uses.Load(),
		"cleaning", 0,
		"gc_stats", gcStats(&ix.Stats),
		"cursor_stats", f.cursorStats(ix),
	)
	if s.StopWords != nil {
		reply = append(reply, "stopwords_list", bulkStrings(s.StopWords.Sorted()))
	}
	reply = append(reply,
		"dialect_stats", dialectStats(ix.Usage.Dialects.Load()),
		"Index Errors", status.errors(),
		"field statistics", fieldStats(ix),
	)
	if n := ix.Usage.Incomplete.Load(); n > 0 {
		reply = append(reply, "incomplete_queries", n)
	}
	return reply
}

func zeroOrOne(b bool) int {
	if b {
		return 1
	}
	return 0
}

// indexingStatus says what an index lacks, and why.
type indexingStatus struct {
	progress     float64
	busy, halted bool
	failures     index.Failures // running out of memory counts as one more failure
}

func indexingStatusOf(ix *search.Index) indexingStatus {
	s := indexingStatus{progress: ix.Progress(), failures: ix.Stats.Failures}
	if err := ix.Health.Err(); err != nil {
		s.failures.Reason = err.Error()
	}
	key, halted := ix.Halted()
	if halted {
		s.failures = index.Failures{Count: s.failures.Count + 1, Reason: haltReason, Key: key}
	}
	s.halted = halted
	backfilling := s.progress < 1 && !halted
	s.busy = backfilling || ix.Backlog() > busyBacklog
	return s
}

func (s indexingStatus) errors() pairs {
	if s.halted {
		return append(failures(s.failures), backfillStatus, "OOM failure")
	}
	return append(failures(s.failures), backfillStatus, backfillOK)
}

func gcStats(stats *index.Stats) pairs {
	return pairs{
		"bytes_collected", float64(stats.SweptBytes),
		"total_ms_run", 0.0,
		"total_cycles", float64(stats.Sweeps),
		"average_cycle_time_ms", 0.0,
		"last_run_time_ms", 0.0,
		"gc_numeric_trees_missed", 0.0,
		"gc_blocks_denied", 0.0,
	}
}

// dialectStats says for each dialect whether its bit is set in used.
func dialectStats(used uint32) (stats pairs) {
	for dialect := 1; dialect <= search.MaxDialect; dialect++ {
		stats = append(stats, "dialect_"+strconv.Itoa(dialect), int(used>>dialect&1))
	}
	return stats
}

func fieldStats(ix *search.Index) (stats list) {
	for _, f := range ix.Schema().Fields {
		stats = append(stats, pairs{
			"identifier", f.Path.Text,
			"attribute", f.Name,
			"Index Errors", failures(ix.Fields[f.Number].Failures),
		})
	}
	return stats
}

// countServed counts the documents, except those in hash slots that are being imported or have been migrated away.
func (f indexCommands) countServed(c *command.Ctx, ix *search.Index) (n int, err error) {
	const docSteps = 8
	err = f.svc.Read(c, ix, new(search.Request), func(v *search.View) error {
		docs := &v.Index().Docs
		for id := docs.Next(1); id != postings.End && v.Budget().Work(docSteps); id = docs.Next(id + 1) {
			if d := docs.ByID(id); d.Exists() && !v.Hidden(d.Key()) {
				n++
			}
		}
		return nil
	})
	return n, err
}

// hidesSlots reports whether any slot is hidden. Usually none is, which spares a pass over all documents.
func (f indexCommands) hidesSlots(t *keyspace.Txn) bool {
	if !f.svc.Config.Bool(config.ClusterEnabled) {
		return false
	}
	slots, _ := t.HashSlots().HiddenSet()
	return slots != nil
}

func (f indexCommands) cursorStats(ix *search.Index) pairs {
	all := f.svc.Cursors.Len()
	return pairs{
		"global_idle", all,
		"global_total", all,
		"index_capacity", f.svc.Config.Int(search.SettingIndexCursorLimit),
		"index_total", ix.Usage.Cursors.Load(),
		"index_total_internal", 0,
	}
}

func megabytes(bytes int64) float64 { return float64(bytes) / (1 << 20) }

// sizes divides the memory of the index. The parts add up to the total.
func sizes(ix *search.Index) pairs {
	s, total, vectors := &ix.Stats, ix.Heap.Used(), ix.VectorBytes()
	inverted := max(0, total-vectors-s.DocBytes)
	records := float64(s.Records)
	return pairs{
		"inverted_sz_mb", megabytes(inverted),
		"vector_index_sz_mb", megabytes(vectors),
		"total_inverted_index_blocks", 0,
		"offset_vectors_sz_mb", 0.0,
		"doc_table_size_mb", megabytes(s.DocBytes - s.ColumnBytes - s.ShapeBytes),
		"sortable_values_size_mb", megabytes(s.ColumnBytes),
		"key_table_size_mb", 0.0,
		"tag_overhead_sz_mb", 0.0,
		"text_overhead_sz_mb", 0.0,
		"total_index_memory_sz_mb", megabytes(total),
		"geoshapes_sz_mb", megabytes(s.ShapeBytes),
		"records_per_doc_avg", records / float64(max(ix.Docs.Len(), 1)),
		"bytes_per_record_avg", float64(inverted) / max(records, 1),
		"offsets_per_term_avg", float64(s.Length) / max(records, 1),
		"offset_bits_per_record_avg", 0.0,
	}
}

func failures(f index.Failures) pairs {
	return pairs{
		"indexing failures", f.Count,
		"last indexing error", cmp.Or(f.Reason, noError),
		"last indexing error key", bulk(cmp.Or(f.Key, noError)),
	}
}

func definition(s *schema.Schema) pairs {
	d := pairs{"key_type", s.KeyType(), "prefixes", simpleStrings(s.Prefixes)}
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
	return append(d, "indexes_all", strconv.FormatBool(s.Has(schema.IndexAll)))
}

func attribute(f *schema.Field, resp3 bool) pairs {
	a := pairs{"identifier", f.Path.Text, "attribute", f.Name, "type", f.Type.String()}
	switch f.Type {
	case schema.Text:
		a = append(a, "WEIGHT", f.Weight)
	case schema.Tag:
		a = append(a, "SEPARATOR", f.Separator)
	case schema.Shape:
		a = append(a, "coord_system", f.CoordSystem())
	case schema.Vector:
		v := &f.Vector
		a = append(a,
			"algorithm", v.Algorithm(),
			"data_type", v.Type.String(),
			"dim", v.Dim,
			"distance_metric", v.Metric.String(),
		)
		if v.Graph {
			a = append(a, "M", v.M, "ef_construction", v.EFConstruction, "ef_runtime", v.EFRuntime)
		}
	}
	if resp3 {
		return append(a, "flags", simpleStrings(f.Options.Words()))
	}
	return append(a, simpleStrings(f.Options.Words())...)
}
