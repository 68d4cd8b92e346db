package server_test

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// teams is a server on which a cache has database 1, and others have database 2 and the rest.
type teams struct {
	t *testing.T
	*testkit.Server
	cache, own, rest *testkit.Client
}

const (
	sessions = 500
	cacheOOM = "OOM command not allowed when used memory > 'database-maxmemory' of database 1."
)

// startTeams gives the cache a policy, and the others sessions that every policy would evict first.
func startTeams(t *testing.T, policy string, args ...string) *teams {
	t.Parallel()
	s := &teams{t: t, Server: testkit.StartSigrun(t, append([]string{
		"--maxmemory", "20mb", "--maxmemory-policy", "volatile-lru", "--value-compression", "no",
		"--database-maxmemory", "1 4mb 2 4mb", "--database-maxmemory-policy", "1 " + policy,
		"--enable-debug-command", "yes",
	}, args...)...)}
	s.dial()
	for _, c := range []*testkit.Client{s.own, s.rest} {
		write(c, sessions, func(i int) []string {
			return []string{"SET", fmt.Sprint("session:", i), "x", "EX", "3600"}
		})
	}
	return s
}

func (s *teams) dial() { s.cache, s.own, s.rest = s.in(1), s.in(2), s.in(0) }

func (s *teams) in(db int) *testkit.Client {
	c := s.Dial(s.t)
	c.MustDo("SELECT", strconv.Itoa(db))
	return c
}

// write sends n commands, and returns the text of the last error.
func write(c *testkit.Client, n int, command func(i int) []string) (refusal string) {
	for from := 0; from < n; from += 100 {
		var commands [][]string
		for i := from; i < min(from+100, n); i++ {
			commands = append(commands, command(i))
		}
		for _, reply := range c.Pipeline(commands...) {
			if reply.IsError() {
				refusal = reply.Text
			}
		}
	}
	return refusal
}

// flood writes so many megabytes that do not compress.
func flood(c *testkit.Client, megabytes int, options ...string) (refusal string) {
	return write(c, megabytes*250, func(i int) []string {
		return append([]string{"SET", fmt.Sprint("page:", i), testkit.Noise(i, 4000)}, options...)
	})
}

func (s *teams) figure(db int, name string) int {
	s.t.Helper()
	parts := s.rest.ReadInfo("databases").Parts(fmt.Sprint("database_", db))
	if len(parts) == 0 {
		return 0
	}
	return parts.Int(s.t, name)
}

func (s *teams) expectUnharmed(neighbours ...*testkit.Client) {
	s.t.Helper()
	for _, c := range neighbours {
		if n := len(c.MustDo("KEYS", "session:*").Elems); n != sessions {
			s.t.Errorf("a neighbour has %d sessions, want %d", n, sessions)
		}
		if reply := c.Do("RPUSH", "jobs", "job"); reply.IsError() {
			s.t.Errorf("a neighbour gets %s, want its write to succeed", reply)
		}
	}
}

func (s *teams) expectWithinLimit() {
	s.t.Helper()
	testkit.Eventually(s.t, "the limit", func() bool { return s.figure(1, "used_memory") <= 4<<20+64<<10 })
}

func expectError(t *testing.T, reply testkit.Reply, want string) {
	t.Helper()
	if !reply.IsError() || !strings.Contains(reply.Text, want) {
		t.Errorf("got %.200s, want the error %q", reply, want)
	}
}

func TestFloodEvictsOnlyItsOwnKeys(t *testing.T) {
	policies := []string{"volatile-lru", "volatile-ttl", "allkeys-lfu", "allkeys-random", "allkeys-adaptive"}
	for _, policy := range policies {
		t.Run(policy, func(t *testing.T) {
			s := startTeams(t, policy)
			if refusal := flood(s.cache, 24, "EX", "86400"); refusal != "" {
				t.Errorf("the cache gets %q, want it to evict", refusal)
			}
			s.expectUnharmed(s.own, s.rest)
			s.expectWithinLimit()
			used, evicted := s.figure(1, "used_memory"), s.figure(1, "evicted_keys")
			if used < 3<<20 || evicted < 4000 {
				t.Errorf("the cache holds %d bytes and has evicted %d keys, want it full", used, evicted)
			}
		})
	}
}

