package searchcmd

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregatecmd"
	"sigrun/internal/module/search/schema"
)

// INFO search has the sections and fields of Redis 8, as far as Sigrun has what they measure. Dashboards for Redis
// Search 2.10 and for valkey-search find their names for the same figures too.

// totals are the sums over all indexes that INFO shows.
type totals struct {
	backfilling, halted            int
	documents, incomplete, cursors int64
	memory, vectorMemory           int64
	smallest, largest              int64 // bytes of the smallest and the largest index
	failures, mostFailures         int64 // indexing failures: the total, and the most in one index
	indexingTime                   time.Duration
	sweeps, sweptBytes             int64
	fields                         []*schema.Field
	dialects                       uint32 // bit n is set if dialect n has been used
}

func totalsOf(indexes []search.Listing) (t totals) {
	t.smallest = math.MaxInt64
	for _, listed := range indexes {
		ix, metrics := listed.Index, listed.Metrics
		_, halted := ix.Halted()
		t.backfilling += zeroOrOne(ix.Progress() < 1)
		t.halted += zeroOrOne(halted)
		t.documents += metrics.Docs.Load()
		t.incomplete += ix.Usage.Incomplete.Load()
		t.cursors += ix.Usage.Cursors.Load()
		t.memory += metrics.Bytes.Load()
		t.vectorMemory += metrics.VectorBytes.Load()
		t.smallest = min(t.smallest, metrics.Bytes.Load())
		t.largest = max(t.largest, metrics.Bytes.Load())
		t.failures += metrics.Failures.Load()
		t.mostFailures = max(t.mostFailures, metrics.Failures.Load())
		t.indexingTime += time.Duration(ix.Usage.Nanos.Load())
		t.sweeps += metrics.Sweeps.Load()
		t.sweptBytes += metrics.SweptBytes.Load()
		t.dialects |= ix.Usage.Dialects.Load()
		t.fields = append(t.fields, listed.Fields...)
	}
	t.smallest = min(t.smallest, t.largest)
	return t
}

// fieldTraits are what INFO counts among the fields of a type.
var fieldTraits = []struct {
	name string
	has  func(*schema.Field) bool
}{
	{"Sortable", func(f *schema.Field) bool { return f.Is(schema.Sortable) }},
	{"NoIndex", func(f *schema.Field) bool { return f.Is(schema.NoIndex) }},
	{"CaseSensitive", func(f *schema.Field) bool { return f.Is(schema.CaseSensitive) }},
	{"Flat", func(f *schema.Field) bool { return f.Type == schema.Vector && !f.Vector.Graph }},
	{"HNSW", func(f *schema.Field) bool { return f.Vector.Graph }},
}

// fieldCounts writes a line such as fields_tag:Tag=2,Sortable=1,IndexErrors=0 for each type that is in use.
func (w *infoWriter) fieldCounts(indexes []search.Listing, fields []*schema.Field) {
	for typ := schema.Text; typ <= schema.Shape; typ <<= 1 {
		count := func(has func(*schema.Field) bool) (n int) {
			for _, f := range fields {
				n += zeroOrOne(f.Type == typ && has(f))
			}
			return n
		}
		all := count(func(*schema.Field) bool { return true })
		if all == 0 {
			continue
		}

		lower := strings.ToLower(typ.String())
		text := fmt.Sprintf("%s%s=%d", typ.String()[:1], lower[1:], all)
		for _, trait := range fieldTraits {
			if n := count(trait.has); n > 0 {
				text += fmt.Sprintf(",%s=%d", trait.name, n)
			}
		}
		var failures int64
		for _, listed := range indexes {
			failures += listed.Metrics.FailuresOf(typ).Load()
		}
		w.text("fields_"+lower, fmt.Sprintf("%s,IndexErrors=%d", text, failures))
	}
}

