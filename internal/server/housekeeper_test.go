package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// info returns a numeric field of INFO.
func info(t *testing.T, c *testkit.Client, name string) int64 {
	t.Helper()
	return int64(c.InfoInt(name))
}

// limit sets the eviction policy, and a maxmemory of room bytes above the current use. It returns that maxmemory.
func limit(t *testing.T, c *testkit.Client, policy string, room int64) (most int64) {
	t.Helper()
	most = info(t, c, "used_memory") + room
	c.MustDo("CONFIG", "SET", "maxmemory", strconv.FormatInt(most, 10), "maxmemory-policy", policy)
	return most
}

// slack is what the Go heap may grow by while a test runs.
const slack = 4 << 20

// lastSeed is the seed of the last value that fill has made.
var lastSeed atomic.Int64

// fill stores n keys of 1000 bytes, a thousand at a time, and returns the number of errors. The values are random and
// differ from each other, so that compression frees nothing, even with a dictionary.
func fill(c *testkit.Client, prefix string, n int, options ...string) (refused int) {
	for from := 0; from < n; from += 1000 {
		var batch [][]string
		for i := from; i < min(from+1000, n); i++ {
			value := testkit.Noise(int(lastSeed.Add(1)), 1000)
			batch = append(batch, append([]string{"SET", prefix + strconv.Itoa(i), value}, options...))
		}
		for _, r := range c.Pipeline(batch...) {
			if r.IsError() {
				refused++
			}
		}
	}
	return refused
}

func TestEvictionKeepsTheLimit(t *testing.T) {
	testkit.Slow(t)
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	policies := []string{
		"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-lfu", "volatile-random",
		"volatile-ttl",
	}
	for _, policy := range policies[:testkit.Cases(1, len(policies))] {
		t.Run(policy, func(t *testing.T) {
			c.MustDo("FLUSHALL", "SYNC")
			c.MustDo("CONFIG", "RESETSTAT")
			most := limit(t, c, policy, 16<<20)
			if n := fill(c, "k", 40_000, "EX", "1000"); n > 0 {
				t.Errorf("%d of 40000 writes were refused, want 0", n)
			}
			used, left := info(t, c, "used_memory"), int64(0)
			// Retry, because keys may be evicted between DBSIZE and INFO.
			testkit.Eventually(t, "each key to be there or evicted", func() bool {
				left = c.MustDo("DBSIZE").Int()
				return left+info(t, c, "evicted_keys") == 40_000
			})
			if used > most+slack {
				t.Errorf("%d bytes are used, the limit is %d", used, most)
			}
			if left < 8000 {
				t.Errorf("%d of 40000 keys are left, want at least 8000", left)
			}
		})
	}
}

func TestEvictionTakesTheRightKeys(t *testing.T) {
	t.Parallel()
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	count := func(prefix string, n int) (found int) {
		for from := 0; from < n; from += 1000 {
			var batch [][]string
			for i := from; i < min(from+1000, n); i++ {
				batch = append(batch, []string{"STRLEN", prefix + strconv.Itoa(i)})
			}
			for _, r := range c.Pipeline(batch...) {
				if r.Int() > 0 {
					found++
				}
			}
		}
		return found
	}
	limit(t, c, "volatile-ttl", 12<<20)
	fill(c, "forever", 2000)
	fill(c, "late", 2000, "EX", "100000")
	fill(c, "soon", 20_000, "EX", "1000")
	if n := count("forever", 2000); n != 2000 {
		t.Errorf("volatile-ttl evicted %d keys that don't expire", 2000-n)
	}
	if n := count("late", 2000); n < 1900 {
		t.Errorf("volatile-ttl left %d of 2000 keys that expire last, want at least 1900", n)
	}
	if n := count("soon", 20_000); n > 14_000 {
		t.Errorf("volatile-ttl left %d of 20000 keys that expire first, want at most 14000", n)
	}
}

func TestNoEvictionRefuses(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t).Dial(t)
	fill(c, "k", 5000)
	limit(t, c, "noeviction", -1<<20)
	if r := c.Do("SET", "more", "x"); r.Text != "OOM command not allowed when used memory > 'maxmemory'." {
		t.Errorf("SET above maxmemory = %v, want an OOM error", r)
	}
	if r := c.Do("GET", "k1"); r.IsError() {
		t.Errorf("GET above maxmemory = %v, want no error", r)
	}
	c.MustDo("DEL", "k1")
	c.MustDo("CONFIG", "SET", "maxmemory", "0")
	c.MustDo("SET", "more", "x")
	c.MustDo("MULTI")
	c.MustDo("CONFIG", "SET", "maxmemory", "1")
	c.MustDo("SET", "more", "y")
	if r := c.Do("EXEC"); r.IsError() {
		t.Errorf("EXEC of a transaction begun below maxmemory = %v, want no error", r)
	}
}

// TestScriptsEvictNothing checks that a script's memory on the Go heap causes no evictions.
func TestScriptsEvictNothing(t *testing.T) {
	t.Parallel()
	s := testkit.StartSigrun(t, "--enable-debug-command", "yes")
	c := s.Dial(t)
	limit(t, c, "allkeys-lru", 50<<20)
	c.MustDo("DEBUG", "POPULATE", "30000", "k", "1000")
	const script = "local t = {} for i = 1, 60000 do t[i] = i .. string.rep('z', 1000) end return #t"
	var ran time.Time
	testkit.Eventually(t, "what the script held is noticed", func() bool {
		if time.Since(ran) > 2*time.Second { // the figure soon falls again, so a stalled test can miss it
			c.MustDo("EVAL_RO", script, "0")
			ran = time.Now()
		}
		return info(t, c, "mem_not_counted_for_evict") > 10<<20
	})
	testkit.Eventually(t, "and that it has gone", func() bool {
		const idleClient = 64 << 10
		return info(t, c, "mem_not_counted_for_evict") < idleClient
	})
	if n := c.MustDo("DBSIZE").Int(); n != 30_000 {
		t.Errorf("DBSIZE = %d, want 30000", n)
	}
}

