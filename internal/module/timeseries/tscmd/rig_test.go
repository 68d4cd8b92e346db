package tscmd_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/module"
	"sigrun/internal/module/timeseries/tscmd"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// startModule starts the module with some settings, and adds the handlers of keys and strings to its own.
func startModule(t testing.TB, settings ...config.Pair) *module.Instance {
	store := config.New(config.Options{})
	testkit.NoError(t, store.Set(settings, config.Caller{}))
	in := tscmd.Module.Start(&module.Env{Config: store})
	maps.Copy(in.Handlers, keycmd.Handlers())
	maps.Copy(in.Handlers, stringcmd.Handlers())
	for name, wrap := range in.Wrap {
		in.Handlers[name] = wrap(in.Handlers[name])
	}
	return in
}

func newRigWith(t testing.TB, settings ...config.Pair) *cmdtest.Rig {
	return cmdtest.NewWithRows(t, tscmd.Module.Specs, startModule(t, settings...).Handlers)
}

func newRig(t testing.TB) *cmdtest.Rig { return newRigWith(t) }

// ask runs a command, and returns its reply as scripts show it.
func ask(t *testing.T, r *cmdtest.Rig, format string, args ...any) string {
	t.Helper()
	return testkit.Show(r.Ask(t, words(format, args...)...))
}

// prepare runs commands that must succeed. Semicolons separate them.
func prepare(t *testing.T, r *cmdtest.Rig, commands string) {
	t.Helper()
	for line := range strings.SplitSeq(commands, ";") {
		if reply := r.Ask(t, strings.Fields(line)...); reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Text)
		}
	}
}

func TestAllocs(t *testing.T) {
	r := newRig(t)
	prepare(t, r, "TS.CREATE k DUPLICATE_POLICY last; TS.ADD k 1 1")
	cmdtest.Allocs(t, r, "TS.ADD k 1 1", "TS.ADD k 1 0 ON_DUPLICATE max", "TS.GET k", "TS.GET k LATEST")
}

// A replica has its own clock and its own settings, so the feed must spell out whatever depends on them.
func TestEffectsNeedNoDefaultsAndNoClock(t *testing.T) {
	const definition = "RETENTION 0 CHUNK_SIZE 4096 ENCODING compressed IGNORE 0 0"
	now := fmt.Sprint(cmdtest.Start)
	r := newRigWith(t, config.Pair{Name: "ts-duplicate-policy", Value: "sum"})
	for _, step := range []struct{ line, effects, events string }{
		{"TS.CREATE d DUPLICATE_POLICY MAX LABELS a b",
			"TS.CREATE d " + definition + " DUPLICATE_POLICY max LABELS a b", "new:d ts.create:d"},
		{"TS.ADD s 1 1",
			"TS.CREATE s " + definition + " DUPLICATE_POLICY sum LABELS; TS.ADD s 1 1 ON_DUPLICATE sum",
			"new:s ts.add:s"},
		{"TS.CREATERULE s d AGGREGATION sum 10",
			"TS.CREATERULE s d AGGREGATION sum 10", "ts.createrule:src:s ts.createrule:dest:d"},
		{"TS.ADD s 5 2", "TS.ADD s 5 2", "ts.add:s"},
		{"TS.ADD s 5 3", "TS.ADD s 5 3 ON_DUPLICATE sum", "ts.add:s"},
		{"TS.ADD s 5 0", "", ""},
		{"TS.MADD s 6 1 s 7 2", "TS.MADD s 6 1 s 7 2", "ts.add:s ts.add:s"},
		{"TS.MADD s 2 1 none 1 1 s 5 1", "TS.MADD s 2 1; TS.ADD s 5 1 ON_DUPLICATE sum", "ts.add:s ts.add:s"},
		{"TS.ADD s * 4", "TS.ADD s " + now + " 4 ON_DUPLICATE sum", "ts.add:dest:d ts.add:s"},
		{"TS.DECRBY s 1", "ts.decrby s 1 TIMESTAMP " + now, "ts.decrby:s"},
		{"TS.DEL s 3 4", "", ""},
		{"TS.DEL s 2 2", "TS.DEL s 2 2", "ts.del:s"},
		{"TS.ALTER s RETENTION 0", "", ""},
		{"TS.ALTER s RETENTION 9", "TS.ALTER s RETENTION 9", "ts.alter:s"},
		{"TS.DELETERULE s d", "TS.DELETERULE s d", "ts.deleterule:src:s ts.deleterule:dest:d"},
	} {
		r.Line(step.line)
		if got := strings.Join(r.Effects(), "; "); got != step.effects {
			t.Errorf("%s: the effects are %q, want %q", step.line, got, step.effects)
		}
		if got := strings.Join(r.Events(), " "); got != step.events {
			t.Errorf("%s: the events are %q, want %q", step.line, got, step.events)
		}
	}
}