func TestFloodOfTheRestLeavesOwnMemoryAlone(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction")
	flood(s.rest, 24, "EX", "86400")
	if refusal := flood(s.rest, 24); !strings.Contains(refusal, "'maxmemory' less the 'database-maxmemory'") {
		t.Errorf("the rest gets %q, want its limit named", refusal)
	}
	s.expectUnharmed(s.own)
	if refusal := flood(s.cache, 3); refusal != "" {
		t.Errorf("an empty database gets %q, want all of its memory", refusal)
	}
}

func TestCacheThatForgetsItsDeadlinesIsRefusedAlone(t *testing.T) {
	s := startTeams(t, "volatile-lru")
	if refusal := flood(s.cache, 6); refusal != cacheOOM {
		t.Fatalf("got %q, want %q", refusal, cacheOOM)
	}
	s.expectUnharmed(s.own, s.rest)
	for _, line := range []string{"MOVE session:0 1", "COPY session:0 copy DB 1"} {
		expectError(t, s.rest.Do(strings.Fields(line)...), cacheOOM)
	}
}

func TestTransactionKeepsAKeyThatItCouldNotCopy(t *testing.T) {
	s := startTeams(t, "allkeys-lru")
	s.rest.MustDo("SET", "large", testkit.Noise(0, 5<<20))
	for _, first := range []string{"GET other", "SET other 1"} {
		var commands [][]string
		for _, line := range []string{"MULTI", first, "COPY large large DB 1", "DEL large", "EXEC"} {
			commands = append(commands, strings.Fields(line))
		}
		reply := s.rest.Pipeline(commands...)[4]
		if !strings.Contains(reply.String(), cacheOOM) || s.rest.Do("EXISTS", "large").Int() != 1 {
			t.Fatalf("after %s, EXEC answers %s; want the limit named and the key kept", first, reply)
		}
	}
}

func TestFullDatabaseIsRefusedFromOtherDatabases(t *testing.T) {
	s := startTeams(t, "noeviction")
	flood(s.cache, 6)
	expectError(t, s.rest.Do("EVAL", "redis.call('SELECT', 1) redis.call('SET', 'k', 'v')", "0"), cacheOOM)
	replies := s.rest.Pipeline([]string{"MULTI"}, []string{"SELECT", "1"}, []string{"SET", "k", "v"}, []string{"EXEC"})
	expectError(t, replies[2], cacheOOM)

	// The other way is open.
	s.cache.MustDo("COPY", "page:0", "copy", "DB", "2")
	s.cache.MustDo("EVAL", "redis.call('SELECT', 2) redis.call('SET', 'k', 'v')", "0")
	replies = s.cache.Pipeline([]string{"MULTI"}, []string{"SELECT", "2"}, []string{"SET", "k", "v"}, []string{"EXEC"})
	if replies[3].IsError() {
		t.Errorf("a transaction for another database gets %s, want it to run", replies[3])
	}
}

func TestValueThatCanNeverFitEvictsNothing(t *testing.T) {
	s := startTeams(t, "allkeys-lru")
	flood(s.cache, 2)
	lines := [][]string{
		{"SET", "k", strings.Repeat("x", 4<<20), "EX", "60"},
		{"SETRANGE", "k", "5000000", "x"},
		{"SETBIT", "k", "40000000", "1"},
		{"EVAL", "redis.call('SET', KEYS[1], string.rep('x', 5e6))", "1", "k"},
	}
	if testkit.HasModule("bloom") {
		lines = append(lines, []string{"BF.RESERVE", "k", "0.001", "10000000"})
	}
	for _, line := range lines {
		expectError(t, s.cache.Do(line...), cacheOOM)
	}
	if evicted := s.rest.InfoInt("evicted_keys"); evicted != 0 {
		t.Errorf("%d keys were evicted, want none", evicted)
	}
}

func TestScriptCannotFillTheMemoryOfOthers(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction")
	const script = "for i = 1, 10000 do redis.call('SET', 'k' .. i, string.rep('x', 10000)) end"
	expectError(t, s.cache.Do("EVAL", script, "0"), cacheOOM)
	if used := s.figure(1, "used_memory"); used > 12<<20 {
		t.Errorf("the script has stored %d bytes, want no more than seven margins above the limit", used)
	}
	s.expectUnharmed(s.own, s.rest)
}

// overdraw has the cache copy its pages in one transaction, and returns the reply to the last copy.
func (s *teams) overdraw() testkit.Reply {
	flood(s.cache, 1)
	commands := [][]string{{"MULTI"}}
	for i := range 5000 {
		commands = append(commands, []string{"COPY", fmt.Sprint("page:", i%250), fmt.Sprint("copy:", i)})
	}
	replies := s.cache.Pipeline(append(commands, []string{"EXEC"})...)
	return replies[len(replies)-1].Elems[4999]
}

