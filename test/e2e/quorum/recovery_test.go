package quorum

import (
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// restartAlone starts the only member that runs, and waits until it has loaded its data.
func restartAlone(m *harness.Member) {
	m.Restart()
	m.AwaitReply("DBSIZE", ":")
}

func TestOldMembersJoinTheRecoveredGroup(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	old, survivor := g.Members[:2], g.Members[2]
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	survivor.Kill()
	g.Leader().Do("SET", "only in the old group", "v")
	for _, m := range old {
		m.Kill()
	}
	restartAlone(survivor)
	survivor.Do("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	survivor.Do("SET", "k", "new")
	if state := survivor.Field("quorum_state"); state != "degraded" {
		t.Errorf("the state is %s while one member has the only copy, want degraded", state)
	}

	starts := []int{len(old[0].Process.Log()), len(old[1].Process.Log())}
	for _, m := range old {
		m.Restart()
	}
	g.Settle()
	for i, m := range old {
		m.Public.Expect("$3\r\nnew", "GET", "k")
		if log := m.Process.Log()[starts[i]:]; strings.Contains(log, "This member is the leader") {
			t.Errorf("%s has led the old group:\n%s", m.Listed, log)
		}
		kept, err := filepath.Glob(filepath.Join(m.Dir, "quorum", "*", "snapshot-*.rdb"))
		testkit.NoError(t, err)
		if len(kept) != 1 {
			t.Fatalf("%s has kept the snapshots %v, want exactly one", m.Listed, kept)
		}
		loadExport(t, filepath.Dir(kept[0]), 0, "Wrote").Expect(":1", "EXISTS", "only in the old group")
		m.AwaitReply("INFO quorum", "keeps its old files in quorum/replaced-")
	}
	g.Converge()
}

func TestRecoverNamesTheMemberWithMoreData(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun
	g := harness.StartGroup(t, k, k, k, k)
	ahead, behind := g.Members[0], g.Members[3]
	behind.Kill()
	ahead.Do("SET", "k", "v")
	for _, m := range g.Members[:3] {
		m.Kill()
	}
	restartAlone(ahead)
	restartAlone(behind)
	behind.Expect("-ERR another member has a longer log: run the command on "+ahead.Listed,
		"QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	ahead.Do("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	behind.AwaitReply("GET k", "$1\r\nv")
}

func TestRecoverAsksAMemberThatWasAddedInItsAbsence(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, behind := g.Leader(), g.Followers()[0]
	behind.Kill()
	added := g.Plan(harness.Sigrun)
	added.Start()
	leader.Do("QUORUM", "ADD", added.Listed)
	added.AwaitField("quorum_voters", "4")
	leader.Do("SET", "k", "v")
	for _, m := range g.Members {
		m.Kill()
	}
	restartAlone(added)
	behind.Restart("quorum-members " + g.List())
	behind.AwaitReply("DBSIZE", ":")
	behind.Expect("-ERR another member has a longer log: run the command on "+added.Listed,
		"QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
}

func TestGroupDoesNotYieldToAServerThatIsBeingAdded(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	others, removed := g.Members[:2], g.Members[2]
	removed.Kill()
	g.Leader().Do("QUORUM", "REMOVE", removed.Listed)
	g.Leader().Do("SET", "k", "v")
	for _, m := range others {
		m.Kill()
	}
	restartAlone(removed)
	removed.Do("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")

	g.Members = others
	for _, m := range others {
		m.Restart()
	}
	leader := g.Leader()
	leader.Do("QUORUM", "ADD", removed.Listed)
	leader.AwaitReply("INFO quorum", "Choose ONE group")
	leader.Expect("$1\r\nv", "GET", "k")
}

func TestStartDoesNotWaitLongForAFrozenMember(t *testing.T) {
	testkit.Long(t, "it waits for the end of a roll call")
	g := startThree(t)
	frozen, others := g.Members[2], g.Members[:2]
	frozen.Process.Pause()
	defer frozen.Process.Resume()
	for _, m := range others {
		m.Kill()
	}
	for _, m := range others {
		m.Restart()
	}
	harness.Await(t, "a leader", func() bool { return others[0].Leads() || others[1].Leads() })
	if strings.Contains(others[0].Process.Log(), "no answer") {
		t.Error("the start has waited for the timeout of a probe")
	}
}
