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
			t.Fatalf("%s has kept the snapshots %v", m.Listed, kept)
		}
		loadExport(t, filepath.Dir(kept[0]), 0, "Wrote").Expect(":1", "EXISTS", "only in the old group")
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
