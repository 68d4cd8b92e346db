package infocmd

// tierRows exist only in a server with a tier on disk. docs/reference/metrics.md must explain each of them.
var tierRows = []row{
	{"tier_state", text(func(r *report) string { return r.host.Tier.State().String() })},
	{"tier_direct_io", flag(func(r *report) bool { return r.tier.DirectIO })},
	{"tier_values", num(func(r *report) int64 { return r.tier.Values })},
	{"tier_plain_bytes", num(func(r *report) int64 { return r.tier.PlainBytes })},
	{"tier_live_bytes", num(func(r *report) int64 { return r.tier.LiveBytes })},
	{"tier_capacity_bytes", num(func(r *report) int64 { return r.tier.CapacityBytes })},
	{"tier_file_bytes", num(func(r *report) int64 { return r.tier.FileBytes })},
	{"tier_max_file_bytes", num(func(r *report) int64 { return r.tier.MaxFileBytes })},
	{"tier_fixed_memory_bytes", num(func(r *report) int64 { return r.tier.FixedBytes })},
	{"tier_reads", num(func(r *report) int64 { return r.tier.Reads })},
	{"tier_read_p50_usec", readTime(50)},
	{"tier_read_p99_usec", readTime(99)},
	{"tier_sync_reads", num(func(r *report) int64 { return r.tier.SyncReads })},
	{"tier_written_bytes", num(func(r *report) int64 { return r.tier.WrittenBytes })},
	{"tier_cleaned_bytes", num(func(r *report) int64 { return r.tier.CleanedBytes })},
	{"tier_offloaded_values", num(func(r *report) int64 { return r.tier.Offloaded })},
	{"tier_recalled_values", num(func(r *report) int64 { return r.tier.Recalled })},
	{"tier_waiting_clients", num(func(r *report) int64 { return r.engine.Sessions.Waits.Disk.Load() })},
	{"tier_errors", num(func(r *report) int64 { return r.tier.Errors })},
}

func readTime(percentile float64) value {
	return num(func(r *report) int64 { return r.host.Tier.ReadTime(percentile) / 1000 })
}
