package keyspace

import (
	"math"
	"strconv"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/ds/dict"
	"sigrun/internal/storage/eviction"
	"sigrun/internal/storage/eviction/forecast"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

// forecastLoad is a cache's traffic. Rarer keys have larger values, and a tenth of the reads are of one absent key.
type forecastLoad struct {
	policy  eviction.Policy
	ttl     time.Duration // time to live of the keys; the load makes 100 requests per second
	deletes float64       // share of the requests that delete a key
}

// run returns the forecast of a cache of limit bytes after the load.
func (l forecastLoad) run(t *testing.T, limit int64) *forecast.Forecast {
	c, r := newCache(t, false, l.policy, 0), rng.New(3)
	ks, text := c.ks, make([]byte, 1000)
	for i := range 80_000 {
		if i%100 == 0 {
			c.advance(time.Second)
			new(Sweeper).Sweep(c.Txn, func() bool { return true })
			c.LockAll()
			ks.Forecast.Follow(forecast.Cache{Policy: l.policy, Limit: limit, Keys: int64(c.Database().Len()),
				Used: ks.Used(), Sizes: ks.UsedFor(offheap.Records) + ks.UsedFor(offheap.Values)})
			c.Unlock()
		}
		rarity := r.Float64()
		k := KeyOf([]byte(strconv.Itoa(int(30_000 * math.Pow(rarity, 3)))))
		c.LockAll()
		if i%10 == 0 {
			c.LookupRead(KeyOf([]byte("absent")))
		} else if r.Float64() < l.deletes {
			c.Delete(k)
		} else if _, ok := c.LookupRead(k); !ok {
			c.Strings().Set(k, text[:int(1000*rarity)], c.Now().AddMillis(l.ttl.Milliseconds()))
		}
		c.Unlock()
		for ks.Used() > limit {
			c.evictor.Evict(c.Txn, nil)
		}
	}
	ks.Forecast.Count(float64(c.Stats.Hits), float64(c.Stats.Misses), time.Hour)
	return &ks.Forecast
}

// TestForecast compares each prediction with a real cache of that size and policy.
func TestForecast(t *testing.T) {
	testkit.Slow(t)
	testkit.NoError(t, dict.HoldSeed("forecast")) // the same sample in each run
	defer dict.ReleaseSeed()
	const limit = 2 << 20
	for name, load := range map[string]forecastLoad{
		"adaptive":  {eviction.AllKeysAdaptive, time.Hour, 0},
		"lru":       {eviction.AllKeysLRU, time.Hour, 0},
		"expiry":    {eviction.VolatileAdaptive, 100 * time.Second, 0},
		"deletions": {eviction.AllKeysLFU, time.Hour, 0.4},
	} {
		t.Run(name, func(t *testing.T) {
			predicted, adaptive := load.run(t, limit), load
			adaptive.policy = eviction.AllKeysAdaptive
			for scenario, cache := range map[forecast.Scenario]*forecast.Forecast{
				forecast.Half:      load.run(t, limit/2),
				forecast.Double:    load.run(t, 2*limit),
				forecast.Quadruple: load.run(t, 4*limit),
				forecast.Adaptive:  adaptive.run(t, limit),
			} {
				got, ok := predicted.HitRatio(scenario)
				want, _ := cache.HitRatio(forecast.Actual)
				t.Logf("scenario %d: predicted %.3f, real %.3f", scenario, got, want)
				if !ok || math.Abs(got-want) > 0.025 {
					t.Fail()
				}
			}
		})
	}
}

func TestForecastForgetsReplacedKeys(t *testing.T) {
	c := newCache(t, false, eviction.AllKeysLRU, 100)
	c.ks.Forecast.Follow(forecast.Cache{Policy: eviction.AllKeysLRU, Limit: 1 << 20, Keys: 1, Used: 1000, Sizes: 1000})
	c.use("key", 0, 100)
	if _, hasKeys := c.ks.Forecast.MeanSize(); !hasKeys {
		t.Fatal("no key is in the sample")
	}
	c.LockAll()
	defer c.Unlock()
	s := c.ks.NewStaging()
	c.Global().Replace(s)
	s.Discard()
	if _, hasKeys := c.ks.Forecast.MeanSize(); hasKeys {
		t.Error("the forecast still has the old keys after Replace")
	}
}
