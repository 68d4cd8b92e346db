package server

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// cachingReader is a client that caches what it has read until it gets an invalidation message.
type cachingReader struct {
	c      *testkit.Client
	cache  map[string]int64
	chance *rng.Source
	lossy  bool // ignore 1% of the invalidations
}

// get reads a key, and applies the invalidations that arrive before the reply.
func (r *cachingReader) get(key string) (int64, error) {
	r.c.Send("GET", key)
	for {
		reply, err := r.c.ReceiveAny()
		if err != nil || reply.Kind != testkit.Push {
			n, _ := strconv.ParseInt(reply.Text, 10, 64)
			return n, err
		}
		for _, key := range reply.Elems[1].Elems {
			if !r.lossy || r.chance.Uint64n(100) != 0 {
				delete(r.cache, key.Text)
			}
		}
	}
}

// TestCachesAreNeverBehind checks that the invalidation for an acknowledged write arrives before the reply to any later
// command. Writers store a number in a key, and then in the key's flag. A reader's cached key must never be lower than
// the flag that it has just read. As a control, readers that drop 1% of the invalidations must be caught.
func TestCachesAreNeverBehind(t *testing.T) {
	t.Parallel()
	const loops, keys, readers = 4, 4, 6
	rounds := testkit.Cases(200, 1500)
	s := testkit.StartSigrun(t, "--io-threads", strconv.Itoa(loops))
	for _, lossy := range []bool{false, true} {
		s.Do("FLUSHALL")
		var stop atomic.Bool
		var behind atomic.Int64
		var writers, all sync.WaitGroup
		for k := range keys {
			c := s.Dial(t)
			writers.Go(func() {
				for i := 1; !stop.Load(); i++ {
					for _, name := range []string{"key", "flag"} {
						if _, err := c.TryDo("SET", name+strconv.Itoa(k), strconv.Itoa(i)); err != nil {
							t.Error(err)
							return
						}
					}
				}
			})
		}
		// Slow writers send few messages to lose, so lossy readers go on until one of them is found out.
		giveUp := time.Now().Add(time.Minute)
		uncaught := func() bool { return lossy && behind.Load() == 0 && time.Now().Before(giveUp) }
		for n := range readers {
			r := &cachingReader{c: s.Dial(t), cache: map[string]int64{}, chance: rng.New(uint64(n)), lossy: lossy}
			r.c.Hello(3)
			r.c.MustDo("CLIENT", "TRACKING", "on")
			all.Go(func() {
				for round := 0; round < rounds || uncaught(); round++ {
					k := strconv.FormatUint(r.chance.Uint64n(keys), 10)
					if _, cached := r.cache["key"+k]; !cached {
						// The invalidation for this value can arrive only after the reply.
						v, err := r.get("key" + k)
						if err != nil {
							t.Error(err)
							return
						}
						r.cache["key"+k] = v
					}
					flag, err := r.get("flag" + k)
					if err != nil {
						t.Error(err)
						return
					}
					if v, cached := r.cache["key"+k]; cached && v < flag {
						behind.Add(1)
					}
				}
			})
		}
		all.Wait()
		stop.Store(true)
		writers.Wait()
		if n := behind.Load(); (n > 0) != lossy {
			t.Errorf("lossy=%v: %d stale reads, want some if and only if lossy", lossy, n)
		}
	}
}
