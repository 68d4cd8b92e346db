package server_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// growth has writes that make a key of each type larger or smaller. In them, $k stands for the key, $n for a small
// number, $N for one that counts up, and $s for a text of a random length.
var growth = map[string][]string{
	"string": {"SET $k $s", "APPEND $k $s", "SETRANGE $k $n $s", "SETBIT $k $N 1"},
	"hash":   {"HSET $k $n $s", "HSET $k $N $s", "HDEL $k $n", "HEXPIRE $k 1000 FIELDS 1 $n", "HGETALL $k"},
	"list":   {"RPUSH $k $s $s", "LPUSH $k $s", "LPOP $k", "LSET $k 1 $s", "LINDEX $k $n"},
	"set":    {"SADD $k $s$N", "SPOP $k", "SADD $k $N a$N", "SISMEMBER $k $n"},
	"ints":   {"SADD $k $N"},
	"zset":   {"ZADD $k $n $s$N $N a$N", "ZPOPMIN $k", "ZRANGE $k 0 5"},
	"stream": {
		"XADD $k * f $s", "XGROUP CREATE $k g$n 0 MKSTREAM", "XREADGROUP GROUP g1 c$n COUNT 2 STREAMS $k >",
		"XADD $k IDMP p$n $N * f v", "XRANGE $k - + COUNT 5",
	},
	"hll":        {"PFADD $k $N"},
	"array":      {"ARSET $k $N $s", "ARSET $k $n $s", "ARDEL $k $n"},
	"path":       {"PHSET $k $s$N FIELDS 1 f $s"},
	"json":       {`JSON.SET $k $ {"a":["$s"]} NX`, `JSON.ARRAPPEND $k $.a "$s" {"b":$n}`, "JSON.ARRPOP $k $.a"},
	"bloom":      {"BF.ADD $k $N"},
	"cuckoo":     {"CF.ADD $k $N"},
	"sketch":     {"CMS.INITBYDIM $k 1000 5", "CMS.INCRBY $k $N 1"},
	"topk":       {"TOPK.RESERVE $k 20", "TOPK.ADD $k $s"},
	"digest":     {"TDIGEST.CREATE $k", "TDIGEST.ADD $k $N"},
	"series":     {"TS.ADD $k $N $n LABELS a $s"},
	"vectors":    {"VADD $k VALUES 3 $n $N 1 e$n$n SETATTR {}", "VREM $k e$n$n"},
	"suggestion": {"FT.SUGADD $k w$N $n PAYLOAD $s"},
}

// upheavals move values around, and free them in all ways. $d stands for a database, and $j for another key.
var upheavals = []string{
	"MOVE $k $d", "MOVE $k $d REPLACE", "COPY $k $j DB $d REPLACE", "RENAME $k $j", "UNLINK $k", "PEXPIRE $k 1",
	"EXPIRE $k 1000", "SWAPDB $d $d", "BGSAVE", "MEMORY PURGE", "DEBUG TIER COLD", "SORT $k BY nosort STORE sorted",
}

var accounted = []int{0, 1, 2, 100, 101}

// mixer sends random commands of all types to several databases.
type mixer struct {
	*testkit.Client
	random  *rng.Source
	counter int
}

func pick[T any](m *mixer, all []T) T { return all[m.random.Uint64n(uint64(len(all)))] }

func (m *mixer) fill(line, kind string, key uint64) []string {
	words := strings.Fields(line)
	for i := range words {
		m.counter++
		text := strings.Repeat(fmt.Sprint("text", m.counter%7), pick(m, []int{1, 1, 3, 10, 40, 400}))
		words[i] = strings.NewReplacer("$k", fmt.Sprint(kind, key), "$j", fmt.Sprint(kind, m.random.Uint64n(3)),
			"$n", fmt.Sprint(m.random.Uint64n(10)), "$N", strconv.Itoa(m.counter), "$s", text,
			"$d", strconv.Itoa(pick(m, accounted))).Replace(words[i])
	}
	return words
}

