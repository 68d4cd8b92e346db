package infocmd

import (
	"strconv"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
)

var memoryRows = []row{
	{"used_memory", num(used)},
	{"used_memory_human", human(used)},
	{"used_memory_rss", num(resident)},
	{"used_memory_rss_human", human(resident)},
	{"used_memory_peak", num(peak)},
	{"used_memory_peak_human", human(peak)},
	{"used_memory_peak_perc", percent(func(r *report) float64 { return 100 * ratio(used(r), peak(r)) })},
	{"used_memory_overhead", num(overhead)},
	{"used_memory_startup", num(func(r *report) int64 { return r.mem.Startup })},
	{"used_memory_dataset", num(dataset)},
	{"used_memory_dataset_perc", percent(func(r *report) float64 {
		return 100 * ratio(dataset(r), max(used(r)-r.mem.Startup, dataset(r)))
	})},
	{"allocator_allocated", num(used)},
	{"allocator_active", num(provided)},
	{"allocator_resident", num(anonymous)},
	{"allocator_muzzy", zero},
	{"total_system_memory", num(func(r *report) int64 { return r.host.TotalMemory.Load() })},
	{"total_system_memory_human", human(func(r *report) int64 { return r.host.TotalMemory.Load() })},
	{"used_memory_lua", num(func(r *report) int64 { return r.host.Scripts.EvalBytes.Load() })},
	{"used_memory_vm_eval", num(func(r *report) int64 { return r.host.Scripts.EvalBytes.Load() })},
	{"used_memory_lua_human", human(func(r *report) int64 { return r.host.Scripts.EvalBytes.Load() })},
	{"used_memory_scripts_eval", num(func(r *report) int64 { return r.host.Scripts.CachedBytes.Load() })},
	{"number_of_cached_scripts", num(func(r *report) int64 { return r.host.Scripts.Cached.Load() })},
	{"number_of_functions", num(func(r *report) int64 { return r.host.Scripts.Functions.Load() })},
	{"number_of_libraries", num(func(r *report) int64 { return r.host.Scripts.Libraries.Load() })},
	{"used_memory_vm_functions", num(func(r *report) int64 { return r.host.Scripts.FunctionBytes.Load() })},
	{"used_memory_vm_total", num(vmBytes)},
	{"used_memory_vm_total_human", human(func(r *report) int64 { return vmBytes(r) })},
	{"used_memory_functions", num(func(r *report) int64 { return r.host.Scripts.LibraryBytes.Load() })},
	{"used_memory_scripts", num(func(r *report) int64 { return r.mem.Scripts })},
	{"used_memory_scripts_human", human(func(r *report) int64 { return r.mem.Scripts })},
	{"maxmemory", text(func(r *report) string { return strconv.FormatUint(r.cfg.Uint(config.MaxMemory), 10) })},
	{"maxmemory_human", human(func(r *report) int64 { return r.cfg.Int(config.MaxMemory) })},
	{"maxmemory_policy", setting(config.MaxMemoryPolicy)},
	{"allocator_frag_ratio", fixed(func(r *report) float64 { return ratio(provided(r), used(r)) })},
	{"allocator_frag_bytes", num(func(r *report) int64 { return provided(r) - used(r) })},
	{"allocator_rss_ratio", fixed(func(r *report) float64 { return ratio(anonymous(r), provided(r)) })},
	{"allocator_rss_bytes", num(func(r *report) int64 { return anonymous(r) - provided(r) })},
	{"rss_overhead_ratio", fixed(func(r *report) float64 { return ratio(resident(r), anonymous(r)) })},
	{"rss_overhead_bytes", num(func(r *report) int64 { return r.mem.Program })},
	{"mem_fragmentation_ratio", fixed(func(r *report) float64 { return ratio(anonymous(r), used(r)) })},
	{"mem_fragmentation_bytes", num(func(r *report) int64 { return anonymous(r) - used(r) })},
	{"mem_not_counted_for_evict", num(func(r *report) int64 { return r.mem.Used() - r.mem.Limited() })},
	{"mem_replication_backlog", num(func(r *report) int64 { return r.repl.BacklogMemory })},
	{"mem_total_replication_buffers", num(func(r *report) int64 { return r.repl.Memory })},
	{"mem_replicas_repl_buffer", num(func(r *report) int64 { return r.repl.Buffered })},
	{"mem_clients_slaves", num(func(r *report) int64 { return r.repl.ReplicaMemory })},
	{"mem_clients_normal", num(func(r *report) int64 { return r.clients.Memory })},
	{"mem_cluster_links", num(func(r *report) int64 { _, bytes := r.cluster.Usage(); return bytes })},
	{"mem_cluster_slot_import", num(func(r *report) int64 { return r.slots.ImportMemory })},
	{"mem_cluster_slot_export", num(func(r *report) int64 { return r.slots.ExportMemory })},
	{"mem_aof_buffer", num(func(r *report) int64 { return int64(r.aof.BufferLength) })},
	{"mem_allocator", constant("sigrun-" + version.Sigrun)},
	{"mem_overhead_db_hashtable_rehashing", zero},
	{"active_defrag_running", num(func(r *report) int64 { return r.host.Cycle.Reclaim.Percent.Load() })},
	{"lazyfree_pending_objects", num(func(r *report) int64 { return int64(r.engine.Keyspace.PendingFrees()) })},
	{"lazyfreed_objects", num(func(r *report) int64 {
		return r.host.Cycle.LazyFreed.Load() + r.engine.Keyspace.LazyFreed()
	})},
}

func used(r *report) int64      { return r.mem.Used() }
func resident(r *report) int64  { return r.mem.Resident }
func anonymous(r *report) int64 { return r.mem.Anonymous() }
func peak(r *report) int64      { return max(r.mem.Peak, used(r)) }
func provided(r *report) int64  { return r.mem.Provided() }

// overhead returns the bytes used for anything but keys and values.
func overhead(r *report) int64 {
	return min(r.mem.Startup+r.mem.Scripts+r.mem.Tables+r.clients.Memory, used(r))
}

func dataset(r *report) int64 { return used(r) - overhead(r) }

// vmBytes returns the bytes that Lua uses for EVAL scripts and for functions together.
func vmBytes(r *report) int64 {
	return r.host.Scripts.EvalBytes.Load() + r.host.Scripts.FunctionBytes.Load()
}
