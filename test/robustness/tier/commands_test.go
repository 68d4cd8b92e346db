package tier

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var long = strings.Repeat("x", 100)

// coldTypes makes a value of each type and encoding that can go cold. The key follows the first word.
var coldTypes = map[string]string{
	"embstr":         "SET text",
	"raw":            "APPEND " + strings.Repeat(long, 50),
	"hyperloglog":    "PFADD 1 2 3",
	"json":           `JSON.SET $ {"a":[1,2],"b":"text"}`,
	"hash listpack":  "HSET 1 2 a b",
	"hash table":     "HSET 1 2 a b c " + long,
	"set intset":     "SADD 1 2 3",
	"set listpack":   "SADD 1 a b",
	"set table":      "SADD 1 a b " + long,
	"zset listpack":  "ZADD 1 1 2 a",
	"zset skiplist":  "ZADD 1 1 2 a 3 " + long,
	"list listpack":  "RPUSH 1 2 3",
	"list quicklist": "RPUSH 1 2 3 " + strings.Repeat(long, 100),
}

// noValues are the commands that must never read the disk.
const noValues = `del unlink exists type strlen rename renamenx move touch expire pexpire expireat pexpireat persist ttl
	pttl expiretime pexpiretime object|encoding object|idletime object|freq object|refcount memory|usage mset msetnx
	setex psetex setnx`

// The replies of these depend on chance, on the time or on the layout in memory.
const unpredictable = `spop srandmember hrandfield zrandmember object|idletime memory|usage
	json.debug json.debug|memory`

// lines returns command lines for a syntax as COMMAND DOCS describes it. The first has only the required arguments, and
// each other one option or alternative more.
func lines(arguments []testkit.Reply) (all [][]string) {
	all = [][]string{nil}
	for _, a := range arguments {
		forms, base := formsOf(a), all[0]
		flags, _ := a.Get("flags")
		if slices.Contains(flags.Texts(), "optional") {
			forms = slices.Insert(forms, 0, nil)
		}
		for i := range all {
			all[i] = slices.Concat(all[i], forms[0])
		}
		for _, form := range forms[1:] {
			all = append(all, slices.Concat(base, form))
		}
	}
	return all
}

func formsOf(a testkit.Reply) (forms [][]string) {
	kind, _ := a.Get("type")
	name, _ := a.Get("name")
	parts, _ := a.Get("arguments")
	switch {
	case kind.Text == "block":
		forms = lines(parts.Elems)
	case kind.Text == "oneof":
		for _, part := range parts.Elems {
			forms = append(forms, formsOf(part)...)
		}
	case kind.Text == "pure-token":
		forms = [][]string{nil}
	case kind.Text == "key":
		forms = [][]string{{"<key>"}}
	case name.Text == "path":
		forms = [][]string{{"$.a"}}
	case strings.Contains(name.Text, "seconds") || strings.Contains(name.Text, "time"):
		forms = [][]string{{"4000000000000"}} // far away, in any unit
	default:
		forms = [][]string{{"1"}}
	}
	if token, ok := a.Get("token"); ok {
		for i := range forms {
			forms[i] = slices.Concat([]string{token.Text}, forms[i])
		}
	}
	return forms
}

// commandLines returns the lines of each command that has keys, by its name. They use the keys a and b in turn.
func commandLines(docs testkit.Reply, into map[string][][]string) map[string][][]string {
	for pair := range slices.Chunk(docs.Elems, 2) {
		name := strings.ToLower(pair[0].Text)
		subcommands, _ := pair[1].Get("subcommands")
		commandLines(subcommands, into)
		arguments, _ := pair[1].Get("arguments")
		for _, line := range lines(arguments.Elems) {
			keys := 0
			for i, word := range line {
				if word == "<key>" {
					line[i], keys = []string{"a", "b"}[keys%2], keys+1
				}
			}
			if keys > 0 {
				into[name] = append(into[name], slices.Concat(strings.Split(name, "|"), line))
			}
		}
	}
	return into
}

// outcome is what a command has replied, and what it has left.
type outcome struct {
	reply testkit.Reply
	data  string
}

// outcomes runs a command on two keys of each type. The transaction keeps it from blocking.
func outcomes(n *node, line []string) map[string]outcome {
	const steps = 9
	kinds := slices.Sorted(maps.Keys(coldTypes))
	var commands [][]string
	for _, kind := range kinds {
		create := func(key string) []string { return slices.Insert(strings.Fields(coldTypes[kind]), 1, key) }
		commands = append(commands, []string{"DEL", "a", "b", "1"}, create("a"), create("b"),
			[]string{"MULTI"}, line, []string{"EXEC"}, []string{"OBJECT", "ENCODING", "a"},
			[]string{"OBJECT", "ENCODING", "b"}, []string{"DEBUG", "DIGEST"})
	}
	all, replies := map[string]outcome{}, n.Pipeline(commands...)
	for i, kind := range kinds {
		r := replies[i*steps:]
		all[kind] = outcome{r[5], r[6].Text + r[7].Text + r[8].Text}
	}
	n.do("FLUSHALL SYNC")
	return all
}

