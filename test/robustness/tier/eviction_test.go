package tier

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

var evictionPolicies = []string{
	"volatile-lru", "allkeys-adaptive", "allkeys-lru", "allkeys-lfu", "allkeys-random",
	"volatile-lfu", "volatile-random", "volatile-adaptive", "volatile-ttl",
}[:testkit.Cases(2, 9)]

// room is the memory that startCache leaves for data.
const room = 8 * mb

// startCache starts a node that has the same room for data, whatever its own overhead is.
func startCache(t *testing.T, policy string, settings ...string) *node {
	n := start(t, append(settings, "maxmemory-policy "+policy, "value-compression no")...)
	info := n.ReadInfo("memory")
	overhead := info.Int(t, "used_memory") - info.Int(t, "mem_not_counted_for_evict")
	n.do(fmt.Sprint("CONFIG SET maxmemory ", overhead+room))
	return n
}

// offer sends commands of which any may be refused.
func (n *node) offer(count int, command func(i int) []string) {
	each(n.Client, 0, count, command, func(int, testkit.Reply) {})
}

func (n *node) cache(bytes int) {
	n.offer(keysFor(bytes), func(i int) []string { return append(set(i), "EX", "100000") })
}

// queueJobs adds to a list that has no expiry, and is soon too long to go cold.
func (n *node) queueJobs(bytes int) {
	n.offer(bytes/1000, func(i int) []string { return []string{"RPUSH", "jobs", testkit.Noise(i, 1000)} })
}

// cached counts the keys that are left of those that cache has stored.
func (n *node) cached() int { return len(n.do("KEYS key:*").Elems) }

func TestTierKeepsNoFewerKeysThanNoTier(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		load  func(n *node)
		least int // of the cached keys
	}{
		"a list nearly fills the memory": {least: keysFor(room / 4), load: func(n *node) {
			n.cache(room / 4)
			n.queueJobs(room * 85 / 100)
		}},
		"a list overflows the memory": {least: keysFor(room) * 3 / 2, load: func(n *node) {
			n.cache(2 * room)
			n.queueJobs(room * 5 / 4)
		}},
		"a cache beside a long string": {least: keysFor(room / 4), load: func(n *node) {
			n.do(fmt.Sprintf("SETRANGE long %d x", room*90/100))
			n.cache(room / 4)
		}},
		"short values overflow the memory": {least: keysFor(room) * 3 / 2, load: func(n *node) {
			n.cache(2 * room)
			n.offer(room/200, func(i int) []string {
				return []string{"SET", strconv.Itoa(i), testkit.Noise(i, 200), "EX", "200000"}
			})
		}},
	} {
		for _, policy := range evictionPolicies {
			t.Run(name+"/"+policy, func(t *testing.T) {
				with, without := startCache(t, policy), startCache(t, policy, `tier-dir ""`)
				c.load(with)
				c.load(without)
				kept, keptWithout := with.cached(), without.cached()
				t.Logf("%d keys are left with a tier, and %d without", kept, keptWithout)
				if kept < max(keptWithout, c.least) {
					t.Errorf("want no fewer than without a tier, and at least %d", c.least)
				}
			})
		}
	}
}

// No write may be refused while eviction can make room for it.
func TestCacheWithATierRefusesNothing(t *testing.T) {
	t.Parallel()
	for name, load := range map[string]func(t *testing.T, n *node){
		"cold keys fill the memory": func(t *testing.T, n *node) {
			mustEach(t, n.Client, 0, 2*room/500, func(i int) []string {
				return []string{"SET", testkit.Noise(i, 500), testkit.Noise(i, 300), "EX", "100000"}
			})
		},
		"few large keys hide among cold ones": func(t *testing.T, n *node) {
			n.cache(2 * room)
			for i := range 40 {
				// A stream never goes cold.
				const source = "redis.call('XADD', KEYS[1], '*', 'f', ARGV[1]) redis.call('EXPIRE', KEYS[1], 200000)"
				n.MustDo("EVAL", source, "1", strconv.Itoa(i), strings.Repeat("x", room/20))
			}
		},
	} {
		for _, policy := range evictionPolicies {
			t.Run(name+"/"+policy, func(t *testing.T) {
				n := startCache(t, policy)
				load(t, n)
				if n.InfoInt("evicted_keys") == 0 || n.InfoInt("tier_values") == 0 {
					t.Errorf("%s keys were evicted and %s are cold, want some of each",
						n.Info("evicted_keys"), n.Info("tier_values"))
				}
			})
		}
	}
}