func TestCompactionPolicy(t *testing.T) {
	r := newRigWith(t, config.Pair{Name: "ts-compaction-policy", Value: "max:10m:0;avg:1s:2M:5m;sum:1h:1d"})
	prepare(t, r, "SET k_SUM_3600000 taken; TS.ADD k 5 1 LABELS a b; TS.ADD k 7 3; TS.ADD k 1005 9")
	for line, want := range map[string]string{
		"TS.QUERYINDEX a=b":                            `*["k" "k_AVG_1000_5" "k_MAX_10"]`,
		"TS.QUERYINDEX aggregation=MAX time_bucket=10": `*["k_MAX_10"]`,
		"TS.RANGE k_MAX_10 - +":                        "*[*[:0 +3]]",
		"TS.RANGE k_AVG_1000_5 - +":                    "*[*[:5 +2]]",
		"GET k_SUM_3600000":                            `"taken"`,
	} {
		if got := ask(t, r, "%s", line); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
	info := r.Ask(t, "TS.INFO", "k_AVG_1000_5")
	if got := moduletest.Field(info, "retentionTime").Int(); got != 2*60_000 {
		t.Errorf("the retention is %d ms, want two minutes", got)
	}
}

func TestBadSettingsAreRefused(t *testing.T) {
	store := config.New(config.Options{})
	for name, values := range map[string][]string{
		"ts-compaction-policy": {
			"avg:1s", "avg:1s:1s:1s:1s", "mean:1s:1s", "avg:0s:1s", "avg:1:1s", "avg:1s:-1s", "avg:1s:1s:x",
			"avg:1ms:1s", "avg:999999999999999d:0",
		},
		"ts-ignore-max-val-diff": {"-1", "nan", "x"},
	} {
		for _, value := range values {
			if store.Set([]config.Pair{{Name: name, Value: value}}, config.Caller{}) == nil {
				t.Errorf("%s accepts %s", name, value)
			}
		}
	}
}

func TestExpiredDestinationEndsItsRule(t *testing.T) {
	r := newRig(t)
	prepare(t, r, "TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10; TS.ADD s 1 1; PEXPIRE d 5")
	r.Advance(6)
	if rules := moduletest.Field(r.Ask(t, "TS.INFO", "s"), "rules"); len(rules.Elems) != 0 {
		t.Errorf("TS.INFO still has %s", testkit.Show(rules))
	}

	r.Line("TS.ADD s 11 2")
	if got, want := strings.Join(r.Effects(), "; "), "UNLINK d; TS.ADD s 11 2"; got != want {
		t.Errorf("the effects are %q, want %q", got, want)
	}
}

func asClientReply(r testkit.Reply) client.Reply {
	converted := client.Reply{Text: r.Text}
	for _, element := range r.Elems {
		converted.Elems = append(converted.Elems, asClientReply(element))
	}
	return converted
}

// The series are spread over three nodes. Their merged parts must equal the reply of one server that has them all.
func TestMergedPartsEqualOneServer(t *testing.T) {
	var parts []client.Reply
	nodeModule, mergerModule := startModule(t), startModule(t)
	for _, name := range []string{"ts.mget", "ts.mrange", "ts.mrevrange"} {
		rule := nodeModule.Gather[name]
		nodeModule.Handlers[name] = rule.Part
		mergerModule.Handlers[name] = func(c *command.Ctx) error { return rule.Merge(c, parts) }
	}
	single := newRig(t)
	merger := cmdtest.NewWithRows(t, tscmd.Module.Specs, mergerModule.Handlers)
	nodes := make([]*cmdtest.Rig, 3)
	for i := range nodes {
		nodes[i] = cmdtest.NewWithRows(t, tscmd.Module.Specs, nodeModule.Handlers)
	}

	m := newMaker(moduletest.NewRand(1))
	for range 200 {
		key := m.IntN(12)
		add := words("TS.ADD k%d %d %v %s", key, m.time(), m.value()/3, m.labels())
		single.Do(add...)
		nodes[key%len(nodes)].Do(add...)
	}
	queries := [][]string{words("TS.MRANGE - + AGGREGATION min,max 20 FILTER c=(1,2)")}
	for range 60 {
		queries = append(queries, m.newestByLabels(), m.rangeByLabels())
	}

	for _, query := range queries {
		want := single.Ask(t, query...)
		if want.IsError() {
			continue
		}
		parts = nil
		for _, node := range nodes {
			parts = append(parts, asClientReply(node.Ask(t, query...)))
		}
		if got := merger.Do(query...); got != string(want.Raw) {
			t.Fatalf("%s:\ngot  %q\nwant %q", query, got, want.Raw)
		}
	}
}

// TestEmptyBuckets: EMPTY closes all gaps, and both directions give the same rows.
func TestEmptyBuckets(t *testing.T) {
	const bucket = 7
	r := newRig(t)
	m := newMaker(moduletest.NewRand(1))
	for range 200 {
		r.Do(words("TS.ADD k %d %v", m.time(), m.value())...)
		query := fmt.Sprintf("k %d %d AGGREGATION %s,twa %d EMPTY", m.past(), m.past()+30, m.aggregator(), bucket)
		forwards := r.Ask(t, words("TS.RANGE %s", query)...)
		backwards := r.Ask(t, words("TS.REVRANGE %s", query)...)
		if forwards.IsError() {
			t.Fatalf("%s: %s", query, forwards.Text)
		}

		rows := forwards.Elems
		for i := 1; i < len(rows); i++ {
			if rows[i].Elems[0].Int() != rows[i-1].Elems[0].Int()+bucket {
				t.Fatalf("%s: a gap in %s", query, testkit.Show(forwards))
			}
		}
		slices.Reverse(backwards.Elems)
		if testkit.Show(forwards) != testkit.Show(backwards) {
			t.Fatalf("%s\nforwards:  %s\nbackwards: %s", query, testkit.Show(forwards), testkit.Show(backwards))
		}
	}
}

// TestChains: each link of a chain equals a query on the one before.
func TestChains(t *testing.T) {
	for seed := range uint64(10) {
		r := newRig(t)
		m := newMaker(moduletest.NewRand(seed))
		kind := m.aggregator()
		prepare(t, r, fmt.Sprintf(`TS.CREATE a; TS.CREATE b; TS.CREATE c;
			TS.CREATERULE b c AGGREGATION %s 50; TS.CREATERULE a b AGGREGATION %[1]s 10`, kind))
		if got := ask(t, r, "TS.CREATERULE c a AGGREGATION sum 1"); !strings.HasPrefix(got, "-ERR") {
			t.Fatalf("creating a cycle of rules: got %s, want an error", got)
		}

		for range 60 {
			args := moduletest.Pick(m.Rand, m.write("a"), m.write("a"), words("TS.DEL a %d %d", m.past(), m.past()+50))
			r.Do(args...)
			for _, link := range []struct {
				source, destination string
				bucket              int
			}{{"a", "b", 10}, {"b", "c", 50}} {
				want := ask(t, r, "TS.RANGE %s - + AGGREGATION %s %d", link.source, kind, link.bucket)
				if got := ask(t, r, "TS.RANGE %s - + LATEST", link.destination); got != want {
					t.Fatalf("seed %d, after %s\nquery: %s\nrule:  %s", seed, args, want, got)
				}
			}
		}
	}
}

func TestChainsHaveAtMostEightRules(t *testing.T) {
	r := newRig(t)
	prepare(t, r, moduletest.Counting("TS.CREATE k%d;", 11)+"TS.ADD k1 0 1")
	for i := 1; i <= 8; i++ {
		prepare(t, r, fmt.Sprintf("TS.CREATERULE k%d k%d AGGREGATION sum 1", i, i+1))
	}
	for _, keys := range []string{"k0 k1", "k9 k10"} {
		if got := ask(t, r, "TS.CREATERULE %s AGGREGATION sum 1", keys); !strings.Contains(got, "already has") {
			t.Errorf("a ninth rule for %s: got %s, want an \"already has\" error", keys, got)
		}
	}

	// Each rule holds one bucket back, so it takes nine samples to reach the end.
	prepare(t, r, "TS.MADD"+moduletest.Counting(" k1 1%d 7", 9))
	if got, want := ask(t, r, "TS.RANGE k9 - +"), "*[*[:10 +7]]"; got != want {
		t.Errorf("the end of the chain has %s, want %s", got, want)
	}
}