// TestPitfallHandlerMeetsColdValue runs every command on a server whose values are all cold, and on one without a tier.
// Both are in one process, so their tables have the same order. A handler that meets a stub panics.
func TestPitfallHandlerMeetsColdValue(t *testing.T) {
	t.Parallel()
	cold := start(t, `tier-dir ""`, "debug-tier-always yes", "maxmemory 0", "databases 2")
	plain := start(t, `tier-dir ""`, "maxmemory 0", "databases 2")
	commands := commandLines(cold.do("COMMAND DOCS"), map[string][][]string{})
	delete(commands, "migrate") // MIGRATE would dial the host "1"
	delete(commands, "watch")   // WATCH is refused in a transaction
	if len(commands) < 250 {
		t.Fatalf("%d commands have keys, want at least 250", len(commands))
	}
	succeeded := map[string]bool{}
	for name, all := range commands {
		predictable := !slices.Contains(strings.Fields(unpredictable), name) && !strings.HasSuffix(name, "ttl") &&
			!strings.HasPrefix(name, "x") && !strings.HasPrefix(name, "ts.")
		syncReads := cold.Info("tier_sync_reads")
		for _, line := range all[:min(len(all), testkit.Cases(1, 100))] {
			wanted := outcomes(plain, line)
			for kind, got := range outcomes(cold, line) {
				want := wanted[kind]
				if predictable && (string(got.reply.Raw) != string(want.reply.Raw) || got.data != want.data) {
					t.Errorf("%v on %s: got %.200q, want %.200q; the data is equal: %v",
						line, kind, got.reply.Raw, want.reply.Raw, got.data == want.data)
				}
				succeeded[name] = succeeded[name] || len(got.reply.Elems) == 1 && !got.reply.Elems[0].IsError()
			}
		}
		if cold.Info("tier_sync_reads") != syncReads {
			t.Errorf("%s has read the disk with its partitions locked", name)
		}
	}
	cold.expectInfo("sigrun_contained_panics", 0)
	for _, name := range strings.Fields("get getdel bitop copy dump sort hgetall zunionstore lmove json.get pfmerge") {
		if !succeeded[name] {
			t.Errorf("%s has had no valid command line", name)
		}
	}
}

func TestCommandsThatNeedNoValues(t *testing.T) {
	t.Parallel()
	n := start(t, `tier-dir ""`, "debug-tier-always yes", "maxmemory 0", "databases 2")
	commands := commandLines(n.do("COMMAND DOCS"), map[string][][]string{})
	all := [][]string{{"SET", "a", "1"}, {"SET", "a", "1", "XX", "KEEPTTL"}, {"WATCH", "a"}, {"BIGKEYS"}}
	for _, name := range strings.Fields(noValues) {
		all = append(all, commands[name][0])
	}
	for _, line := range all {
		for _, create := range coldTypes {
			n.Pipeline([]string{"FLUSHALL", "SYNC"}, slices.Insert(strings.Fields(create), 1, "a"))
			if !n.isCold("a") {
				t.Fatalf("%.20s has left no cold value", create)
			}
			n.Do(line...)
		}
		if n.Info("tier_reads") != "0" {
			t.Fatalf("%v has read the disk", line)
		}
	}
}

// Nobody can read ahead for these, so they wait with their partitions.
func TestKeysThatNoRequestNames(t *testing.T) {
	t.Parallel()
	n := start(t, "tier-min-value-size 1")
	for _, line := range []string{"RPUSH l 1 2", "SET w1 9.5", "SET w2 3.5", "HSET h1 f one", "RPUSH to first"} {
		n.do(line)
	}
	blocked := n.dial()
	blocked.Send("BLMOVE", "from", "to", "LEFT", "RIGHT", "0")
	n.await("blocked_clients", "1")
	n.do("DEBUG TIER COLD")

	n.do("RPUSH from second")
	if r, err := blocked.Receive(); r.Text != "second" {
		t.Fatalf("got %v, error %v, want %q", r, err, "second")
	}
	n.expect("LLEN to", "2")
	if got := n.do("SORT l BY w* GET # GET h*->f").Texts(); !slices.Equal(got, []string{"2", "", "1", "one"}) {
		t.Errorf("SORT = %q, want %q", got, []string{"2", "", "1", "one"})
	}
	n.do("DEBUG TIER COLD")
	if r := n.MustDo("EVAL", "return redis.call('GET', redis.call('ECHO', 'w1'))", "0"); r.Text != "9.5" {
		t.Errorf("EVAL = %v, want 9.5", r)
	}
	n.expectInfo("tier_sync_reads", 5)
}