func (s *teams) sharedLimit() int { return s.rest.ReadInfo("databases").Int(s.t, "shared_maxmemory") }

func TestTransactionCannotFillTheMemoryOfOthers(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction")
	expectError(t, s.overdraw(), cacheOOM)
	if used := s.figure(1, "used_memory"); used > 12<<20 {
		t.Errorf("the transaction has stored %d bytes, want no more than seven margins above the limit", used)
	}
}

func TestOverdraftIsNeverTakenFromTheRest(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction")
	s.overdraw()
	unreachable := fmt.Sprint("REPLICAOF 127.0.0.1 ", testkit.FreePort(t))
	for _, line := range []string{"CONFIG SET maxmemory-samples 6", unreachable, "REPLICAOF NO ONE"} {
		s.rest.MustDo(strings.Fields(line)...)
		if limit := s.sharedLimit(); limit < 12<<20-64<<10 {
			t.Errorf("after %s the rest may have %d bytes, want 12 MB", line, limit)
		}
	}
}

func TestReplayedSurplusTakesOnlyUnusedMemory(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction", "--maxmemory-policy", "allkeys-lru")
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	source := primary.Dial(t)
	flood(source, 5)
	source.MustDo("SELECT", "1")
	flood(source, 22)
	s.rest.MustDo("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
	testkit.Eventually(t, "all keys", func() bool {
		return s.figure(1, "keys") == 5500 && s.rest.Info("loading") == "0"
	})
	s.rest.MustDo("REPLICAOF", "NO", "ONE")
	used := s.rest.ReadInfo("databases").Int(t, "shared_used_memory")
	keys, limit := s.figure(0, "keys"), s.sharedLimit()
	if keys != 1250 || limit < used-64<<10 || limit > used+1<<20 {
		t.Errorf("the rest has %d keys in %d of %d bytes, want 1250 and no room to grow", keys, used, limit)
	}
}

func TestWhatBelongsToNoDatabaseIsBoundedByTheRest(t *testing.T) {
	testkit.SlowUnderRace(t)
	lines := [][]string{{"SCRIPT", "LOAD", "return '%s'"}}
	if testkit.HasModule("search") {
		lines = append(lines, []string{"FT.DICTADD", "words", "%s"})
	}
	for _, line := range lines {
		t.Run(line[0], func(t *testing.T) {
			s := startTeams(t, "allkeys-lru")
			refusal := write(s.cache, 300, func(i int) []string {
				return []string{line[0], line[1], fmt.Sprintf(line[2], fmt.Sprint(i, strings.Repeat("x", 100_000)))}
			})
			if !strings.Contains(refusal, "of other databases") {
				t.Errorf("got %q, want the limit of the rest", refusal)
			}
			s.expectUnharmed(s.own)
		})
	}
}

func TestSwapOfAFullDatabaseCanBeUndone(t *testing.T) {
	s := startTeams(t, "noeviction")
	flood(s.cache, 5)
	s.rest.MustDo("SWAPDB", "1", "0")
	s.rest.MustDo("SWAPDB", "1", "0")
	s.expectUnharmed(s.rest)
}

func TestLoweredLimit(t *testing.T) {
	s := startTeams(t, "noeviction")
	s.rest.MustDo("CONFIG", "SET", "database-maxmemory", "1 8mb")
	flood(s.cache, 7)
	keys, shared := s.figure(1, "keys"), s.sharedLimit
	s.rest.MustDo("CONFIG", "SET", "database-maxmemory", "1 2mb")
	expectError(t, s.cache.Do("SET", "k", "v"), cacheOOM)
	if s.figure(1, "keys") != keys || shared() > 11<<20 {
		t.Errorf("%d of %d keys are left, and the rest may have %d bytes; want all, and none of their memory",
			s.figure(1, "keys"), keys, shared())
	}
	s.rest.MustDo("CONFIG", "SET", "database-maxmemory-policy", "1 allkeys-lru")
	testkit.Eventually(t, "the rest to get the memory", func() bool { return shared() == 14<<20 })
	s.expectUnharmed(s.own, s.rest)

	s.rest.MustDo("CONFIG", "SET", "database-maxmemory", "1 0", "database-maxmemory-policy", "1 default")
	if refusal := flood(s.cache, 6); refusal != "" || shared() != 16<<20 {
		t.Errorf("without its limit the database gets %q of %d bytes, want to share 16 MB", refusal, shared())
	}
}

func TestSwapKeepsLimitsWithTheNumbers(t *testing.T) {
	s := startTeams(t, "allkeys-adaptive")
	flood(s.in(3), 6)
	expectError(t, s.rest.Do("SWAPDB", "1", "3"), cacheOOM)
	flood(s.cache, 2)
	before := s.figure(1, "used_memory")
	s.rest.MustDo("SWAPDB", "1", "2")
	if after := s.figure(2, "used_memory"); after > before || after < before*9/10 { // less the adaptive policy's state
		t.Errorf("the data took %d bytes and takes %d after the swap", before, after)
	}
	flood(s.cache, 8)
	s.expectWithinLimit()
	if keys := s.figure(2, "keys"); keys != 500 {
		t.Errorf("%d of the swapped keys are left, want 500", keys)
	}
}

func TestEachDatabaseHasItsOwnPolicy(t *testing.T) {
	s := startTeams(t, "allkeys-lfu")
	s.cache.MustDo("SET", "k", "v")
	write(s.cache, 1000, func(int) []string { return []string{"GET", "k"} })
	frequency := s.cache.MustDo("OBJECT", "FREQ", "k").Int()
	s.rest.MustDo("DEBUG", "RELOAD")
	if got := s.cache.MustDo("OBJECT", "FREQ", "k").Int(); frequency < 7 || got < frequency-1 {
		t.Errorf("the frequency is %d, and %d after a reload; want it counted and kept", frequency, got)
	}
	if idle := s.own.MustDo("OBJECT", "IDLETIME", "session:0").Int(); idle > 600 {
		t.Errorf("a neighbour's key has been idle for %d s, want a time", idle)
	}
}

func TestDatabaseCompressesAtItsOwnLimit(t *testing.T) {
	s := startTeams(t, "noeviction", "--value-compression", "auto")
	refusal := write(s.cache, 3000, func(i int) []string {
		return []string{"SET", fmt.Sprint("page:", i), strings.Repeat(testkit.Noise(i, 200), 20)}
	})
	if refusal != "" {
		t.Errorf("got %q, want 12 MB to be compressed into 4", refusal)
	}
}

func TestDatabaseHasItsPartOfTheTier(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "noeviction", "--tier-dir", t.TempDir(), "--tier-max-size", "100mb")
	capacity := s.rest.InfoInt("tier_capacity_bytes")
	if refusal := flood(s.cache, 40); refusal != cacheOOM {
		t.Errorf("got %q, want %q", refusal, cacheOOM)
	}
	if cold := s.figure(1, "tier_bytes"); cold > capacity/5+64<<10 || cold < capacity/6 {
		t.Errorf("the database has %d of %d bytes in the tier, want a fifth", cold, capacity)
	}
	if refusal := flood(s.own, 10); refusal != "" || s.figure(2, "evicted_keys") > 0 {
		t.Errorf("a neighbour gets %q or evicts, want its own part of the tier", refusal)
	}
	s.cache.MustDo("FLUSHDB", "SYNC")
	if cold := s.figure(1, "tier_bytes"); cold != 0 {
		t.Errorf("an empty database has %d bytes in the tier", cold)
	}
}

