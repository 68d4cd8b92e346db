package infocmd

import (
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/notify/pubsub"
)

var persistenceRows = []row{
	{"loading", flag(loading)},
	{"async_loading", flag(func(r *report) bool { return r.load.Async && !loading(r) })},
	{"current_cow_peak", zero},
	{"current_cow_size", zero},
	{"current_cow_size_age", zero},
	{"current_fork_perc", fixed(func(r *report) float64 { return 100 * ratio(r.rdb.KeysSaved, r.rdb.KeysTotal) })},
	{"current_save_keys_processed", num(func(r *report) int64 { return r.rdb.KeysSaved })},
	{"current_save_keys_total", num(func(r *report) int64 { return r.rdb.KeysTotal })},
	{"rdb_changes_since_last_save", num(func(r *report) int64 { return r.rdb.Dirty })},
	{"rdb_bgsave_in_progress", flag(func(r *report) bool { return r.rdb.Saving })},
	{"rdb_last_save_time", num(func(r *report) int64 { return r.rdb.LastSave })},
	{"rdb_last_bgsave_status", status(func(r *report) bool { return r.rdb.LastOK }, "err")},
	{"rdb_last_bgsave_time_sec", num(func(r *report) int64 { return r.rdb.LastSeconds })},
	{"rdb_current_bgsave_time_sec", num(func(r *report) int64 { return r.rdb.CurrentSeconds })},
	{"rdb_saves", num(func(r *report) int64 { return r.rdb.Saves })},
	{"rdb_last_cow_size", zero},
	{"rdb_last_load_keys_expired", num(func(r *report) int64 { return r.rdb.ExpiredAtLoad })},
	{"rdb_last_load_keys_loaded", num(func(r *report) int64 { return r.rdb.LoadedKeys })},
	{"aof_enabled", flag(aofOn)},
	{"aof_rewrite_in_progress", flag(func(r *report) bool { return r.aof.RewriteRunning || r.rdb.RewriteRunning })},
	{"aof_rewrite_scheduled", flag(func(r *report) bool { return r.rdb.RewriteWaits })},
	{"aof_last_rewrite_time_sec", num(func(r *report) int64 { return r.aof.LastRewrite })},
	{"aof_current_rewrite_time_sec", num(func(r *report) int64 { return r.aof.CurrentRewrite })},
	{"aof_last_bgrewrite_status", status(func(r *report) bool { return r.aof.LastRewriteOK }, "err")},
	{"aof_rewrites", num(func(r *report) int64 { return r.aof.Rewrites })},
	{"aof_rewrites_consecutive_failures", num(func(r *report) int64 { return r.aof.RewriteFails })},
	{"aof_last_write_status", status(func(r *report) bool { return r.aof.LastWriteOK }, "err")},
	{"aof_last_cow_size", zero},
	{"module_fork_in_progress", zero},
	{"module_fork_last_cow_size", zero},
	{"slot_migration_fork_in_progress", zero},
	{"aof_current_size", when(aofOn, num(func(r *report) int64 { return r.aof.CurrentSize }))},
	{"aof_base_size", when(aofOn, num(func(r *report) int64 { return r.aof.BaseSize }))},
	{"aof_pending_rewrite", when(aofOn, flag(func(r *report) bool { return r.rdb.RewriteWaits }))},
	{"aof_buffer_length", when(aofOn, num(func(r *report) int64 { return int64(r.aof.BufferLength) }))},
	{"aof_pending_bio_fsync", when(aofOn, num(func(r *report) int64 { return int64(r.aof.PendingSyncs) }))},
	{"aof_delayed_fsync", when(aofOn, num(func(r *report) int64 { return int64(r.aof.DelayedSyncs) }))},
	{"loading_start_time", when(anyLoading, num(func(r *report) int64 { return r.load.Began }))},
	{"loading_total_bytes", when(anyLoading, num(func(r *report) int64 { return r.load.Total }))},
	{"loading_rdb_used_mem", when(anyLoading, num(func(r *report) int64 { return r.load.UsedMem }))},
	{"loading_loaded_bytes", when(anyLoading, num(func(r *report) int64 { return r.load.Loaded }))},
	{"loading_loaded_perc", when(anyLoading, fixed(func(r *report) float64 {
		return 100 * ratio(r.load.Loaded, r.load.Expected())
	}))},
	{"loading_eta_seconds", when(anyLoading, num(func(r *report) int64 { return r.load.Remaining(r.wall.Unix()) }))},
}

