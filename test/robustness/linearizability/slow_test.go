package linearizability

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
)

const (
	slowOps = 16 // of each client
	// dawdleBytes is the length of two strings whose LCS takes several milliseconds.
	dawdleBytes = 1800
)

// slowScript runs the commands that its arguments are, and dawdles after the first.
const slowScript = `
local replies = {}
for i, line in ipairs(ARGV) do
	local words = {}
	for word in line:gmatch('%S+') do words[#words + 1] = word end
	replies[i] = redis.pcall(unpack(words))
	local began = os.clock()
	while i == 1 and os.clock() - began < 0.003 do end
end
return replies`

var slowGroups = kind{model: groupModel, work: (*client).slowCalls, after: (*client).readAll}

// slowCalls is groupCalls, with some calls that stop halfway for long enough to leave their loop.
func (c *client) slowCalls() {
	c.timed("SET", c.dawdleKey(), strings.Repeat("x", dawdleBytes))
	kinds := []func(){
		c.slowTransaction, c.slowScript, c.pipeline, c.pipeline, c.readAll, c.setAll, c.transaction, c.transfer,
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

func (c *client) slowScript() {
	all := []action{c.random(), c.random()}
	words := []string{"EVAL", slowScript, "0"}
	for _, a := range all {
		words = append(words, strings.Join(a.command(), " "))
	}
	answer, sent, answered := c.timed(words...)
	c.bookAll(all, answer.Elems, sent, answered)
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

// TestSlowCommands covers hand-overs and parked requests, on one loop and on several.
func TestSlowCommands(t *testing.T) {
	for _, s := range []*testkit.Server{testkit.StartSigrun(t, "--io-threads", "1"), start(t)} {
		c := s.Dial(t)
		for c.InfoInt("sigrun_hand_overs") < 10 || c.InfoInt("sigrun_parkings") < 10 {
			before := c.InfoInt("sigrun_hand_overs")
			slowGroups.mustHold(t, s, max(seedCount(manySeeds)/3, 1))
			if c.InfoInt("sigrun_hand_overs") == before {
				t.Fatal("no command has left its loop")
			}
		}
	}
}

// TestControlSlowScripts: if the other clients get in while a script is aside, the histories cannot be explained.
func TestControlSlowScripts(t *testing.T) {
	s := start(t, variants.OpenScripts...)
	first := firstSeed(t)
	for i := range 100 {
		history := slowGroups.record(t, s, first+uint64(i))
		if porcupine.CheckOperationsTimeout(groupModel, history, checkLimit) == porcupine.Illegal {
			return
		}
	}
	t.Error("a server that parks nothing during a slow script made 100 histories that can be explained")
}
