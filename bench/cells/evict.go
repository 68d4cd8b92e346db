package cells

import (
	"fmt"
	"math"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const (
	evictKeys     = 1_000_000 // in the trace; about a sixth of them fits
	evictBudget   = 32 << 20  // bytes beyond an empty server
	evictLeast    = 2 << 20   // however small the scale: servers need room to work
	evictAccesses = 3_000_000
	evictSkew     = 0.99 // the exponent of the Zipf distribution
	evictBatch    = 64
	evictValue    = 100 // bytes
)

// eviction is the hit ratio of a cache in front of a slow store: GET, and SET
// after a miss. The first half of the trace only warms it up.
func eviction(policy string) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		return r.Each(1, []string{"maxmemory-policy " + policy}, func(_ int, s *server) float64 {
			limit := int64(rig.UsedMemory(s)) + max(evictLeast, r.Scaled(evictBudget))
			s.Run("CONFIG SET maxmemory %d", limit)
			trace := newZipf(rng.New(traffic.Seed), float64(r.Scaled(evictKeys)), evictSkew)
			n := r.Scaled(evictAccesses) / 2
			useAsCache(s.Client(), trace, n)
			return float64(useAsCache(s.Client(), trace, n)) / float64(n)
		})
	}
}

// useAsCache looks up n keys of the trace in batches, sets those that are missing, and returns how many were there.
func useAsCache(c *testkit.Client, trace *zipf, n int64) (hits int64) {
	value := string(make([]byte, evictValue))
	for done := int64(0); done < n; done += evictBatch {
		var gets, sets [][]string
		for range min(evictBatch, n-done) {
			gets = append(gets, []string{"GET", fmt.Sprintf("key:%09d", trace.next())})
		}
		for i, reply := range rig.PipelineOK(c, gets) {
			if reply.Nil {
				sets = append(sets, []string{"SET", gets[i][1], value})
			}
		}
		rig.PipelineOK(c, sets)
		hits += int64(len(gets) - len(sets))
	}
	return hits
}

// zipf draws ranks from 0 to n-1, rank k with a probability in proportion to
// (k+1)^-s, for any s > 0, by rejection-inversion: invert the integral of x^-s,
// round, and reject the few that the rounding took too often.
// (W. Hörmann, G. Derflinger: Rejection-inversion to generate variates from
// monotone discrete distributions, 1996.)
type zipf struct {
	chance    *rng.Source
	s, n      float64
	low, high float64 // integral at 1.5 minus the weight of 1, and at n+0.5
}

func newZipf(chance *rng.Source, n, s float64) *zipf {
	z := &zipf{chance: chance, s: s, n: n}
	z.low, z.high = z.integral(1.5)-1, z.integral(n+0.5)
	return z
}

// integral is that of x^-s, from 1 on.
func (z *zipf) integral(x float64) float64 {
	if z.s == 1 {
		return math.Log(x)
	}
	return (math.Pow(x, 1-z.s) - 1) / (1 - z.s)
}

func (z *zipf) inverse(y float64) float64 {
	if z.s == 1 {
		return math.Exp(y)
	}
	return math.Pow(1+y*(1-z.s), 1/(1-z.s))
}

func (z *zipf) next() int64 {
	for {
		y := z.high + z.chance.Float64()*(z.low-z.high)
		k := min(max(math.Round(z.inverse(y)), 1), z.n)
		if y >= z.integral(k+0.5)-math.Pow(k, -z.s) {
			return int64(k) - 1
		}
	}
}
