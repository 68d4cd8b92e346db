package dataset

import (
	"testing"

	"sigrun/internal/net/client"
)

func TestPoolOfTheSelectedKeys(t *testing.T) {
	before := client.Info{"evicted_keys": "111", "database_1": "evicted_keys=100", "database_2": "evicted_keys=10"}
	now := client.Info{
		"maxmemory": "1000", "maxmemory_policy": "volatile-lru", "used_memory": "600", "shared_maxmemory": "700",
		"tier_capacity_bytes": "10000", "tier_plain_bytes": "50", "evicted_keys": "234",
		"database_1": "used_memory=190,maxmemory=200,maxmemory_policy=allkeys-lru,tier_bytes=30,evicted_keys=200",
		"database_2": "used_memory=10,maxmemory=100,maxmemory_policy=noeviction,tier_bytes=0,evicted_keys=30",
		"database_3": "used_memory=300,maxmemory=0,maxmemory_policy=volatile-lru,tier_bytes=20,evicted_keys=4",
	}
	for _, test := range []struct {
		keys    Selection
		want    Pool
		evicted int64
	}{
		{Selection{}, Pool{"a", "maxmemory", "volatile-lru", 1000, 10000, 650, false}, 123},
		{Selection{OneDB: true, TargetDB: 3}, Pool{"a", "maxmemory", "volatile-lru", 700, 7000, 420, true}, 3},
		{
			Selection{OneDB: true, TargetDB: 1},
			Pool{"a (database 1)", "database-maxmemory", "allkeys-lru", 200, 2000, 220, false}, 100,
		},
	} {
		if got := test.keys.Pool("a", now); got != test.want {
			t.Errorf("the pool of %+v is %+v, want %+v", test.keys, got, test.want)
		}
		if got := test.keys.Evictions(before, now); got != test.evicted {
			t.Errorf("the pool of %+v has evicted %d keys, want %d", test.keys, got, test.evicted)
		}
	}
}
