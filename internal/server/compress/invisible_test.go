package compress_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// eager are the settings with which every value is compressed as soon as possible.
var eager = []string{
	"--value-compression", "yes", "--value-compression-idle-seconds", "0", "--value-compression-cpu-percent", "100",
}

func start(t *testing.T, settings ...string) *testkit.Server {
	common := []string{"--enable-debug-command", "yes", "--save", "", "--repl-diskless-sync-delay", "0"}
	return testkit.StartSigrun(t, append(common, settings...)...)
}

func awaitInfo(t *testing.T, c *testkit.Client, field string, want int) {
	t.Helper()
	testkit.Eventually(t, field+" to be "+strconv.Itoa(want), func() bool { return c.InfoInt(field) == want })
}

// cases are commands on the keys A, B and C. At first each case has its own A and B, which are compressed, and no C.
var cases = []string{
	"GET A", "MGET A B A A A A C", "STRLEN A", "GETRANGE A 5 -7", "GETEX A PERSIST; GET A; TTL A", "GETDEL A",
	"GETSET A x",
	"SET A x GET", "SET A x IFEQ y; GET A", "SET A x KEEPTTL", "SETNX A x", "DELIFEQ A x", "APPEND A tail; GET A",
	"SETRANGE A 3 xyz; GET A", "SETRANGE A 20000 x", "INCR A", "INCRBYFLOAT A 1",
	"GETBIT A 77", "SETBIT A 77 1; GET A", "SETBIT A 200000 1", "BITCOUNT A 3 -3", "BITPOS A 0 9",
	"BITFIELD_RO A GET u9 5",
	"BITFIELD A INCRBY u9 5 1 GET u8 0", "BITOP XOR C A B A; GET C", "BITOP NOT A A", "BITOP OR A A B",
	"PFCOUNT A; PFCOUNT A", "PFCOUNT A B", "PFADD A x y; PFCOUNT A", "PFADD A", "PFMERGE A B; PFCOUNT A",
	"PFMERGE C A B", "PFDEBUG GETREG A", "PFDEBUG TODENSE A", "PFDEBUG ENCODING A",
	"TYPE A; EXISTS A; TOUCH A; OBJECT ENCODING A", "DUMP A", "DEBUG DIGEST-VALUE A", "LPUSH A x", "HGET A f; GET A",
	"COPY A C; DEL A; GET C", "COPY A B REPLACE", "COPY A A DB 1", "RENAME A C; GET C", "RENAME A B", "MOVE A 1",
	"UNLINK A", "PERSIST A; GET A", "PEXPIREAT B 99999999999999; GET B", "EXPIRE A -1",
	"RPUSH C A B; SORT C BY * ALPHA GET * GET #", "RPUSH C A; SORT C BY *", "RPUSH C A; SORT C BY nosort GET * STORE B",
	"MULTI; GET A; APPEND A x; GET A; EXEC",
	"EVAL for\ti=1,99\tdo\tredis.call('GETBIT',KEYS[1],i)\tend\treturn\tredis.call('GET',KEYS[1]) 1 A",
}

// values returns the commands that give a key a value of some shape.
var values = map[string]func(key string, n int) []string{
	"inline": func(key string, n int) []string { return []string{"SET", key, testkit.Document(n)} },
	"edited": func(key string, n int) []string { return []string{"SETRANGE", key, "200", strconv.Itoa(n)} },
	"blob":   func(key string, n int) []string { return []string{"SET", key, strings.Repeat(testkit.Document(n), 9)} },
	"pinned": func(key string, n int) []string { return []string{"SETRANGE", key, "70000", strconv.Itoa(n)} },
	"HyperLogLog": func(key string, n int) []string {
		const script = "redis.call('PFADD', KEYS[1], ARGV[1]) redis.call('PFDEBUG', 'TODENSE', KEYS[1])"
		return []string{"EVAL", script, "1", key, strconv.Itoa(n)}
	},
}

// script returns the commands that create the keys of all cases, and those of the cases.
func script() (setup, commands [][]string) {
	for shape, create := range values {
		for i, text := range cases {
			prefix := shape + ":" + strconv.Itoa(i) + ":"
			setup = append(setup, create(prefix+"A", i), create(prefix+"B", i+1),
				[]string{"PEXPIREAT", prefix + "A", "88888888888888"})
			for line := range strings.SplitSeq(text+"; OBJECT ENCODING A; OBJECT ENCODING C", "; ") {
				args := strings.Split(line, " ")
				for j, arg := range args {
					if arg == "A" || arg == "B" || arg == "C" {
						args[j] = prefix + arg
					}
				}
				commands = append(commands, args)
			}
		}
		if shape == "inline" {
			commands = append(commands, []string{"LCS", "inline:0:B", "inline:1:B", "IDX"})
		}
	}
	return setup, commands
}

