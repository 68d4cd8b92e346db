package migrate

import (
	"cmp"
	"fmt"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
)

// pool is memory with one limit and one policy: a server's, a database's own, or what the other databases share. A
// full pool evicts only its own keys.
type pool struct {
	name    string // for messages
	setting string // the one that raises the limit
	policy  string
	limit   int64 // 0 for none
	tier    int64 // how much more it can hold on disk
	used    int64 // including the values on disk
	evicted int64
	// isShared says that it also has the keys of other applications.
	isShared bool
}

// poolFor returns the pool that gets the selected keys, on the primary of the target that has this INFO.
func poolFor(keys dataset.Selection, addr string, info client.Info) pool {
	p := pool{
		name: addr, setting: "maxmemory", policy: info["maxmemory_policy"],
		limit: info.Int("maxmemory"), tier: info.TierCapacity(), used: dataMemory(info) + info.ColdBytes(),
		evicted: info.Int("evicted_keys"), isShared: !keys.IsAll(),
	}
	if !keys.OneDB {
		return p
	}
	own := ownPools(keys, addr, info)
	if it, isOwn := own[keys.TargetDB]; isOwn {
		return it
	}
	for _, other := range own {
		p.evicted -= other.evicted
		p.used -= other.used
		p.tier -= other.tier
		p.limit = cmp.Or(info.Int("shared_maxmemory"), p.limit)
	}
	return p
}

// ownPools returns the pools of the databases that have their own limit.
func ownPools(keys dataset.Selection, addr string, info client.Info) map[int]pool {
	pools := map[int]pool{}
	for db, fields := range info.LimitedDatabases() {
		pools[db] = ownPool(keys, addr, info, db, fields.Int("maxmemory"))
	}
	return pools
}

// ownPool returns the pool of a database under a limit of its own.
func ownPool(keys dataset.Selection, addr string, info client.Info, db int, limit int64) pool {
	fields := info.Database(db)
	p := pool{
		name: fmt.Sprintf("%s (database %d)", addr, db), setting: "database-maxmemory",
		policy: fields["maxmemory_policy"], limit: limit, used: fields.Int("used_memory") + fields.Int("tier_bytes"),
		evicted: fields.Int("evicted_keys"), isShared: len(keys.Match) > 0,
	}
	if total := info.Int("maxmemory"); total > 0 { // the tier is divided as the memory is
		p.tier = int64(float64(info.TierCapacity()) * float64(limit) / float64(total))
	}
	return p
}
