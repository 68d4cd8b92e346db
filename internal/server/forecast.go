package server

import (
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/sys/offheap"
)

// updateForecast tells the forecast of hit ratios how much fits into the cache. A server that evicts nothing has no
// forecast. That includes most replicas, to which the evictions of their primary look like deletions. Nor has a
// server with cold values, whose size maxmemory does not decide.
func (v *evictor) updateForecast() {
	ks := v.s.ks
	c := forecast.Cache{Policy: ks.Policy(), Limit: v.limit.Load()}
	if c.Limit == 0 || c.Policy == eviction.NoEviction || v.ignored() || ks.Tier.InUse() {
		ks.Forecast.Follow(forecast.Cache{})
		return
	}
	var keys, volatile int64
	databases, _ := v.s.host.KeyCounts.Totals()
	for _, db := range databases {
		keys += int64(db.Keys)
		volatile += int64(db.Volatile)
	}
	stored := ks.UsedFor(offheap.Records) + ks.UsedFor(offheap.Values)
	c.Keys, c.Used, c.Sizes = keys, ks.Used(), stored+ks.Compression.Codec.Stats.Saved()
	if c.Policy.Volatile() && volatile < keys {
		// Memory is not counted by expiry, but the forecast's sample shows how large the keys with an expiry are.
		shareOfKeys := float64(volatile) / float64(keys)
		shareOfData := shareOfKeys
		if mean, ok := ks.Forecast.MeanSize(); ok {
			shareOfData = min(mean*float64(volatile)/float64(c.Sizes+1), 1)
		}
		tables := c.Used - stored
		c.Keys = volatile
		c.Used = int64(shareOfData*float64(stored) + shareOfKeys*float64(tables))
		c.Sizes = int64(shareOfData * float64(c.Sizes))
	}
	c.Fixed = v.s.host.Meter.Limited() - c.Used
	ks.Forecast.Follow(c)
}