func loading(r *report) bool    { return r.load.blocks }
func anyLoading(r *report) bool { return loading(r) || r.load.Async }
func aofOn(r *report) bool      { return r.aof.Enabled }

var statsRows = []row{
	{"total_connections_received", num(func(r *report) int64 { return r.engine.Sessions.Counts.Accepted.Load() })},
	{"total_commands_processed", num(func(r *report) int64 { return int64(r.totals.Calls) })},
	{"instantaneous_ops_per_sec", num(func(r *report) int64 { return int64(r.host.Rates.Calls.PerSecond()) })},
	{"total_net_input_bytes", num(func(r *report) int64 { return int64(r.traffic.in) })},
	{"total_net_output_bytes", num(func(r *report) int64 { return int64(r.traffic.out) })},
	{"total_net_repl_input_bytes", num(func(r *report) int64 { return int64(r.traffic.replIn) })},
	{"total_net_repl_output_bytes", num(func(r *report) int64 { return int64(r.traffic.replOut) })},
	{"total_net_cluster_slot_import_bytes", num(func(r *report) int64 { return r.slots.Imported })},
	{"total_net_cluster_slot_export_bytes", num(func(r *report) int64 { return r.slots.Exported })},
	{"instantaneous_input_kbps", fixed(func(r *report) float64 { return r.host.Rates.NetIn.PerSecond() / 1024 })},
	{"instantaneous_output_kbps", fixed(func(r *report) float64 { return r.host.Rates.NetOut.PerSecond() / 1024 })},
	{"instantaneous_input_repl_kbps", fixed(func(r *report) float64 { return r.host.Rates.ReplIn.PerSecond() / 1024 })},
	{"instantaneous_output_repl_kbps", fixed(func(r *report) float64 {
		return r.host.Rates.ReplOut.PerSecond() / 1024
	})},
	{"rejected_connections", num(func(r *report) int64 { return r.engine.Sessions.Counts.Rejected.Load() })},
	{"rejected_priority_connections", when(hasPriority, num(func(r *report) int64 {
		return r.engine.Sessions.Counts.PriorityRejected.Load()
	}))},
	{"sync_full", num(func(r *report) int64 { return r.repl.Stats.Full })},
	{"sync_partial_ok", num(func(r *report) int64 { return r.repl.Stats.PartialOK })},
	{"sync_partial_err", num(func(r *report) int64 { return r.repl.Stats.PartialFailed })},
	{"expired_keys", num(func(r *report) int64 { return int64(r.totals.Keys.Expired) })},
	{"expired_fields", num(func(r *report) int64 { return int64(r.totals.Keys.Parts) })},
	{"expired_stale_perc", fixed(func(r *report) float64 { return float64(r.host.Cycle.StalePerMille.Load()) / 10 })},
	{"expired_keys_with_volatile_items_stale_perc", constant("0.00")},
	{"expired_time_cap_reached_count", num(func(r *report) int64 { return r.host.Cycle.ExpireCapped.Load() })},
	{"expire_cycle_cpu_milliseconds", num(func(r *report) int64 { return r.host.Cycle.ExpireMicros.Load() / 1000 })},
	{"evicted_keys", num(func(r *report) int64 { return int64(r.totals.Keys.Evicted) })},
	{"evicted_clients", num(func(r *report) int64 { return r.host.Cycle.EvictedClients.Load() })},
	{"evicted_scripts", num(func(r *report) int64 { return r.host.Scripts.Evicted.Load() })},
	{"total_eviction_exceeded_time", num(func(r *report) int64 {
		return r.host.Cycle.EvictionNanos.Load()/1e6 + exceeded(r)
	})},
	{"current_eviction_exceeded_time", num(exceeded)},
	{"keyspace_hits", num(func(r *report) int64 { return int64(r.totals.Keys.Hits) })},
	{"keyspace_misses", num(func(r *report) int64 { return int64(r.totals.Keys.Misses) })},
	{"pubsub_channels", num(func(r *report) int64 { return int64(r.hub().Topics(pubsub.Channel)) })},
	{"pubsub_patterns", num(func(r *report) int64 { return int64(r.hub().Topics(pubsub.Pattern)) })},
	{"pubsubshard_channels", num(func(r *report) int64 { return int64(r.hub().Topics(pubsub.Shard)) })},
	{"latest_fork_usec", zero},
	{"total_forks", zero},
	{"migrate_cached_sockets", num(func(r *report) int64 { return int64(r.migrateSockets) })},
	{"slave_expires_tracked_keys", num(func(r *report) int64 { return int64(r.engine.Local.Expiring()) })},
	{"active_defrag_hits", num(func(r *report) int64 { return r.host.Cycle.Reclaim.Hits.Load() })},
	{"active_defrag_misses", num(func(r *report) int64 { return r.host.Cycle.Reclaim.Misses.Load() })},
	{"active_defrag_key_hits", num(func(r *report) int64 { return r.host.Cycle.Reclaim.KeyHits.Load() })},
	{"active_defrag_key_misses", num(func(r *report) int64 { return r.host.Cycle.Reclaim.KeyMisses.Load() })},
	{"total_active_defrag_time", num(func(r *report) int64 {
		return r.host.Cycle.Reclaim.Total(clock.Real.Mono()).Milliseconds()
	})},
	{"current_active_defrag_time", num(func(r *report) int64 {
		return r.host.Cycle.Reclaim.Current(clock.Real.Mono()).Milliseconds()
	})},
	{"tracking_total_keys", num(func(r *report) int64 { return r.engine.Sessions.Tracking.Keys() })},
	{"tracking_total_items", num(func(r *report) int64 { return r.engine.Sessions.Tracking.Items() })},
	{"tracking_total_prefixes", num(func(r *report) int64 { return r.engine.Sessions.Tracking.Prefixes() })},
	{"unexpected_error_replies", num(func(r *report) int64 { return r.repl.Failures + r.rdb.FailedCommands })},
	{"total_error_replies", num(func(r *report) int64 { return int64(r.totals.ErrorSum) })},
	{"dump_payload_sanitizations", zero},
	{"total_reads_processed", num(func(r *report) int64 { return int64(r.traffic.reads) })},
	{"total_writes_processed", num(func(r *report) int64 { return int64(r.traffic.writes) })},
	{"io_threaded_reads_processed", zero},
	{"io_threaded_writes_processed", zero},
	{"io_threaded_freed_objects", zero},
	{"io_threaded_accept_processed", zero},
	{"io_threaded_poll_processed", zero},
	{"io_threaded_total_prefetch_batches", zero},
	{"io_threaded_total_prefetch_entries", zero},
	{"client_query_buffer_limit_disconnections", num(func(r *report) int64 {
		return r.engine.Sessions.Counts.InLimit.Load()
	})},
	{"client_output_buffer_limit_disconnections", num(func(r *report) int64 {
		return r.engine.Sessions.Counts.OutLimit.Load() + r.repl.Stats.OverLimit
	})},
	{"reply_buffer_shrinks", zero},
	{"reply_buffer_expands", zero},
	{"eventloop_cycles", num(func(r *report) int64 { return int64(r.traffic.turns) })},
	{"eventloop_duration_sum", num(loopMicros)},
	{"eventloop_duration_cmd_sum", num(func(r *report) int64 { return int64(r.totals.Nanos / 1000) })},
	{"instantaneous_eventloop_cycles_per_sec", num(func(r *report) int64 {
		return int64(r.host.Rates.Turns.PerSecond())
	})},
	{"instantaneous_eventloop_duration_usec", num(turnMicros)},
	{"acl_access_denied_auth", denied(acl.DeniedAuth)},
	{"acl_access_denied_cmd", denied(acl.DeniedCommand)},
	{"acl_access_denied_key", denied(acl.DeniedKey)},
	{"acl_access_denied_channel", denied(acl.DeniedChannel)},
	{"acl_access_denied_tls_cert", denied(acl.DeniedCert)},
	{"acl_access_denied_db", denied(acl.DeniedDB)},
}