// TestInvisible runs the same commands on compressed values and on plain ones.
func TestInvisible(t *testing.T) {
	ours, twin := start(t, eager...), start(t, "--value-compression", "no")
	c, plain := ours.Dial(t), twin.Dial(t)
	setup, commands := script()
	plain.Pipeline(setup...)
	c.Pipeline(setup...)
	awaitInfo(t, c, "sigrun_compressed_values", 2*len(values)*len(cases))
	for _, args := range append(commands, []string{"DEBUG", "DIGEST"}) {
		if got, want := c.Do(args...).String(), plain.Do(args...).String(); got != want {
			t.Errorf("%q: %.200s, want %.200s", args, got, want)
		}
	}
	for _, field := range []string{"rdb_changes_since_last_save", "keyspace_hits", "keyspace_misses"} {
		if got, want := c.InfoInt(field), plain.InfoInt(field); got != want {
			t.Errorf("%s is %d, want %d", field, got, want)
		}
	}
}

func TestObserversNoticeNothing(t *testing.T) {
	s := start(t, "--notify-keyspace-events", "KEA")
	c, observer := s.Dial(t), s.Dial(t)
	c.MustDo("SET", "k", testkit.Document(1))
	observer.Hello(3)
	observer.Pipeline([]string{"CLIENT", "TRACKING", "on"}, []string{"GET", "k"}, []string{"WATCH", "k"})
	observer.Send("PSUBSCRIBE", "*")
	_, err := observer.ReceiveAny()
	testkit.NoError(t, err)

	c.MustDo("CONFIG", "SET", "value-compression-idle-seconds", "0", "value-compression", "yes")
	awaitInfo(t, c, "sigrun_compressed_values", 1)
	testkit.Eventually(t, "reads to expand the value", func() bool {
		c.Pipeline(slices.Repeat([][]string{{"GET", "k"}}, 10)...)
		return c.InfoInt("sigrun_compression_expansions") > 0
	})

	c.MustDo("PUBLISH", "channel", "first")
	message, err := observer.ReceiveAny()
	if err != nil || !slices.Contains(message.Texts(), "first") {
		t.Errorf("the first message is %v (%v), want %q", message, err, "first")
	}
	if got := observer.Pipeline([]string{"MULTI"}, []string{"PING"}, []string{"EXEC"})[2]; len(got.Texts()) != 1 {
		t.Errorf("EXEC after WATCH = %v, want one reply", got)
	}
}

// TestCopiesAreComplete sends compressed values wherever a server sends its data.
func TestCopiesAreComplete(t *testing.T) {
	s := start(t, eager...)
	c := s.Dial(t)
	const keys = 500
	load(c, 0, keys, testkit.Document)
	c.MustDo("SET", "long", strings.Repeat(testkit.Document(0), 1000))
	digest := c.MustDo("DEBUG", "DIGEST").Text
	compressed := func() { awaitInfo(t, c, "sigrun_compressed_values", keys+1) }
	expect := func(what string, c *testkit.Client) {
		if got := c.MustDo("DEBUG", "DIGEST").Text; got != digest {
			t.Errorf("%s has the digest %s, want %s", what, got, digest)
		}
	}
	compressed()
	expect("the server", c)

	other := start(t)
	migrate := []string{"MIGRATE", "127.0.0.1", port(t, other), "", "0", "60000", "COPY", "KEYS"}
	c.MustDo(append(migrate, c.MustDo("KEYS", "*").Texts()...)...)
	expect("the target of MIGRATE", other.Dial(t))
	other.Do("FLUSHALL")
	expect("a replica", follow(t, other, s))

	c.MustDo("DEBUG", "RELOAD")
	expect("a snapshot", c)

	compressed()
	c.MustDo("CONFIG", "SET", "aof-use-rdb-preamble", "no", "appendonly", "yes")
	awaitRewrite(t, c)
	c.MustDo("DEBUG", "LOADAOF")
	expect("an AOF", c)
}
