package compat

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestPeerBugs wants each example to differ, and its probe to excuse only the call
// that meets the bug.
func TestPeerBugs(t *testing.T) {
	p := startPair(t, testkit.StartSigrun)
	for _, b := range peerBugs {
		var steps []step
		for _, line := range b.example {
			steps = append(steps, call(strings.Fields(line)...))
		}
		steps = append(steps, call("DUMP", "s")) // digests leave out a stream's groups
		for shift, steps := range [][]step{steps, inTransaction(steps)} {
			st := stream{proto: 2 + shift, steps: steps}
			if peer, ours := p.play(st, 1); diffTranscripts(st, peer, ours).text == "" {
				t.Errorf("%s: want a difference, but the servers agree on\n%s", b.why, st)
			}
			if got, want := p.peerBugSteps(st, 1), len(b.example)-1+shift; !slices.Equal(got, []int{want}) {
				t.Errorf("%s: steps %v meet it, want only %d", b.why, got, want)
			}
			report(t, p.compare(st, 1))
		}
	}
}

// noticed is how other clients learn that a key has changed.
type noticed struct{ watch, tracking bool }

// TestWhatCountsAsChange lists where Sigrun breaks a WATCH or invalidates a tracked
// key and Valkey does not, or the other way round.
func TestWhatCountsAsChange(t *testing.T) {
	p := startPair(t, testkit.StartSigrun)
	both := noticed{watch: true, tracking: true}
	for line, want := range map[string]struct{ peer, ours noticed }{
		"XREADGROUP GROUP g c STREAMS s >":              {ours: both},
		"XREADGROUP GROUP g c NOACK STREAMS s >":        {ours: both},
		"XREADGROUP GROUP g c STREAMS s 0":              {ours: both},
		"XREADGROUP GROUP done new BLOCK 1 STREAMS s >": {ours: both},
		"XACK s g 1":                    {ours: both},
		"XCLAIM s g c 0 1":              {ours: both},
		"XCLAIM s g c 0 9 LASTID 9":     {ours: both},
		"XAUTOCLAIM s g c 0 0":          {ours: both},
		"XSETID s 9":                    {ours: both},
		"XGROUP CREATE s new 0":         {ours: both},
		"XGROUP SETID s g 0":            {ours: both},
		"XGROUP DESTROY s g":            {ours: both},
		"XGROUP CREATECONSUMER s g new": {ours: both},
		"XGROUP DELCONSUMER s g c":      {ours: both},

		"XREADGROUP GROUP done c STREAMS s >": {},
		"XREADGROUP GROUP done c STREAMS s 0": {},
		"XACK s g 2":                          {},
		"XAUTOCLAIM s done c 0 0":             {},
		"XGROUP CREATECONSUMER s g c":         {},

		"PFCOUNT p": {peer: both, ours: noticed{tracking: true}}, // GET returns other bytes afterwards
	} {
		peer, ours := notice(t, p.peer.server, line), notice(t, p.ours.server, line)
		if peer != want.peer || ours != want.ours {
			t.Errorf("%s: valkey %+v, sigrun %+v, want %+v", line, peer, ours, want)
		}
	}
}

// notice runs a command while another client watches and tracks the keys s and p.
func notice(t *testing.T, server *testkit.Server, line string) noticed {
	c := server.Dial(t)
	defer c.Close()
	for _, setup := range []string{
		"HELLO 3", "FLUSHALL", "PFADD p a", "XADD s 1 f v",
		"XADD s 2 f v", "XGROUP CREATE s g 0", "XGROUP CREATE s done $",
		"XGROUP CREATECONSUMER s done c", "XREADGROUP GROUP g c COUNT 1 STREAMS s >",
		"CLIENT TRACKING on", "EXISTS s p", "WATCH s p",
	} {
		c.MustDo(strings.Fields(setup)...)
	}
	if reply := server.Do(strings.Fields(line)...); reply.IsError() {
		t.Fatalf("%s: %s", line, reply)
	}
	c.MustDo("MULTI")
	aborted := c.MustDo("EXEC").Nil
	return noticed{watch: aborted, tracking: len(c.Pushes) > 0}
}
