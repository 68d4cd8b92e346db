package searchcmd

import (
	"fmt"
	"strings"

	"sigrun/internal/module/search"
	"sigrun/internal/module/search/schema"
)

// appendInfo appends the lines of INFO search, which follow its first title.
func appendInfo(dst []byte, svc *search.Service) []byte {
	indexes := svc.Indexes(-1)
	sum := func(of func(ix *search.Index) int64) (n int64) {
		for _, ix := range indexes {
			n += of(ix)
		}
		return n
	}
	section := func(title string, pairs ...any) {
		if title != "" {
			dst = fmt.Appendf(dst, "\r\n# search_%s\r\n", title)
		}
		for ; len(pairs) > 0; pairs = pairs[2:] {
			dst = fmt.Appendf(dst, "search_%v:%v\r\n", pairs[0], pairs[1])
		}
	}
	memory := sum(func(ix *search.Index) int64 { return ix.Heap.Used() })
	cursors := sum(func(ix *search.Index) int64 { return ix.Usage.Cursors.Load() })
	section("", "version", "2.10.5")
	section("index", "number_of_indexes", len(indexes),
		"number_of_active_indexes_indexing", sum(func(ix *search.Index) int64 { return 1 - int64(ix.Progress()) }),
		"incomplete_queries", sum(func(ix *search.Index) int64 { return ix.Usage.Incomplete.Load() }))
	section("", "OOM_indexing_failures_indexes_count", sum(func(ix *search.Index) int64 {
		if _, halted := svc.Halted(ix); halted {
			return 1
		}
		return 0
	}))
	section("fields_statistics", fieldCounts(indexes)...)
	section("memory", "used_memory_indexes", memory, "used_memory_indexes_human", fmt.Sprintf("%f", float64(memory)/(1<<20)),
		"total_indexing_time", sum(func(ix *search.Index) int64 { return ix.Usage.Nanos.Load() })/1e6)
	section("cursors", "global_idle", cursors, "global_total", cursors)
	section("gc", "bytes_collected", sum(func(ix *search.Index) int64 { return ix.ReadStats().SweptBytes }),
		"total_cycles", sum(func(ix *search.Index) int64 { return ix.ReadStats().Sweeps }), "total_ms_run", 0)
	section("dialect_statistics")
	for n := 1; n <= 4; n++ {
		section("", fmt.Sprint("dialect_", n), min(1, sum(func(ix *search.Index) int64 { return int64(ix.Usage.Dialects.Load() >> n & 1) })))
	}
	setting := svc.Config.Text
	section("runtime_configurations", "enableGC", "ON", "minimal_term_prefix", setting(search.SettingMinPrefix),
		"minimal_stem_length", setting(search.SettingMinStemLen), "maximal_prefix_expansions", setting(search.SettingMaxPrefixExpansions),
		"query_timeout_ms", setting(search.SettingTimeout), "timeout_policy", setting(search.SettingOnTimeout), "cursor_read_size", 1000,
		"cursor_max_idle_time", setting(search.SettingCursorMaxIdle), "max_doc_table_size", setting(search.SettingMaxDoctablesize),
		"max_search_results", setting(search.SettingMaxSearchResults), "max_aggregate_results", setting(search.SettingMaxAggregateResults),
		"gc_scan_size", setting(search.SettingGCScanSize), "min_phonetic_term_length", setting(search.SettingMinPhoneticTermLen))
	return dst
}

func fieldCounts(indexes []*search.Index) (pairs []any) {
	counts := map[schema.Type]int{}
	for _, ix := range indexes {
		for _, f := range ix.Schema().Fields {
			counts[f.Type]++
		}
	}
	for t := schema.Text; t <= schema.Shape; t <<= 1 {
		if name := strings.ToLower(t.String()); counts[t] > 0 {
			pairs = append(pairs, "fields_"+name, fmt.Sprintf("%.1s%s=%d", t, name[1:], counts[t]))
		}
	}
	return pairs
}
