package infocmd

import "sigrun/internal/storage/keyspace"

// tierRows exist only in a server with a tier on disk. docs/reference/metrics.md must explain each of them.
var tierRows = []row{
	{"tier_state", text(func(r *report) string { return r.host.Tier.State().String() })},
	{"tier_direct_io", flag(func(r *report) bool { return r.engine.Keyspace.Tier.Store.Direct() })},
	{"tier_values", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.Values.Load() })},
	{"tier_plain_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.PlainBytes.Load() })},
	{"tier_live_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.LiveBytes.Load() })},
	{"tier_capacity_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Capacity() })},
	{"tier_file_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.FileBytes.Load() })},
	{"tier_max_file_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Limits().MaxSize })},
	{"tier_fixed_memory_bytes", ofTier((*keyspace.Tier).Fixed)},
	{"tier_reads", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.Reads.Load() })},
	{"tier_read_p50_usec", readTime(50)},
	{"tier_read_p99_usec", readTime(99)},
	{"tier_sync_reads", ofTier(func(t *keyspace.Tier) int64 { return t.SyncReads.Load() })},
	{"tier_written_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.WrittenBytes.Load() })},
	{"tier_cleaned_bytes", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.CleanedBytes.Load() })},
	{"tier_offloaded_values", ofTier(func(t *keyspace.Tier) int64 { return t.Offloaded.Load() })},
	{"tier_recalled_values", ofTier(func(t *keyspace.Tier) int64 { return t.Recalled.Load() })},
	{"tier_waiting_clients", ofTier(func(t *keyspace.Tier) int64 { return t.Waiting.Load() })},
	{"tier_errors", ofTier(func(t *keyspace.Tier) int64 { return t.Store.Stats.Errors.Load() })},
}

func ofTier(get func(t *keyspace.Tier) int64) value {
	return num(func(r *report) int64 { return get(r.engine.Keyspace.Tier) })
}

func readTime(percentile float64) value {
	return num(func(r *report) int64 { return r.host.Tier.ReadTime(percentile) / 1000 })
}
