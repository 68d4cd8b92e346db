package statscmd_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// column returns one field of each map in an array.
func column(r testkit.Reply, name string) (texts []string) {
	for _, row := range r.Elems {
		texts = append(texts, text(row, name))
	}
	return texts
}

func part(r testkit.Reply, name string) testkit.Reply {
	v, _ := r.Get(name)
	return v
}

func TestPrefixesAgreeWithMemoryUsage(t *testing.T) {
	for _, n := range []*harness.Node{harness.Sigrun.Start(t), harness.StartCluster(t, 1, harness.Sigrun).Nodes[0]} {
		var commands [][]string
		for i := range 3000 {
			key := fmt.Sprint("user:", i)
			commands = append(commands, []string{"HSET", key, "f", strings.Repeat("v", i%200)},
				[]string{"EXPIRE", key, "9000", []string{"NX", "XX", "XX"}[i%3]}, []string{"MEMORY", "USAGE", key})
		}
		memory := int64(0)
		for replies := range slices.Chunk(n.Client().Pipeline(commands...), 3) {
			memory += replies[2].Int()
		}
		for _, protocol := range []int{2, 3} {
			n.Client().Hello(protocol)
			row := part(n.Run("PREFIXES"), "prefixes").Elems[1].Texts()
			want := fmt.Sprint("prefix user:{n} depth 2 keys 3000 memory ", memory, " no-ttl 2000")
			if got := strings.Join(row, " "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}

func TestPrefixesCountColdValuesApart(t *testing.T) {
	n := harness.Sigrun.Start(t, "maxmemory 100mb", "tier-dir tier")
	n.Do("MSET", "cold:1", strings.Repeat("v", 5000), "hot:1", strings.Repeat("v", 1000))
	n.Run("DEBUG TIER COLD cold:1")
	cold, hot := n.Run("MEMORY USAGE cold:1").Int(), n.Run("MEMORY USAGE hot:1").Int()

	r := n.Run("PREFIXES DEPTH 1")
	rows := part(r, "prefixes")
	got := fmt.Sprint(column(rows, "prefix"), column(rows, "memory"), column(rows, "cold"), part(r, "cold").Int())
	if want := fmt.Sprintf("[cold: hot:] [%d %d] [5000 0] 5000", cold, hot); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	large := part(n.Run("PREFIXES MINMEMORY 1000 WITHKEYS"), "prefixes").Elems
	if len(large) != 2 || part(part(large[1], "largest"), "hot:1").Int() != hot {
		t.Errorf("MINMEMORY and WITHKEYS do not agree with MEMORY USAGE: %v", large)
	}
	if reads := n.Number("tier_reads") + n.Number("tier_sync_reads"); reads != 0 {
		t.Errorf("PREFIXES read %d values from the disk tier, want 0", reads)
	}
}

func TestPrefixesOptionsAndRights(t *testing.T) {
	n := harness.Sigrun.Start(t, "databases 5000")
	n.Run("SET elsewhere v")
	n.Run("SELECT 4000")
	n.Run("DEBUG SET-ACTIVE-EXPIRE 0")
	n.Run("SETRANGE a:big/one 5000 x")
	n.Run("SET a:small v EX 9000")
	n.Run("SADD b:set m")
	n.Run("SET gone v PX 1")
	n.Await("the expiry", func() bool { return !n.Shows("PREFIXES", "gone") })
	expect := func(options, want string) {
		t.Helper()
		if got := strings.Join(column(part(n.Run("PREFIXES %s", options), "prefixes"), "prefix"), " "); got != want {
			t.Errorf("PREFIXES %s lists %s, want %s", options, got, want)
		}
	}
	expect("", "a: a:big/one a:small b: b:set")
	expect("DEPTH 1", "a: b:")
	expect("COUNT 1", "a: a:big/one")
	expect("TYPE SET", "b: b:set")
	expect("MATCH a* NOTTL", "a: a:big/one")
	expect("MINMEMORY 1000 SEPARATOR /", "a:big/ a:big/one")
	for _, options := range []string{"DEPTH 7", "COUNT 0", "TYPE none", "SEPARATOR n", "MATCH", "TIMEOUT -1"} {
		n.Expect("-ERR", strings.Fields("PREFIXES "+options)...)
	}
	n.Do("ACL", "SETUSER", "app", "on", "nopass", "+@read", "-@dangerous", "~a:s*", "%W~b:*", "(+get ~a:b*)")
	n.Run("AUTH app any")
	expect("MAXAGE 60000", "a: a:small")
}

func TestPrefixesBesideWrites(t *testing.T) {
	const stable = 20_000
	n := harness.Sigrun.Start(t, "io-threads 2", "io-threads-always-active yes")
	n.Run("DEBUG POPULATE %d stable", stable)
	reader := n.Dial()
	for round := range 5 {
		reader.Send("PREFIXES", "MATCH", "stable:*")
		var writes [][]string
		for i := range 4000 {
			writes = append(writes, []string{"SET", fmt.Sprint("new:", round, ":", i), "v"})
		}
		n.Client().Pipeline(writes...)
		r, err := reader.Receive()
		testkit.NoError(t, err)
		// A bucket that is rehashed at the scan's current position may be counted twice.
		if keys := part(r, "keys").Int(); keys < stable || keys > stable*11/10 {
			t.Errorf("PREFIXES counted %d keys, want %d to %d", keys, stable, stable*11/10)
		}
	}
	reader.Send("PREFIXES")
	n.Run("FLUSHALL")
	n.Shutdown("NOSAVE")
}

// Patterns see only a prefix of a huge key name, and must not treat the prefix as the whole name.
func TestPrefixesOfHugeNames(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Do("SET", "app:"+strings.Repeat("a", 1<<20)+"z", "v")
	for pattern, want := range map[string]int64{"*": 1, "app:*": 1, "*a": 0, "*[a*": 0, "*z*": 0} {
		if got := part(n.Do("PREFIXES", "MATCH", pattern), "keys").Int(); got != want {
			t.Errorf("%s matches %d keys, want %d", pattern, got, want)
		}
	}
}

func TestManyPrefixesHideNoLargeOne(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Do("EVAL", `for i = 0, 19999 do
		local word = string.format('%05d', i):gsub('.', function(d) return string.char(103 + d) end)
		redis.call('MSET', word .. ':x', 'v', 'user:' .. i .. ':' .. word, 'v')
	end`, "0")
	n.Run("SETRANGE video:1 4000000 x")
	n.Run("SETRANGE user:7:photo 1000000 x")
	r := n.Run("PREFIXES DEPTH 3 COUNT 2")
	got := strings.Join(column(part(r, "prefixes"), "prefix"), " ")
	if !strings.HasPrefix(got, "video: video:{n} user: user:{n}: user:{n}:photo") {
		t.Errorf("prefixes = %s, want video: video:{n} user: user:{n}: user:{n}:photo ...", got)
	}
}

func TestExtremeNumbersOfPrefixesAndTraces(t *testing.T) {
	n := harness.Sigrun.Start(t)
	n.Run("DEBUG POPULATE 100")
	n.Run("TRACE START DURATION 600")
	numbers := strings.Fields("-9223372036854775808 -1 0 1 2147483647 2147483648 9223372036854775807 1e99")
	for line, want := range map[string]string{
		"PREFIXES MINMEMORY": "0 1 2147483647 2147483648 9223372036854775807",
		"PREFIXES DEPTH":     "1",
		"PREFIXES COUNT":     "1 2147483647",
		"PREFIXES MAXAGE":    "0 1 2147483647",
		"PREFIXES TIMEOUT":   "0 1 2147483647",
		"TRACE READ":         "1",
	} {
		accepted := slices.DeleteFunc(slices.Clone(numbers), func(number string) bool {
			return n.Try(strings.Fields(line + " " + number)...).IsError()
		})
		if got := strings.Join(accepted, " "); got != want {
			t.Errorf("%s accepts %s, want %s", line, got, want)
		}
	}
}

func TestCountsDoNotOutliveTheirDatabase(t *testing.T) {
	empty := harness.Sigrun.Start(t, "repl-diskless-sync-delay 0")
	n := harness.Sigrun.Start(t, "repl-diskless-load swapdb")
	count := func() int64 { return part(n.Run("PREFIXES MAXAGE 60000"), "keys").Int() }
	for _, line := range []string{"FLUSHDB", "FLUSHALL", "SWAPDB 0 1", "SWAPDB 2 0", "REPLICAOF " + empty.HostPort()} {
		n.Run("SET counted v")
		n.Run("PREFIXES")
		n.Run("SET later v")
		n.Run("SWAPDB 3 4")
		before := count()
		n.Run("%s", line)
		n.AwaitReply("DBSIZE", ":0")
		if after := count(); before != 1 || after != 0 {
			t.Errorf("%d keys before %s and %d after it, want 1 and 0", before, line, after)
		}
	}
}
