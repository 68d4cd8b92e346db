package dataset

import (
	"cmp"
	"fmt"

	"sigrun/internal/net/client"
)

// Pool is memory of a target with one limit and one policy: the server's, a database's own, or what the other databases
// share. A full pool evicts only its own keys. Sizes are in bytes.
type Pool struct {
	Name    string // for messages
	Setting string // the one that raises the limit
	Policy  string
	Limit   int64 // 0 for none
	Tier    int64 // how much more it can hold on disk
	Used    int64 // including the values on disk
	// IsShared says that it may also have keys beside the selected ones, which must stay.
	IsShared bool
}

// Pool returns the pool that gets the selected keys, on the target at addr that has this INFO.
func (s Selection) Pool(addr string, info client.Info) Pool {
	p := Pool{
		Name: addr, Setting: "maxmemory", Policy: info["maxmemory_policy"],
		Limit: info.Int("maxmemory"), Tier: info.TierCapacity(),
		Used:     info.Int("used_memory") - info.Int("mem_not_counted_for_evict") + info.ColdBytes(),
		IsShared: !s.IsAll(),
	}
	if !s.OneDB {
		return p
	}
	own := s.OwnPools(addr, info)
	if it, isOwn := own[s.TargetDB]; isOwn {
		return it
	}
	for _, other := range own {
		p.Used -= other.Used
		p.Tier -= other.Tier
		p.Limit = cmp.Or(info.Int("shared_maxmemory"), p.Limit)
	}
	return p
}

// Evictions returns how many keys the pool of the selected keys has evicted between two INFOs of a target.
func (s Selection) Evictions(before, now client.Info) int64 {
	const field = "evicted_keys"
	evicted := now.Int(field) - before.Int(field)
	if !s.OneDB {
		return evicted
	}
	for db, fields := range now.LimitedDatabases() {
		own := fields.Int(field) - before.Database(db).Int(field)
		if db == s.TargetDB {
			return own
		}
		evicted -= own
	}
	return evicted
}

// OwnPools returns the pools of all databases that have their own limit.
func (s Selection) OwnPools(addr string, info client.Info) map[int]Pool {
	pools := map[int]Pool{}
	for db, fields := range info.LimitedDatabases() {
		pools[db] = s.OwnPool(addr, info, db, fields.Int("maxmemory"))
	}
	return pools
}

// OwnPool returns the pool that a database has, or would have, under a limit of its own.
func (s Selection) OwnPool(addr string, info client.Info, db int, limit int64) Pool {
	fields := info.Database(db)
	p := Pool{
		Name: fmt.Sprintf("%s (database %d)", addr, db), Setting: "database-maxmemory",
		Policy: fields["maxmemory_policy"], Limit: limit, Used: fields.Int("used_memory") + fields.Int("tier_bytes"),
		IsShared: len(s.Match) > 0,
	}
	if total := info.Int("maxmemory"); total > 0 { // the tier is divided as the memory is
		p.Tier = int64(float64(info.TierCapacity()) * float64(limit) / float64(total))
	}
	return p
}
