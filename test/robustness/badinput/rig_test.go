package badinput

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var seed = flag.Uint64("seed", 1, "seed of the generated calls")

const sampleKey = "k"

// samples make a value under sampleKey for the commands of each group.
var samples = map[command.Group]string{
	"string":      "SET k 10",
	"bitmap":      "SET k abcdefghi",
	"hyperloglog": "PFADD k 1 a b",
	"list":        "RPUSH k 1 a 1 b",
	"bf":          "BF.INSERT k CAPACITY 1 ITEMS 1 a",
	"cf":          "CF.INSERT k CAPACITY 4 ITEMS 1 1 1 1 1",
	"cms":         "CMS.INITBYDIM k 3 2; CMS.INCRBY k 1 1",
	"topk":        "TOPK.RESERVE k 1 2 2 0.5; TOPK.ADD k 1",
	"tdigest":     "TDIGEST.CREATE k; TDIGEST.ADD k 1 2",
	"set":         "SADD k 1 2 3",
	"hash":        "HSET k 1 1 a b",
	"array":       "ARINSERT k 1 a 2.5; ARSET k 9 b",
	"pathhash":    "PHMSET k 1 FIELDS 1 1 1 10 FIELDS 1 a b",
	"sorted-set":  "ZADD k 1 1 2 a 3.5 b",
	"geo":         "GEOADD k 1 1 1 1.1 1.1 a",
	"json":        `JSON.SET k $ {"1":[1,2,3],"0":5,"9":"s","-":true}`,
	"vectorset":   "VADD k VALUES 1 1 1 SETATTR {}; VADD k VALUES 1 2 a",
	"vadd":        "DEL k", // a set accepts only the options that it was made with
	"ts":          "TS.ADD k 0 1 DUPLICATE_POLICY SUM LABELS 1 1; TS.MADD k 1 2.5 k 3 3",
	"generic":     "RPUSH k 3 1 2",
	"stream": "XADD k 0-1 f v; XADD k 1 f v; XADD k 2 f v; XGROUP CREATE k 1 0;" +
		"XREADGROUP GROUP 1 1 COUNT 2 STREAMS k >; XDEL k 0-1",
}

// needNoKey are the commands that refuse a key that exists.
var needNoKey = []string{
	"bf.reserve", "cf.reserve", "cms.initbydim", "cms.initbyprob", "topk.reserve", "tdigest.create", "ts.create",
}

// sampleFor picks the sample of a module's command by the part of its name before the dot, or
// else by the module's name.
func sampleFor(spec *command.Spec) string {
	if spec.Module == nil {
		return samples[spec.Group]
	}
	if slices.Contains(needNoKey, spec.Name) {
		return ""
	}
	prefix, _, _ := strings.Cut(spec.Name, ".")
	return cmp.Or(samples[command.Group(prefix)], samples[command.Group(spec.Module.Name)])
}

const hasExample = "its arguments must fit each other, so moduleExamples has calls of it"

// leftOut are the commands with keys or numbers that cannot run in a generated series.
var leftOut = map[string]string{
	"migrate":         "connects to another server",
	"replicaof":       "connects to another server",
	"slaveof":         "connects to another server",
	"failover":        "needs a replica",
	"quorum|shard":    "needs a quorum group",
	"psync":           "takes over the connection",
	"waitaof":         "needs an AOF",
	"watch":           "is not allowed in a transaction",
	"exec":            "ends the transaction",
	"client|kill":     "closes the connection",
	"client|pause":    "holds the connection",
	"client|tracking": "needs the ID of a client",
	"object|freq":     "needs an LFU policy",
	"bf.load":         "needs a dump; FuzzDecode in module/bloom damages one",
	"ft._fanout":      "needs a cluster",
	"trimslots":       "needs a cluster",
	"hotkeys|start":   "needs a cluster for SLOTS; the tests of statscmd try its limits",
	"prefixes":        "does not run in a transaction; the tests of statscmd try its limits",
	"trace|read":      "needs a trace; the tests of statscmd try its limits",

	"ft.create": hasExample, "ft._createifnx": hasExample, "ft.search": hasExample, "ft.aggregate": hasExample,
	"ft.hybrid": hasExample, "ft.explain": hasExample, "ft.explaincli": hasExample, "ft.spellcheck": hasExample,
	"ft.cursor": hasExample, "ts.createrule": hasExample, "ts.deleterule": hasExample,
}

// lines splits text into commands at semicolons, and those into words.
func lines(text string) (all [][]string) {
	for line := range strings.SplitSeq(text, ";") {
		if words := strings.Fields(line); len(words) > 0 {
			all = append(all, words)
		}
	}
	return all
}

