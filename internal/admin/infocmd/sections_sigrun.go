package infocmd

import (
	"fmt"
	"strconv"
	"time"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/codec"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/telemetry/stats"
)

var versionRow = row{"sigrun_version", constant(version.Sigrun)}

// sigrunRows are the fields that Valkey lacks. docs/reference/metrics.md must explain each of them.
var sigrunRows = []row{
	versionRow,
	{"sigrun_loops", num(func(r *report) int64 { return int64(len(r.net.Loops())) })},
	{"sigrun_loops_active", num(func(r *report) int64 { return int64(r.net.Active()) })},
	{"sigrun_shards", num(func(r *report) int64 { return int64(r.engine.Keyspace.Partitions()) })},
	{"sigrun_slow_commands", num(func(r *report) int64 { return r.engine.Slow.Running.Load() })},
	{"sigrun_hand_overs", num(func(r *report) int64 { return r.engine.Slow.HandOvers.Load() })},
	{"sigrun_yields", num(func(r *report) int64 { return r.engine.Slow.Yields.Load() })},
	{"sigrun_parked_clients", num(func(r *report) int64 { return r.engine.Sessions.Waits.Parked.Load() })},
	{"sigrun_parkings", num(func(r *report) int64 { return r.engine.Sessions.Waits.Parkings.Load() })},
	{"sigrun_scripts_closed", num(func(r *report) int64 { return int64(r.totals.Scripts.Closed) })},
	{"sigrun_scripts_open", num(func(r *report) int64 { return int64(r.totals.Scripts.Open) })},
	{"sigrun_script_busy", flag(func(r *report) bool { return r.engine.State.Any(state.Busy | state.Debugging) })},
	{"sigrun_memory_limited", flag(func(r *report) bool { return r.host.MemoryLimited.Load() })},
	{"sigrun_go_heap_bytes", num(func(r *report) int64 { return r.mem.Heap })},
	{"sigrun_go_live_bytes", num(func(r *report) int64 { return r.mem.Live })},
	{"sigrun_go_mapped_bytes", num(func(r *report) int64 { return r.mem.Runtime })},
	{"sigrun_gc_cpu_percent", fixed((*report).gcCPUPercent)},
	{"sigrun_data_bytes", num(func(r *report) int64 { return r.mem.Data })},
	{"sigrun_data_mapped_bytes", num(func(r *report) int64 { return r.mem.Mapped })},
	{"sigrun_uncompressed_bytes", num(func(r *report) int64 { return r.host.UncompressedBytes() })},
	{"sigrun_scavenged_bytes", num(func(r *report) int64 { return r.host.Cycle.Reclaim.Scavenged.Load() })},
	{"sigrun_hit_ratio", hitRatio(forecast.Actual)},
	{"sigrun_hit_ratio_half_memory", hitRatio(forecast.Half)},
	{"sigrun_hit_ratio_2x_memory", hitRatio(forecast.Double)},
	{"sigrun_hit_ratio_4x_memory", hitRatio(forecast.Quadruple)},
	{"sigrun_hit_ratio_adaptive", hitRatio(forecast.Adaptive)},
	{"sigrun_compressed_values", num(ofCodec(func(s *codec.Stats) int64 { return s.Frames.Load() }))},
	{"sigrun_compressed_plain_bytes", num(ofCodec(func(s *codec.Stats) int64 { return s.PlainBytes.Load() }))},
	{"sigrun_compressed_bytes", num(ofCodec(func(s *codec.Stats) int64 { return s.FrameBytes.Load() }))},
	{"sigrun_compression_saved_bytes", num(ofCodec((*codec.Stats).Saved))},
	{"sigrun_compression_dictionaries", num(ofCodec(func(s *codec.Stats) int64 { return s.Dictionaries.Load() }))},
	{"sigrun_compression_dictionary_bytes",
		num(ofCodec(func(s *codec.Stats) int64 { return s.DictionaryBytes.Load() }))},
	{"sigrun_compressions", num(func(r *report) int64 {
		return r.host.Cycle.Compress.Stored.Load() + r.engine.Keyspace.Compression.Codec.Stats.Direct.Load()
	})},
	{"sigrun_compression_rejects", num(func(r *report) int64 { return r.host.Cycle.Compress.Rejected.Load() })},
	{"sigrun_compression_expansions",
		num(func(r *report) int64 { return r.engine.Keyspace.Compression.Expansion.Count.Load() })},
	{"sigrun_compression_background_usec",
		num(func(r *report) int64 { return r.host.Cycle.Compress.BackgroundNanos.Load() / 1000 })},
	{"sigrun_compression_foreground_usec",
		num(func(r *report) int64 { return r.host.Cycle.Compress.ForegroundNanos.Load() / 1000 })},
	{"sigrun_decompressions", num(ofCodec(func(s *codec.Stats) int64 { return s.Decodes.Load() }))},
	{"sigrun_decompression_usec", num(ofCodec(func(s *codec.Stats) int64 { return s.DecodeNanos.Load() / 1000 }))},
	{"sigrun_audit_written", num(func(r *report) int64 { n, _, _ := r.engine.Stats.AuditCounts(); return n })},
	{"sigrun_audit_dropped", num(func(r *report) int64 { _, n, _ := r.engine.Stats.AuditCounts(); return n })},
	{"sigrun_audit_suppressed", num(func(r *report) int64 { _, _, n := r.engine.Stats.AuditCounts(); return n })},
	{"sigrun_log_suppressed", num(func(r *report) int64 { return r.engine.ClientLog.Suppressed() })},
	{"sigrun_contained_panics", num(func(r *report) int64 { return r.engine.Panics.Count() })},
	{"sigrun_index_definitions_left_out", num(func(r *report) int64 { return r.data.leftOut })},
	{"sigrun_rdb_version", num(func(r *report) int64 { return int64(r.persist.SaveVersion(r.data.databases)) })},
	{"sigrun_rdb_version_preferred", num((*report).preferredRDBVersion)},
	{"sigrun_cluster_dirty_keys", num(func(r *report) int64 { return r.slots.DirtyKeys })},
	{"sigrun_repl_spill_bytes", num(func(r *report) int64 { return r.repl.Spilled })},
	{"sigrun_repl_spill_limit", setting(config.ReplSpillLimit)},
	{"sigrun_repl_archivers", num(func(r *report) int64 { return int64(r.repl.Archivers) })},
	{"sigrun_archive_stored_offset", ifArchived(func(r *report) int64 { return r.repl.Archive.Offset })},
	{"sigrun_archive_stored_time", ifArchived(func(r *report) int64 { return r.repl.Archive.UnixMilli / 1000 })},
	{"sigrun_archive_age_seconds", ifArchived(func(r *report) int64 { return int64(r.repl.Archive.Age.Seconds()) })},
	{"sigrun_repl_failed_command", when(func(r *report) bool { return failedCommand(r) != "" }, text(failedCommand))},
	{"sigrun_repl_retry_in_seconds", num(func(r *report) int64 { return int64(r.repl.Link.RetryIn / time.Second) })},
	{"sigrun_log_end", num(func(r *report) int64 { return int64(r.engine.Feed.End()) })},
}

