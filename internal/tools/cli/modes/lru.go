package modes

import (
	"errors"
	"math"
	"strconv"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/tools/cli/session"
)

// LRUTest uses the server as a cache, and prints the hit rate each second.
func LRUTest(s *session.Session, o Options) error {
	const (
		batch = 250 // SETs per round, followed by as many GETs
		skew  = 7.2 // a fifth of the keys get 1 - 0.8^7.2 = 80 % of the requests
	)
	random := rng.NewRandom()
	command := func(i int) []string {
		rank := o.LRUKeys - int64(float64(o.LRUKeys)*math.Pow(random.Float64(), 1/skew))
		key := "lru:" + strconv.FormatInt(rank, 10)
		if i < batch {
			return []string{"SET", key, "value"}
		}
		return []string{"GET", key}
	}

	for {
		var hits, misses int64
		for begun := now(); now()-begun < time.Second; {
			replies, err := askEach(s, 2*batch, command)
			if err != nil {
				return errors.New("I/O error during LRU test")
			}
			for _, r := range replies[batch:] {
				switch {
				case r.Err != nil:
					s.Report(r.Err)
				case r.Nil:
					misses++
				default:
					hits++
				}
			}
		}
		gets := hits + misses
		s.Printf("%d Gets/sec | Hits: %d (%.2f%%) | Misses: %d (%.2f%%)\n",
			gets, hits, ratio(100*hits, gets), misses, ratio(100*misses, gets))
	}
}
