package server

import (
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/sys/offheap"
)

// updateForecast tells the forecast of hit ratios how much fits into the cache. A server that evicts nothing has no
// forecast. That includes most replicas, to which the evictions of their primary look like deletions.
func (v *evictor) updateForecast() {
	ks := v.s.ks
	c := forecast.Cache{Policy: ks.Policy(), Limit: v.limit.Load()}
	if c.Limit == 0 || c.Policy == eviction.NoEviction || v.ignored() {
		ks.Forecast.Follow(forecast.Cache{})
		return
	}
	var keys, volatile int64
	databases, _ := v.s.host.Census.Totals()
	for _, db := range databases {
		keys += int64(db.Keys)
		volatile += int64(db.Volatile)
	}
	c.Keys = keys
	if c.Policy.Volatile() {
		c.Keys = volatile
	}
	// Memory is not counted by expiry, so this assumes that keys with and without one have the same mean size.
	share := float64(c.Keys) / float64(max(keys, 1))
	sizes := ks.UsedFor(offheap.Records) + ks.UsedFor(offheap.Values) + ks.Compression.Codec.Stats.Saved()
	c.Used, c.Sizes = int64(share*float64(ks.Used())), int64(share*float64(sizes))
	c.Fixed = v.s.host.Meter.Limited() - c.Used
	ks.Forecast.Follow(c)
}
