package fanout

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

func listOf(words string) (r client.Reply) {
	for word := range strings.FieldsSeq(words) {
		r.Elems = append(r.Elems, client.Reply{Text: word})
	}
	return r
}

func answerOf(id int, slots, targets, moves string) *answer {
	return &answer{node: &topology.Node{ID: strconv.Itoa(id)}, reply: client.Reply{Elems: []client.Reply{
		atSlots: listOf(slots), atTargets: listOf(targets), atMoves: {Text: moves, Nil: moves == "closed"},
	}}}
}

func TestCovers(t *testing.T) {
	owner := new(topology.Node)
	owner.Slots.AddRange(10, 16383)
	for _, c := range []struct {
		first, second, targets string
		want                   bool
	}{
		{"10 99 200 16383", "100 199", "", true},
		{"0 16383", "", "1", true},
		{"0 16383", "", "2", false},
		{"10 100", "100 16383", "", false},
		{"10 98", "100 16383", "", false},
		{"11 99", "100 16383", "", false},
		{"10 99", "100 16382", "", false},
		{"10 99", "100 16384", "", false},
		{"-1 99", "100 16383", "", false},
	} {
		answers := []*answer{answerOf(0, c.first, c.targets, ""), answerOf(1, c.second, "", "")}
		if covers(answers, topology.NewView(owner, owner)) != c.want {
			t.Errorf("covers(%q, %q) with targets %q = %t, want %t", c.first, c.second, c.targets, !c.want, c.want)
		}
	}
}

func TestOnlyARoundBetweenCalmOnesCounts(t *testing.T) {
	// Each map key lists the MIGRATE count that a node reports in each round. "closed" means that no slot is migrating.
	roundThatCounts := map[string]int{"closed": 0, "5 5 5": 1, "5 5 6 6 6 6": 4, "-1 -1 -1 7 7 7": 4, "5 5 closed": 2}
	for moves, want := range roundThatCounts {
		var c moveTracker
		var rounds, got []*answer
		for n := range strings.FieldsSeq(moves) {
			if got != nil {
				t.Errorf("%s: confirm returned answers after only %d rounds, want nil", moves, len(rounds))
			}
			rounds = append(rounds, answerOf(0, "", "", n))
			got = c.confirm(rounds[len(rounds)-1:])
		}
		if got == nil || got[0] != rounds[want] {
			t.Errorf("%s: did not take round %d", moves, want)
		}
	}
}

// Moves during a backoff must not cause another backoff, or a steady trickle of moves would delay a query forever.
func TestMovesDuringAPauseCauseNoOther(t *testing.T) {
	var c moveTracker
	for i, pauses := range []bool{false, true, false, true} {
		c.confirm([]*answer{answerOf(0, "", "", strconv.Itoa(i))})
		if c.disturbed != pauses {
			t.Errorf("disturbed after round %d = %t, want %t", i, c.disturbed, pauses)
		}
	}
}

func TestWaitForMemoryDoesNotCountAgainstTheNodes(t *testing.T) {
	cfg := config.New(config.Options{})
	testkit.NoError(t, cfg.Assign(config.ClusterNodeTimeout, "3600000"))
	q := (&Service{Options: Options{Config: cfg}}).newQuery(gather.Rule{})
	c := &command.Ctx{Resumed: new(command.Wait)}
	var left time.Duration
	_ = q.restartWith(c, func(*command.Ctx) error {
		left = q.timeLeft()
		return nil
	})
	q.deadline = clock.Real.Mono() // pretend that the wait for memory used up the timeout
	testkit.NoError(t, c.Resumed.Job.(*round).resume(c))
	if left <= 0 {
		t.Errorf("time left after waiting for memory = %v, want > 0", left)
	}
}
