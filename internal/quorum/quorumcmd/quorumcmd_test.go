package quorumcmd

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMistakesChangeNothing(t *testing.T) {
	m := harness.StartGroup(t, harness.Sigrun).Leader()
	before := m.Info("quorum")
	for line, want := range map[string]string{
		"QUORUM ADD":                           "-ERR wrong number of arguments",
		"QUORUM ADD host":                      "-ERR ",
		"QUORUM ADD host:70000":                "-ERR ",
		"QUORUM ADD " + m.Listed:               "-ERR a member has this address already",
		"QUORUM REMOVE host:6379":              "-ERR no member has this address",
		"QUORUM REMOVE " + m.Listed:            "-ERR this is the leader's address",
		"QUORUM RECOVER please":                "-ERR QUORUM RECOVER creates a new group",
		"QUORUM RECOVER accept-data-loss":      "-ERR the group has a leader",
		"SENTINEL FAILOVER other":              "-ERR No such master with that name",
		"SENTINEL FAILOVER mymaster now":       "-ERR Unknown failover option specified",
		"SENTINEL FAILOVER mymaster FORCE now": "-ERR wrong number of arguments",
		"SENTINEL FAILOVER mymaster FORCE":     "-ERR no other member",
	} {
		m.Expect(want, strings.Fields(line)...)
	}
	after := m.Info("quorum")
	for _, field := range []string{"quorum_state", "quorum_term", "member1"} { // member1 must stay absent
		if after[field] != before[field] {
			t.Errorf("%s has changed from %q to %q", field, before[field], after[field])
		}
	}
}

func TestServerWithoutAGroupRefuses(t *testing.T) {
	s := testkit.StartSigrun(t)
	for _, line := range []string{"QUORUM ADD host:1", "QUORUM REMOVE host:1", "QUORUM RECOVER ACCEPT-DATA-LOSS"} {
		if got := s.Do(strings.Fields(line)...); got.Text != "ERR this server is not a member of a quorum group" {
			t.Errorf("%s = %v, want the error that the server is not a member", line, got)
		}
	}
}