// denied returns a field that counts the ACL denials with the given reason.
func denied(why acl.Reason) num {
	return num(func(r *report) int64 { return r.engine.ACL.Log.Denied(why) })
}

// exceeded is how many milliseconds memory has been over its limit.
func exceeded(r *report) int64 {
	since := r.host.Cycle.EvictionSince.Load()
	if since == 0 {
		return 0
	}
	return max(r.engine.Clock.Mono().Sub(since), 0).Milliseconds()
}

// loopMicros returns the total working time of all event loops, in microseconds. It takes the larger of two partial
// measures: CPU time, which omits waits inside commands, and the duration of ticks, which omits network I/O.
func loopMicros(r *report) int64 { return max(busyMicros(r), r.engine.Stats.Cycles().Ticks/1000) }

// busyMicros is how long all event loops together have been running on a CPU.
func busyMicros(r *report) (n int64) {
	for _, micros := range r.traffic.busy {
		n += micros
	}
	return n
}

// turnMicros returns the recent average busy time per event loop iteration, in microseconds.
func turnMicros(r *report) int64 {
	turns := r.host.Rates.Turns.PerSecond()
	if turns == 0 {
		return 0
	}
	return int64(r.host.Rates.Busy.PerSecond() / turns / 1000)
}

// commandStats appends a cmdstat_ line for each command that was called or rejected.
func commandStats(r *report) {
	for id := range r.commands {
		n := &r.commands[id]
		if n.Calls == 0 && n.Rejected == 0 && n.Failed == 0 {
			continue
		}
		calls, micros := int64(n.Calls), int64(n.Nanos/1000)
		b := append(append(r.b, "cmdstat_"...), r.engine.Table.ByID(id).Name...)
		b = appendField(b, ":calls=", calls)
		b = appendField(b, ",usec=", micros)
		b = strconv.AppendFloat(append(b, ",usec_per_call="...), ratio(micros, calls), 'f', 2, 64)
		b = appendField(b, ",rejected_calls=", int64(n.Rejected))
		b = appendField(b, ",failed_calls=", int64(n.Failed))
		r.b = append(b, crlf...)
	}
}