func TestComputedKeysAreReadAhead(t *testing.T) {
	t.Parallel()
	n := start(t, "tier-min-value-size 1")
	n.do("SET w1 9.5")
	eval := []string{"EVAL", "return redis.call('GET', 'w' .. ARGV[1])", "0", "1"}
	n.do("DEBUG TIER COLD")
	if r := n.MustDo(eval...); r.Text != "9.5" {
		t.Errorf("EVAL = %v, want 9.5", r)
	}
	n.do("DEBUG TIER COLD")
	n.do("MULTI")
	n.MustDo(eval...)
	if r := n.do("EXEC"); !slices.Equal(r.Texts(), []string{"9.5"}) {
		t.Errorf("EXEC = %v, want 9.5", r)
	}
	n.expectInfo("tier_sync_reads", 0)
}

// A script whose values keep turning cold ends up waiting with its partitions, while its loop runs other scripts.
func TestScriptThatWaitsForValuesIsNotMistakenForAnother(t *testing.T) {
	t.Parallel()
	const keys = 4 // one more than a request fetches without its partitions
	n := start(t, "io-threads 1")
	n.fill(0, keys)
	waiting, releaseEarlier := n.dial(), func() {}
	for i := range keys {
		n.do("DEBUG TIER COLD " + key(i))
		held, release := n.hang(vfs.OpRead)
		if i == 0 {
			waiting.Send("EVAL", "return 'first'", "4", key(0), key(1), key(2), key(3))
		}
		releaseEarlier()
		testkit.Eventually(t, "the next read", func() bool { return held.Load() > 0 })
		releaseEarlier = release
	}
	if r := n.MustDo("EVAL", "return 'second'", "0"); r.Text != "second" {
		t.Errorf("the second script returns %v", r)
	}
	releaseEarlier()
	if r, err := waiting.Receive(); r.Text != "first" {
		t.Errorf("the first script returns %v, error %v", r, err)
	}
	n.expectInfo("tier_sync_reads", 1)
}

// Consumers must be able to drain their queues, or a full server would stay full.
func TestPopsWorkInAFullTier(t *testing.T) {
	t.Parallel()
	n, lists := start(t, "tier-max-size 64mb", "value-compression no"), 0
	for !n.Do("RPUSH", key(lists), "first", valueOf(lists)).IsError() {
		lists++
	}
	for range 2 {
		mustEach(t, n.Client, 0, lists, func(i int) []string { return []string{"LPOP", key(i)} })
	}
	n.expect("DBSIZE", "0")
}

func TestMigrateReadsEachValueOnce(t *testing.T) {
	t.Parallel()
	const keys = 50
	source, target := start(t, "maxmemory 64mb"), start(t)
	source.fillCold(0, keys)
	line := "MIGRATE " + strings.Replace(target.addr, ":", " ", 1) + " - 0 600000 KEYS"
	for i := range keys {
		line += " " + key(i)
	}
	command := strings.Fields(line)
	command[3] = ""
	source.MustDo(command...)
	source.expectInfo("tier_reads", keys, "tier_sync_reads", 0, "tier_values", 0)
	target.verify(0, keys)
}

func TestLargeCommandReadsInFewRounds(t *testing.T) {
	t.Parallel()
	n, keys := start(t), keysFor(3*mb)
	n.fillCold(0, keys)
	command := []string{"MGET"}
	for i := range keys {
		command = append(command, key(i))
	}
	for i, r := range n.MustDo(command...).Elems {
		if r.Text != valueOf(i) {
			t.Fatalf("%s has the wrong value", key(i))
		}
	}
	if waits := n.InfoInt("tier_sync_reads"); waits > 10 {
		t.Errorf("tier_sync_reads = %d, want at most 10", waits)
	}
}

// A large write has keys evicted first. The tier takes a part of what has to go, and may be left with less room than it
// needs for one batch.
func TestLargeWritesInAFullCache(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	testkit.NeedModule(t, "bloom")
	n := start(t, "maxmemory 64mb", "tier-max-size 64mb", "maxmemory-policy allkeys-lru", "value-compression no")
	for round := range 2 {
		n.fill(round*keysFor(100*mb), (round+1)*keysFor(100*mb))
		n.do("CMS.INITBYDIM sketch 11000000 1")
		n.do("DEL sketch")
	}
}