// round works on one key, partly within a transaction that visits another database.
func (m *mixer) round(kind string) {
	key := m.random.Uint64n(3)
	commands := [][]string{m.fill("SELECT $d", kind, key)}
	for range pick(m, []int{1, 10, 10, 200}) {
		commands = append(commands, m.fill(pick(m, growth[kind]), kind, key))
	}
	commands = append(commands, m.fill(pick(m, upheavals), kind, key), []string{"MULTI"})
	for range 3 {
		commands = append(commands, m.fill(pick(m, growth[kind]), kind, key), m.fill("SELECT $d", kind, key))
	}
	m.Pipeline(append(commands, []string{"EXEC"})...)
}

// Each byte that a database is charged has to be credited to the same one, whatever has happened to its value.
func TestMemoryOfADatabaseIsWhatDeletingItFrees(t *testing.T) {
	testkit.SlowUnderRace(t)
	var kinds []string
	for kind := range growth {
		kinds = append(kinds, kind)
	}
	slices.Sort(kinds)
	for name, args := range map[string][]string{
		"plain":      {"--value-compression", "no"},
		"limited":    {"--database-maxmemory", "1 2mb 100 3mb", "--maxmemory-policy", "allkeys-adaptive"},
		"compressed": {"--value-compression", "yes", "--value-compression-idle-seconds", "0"},
		"tier":       {"--maxmemory", "1gb", "--tier-dir", t.TempDir(), "--tier-min-value-size", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args = append(args, "--databases", "200", "--enable-debug-command", "yes")
			s := &teams{t: t, Server: testkit.StartSigrun(t, args...)}
			s.dial()
			m := &mixer{Client: s.in(0), random: rng.New(1)}
			for range testkit.Cases(1, 10) {
				for _, kind := range kinds {
					for range testkit.Cases(8, 30) {
						m.round(kind)
					}
					s.expectExactAccounts(kind)
				}
			}
			if testkit.Exhaustive() {
				for began := time.Now(); time.Since(began) < time.Hour; {
					m.round(pick(m, kinds))
				}
				s.expectExactAccounts("all types")
			}
		})
	}
}

// expectExactAccounts empties all databases. Their accounts add up to the server's data, so none can have been charged
// too much or too little if each ends at zero.
func (s *teams) expectExactAccounts(what string) {
	s.t.Helper()
	testkit.Eventually(s.t, "the snapshot", func() bool { return s.rest.Info("rdb_bgsave_in_progress") == "0" })
	for _, db := range accounted {
		s.rest.Pipeline([]string{"SELECT", strconv.Itoa(db)})
		write(s.rest, 1000, func(i int) []string { return []string{"SET", strconv.Itoa(i), "frees all tables"} })
		s.rest.MustDo("FLUSHDB", "SYNC")
	}
	testkit.Eventually(s.t, "the garbage", func() bool { return s.rest.Info("lazyfree_pending_objects") == "0" })
	for _, db := range accounted {
		held := func() (used, cold int) { return s.figure(db, "used_memory"), s.figure(db, "tier_bytes") }
		if used, cold := held(); used != 0 || cold != 0 {
			s.t.Logf("after %s, the empty database %d has %d bytes, and %d in the tier", what, db, used, cold)
		}
		testkit.Eventually(s.t, "an account of zero, once the background has let go of the values", func() bool {
			used, cold := held()
			return used == 0 && cold == 0
		})
	}
}

// MEMORY USAGE estimates these values, but an account would keep the error for good.
func TestMovedValueTakesItsExactSize(t *testing.T) {
	testkit.SlowUnderRace(t)
	s := &teams{t: t, Server: testkit.StartSigrun(t, "--databases", "200")}
	s.dial()
	for line, count := range map[string]int{
		"HSET k # v": 100_000, "SADD k m#": 100_000, "ZADD k # m#": 100_000,
		"PHSET k # FIELDS 1 f " + strings.Repeat("v", 100): 100,
	} {
		refusal := write(s.cache, count, func(i int) []string {
			return strings.Fields(strings.ReplaceAll(line, "#", strconv.Itoa(i)))
		})
		if refusal != "" {
			t.Fatalf("got %q for %s, want no error", refusal, line)
		}
		s.cache.MustDo("MOVE", "k", "2")
		s.expectExactAccounts(line)
	}
}