// atOnce wraps commands in a transaction, where none of them can block.
func atOnce(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

// rig is a server, a client with all permissions, and a source of calls.
type rig struct {
	*testkit.Client
	t      testing.TB
	server *harness.Node
	gen    generator
}

// patient is a server whose queries do not fail on a busy machine.
var patient = harness.Sigrun.With("search-timeout 0", "search-max-timeout 0")

func attach(t testing.TB, n *harness.Node) *rig {
	return &rig{Client: n.Dial(), t: t, server: n, gen: generator{chance: rng.New(*seed)}}
}

const emptyFunction = `#!lua name=l
server.register_function{function_name='1', callback=function() end, flags={'no-writes'}}`

func start(t testing.TB, settings ...string) *rig {
	t.Logf("seed %d", *seed)
	// With short strings, no valid call needs much memory.
	limited := patient.With("proto-max-bulk-len 1mb")
	if testkit.HasModule("bloom") {
		limited = limited.With("sketch-max-allocation 1mb")
	}
	r := attach(t, limited.Start(t, settings...))
	r.MustDo("FUNCTION", "LOAD", emptyFunction)
	r.MustDo("SET", sampleKey, "1")
	r.gen.texts = []string{"0", "9", "-", "+", ">", "u8", "encoding", "todense", "slow", "return",
		r.MustDo("SCRIPT", "LOAD", "return").Text, r.MustDo("DUMP", sampleKey).Text}
	r.MustDo("FLUSHALL", "SYNC")
	return r
}

// sampled returns all items if all tests are asked for, and otherwise about one in n, at least one.
func sampled[T any](g *generator, items []T, n int) []T {
	if testkit.All() {
		return items
	}
	var some []T
	for chunk := range slices.Chunk(items, n) {
		some = append(some, chunk[g.below(len(chunk))])
	}
	return some
}

func isKeyOrNumber(a *command.Arg) bool { return isNumber(a) || a.Type == command.ArgKey }

// commands returns the served commands that take a key or a number.
func (r *rig) commands() (found []*command.Spec) {
	served := r.MustDo("COMMAND", "LIST").Texts()
	for _, top := range builtin.Commands() {
		for _, spec := range append([]*command.Spec{top}, top.Sub...) {
			canRun := slices.Contains(served, spec.Name) && leftOut[spec.Name] == "" && top.Group != "cluster"
			if canRun && slices.ContainsFunc(leaves(argumentsOf(spec)), isKeyOrNumber) {
				found = append(found, spec)
			}
		}
	}
	if len(found) < 150 {
		r.t.Fatalf("found %d commands, want at least 150", len(found))
	}
	return found
}

// knownCalls has the results of validCalls, which are the same on every server. No test of this package is parallel.
var knownCalls = map[*command.Spec][]call{}

// validCalls returns calls that succeed on the command's sample, and that together have every argument. A call that
// fails anyway would say little about its numbers.
func (r *rig) validCalls(spec *command.Spec) []call {
	if knownCalls[spec] == nil {
		knownCalls[spec] = r.findValidCalls(spec)
	}
	return slices.Clone(knownCalls[spec])
}

func (r *rig) findValidCalls(spec *command.Spec) (calls []call) {
	// Each command has its own seed, so that its calls do not depend on which other commands and tests there are.
	gen := generator{chance: rng.New(*seed + xxhash.Sum64String(spec.Name)), texts: r.gen.texts}
	missing := leaves(argumentsOf(spec))
	setup := lines("RESET; DEL k;" + sampleFor(spec))
	for try := 0; try < 5000 && len(missing) > 0; try++ {
		gen.repeats = 1 + try%3
		c := gen.call(spec)
		has := func(a *command.Arg) bool { return slices.ContainsFunc(c, func(w word) bool { return w.arg == a }) }
		if !slices.ContainsFunc(missing, has) {
			continue
		}
		replies := r.Pipeline(slices.Concat(setup, atOnce(c.line()))...)
		if !outcome(replies[len(replies)-1]).IsError() {
			calls, missing = append(calls, c), slices.DeleteFunc(missing, has)
		}
		if try > 200 && len(calls) > 0 && !slices.ContainsFunc(missing, isNumber) {
			break
		}
	}
	if i := slices.IndexFunc(missing, isNumber); i >= 0 || len(calls) == 0 {
		r.t.Errorf("found no valid call of %s with its argument %s", spec.Name, missing[max(i, 0)].Name)
	}
	return calls
}

// outcome returns the first reply within a reply to EXEC, or the error of EXEC itself.
func outcome(exec testkit.Reply) testkit.Reply {
	if exec.IsError() {
		return exec
	}
	return exec.Elems[0]
}

var blocksInUse = regexp.MustCompile(`(?m)^(records|values): 0$`)

// wantNoLeak deletes all keys and wants their memory back.
func (r *rig) wantNoLeak() {
	r.t.Helper()
	r.MustDo("FLUSHALL", "SYNC")
	testkit.Eventually(r.t, "all records and values are freed", func() bool {
		return len(blocksInUse.FindAllString(r.MustDo("MEMORY", "MALLOC-STATS").Text, -1)) == 2
	})
}

// wantPeakBelow limits the most resident memory that the server has had, in bytes. Only
// Linux reports it, and the race detector multiplies it.
func (r *rig) wantPeakBelow(limit int) {
	r.t.Helper()
	if runtime.GOOS != "linux" || testkit.Race {
		return
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", r.server.Process.Pid))
	testkit.NoError(r.t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kb, err := strconv.Atoi(strings.Fields(rest)[0])
	testkit.NoError(r.t, err)
	r.t.Logf("peak memory: %d MB", kb>>10)
	if kb<<10 > limit {
		r.t.Errorf("the server took more than %d MB", limit>>20)
	}
}