func TestHigherMaxMemoryCostsNoDatabaseItsKeys(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "allkeys-lru", "--tier-dir", t.TempDir(), "--tier-max-size", "100mb")
	flood(s.cache, 10)
	expectError(t, s.rest.Do("CONFIG", "SET", "maxmemory", "200mb"), "ERR CONFIG SET failed (possibly related to "+
		"argument 'maxmemory') - database 1 would hold more than its part of the tier")
	expectError(t, s.rest.Do("CONFIG", "SET", "maxmemory", "200mb", "tier-max-size", "101mb"), "its part of the tier")
	s.rest.MustDo("CONFIG", "SET", "maxmemory", "200mb", "database-maxmemory", "1 40mb")
	if refusal := flood(s.cache, 15); refusal != "" || s.figure(1, "evicted_keys") > 0 {
		t.Errorf("the cache gets %q or evicts, want it to keep all keys", refusal)
	}
	s.rest.MustDo("CONFIG", "SET", "database-maxmemory", "1 2mb")
}

func TestIndexCountsForItsDatabase(t *testing.T) {
	testkit.SlowUnderRace(t)
	testkit.NeedModule(t, "search")
	s := startTeams(t, "allkeys-lru")
	s.cache.MustDo("FT.CREATE", "words", "SCHEMA", "text", "TEXT")
	write(s.cache, 10_000, func(i int) []string {
		text := fmt.Sprintf("a%[1]d b%[1]d c%[1]d d%[1]d e%[1]d f%[1]d", i)
		return []string{"HSET", fmt.Sprint("doc:", i), "text", text}
	})
	s.expectUnharmed(s.own, s.rest)
	s.expectWithinLimit()
	with := s.figure(1, "used_memory")
	s.cache.MustDo("FT.DROPINDEX", "words")
	testkit.Eventually(t, "the index to be freed", func() bool { return s.figure(1, "used_memory") < with/2 })
}