// latencyStats appends a line of latency percentiles for each command that was timed.
func latencyStats(r *report) {
	if !r.cfg.Bool(config.LatencyTracking) {
		return
	}
	percentiles := r.cfg.Percentiles()
	labels := make([]string, len(percentiles))
	for i, p := range percentiles {
		labels[i] = either(i == 0, "p", ",p") + strconv.FormatFloat(p, 'g', -1, 64) + "="
	}
	for id := range r.commands {
		n := &r.commands[id]
		if !n.Timed() {
			continue
		}
		b := append(append(r.b, "latency_percentiles_usec_"...), r.engine.Table.ByID(id).Name...)
		b = append(b, ':')
		for i, p := range percentiles {
			b = appendScaled(append(b, labels[i]...), int64(n.Latency.Percentile(p)), 1000)
		}
		r.b = append(b, crlf...)
	}
}

// safeCode makes an error code safe for use in an INFO field name. Scripts can return arbitrary codes.
var safeCode = strings.NewReplacer("#", "_", ":", "_", "\r", "_", "\n", "_")

// errorStats appends one line for each error code, with its number of replies.
func errorStats(r *report) {
	codes := make([]string, 0, len(r.totals.Errors))
	for code := range r.totals.Errors {
		codes = append(codes, code)
	}
	slices.Sort(codes)
	for _, code := range codes {
		b := append(append(r.b, "errorstat_"...), safeCode.Replace(code)...)
		r.b = append(appendField(b, ":count=", int64(r.totals.Errors[code])), crlf...)
	}
}

// databases appends one line for each database that is not empty.
func databases(r *report) {
	for _, d := range r.data.databases {
		b := appendField(r.b, "db", int64(d.DB))
		b = appendField(b, ":keys=", int64(d.Keys))
		b = appendField(b, ",expires=", int64(d.Volatile))
		b = appendField(b, ",avg_ttl=", d.AverageTTL())
		b = appendField(b, ",keys_with_volatile_items=", int64(d.Timed))
		r.b = append(b, crlf...)
	}
}

var debugRows = []row{
	{"eventloop_duration_aof_sum", num(func(r *report) int64 { return r.engine.Stats.Cycles().Durable / 1000 })},
	{"eventloop_duration_cron_sum", num(func(r *report) int64 {
		return r.engine.Stats.Cycles().Crons/1000 + r.host.Cycle.RoundMicros.Load()
	})},
	{"eventloop_duration_max", num(func(r *report) int64 { return r.engine.Stats.Cycles().Longest / 1000 })},
	{"eventloop_cmd_per_cycle_max", num(func(r *report) int64 { return r.engine.Stats.Cycles().Requests })},
	{"io_threaded_reads_pending", zero},
	{"io_threaded_writes_pending", zero},
}
