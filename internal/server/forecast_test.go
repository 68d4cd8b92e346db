package server_test

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

func TestPredictedHitRatios(t *testing.T) {
	testkit.Slow(t)
	port := testkit.FreePort(t)
	c := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(port), "--value-compression", "no").Dial(t)
	limit := c.ReadInfo("memory").Int(t, "used_memory") + 4<<20
	c.MustDo("CONFIG", "SET", "maxmemory", strconv.Itoa(limit), "maxmemory-policy", "allkeys-adaptive")
	r, value := rng.New(1), strings.Repeat("v", 10_000)
	for range 6000 {
		if key := strconv.Itoa(int(r.Uint64n(2500))); c.MustDo("GET", key).Nil {
			c.MustDo("SET", key, value)
		}
	}
	testkit.Eventually(t, "ratios that grow with the memory", func() bool {
		info, last := c.ReadInfo("sigrun"), -1.0
		for _, suffix := range []string{"_half_memory", "", "_2x_memory", "_4x_memory"} {
			ratio, err := strconv.ParseFloat(info["sigrun_hit_ratio"+suffix], 64)
			if err != nil || ratio <= last {
				return false
			}
			last = ratio
		}
		return true
	})
	if _, page := scrape(t, port, "/metrics"); !strings.Contains(page, "\nsigrun_hit_ratio_2x_memory 0.") {
		t.Error("the metrics lack the prediction")
	}
}

// Under uniform reads all policies hit equally often, so the prediction for another one has to match the real ratio.
func TestPredictionBesideManySmallPersistentKeys(t *testing.T) {
	testkit.Slow(t)
	c := testkit.StartSigrun(t, "--value-compression", "no", "--enable-debug-command", "yes").Dial(t)
	c.MustDo("DEBUG", "POPULATE", "100000")
	limit := c.ReadInfo("memory").Int(t, "used_memory") + 4<<20
	c.MustDo("CONFIG", "SET", "maxmemory", strconv.Itoa(limit), "maxmemory-policy", "volatile-lru")
	r, value := rng.New(1), strings.Repeat("v", 5000)
	testkit.Eventually(t, "a prediction near the real ratio", func() bool {
		for range 2000 {
			if key := strconv.Itoa(int(r.Uint64n(2000))); c.MustDo("GET", key).Nil {
				c.MustDo("SET", key, value, "EX", "10000")
			}
		}
		info := c.ReadInfo("sigrun")
		actual, _ := strconv.ParseFloat(info["sigrun_hit_ratio"], 64)
		predicted, _ := strconv.ParseFloat(info["sigrun_hit_ratio_adaptive"], 64)
		return actual > 0.2 && math.Abs(predicted-actual) < 0.1
	})
}

func TestAdaptivePolicyKeepsIdleTimes(t *testing.T) {
	c := testkit.StartSigrun(t, "--maxmemory-policy", "allkeys-adaptive", "--enable-debug-command", "yes").Dial(t)
	c.MustDo("SET", "k", "v")
	c.MustDo("RESTORE", "idle", "0", c.MustDo("DUMP", "k").Text, "IDLETIME", "5000")
	for range 2 {
		if idle := c.MustDo("OBJECT", "IDLETIME", "idle").Int(); idle < 5000 || idle > 6000 {
			t.Errorf("OBJECT IDLETIME = %d, want 5000 to 6000", idle)
		}
		c.MustDo("DEBUG", "RELOAD")
	}
}