// hitRatio returns a field that shows the estimated cache hit ratio for a scenario. It is omitted while there is no
// estimate.
func hitRatio(s forecast.Scenario) formatted {
	return func(r *report) []byte {
		ratio, ok := r.engine.Keyspace.Forecast.HitRatio(s)
		if !ok {
			return nil
		}
		return strconv.AppendFloat(r.scratch[:0], ratio, 'f', 4, 64)
	}
}

// ifArchived is the value of a field that exists only while the server expects its writes to be archived.
func ifArchived(get func(r *report) int64) formatted {
	return when(func(r *report) bool { return r.repl.Archive.Expected }, num(get))
}

// ofCodec returns a function that reads one counter of the value compression codec.
func ofCodec(get func(s *codec.Stats) int64) func(r *report) int64 {
	return func(r *report) int64 { return get(&r.engine.Keyspace.Compression.Codec.Stats) }
}

// purposes appends one line for each offheap.Purpose, with the bytes allocated for it.
func purposes(r *report) {
	for p, name := range offheap.PurposeNames {
		b := append(append(r.b, "sigrun_data_"...), name...)
		r.b = append(appendField(b, "_bytes:", r.engine.Keyspace.UsedFor(offheap.Purpose(p))), crlf...)
	}
}

// stops appends the number of stops of the world for each cause, and one line for each script or command behind them.
func stops(r *report) {
	for cause, n := range r.stops {
		b := append(append(r.b, "sigrun_stops_by_"...), stats.StopCause(cause).String()...)
		r.b = append(appendField(b, ":", n), crlf...)
	}
	for i, s := range r.stoppers {
		b := appendField(r.b, "sigrun_stopper", int64(i))
		b = fmt.Appendf(b, ":cause=%s,name=%s,stops=%d,usec=%d", s.Cause, s.Name, s.Count, s.Time.Microseconds())
		if s.Why != "" {
			b = append(append(b, ",why="...), s.Why...)
		}
		r.b = append(b, crlf...)
	}
}