// TestLimitHoldsForLargeValues pipelines many large values, the first of which already exceeds maxmemory.
func TestLimitHoldsForLargeValues(t *testing.T) {
	testkit.Slow(t)
	s := testkit.StartSigrun(t)
	c := s.Dial(t)
	limit(t, c, "noeviction", 8<<20)
	value := strings.Repeat("x", 10<<20)
	batch := make([][]string, 20)
	for i := range batch {
		batch[i] = []string{"SET", strconv.Itoa(i), value}
	}
	c.Pipeline(batch...)
	if n := c.MustDo("DBSIZE").Int(); n > 1 {
		t.Errorf("%d values were stored, want at most 1", n)
	}
}

// TestEvictionWithoutCommands lowers the limit and sends nothing more: the rest
// is evicted in the background.
func TestEvictionWithoutCommands(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t).Dial(t)
	fill(c, "k", 20_000)
	most := limit(t, c, "allkeys-lru", -15<<20)
	testkit.Eventually(t, "memory within its limit", func() bool { return info(t, c, "used_memory") <= most })
	if n := info(t, c, "evicted_keys"); n < 10_000 {
		t.Errorf("%d keys were evicted to free 15 MB, want at least 10000", n)
	}
}

// TestExpiriesAndEvictionsArePropagated checks that expiries and evictions reach the AOF, so that loading it gives the
// same data.
func TestExpiriesAndEvictionsArePropagated(t *testing.T) {
	t.Parallel()
	args := []string{"--appendonly", "yes", "--appendfsync", "everysec"}
	s := testkit.StartSigrun(t, args...)
	c := s.Dial(t)
	limit(t, c, "allkeys-lru", 4<<20)
	fill(c, "evicted", 8000)
	fill(c, "expired", 500, "PX", "1")
	testkit.Eventually(t, "expired keys deleted", func() bool {
		left := c.MustDo("DBSIZE").Int() // expired keys that are not deleted yet included
		return info(t, c, "expired_keys") > 0 && left == int64(len(c.MustDo("KEYS", "evicted*").Texts()))
	})
	c.MustDo("CONFIG", "SET", "maxmemory", "0")
	digest := func(c *testkit.Client) string { return c.MustDo("DEBUG", "DIGEST").Text }
	want := digest(c)
	s.Kill9()
	s.Restart(args...)
	c = s.Dial(t)
	testkit.Eventually(t, "the same data, once expired keys are deleted again", func() bool {
		return digest(c) == want
	})
}

func TestExpiredKeysGoByThemselves(t *testing.T) {
	t.Parallel()
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	fill(c, "k", 3000, "PX", "1")
	c.MustDo("SET", "stays", "1", "EX", "1000")
	c.MustDo("DEBUG", "SLEEP", "0.05")
	if n := c.MustDo("DBSIZE").Int(); n != 3001 {
		t.Errorf("with active expiry off %d keys are left of 3001", n)
	}
	c.MustDo("DEBUG", "SET-ACTIVE-EXPIRE", "1")
	testkit.Eventually(t, "expired keys deleted", func() bool { return c.MustDo("DBSIZE").Int() == 1 })
	if n := info(t, c, "expired_keys"); n != 3000 {
		t.Errorf("expired_keys is %d, want 3000", n)
	}
}

func TestCrashReport(t *testing.T) {
	t.Parallel()
	for word, headline := range map[string]string{
		"SEGFAULT": "crashed by signal: 11", "PANIC": "called from DEBUG PANIC", "ASSERT": "ASSERTION FAILED",
	} {
		s := testkit.StartSigrun(t)
		c := s.Dial(t)
		if r, err := c.TryDo("DEBUG", word); err == nil {
			t.Errorf("DEBUG %s = %v, want a crash", word, r)
		}
		testkit.Eventually(t, "the report", func() bool {
			log := s.Log()
			return strings.Contains(log, headline) && strings.Contains(log, "STACK TRACE -") && strings.Contains(log,
				"BUG REPORT END")
		})
	}
}

func TestMovesToAnotherPort(t *testing.T) {
	t.Parallel()
	s, taken := testkit.StartSigrun(t), testkit.StartSigrun(t)
	c := s.Dial(t)
	r := c.Do("CONFIG", "SET", "port", strconv.Itoa(taken.Port))
	const failed = "ERR CONFIG SET failed (possibly related to argument "
	if r.Text != failed+"'port') - Unable to listen on this port. Check server logs." {
		t.Errorf("CONFIG SET to a port in use = %v, want 'Unable to listen'", r)
	}
	s.Dial(t).MustDo("PING") // the server still listens on the old port
	r = c.Do("CONFIG", "SET", "bind", "192.0.2.1")
	if r.Text != failed+"'bind') - Failed to bind to specified addresses." {
		t.Errorf("CONFIG SET to a foreign address = %v, want 'Failed to bind'", r)
	}
	port := testkit.FreePort(t)
	c.MustDo("CONFIG", "SET", "port", strconv.Itoa(port))
	testkit.Dial(t, fmt.Sprintf("127.0.0.1:%d", port)).MustDo("PING")
	c.MustDo("PING") // open connections stay
}
