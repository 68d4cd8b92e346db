package quorum

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const noRequirePass = "*2\r\n$11\r\nrequirepass\r\n$0\r\n"

// restartAsNew starts a member that knows nothing of its earlier files, as after an upgrade.
func restartAsNew(t *testing.T, m *harness.Member, settings ...string) {
	testkit.NoError(t, os.Remove(filepath.Join(m.Dir, "quorum", "files-seen.json")))
	m.Restart(settings...)
}

func TestGroupThatIgnoresItsPasswordIsDegraded(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, m := g.Leader(), g.Followers()[0]
	leader.Run("ACL SETUSER default -flushall")
	m.Kill()
	restartAsNew(t, m, "requirepass secret")
	leader.AwaitReply("INFO quorum", "Clients need no password although "+m.Listed)
	leader.AwaitField("quorum_voters_up", "3")
	leader.AwaitField("quorum_state", "degraded")
	m.Process.WaitLog("Clients need no password")
	m.Expect(noRequirePass, "CONFIG", "GET", "requirepass")

	leader.Run("CONFIG SET requirepass secret")
	leader.AwaitField("quorum_state", "ok")
	leader.AwaitField("quorum_problem", "")
}

func TestMemberReportsWhatItIgnoresInItsFiles(t *testing.T) {
	testkit.Slow(t)
	g := startWithACLFiles(t, "user app on >old +@all\n")
	leader, m := g.Leader(), g.Followers()[0]
	leader.Run("CONFIG SET maxmemory 1gb timeout 5000 maxmemory-samples 7")
	leader.Run("ACL SETUSER app -flushall")
	m.Kill()
	writeACLFile(t, m, "")
	restartAsNew(t, m, "maxmemory 2gb", "timeout 5000")
	leader.AwaitReply("INFO quorum", m.Listed+" ignores the ACL users and maxmemory that")
	g.Settle() // a rolling restart can go on

	leader.Run("ACL DELUSER app")
	leader.Run("CONFIG SET timeout 6000")
	leader.AwaitReply("INFO quorum", m.Listed+" ignores the maxmemory that")
}