// appendInfo appends the lines of INFO search, which follow its first title. It needs no worker lock, and locks no
// index.
func appendInfo(dst []byte, svc *search.Service) []byte {
	indexes := svc.Catalog.List()
	t := totalsOf(indexes)
	w := infoWriter{dst}
	w.text("version", "2.10.5")
	w.title("indexes")
	w.int("number_of_indexes", int64(len(indexes)))
	w.int("number_of_attributes", int64(len(t.fields)))
	w.int("number_of_active_indexes_indexing", int64(t.backfilling))
	w.int("total_indexing_time", t.indexingTime.Milliseconds())
	w.int("total_num_docs_in_indexes", t.documents)
	w.int("total_indexed_documents", t.documents)
	w.title("fields_statistics")
	w.fieldCounts(indexes, t.fields)
	w.title("memory")
	w.memory("used_memory_indexes", t.memory)
	w.memory("smallest_memory_index", t.smallest)
	w.memory("largest_memory_index", t.largest)
	w.int("used_memory_bytes", t.memory)
	w.title("vector_index")
	w.int("used_memory_vector_index", t.vectorMemory)
	w.title("cursors")
	w.int("global_idle_user", t.cursors)
	w.int("global_idle_internal", 0)
	w.int("global_idle", t.cursors)
	w.int("global_total_user", t.cursors)
	w.int("global_total_internal", 0)
	w.int("global_total", t.cursors)
	w.title("garbage_collector")
	w.int("gc_bytes_collected", t.sweptBytes)
	w.int("bytes_collected", t.sweptBytes)
	w.int("gc_total_cycles", t.sweeps)
	w.int("total_cycles", t.sweeps)
	w.int("gc_total_ms_run", 0)
	w.int("total_ms_run", 0)
	w.int("gc_total_docs_not_collected", 0)
	w.int("gc_marked_deleted_vectors", 0)
	w.queries(&svc.Queries, &t)
	w.title("dialect_statistics")
	for dialect := 1; dialect <= search.MaxDialect; dialect++ {
		w.int("dialect_"+strconv.Itoa(dialect), int64(t.dialects>>dialect&1))
	}
	w.settings(svc)
	return w.b
}

func (w *infoWriter) queries(q *search.QueryStats, t *totals) {
	w.title("queries")
	w.int("total_queries_processed", q.Queries.Load())
	w.int("total_query_commands", q.Commands.Load())
	w.int("total_query_execution_time_ms", time.Duration(q.Nanos.Load()).Milliseconds())
	w.int("incomplete_queries", t.incomplete)
	w.title("warnings_and_errors")
	w.int("errors_indexing_failures", t.failures)
	w.int("errors_for_index_with_max_failures", t.mostFailures)
	w.int("OOM_indexing_failures_indexes_count", int64(t.halted))
	w.title("coordinator_warnings_and_errors")
	w.int("coord_total_query_errors_syntax", q.SyntaxErrors.Load())
	w.int("coord_total_query_errors_timeout", q.Timeouts.Errors.Load())
	w.int("coord_total_query_warnings_timeout", q.Timeouts.Warnings.Load())
	w.int("coord_total_query_errors_oom", q.OutOfMemory.Errors.Load())
	w.int("coord_total_query_warnings_oom", q.OutOfMemory.Warnings.Load())
	w.int("coord_total_query_errors_max_prefix_expansions", q.Patterns.Errors.Load())
	w.int("coord_total_query_warnings_max_prefix_expansions", q.Patterns.Warnings.Load())
}

func (w *infoWriter) settings(svc *search.Service) {
	setting := svc.Config.Text
	w.title("runtime_configurations")
	w.text("default_scorer", setting(search.SettingDefaultScorer))
	w.text("enableGC", "ON")
	w.text("minimal_term_prefix", setting(search.SettingMinPrefix))
	w.text("minimal_stem_length", setting(search.SettingMinStemLen))
	w.text("maximal_prefix_expansions", setting(search.SettingMaxPrefixExpansions))
	w.text("query_timeout_ms", setting(search.SettingTimeout))
	w.text("timeout_policy", setting(search.SettingOnTimeout))
	w.text("oom_policy", setting(search.SettingOnOOM))
	w.int("cursor_read_size", aggregatecmd.DefaultCursorCount)
	w.text("cursor_max_idle_time", setting(search.SettingCursorMaxIdle))
	w.text("max_doc_table_size", setting(search.SettingMaxDoctablesize))
	w.text("max_search_results", setting(search.SettingMaxSearchResults))
	w.text("max_aggregate_results", setting(search.SettingMaxAggregateResults))
	w.text("max_aggregate_groups", setting(search.SettingMaxAggregateGroups))
	w.text("gc_scan_size", setting(search.SettingGCScanSize))
	w.text("min_phonetic_term_length", setting(search.SettingMinPhoneticTermLen))
	w.text("bm25std_tanh_factor", setting(search.SettingBM25StdTanhFactor))
}

// infoWriter appends lines of INFO search. All titles and names get the prefix "search_".
type infoWriter struct{ b []byte }

// title begins a section.
func (w *infoWriter) title(title string) {
	w.b = append(append(append(w.b, "\r\n# search_"...), title...), "\r\n"...)
}

// name returns the text so far, followed by the beginning of a line.
func (w *infoWriter) name(name string) []byte {
	return append(append(append(w.b, "search_"...), name...), ':')
}

func (w *infoWriter) text(name, value string) {
	w.b = append(append(w.name(name), value...), "\r\n"...)
}

func (w *infoWriter) int(name string, n int64) {
	w.b = append(num.AppendInt(w.name(name), n), "\r\n"...)
}

// memory writes a size in bytes, and again in megabytes.
func (w *infoWriter) memory(name string, bytes int64) {
	w.int(name, bytes)
	w.b = append(strconv.AppendFloat(w.name(name+"_human"), megabytes(bytes), 'f', 6, 64), "\r\n"...)
}
