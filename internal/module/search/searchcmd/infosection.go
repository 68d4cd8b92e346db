package searchcmd

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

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

// fieldCounts has a line such as fields_tag:Tag=2,Sortable=1,IndexErrors=0 for each type that is in use.
func fieldCounts(indexes []search.Listing, fields []*schema.Field) (lines pairs) {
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
		lines = append(lines, "fields_"+lower, fmt.Sprintf("%s,IndexErrors=%d", text, failures))
	}
	return lines
}

// appendInfo appends the lines of INFO search, which follow its first title. It needs no worker lock and takes no lock.
func appendInfo(dst []byte, svc *search.Service) []byte {
	indexes := svc.Catalog.List()
	t := totalsOf(indexes)
	dst = append(dst, "search_version:2.10.5\r\n"...)
	dst = appendInfoSection(dst, "indexes", pairs{
		"number_of_indexes", len(indexes),
		"number_of_attributes", len(t.fields),
		"number_of_active_indexes_indexing", t.backfilling,
		"total_indexing_time", t.indexingTime.Milliseconds(),
		"total_num_docs_in_indexes", t.documents,
		"total_indexed_documents", t.documents,
	})
	dst = appendInfoSection(dst, "fields_statistics", fieldCounts(indexes, t.fields))
	dst = appendInfoSection(dst, "memory", slices.Concat(
		memoryLines("used_memory_indexes", t.memory),
		memoryLines("smallest_memory_index", t.smallest),
		memoryLines("largest_memory_index", t.largest),
		pairs{"used_memory_bytes", t.memory},
	))
	dst = appendInfoSection(dst, "vector_index", pairs{"used_memory_vector_index", t.vectorMemory})
	dst = appendInfoSection(dst, "cursors", pairs{
		"global_idle_user", t.cursors, "global_idle_internal", 0, "global_idle", t.cursors,
		"global_total_user", t.cursors, "global_total_internal", 0, "global_total", t.cursors,
	})
	dst = appendInfoSection(dst, "garbage_collector", pairs{
		"gc_bytes_collected", t.sweptBytes, "bytes_collected", t.sweptBytes,
		"gc_total_cycles", t.sweeps, "total_cycles", t.sweeps,
		"gc_total_ms_run", 0, "total_ms_run", 0,
		"gc_total_docs_not_collected", 0,
		"gc_marked_deleted_vectors", 0,
	})
	dst = appendQueryInfo(dst, &svc.Queries, t)
	dst = appendInfoSection(dst, "dialect_statistics", dialectStats(t.dialects))
	return appendInfoSection(dst, "runtime_configurations", settingLines(svc))
}

func memoryLines(name string, bytes int64) pairs {
	return pairs{name, bytes, name + "_human", fmt.Sprintf("%f", megabytes(bytes))}
}

func appendQueryInfo(dst []byte, q *search.QueryStats, t totals) []byte {
	dst = appendInfoSection(dst, "queries", pairs{
		"total_queries_processed", q.Queries.Load(),
		"total_query_commands", q.Commands.Load(),
		"total_query_execution_time_ms", time.Duration(q.Nanos.Load()).Milliseconds(),
		"incomplete_queries", t.incomplete,
	})
	dst = appendInfoSection(dst, "warnings_and_errors", pairs{
		"errors_indexing_failures", t.failures,
		"errors_for_index_with_max_failures", t.mostFailures,
		"OOM_indexing_failures_indexes_count", t.halted,
	})
	return appendInfoSection(dst, "coordinator_warnings_and_errors", pairs{
		"coord_total_query_errors_syntax", q.SyntaxErrors.Load(),
		"coord_total_query_errors_timeout", q.Timeouts.Errors.Load(),
		"coord_total_query_warnings_timeout", q.Timeouts.Warnings.Load(),
		"coord_total_query_errors_oom", q.OutOfMemory.Errors.Load(),
		"coord_total_query_warnings_oom", q.OutOfMemory.Warnings.Load(),
		"coord_total_query_errors_max_prefix_expansions", q.Patterns.Errors.Load(),
		"coord_total_query_warnings_max_prefix_expansions", q.Patterns.Warnings.Load(),
	})
}

func settingLines(svc *search.Service) pairs {
	setting := svc.Config.Text
	return pairs{
		"default_scorer", setting(search.SettingDefaultScorer),
		"enableGC", "ON",
		"minimal_term_prefix", setting(search.SettingMinPrefix),
		"minimal_stem_length", setting(search.SettingMinStemLen),
		"maximal_prefix_expansions", setting(search.SettingMaxPrefixExpansions),
		"query_timeout_ms", setting(search.SettingTimeout),
		"timeout_policy", setting(search.SettingOnTimeout),
		"oom_policy", setting(search.SettingOnOOM),
		"cursor_read_size", aggregatecmd.DefaultCursorCount,
		"cursor_max_idle_time", setting(search.SettingCursorMaxIdle),
		"max_doc_table_size", setting(search.SettingMaxDoctablesize),
		"max_search_results", setting(search.SettingMaxSearchResults),
		"max_aggregate_results", setting(search.SettingMaxAggregateResults),
		"max_aggregate_groups", setting(search.SettingMaxAggregateGroups),
		"gc_scan_size", setting(search.SettingGCScanSize),
		"min_phonetic_term_length", setting(search.SettingMinPhoneticTermLen),
		"bm25std_tanh_factor", setting(search.SettingBM25StdTanhFactor),
	}
}

func appendInfoSection(dst []byte, title string, lines pairs) []byte {
	dst = fmt.Appendf(dst, "\r\n# search_%s\r\n", title)
	for line := range slices.Chunk(lines, 2) {
		dst = fmt.Appendf(dst, "search_%v:%v\r\n", line[0], line[1])
	}
	return dst
}
