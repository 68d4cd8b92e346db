package infocmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/storage/keyspace"
)

// sharedRows describe the databases that have no memory of their own, together with the server's own structures.
var sharedRows = []row{
	{"shared_used_memory", num(func(r *report) int64 { return r.engine.Keyspace.Rest.Room.Usage().Used })},
	{"shared_maxmemory", num(func(r *report) int64 { return r.engine.Keyspace.Rest.Limit.Bytes() })},
}

// databaseLines appends a line for each database that takes memory, has been used or has a limit.
func databaseLines(r *report) {
	byNumber := func(a, b keyspace.DBUsage) int { return cmp.Compare(a.DB, b.DB) }
	counts := r.data.databases
	for _, d := range slices.SortedFunc(r.engine.Keyspace.Usages(), byNumber) {
		for len(counts) > 0 && counts[0].DB < d.DB {
			counts = counts[1:]
		}
		keys := 0
		if len(counts) > 0 && counts[0].DB == d.DB {
			keys = counts[0].Keys
		}
		var own memory.Usage
		if d.Share.DB >= 0 {
			own = d.Share.Room.Usage()
		}
		line := fmt.Appendf(nil, "keys=%d,used_memory=%d,maxmemory=%d,maxmemory_policy=%s,tier_bytes=%d,"+
			"keyspace_hits=%d,keyspace_misses=%d,evicted_keys=%d,expired_keys=%d",
			keys, d.Bytes, own.MaxMemory, config.PolicyName(r.cfg.PolicyOf(d.DB)), d.ColdBytes,
			d.Hits, d.Misses, d.Evicted, d.Expired)
		if own.MaxMemory > 0 {
			line = fmt.Appendf(line, ",full_percent=%.0f", 100*own.Fullness(d.ColdBytes, d.Share.Tier.Fixed.Load()))
		}
		r.line("database_"+strconv.Itoa(d.DB), line)
	}
}
