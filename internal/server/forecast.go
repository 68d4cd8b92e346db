package server

import (
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/sys/offheap"
)

// updateForecast passes the cache's size and policy to the hit ratio forecast. It disables the forecast if the server
// evicts nothing. That includes most replicas, which see their primary's evictions as deletions. It also disables it if
// there are cold values or databases with their own memory, because maxmemory then does not determine the size of the
// cache.
func (v *evictor) updateForecast() {
	ks := v.s.ks
	c := forecast.Cache{Policy: ks.Rest.Policy(), Limit: v.limit.Bytes()}
	if c.Limit == 0 || c.Policy == eviction.NoEviction || v.ignored() || ks.Tier.InUse() || ks.Split() {
		ks.Forecast.Follow(forecast.Cache{})
		return
	}
	keys, volatile := v.s.host.KeyCounts.Sum()
	stored := ks.UsedFor(offheap.Records) + ks.UsedFor(offheap.Values)
	c.Keys, c.Used, c.Sizes = keys, ks.Used(), stored+ks.Compression.Codec.Stats.Saved()
	if c.Policy.Volatile() && volatile < keys {
		// Keys with an expiry have no memory counter of their own, so estimate their size from the forecast's sample.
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