func TestDefinitionsOfIndexesCountForTheirDatabase(t *testing.T) {
	testkit.NeedModule(t, "search")
	s := startTeams(t, "noeviction")
	refusal := write(s.cache, 300, func(i int) []string {
		line := []string{"FT.CREATE", fmt.Sprint("index", i), "PREFIX", "1", fmt.Sprint("p", i), "SCHEMA"}
		for field := range 40 {
			line = append(line, fmt.Sprint("f", field), "TAG")
		}
		return line
	})
	if refusal != cacheOOM {
		t.Errorf("got %q, want %q", refusal, cacheOOM)
	}
	s.expectUnharmed(s.own, s.rest)
	s.cache.MustDo("FLUSHDB")
	testkit.Eventually(t, "the indexes to be freed", func() bool { return s.figure(1, "used_memory") < 1<<10 })
}

func TestQueryEndsIfItsIndexOutgrowsItsDatabase(t *testing.T) {
	testkit.SlowUnderRace(t)
	testkit.NeedModule(t, "search")
	s := startTeams(t, "noeviction")
	write(s.cache, 8000, func(i int) []string {
		var text strings.Builder
		for word := range 30 {
			fmt.Fprintf(&text, "w%dx%d ", i, word)
		}
		return []string{"HSET", fmt.Sprint("doc:", i), "text", text.String()}
	})
	s.cache.MustDo("FT.CREATE", "words", "SCHEMA", "text", "TEXT")
	expectError(t, s.cache.Do("FT.SEARCH", "words", "w1x1"), "partial data")
}

func TestReplicaObeysItsLimitsOnceItIsPromoted(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := startTeams(t, "allkeys-lru")
	primary := testkit.StartSigrun(t, "--repl-diskless-sync-delay", "0")
	source := primary.Dial(t)
	source.MustDo("SELECT", "1")
	flood(source, 8)
	s.rest.MustDo("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
	testkit.Eventually(t, "all keys", func() bool {
		return s.figure(1, "keys") == 2000 && s.rest.Info("loading") == "0"
	})
	s.rest.MustDo("REPLICAOF", "NO", "ONE")
	s.expectWithinLimit()
}

func TestHitsAreCountedByDatabaseWithoutAnyLimit(t *testing.T) {
	t.Parallel()
	s := &teams{t: t, Server: testkit.StartSigrun(t, "--databases", "1000")}
	s.dial()
	for _, db := range []int{1, 700} {
		replies := s.in(db).Pipeline([]string{"SET", "k", "v"}, []string{"MGET", "k", "k", "a", "b", "c"})
		hits, misses := s.figure(db, "keyspace_hits"), s.figure(db, "keyspace_misses")
		if hits != 2 || misses != 3 {
			t.Errorf("database %d has %d hits and %d misses for %v", db, hits, misses, replies[1])
		}
	}
	s.rest.MustDo("CONFIG", "RESETSTAT")
	if hits := s.figure(1, "keyspace_hits"); hits != 0 {
		t.Errorf("%d hits are left after a reset", hits)
	}
}

func TestLimitsThatDoNotFitKeepTheServerFromStarting(t *testing.T) {
	t.Parallel()
	port := strconv.Itoa(testkit.FreePort(t))
	cmd := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), "server", "--port", port, "--dir", t.TempDir(),
		"--maxmemory", "10mb", "--database-maxmemory", "1 20mb")
	if log, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(log), "adds up to 20mb") {
		t.Errorf("got %v and the log %s, want the limits refused", err, log)
	}
}
