package linearizability

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
)

const (
	slowOps = 16 // operations per client
	// dawdleBytes is the length of two strings whose LCS takes several milliseconds.
	dawdleBytes = 1800
)

// dawdle is Lua code that takes ARGV[1] seconds.
const dawdle = "local began = os.clock() while os.clock() - began < tonumber(ARGV[1]) do end "

var slowGroups = kind{model: groupModel, work: (*client).slowCalls, after: (*client).readAll}

// slowCalls is groupCalls, with some calls that stop halfway for long enough to leave their loop.
func (c *client) slowCalls() {
	c.timed("SET", c.dawdleKey(), strings.Repeat("x", dawdleBytes))
	kinds := []func(){
		c.closedScript, c.computingScript, c.openScript, c.queuedScript,
		c.slowTransaction, c.pipeline, c.pipeline, c.readAll, c.setAll, c.transaction, c.transfer,
	}
	for range slowOps {
		kinds[c.pick(len(kinds))]()
	}
}

func (c *client) dawdleKey() string { return "dawdle:" + strconv.Itoa(c.id) }

func (c *client) slowTransaction() {
	first, second := c.random(), c.random()
	c.timed("MULTI")
	c.timed(first.command()...)
	c.timed("LCS", c.dawdleKey(), c.dawdleKey(), "LEN")
	c.timed(second.command()...)
	answer, sent, answered := c.timed("EXEC")
	c.bookAll([]action{first, second}, slices.Delete(answer.Elems, 1, 2), sent, answered)
}

// Each kind of script has its own way to name a key.
func (c *client) closedScript()    { c.script("KEYS[%d]", true) }
func (c *client) computingScript() { c.script("ARGV[%d] .. ''", false) }
func (c *client) openScript()      { c.script("_G.ARGV[%d]", false) }

// script runs two actions, with a pause between them.
func (c *client) script(key string, declares bool) {
	all := []action{c.random(), c.random()}
	answer, sent, answered := c.timed(c.evalLine(all, key, declares)...)
	c.bookAll(all, answer.Elems, sent, answered)
}

// queuedScript is a transaction of an action and a script.
func (c *client) queuedScript() {
	all := []action{c.random(), c.random(), c.random()}
	c.timed("MULTI")
	c.timed(all[0].command()...)
	c.timed(c.evalLine(all[1:], "KEYS[%d]", true)...)
	answer, sent, answered := c.timed("EXEC")
	c.bookAll(all, append(answer.Elems[:1:1], answer.Elems[1].Elems...), sent, answered)
}

// evalLine returns an EVAL of two actions. key is the format of the expression for the key at an index. The script is
// open in any case if it copies a key.
func (c *client) evalLine(two []action, key string, declares bool) []string {
	var calls, keys []string
	seconds := []string{"0", "0.0001", "0.005"}[c.pick(3)] // the last is well beyond the time for a preemption
	args := []string{seconds}
	for _, a := range two {
		words := a.command()
		for i, word := range words {
			switch {
			case !strings.HasPrefix(word, "group:"):
				words[i] = strconv.Quote(word)
			case declares:
				keys = append(keys, word)
				words[i] = fmt.Sprintf(key, len(keys))
			default:
				args = append(args, word)
				words[i] = fmt.Sprintf(key, len(args))
			}
		}
		calls = append(calls, "redis.pcall("+strings.Join(words, ", ")+")")
	}
	text := fmt.Sprintf("local first = %s %s return {first, %s}", calls[0], dawdle, calls[1])
	return slices.Concat([]string{"EVAL", text, strconv.Itoa(len(keys))}, keys, args)
}

func (c *client) bookAll(all []action, answers []testkit.Reply, sent, answered int64) {
	var replies []int64
	for i, answer := range answers {
		replies = append(replies, all[i].number(answer))
	}
	c.book(all, replies, sent, answered)
}

// pipeline sends three calls at once. Each must run once and get its own reply, even if one is parked.
func (c *client) pipeline() {
	all := []action{c.random(), c.random(), c.random()}
	sent := c.now()
	answers := c.c.Pipeline(all[0].command(), all[1].command(), all[2].command())
	answered := c.now()
	for i := range all {
		c.bookAll(all[i:i+1], answers[i:i+1], sent, answered)
	}
}

// TestSlowCommands covers hand-overs, parked requests and each kind of script, on one loop and on several.
func TestSlowCommands(t *testing.T) {
	for _, s := range []*testkit.Server{testkit.StartSigrun(t, "--io-threads", "1"), start(t)} {
		c := s.Dial(t)
		counts := []string{"hand_overs", "parkings", "scripts_closed", "scripts_open"}
		isRare := func(count string) bool { return c.InfoInt("sigrun_"+count) < 10 }
		for round := 0; slices.ContainsFunc(counts, isRare); round++ {
			if round == 100 {
				t.Fatalf("%s is below 10 after 100 rounds", counts[slices.IndexFunc(counts, isRare)])
			}
			slowGroups.mustHold(t, s, max(seedCount(manySeeds)/3, 1))
		}
	}
}

// TestControlSlowScripts: if the other clients get in while a script is detached, the histories cannot be explained.
func TestControlSlowScripts(t *testing.T) {
	s := start(t, variants.NoFence...)
	first := firstSeed(t)
	for i := range 100 {
		history := slowGroups.record(t, s, first+uint64(i))
		if porcupine.CheckOperationsTimeout(groupModel, history, checkLimit) == porcupine.Illegal {
			t.Logf("history %d cannot be explained", i+1)
			return
		}
	}
	t.Error("100 histories passed, although the server's scripts are not atomic")
}
