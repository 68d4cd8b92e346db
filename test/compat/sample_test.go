package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// The limits of a sample, which keep its file small.
const (
	sampleSteps   = 200  // steps per group of commands
	sampleStream  = 12   // at least, in each stream
	sampleCall    = 160  // bytes in one call
	sampleReplies = 4000 // bytes in the replies to one stream
)

// TestStreamScripts plays a sample of each group's random streams, as scripts with the peer's replies. To draw a
// group's sample anew, for instance after a change to its grammar, delete its file and run the test with -rewrite.
func TestStreamScripts(t *testing.T) {
	t.Parallel()
	for _, g := range append(slices.Clone(groups), &mixedGroup) {
		path := filepath.Join("testdata", "streams", g.name+".txt")
		if _, err := os.Stat(path); err != nil && scripttest.Rewriting(t) {
			testkit.NoError(t, os.WriteFile(path, []byte(drawSample(t, g)), 0o644))
		}
		recorded.Run(t, path)
	}
}

// drawSample returns the steps of a script, without replies.
func drawSample(t *testing.T, g *group) string {
	p := startPair(t, testkit.StartPeer)
	var script strings.Builder
	script.WriteString("# Random streams of the group " + g.name + ", which TestStreamScripts has drawn.\n\n")

	for seed, steps := 0, 0; steps < sampleSteps; seed++ {
		st := g.stream().Example(seed)
		st.steps = slices.Concat(callAll(g.before), st.steps) // otherwise most keys would be missing
		st = recordable(st)
		played := p.peer.play(st, g.clients)
		testkit.NoError(t, played.err)
		if len(st.steps) < sampleStream+len(g.before) || played.replyBytes() > sampleReplies {
			continue
		}
		st, _ = p.withoutPeerBugs(st, g.clients, played)
		steps += len(st.steps)

		// Each stream has connections of its own, so that none inherits a transaction or a database.
		for at, s := range st.steps {
			fmt.Fprintf(&script, "%s%d> %s\n", clientName(s.client), seed, testkit.ShowArgs(s.args(at)))
		}
		script.WriteString("> DEBUG DIGEST\n> FLUSHALL\n\n")
	}
	return script.String()
}

func (tr *transcript) replyBytes() int {
	total := 0
	for _, outcome := range tr.outcomes {
		total += len(outcome.Reply.Raw)
	}
	return total
}

// recordable returns st with only those steps whose replies are the same on any day, and on any connection.
func recordable(st stream) stream {
	st = st.speaking(2) // a script is played in both protocols, and what suits RESP2 suits both
	kept := stream{proto: 2, fresh: st.fresh}
	for at, s := range st.steps {
		sent := s.args(at)
		args, _ := unwrap(sent)
		tooLong := len(strings.Join(sent, " ")) > sampleCall
		if tooLong || describesServer(args) || dependsOnTime(args, s) || hasNewerForm(args) {
			continue
		}
		fixed := call(sent...) // some arguments depend on the step's position, which changes here
		fixed.client = s.client
		kept.steps = append(kept.steps, fixed)
	}
	return kept
}

// unrecordable are the commands whose replies tell the time, describe the server or its connections, or are prose.
var unrecordable = []string{
	"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "XINFO", "XPENDING",
	"OBJECT IDLETIME", "DEBUG OBJECT", "INFO", "MEMORY STATS", "MEMORY DOCTOR", "LATENCY DOCTOR", "LATENCY HISTOGRAM",
	"CLIENT LIST", "CLIENT INFO", "CLIENT KILL", "CLIENT UNBLOCK", "ACL LOG", "SLOWLOG", "COMMANDLOG", "CONFIG GET",
	"COMMAND DOCS", "COMMAND COUNT", "COMMAND LIST", "ACL CAT", "LOLWUT", "* HELP",
}

func describesServer(args []string) bool {
	isCall := func(command string) bool { return calls(args, command) }
	return slices.ContainsFunc(unrecordable, isCall) || slices.Contains(args, ownID) || slices.Contains(args, otherID)
}

// relativeTimeSecond are the commands whose second argument is a time to live.
var relativeTimeSecond = []string{"EXPIRE", "PEXPIRE", "HEXPIRE", "HPEXPIRE", "SETEX", "PSETEX", "RESTORE"}

// dependsOnTime reports whether a call may set a time to live that ends during a test. A mutation can move any number
// to that place. An odd time may also equal an earlier one, so that GT and LT would compare the moments of two calls.
func dependsOnTime(args []string, s step) bool {
	hasOdd := slices.ContainsFunc(s.words, func(w word) bool { return w.odd })
	for i := 1; i < len(args); i++ {
		if isOneOf(args[i], "GT", "LT") && hasOdd {
			return true
		}
		isTTL := isOneOf(args[i-1], "EX", "PX") || i == 2 && isOneOf(args[0], relativeTimeSecond...)
		n, _ := strconv.Atoi(args[i])
		if isTTL && n > 0 && n < daySeconds {
			return true
		}
	}
	return false
}

func isOneOf(arg string, words ...string) bool { return slices.Contains(words, strings.ToUpper(arg)) }
