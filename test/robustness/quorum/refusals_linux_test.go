package quorum

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

func TestClientsAcceptOnlyExpectedRefusals(t *testing.T) {
	for reply, wantWrong := range map[string]int{
		"MISCONF no room": 0,
		"EXECABORT Transaction discarded because of: MISCONF no room": 0,

		"OOM no memory": 1,
		"EXECABORT Transaction discarded because of: OOM no memory":   1,
		"EXECABORT Transaction discarded because of previous errors.": 1, // there were none
	} {
		c := &client{round: &round{tally: &tally{}, refusals: []string{"MISCONF"}}}
		state := c.stateOf([]testkit.Reply{
			{Kind: testkit.Status, Text: "OK"},
			{Kind: testkit.Status, Text: "QUEUED"},
			{Kind: testkit.Error, Text: reply},
		})
		if state != ledger.Refused || c.round.found[wrong] != wantWrong {
			t.Errorf("%q gives the state %v and %s, want Refused and %d wrong replies",
				reply, state, c.round.tally, wantWrong)
		}
	}
}
