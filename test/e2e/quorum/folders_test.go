package quorum

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// removeFolder takes the folder quorum away from a running member.
func removeFolder(t *testing.T, m *harness.Member) {
	t.Helper()
	testkit.NoError(t, os.Rename(filepath.Join(m.Dir, "quorum"), filepath.Join(m.Dir, "elsewhere")))
}

// blockRescue makes the writing of rescued.rdb fail, even for root.
func blockRescue(t *testing.T, m *harness.Member) (unblock func()) {
	t.Helper()
	blockedReason := filepath.Join(m.Dir, "rescued.rdb")
	testkit.NoError(t, os.MkdirAll(filepath.Join(blockedReason, "content"), 0o755))
	return func() { testkit.NoError(t, os.RemoveAll(blockedReason)) }
}

// expectRescued wants the real server to find the value v at the key k in the member's rescued.rdb.
func expectRescued(t *testing.T, m *harness.Member) {
	t.Helper()
	rescued := copyOf(t, filepath.Join(m.Dir, "rescued.rdb"))
	restored := harness.Valkey.OrSigrun().Start(t, "dir "+filepath.Dir(rescued))
	restored.Expect("$1\r\nv", "GET", "k")
}

func TestRemovedFoldersAreNoticed(t *testing.T) {
	g := startThree(t)
	for _, m := range g.Members {
		removeFolder(t, m)
	}
	harness.Await(t, "a refusal", func() bool {
		reply, err := g.Leader().Dial().TryDo("SET", "k", "v")
		return err == nil && strings.HasPrefix(reply.Text, "MISCONF")
	})
	for _, m := range g.Members {
		m.AwaitReply("INFO quorum", "has been removed")
	}

	// The leader has no snapshot to send to a member that starts again, but must stay up with the last copy.
	leader := g.Leader()
	restarted := g.Followers()[0]
	restarted.Kill()
	restarted.Restart()
	leader.Process.WaitLog("The snapshot did not reach")
	leader.Do("SAVE")
}

// A removed folder counts as a full disk.
func TestDisksThatFailBeforeExecRefuseTheWholeTransaction(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader := g.Leader()
	leader.Public.Do("MULTI")
	leader.Public.Expect("+QUEUED", "SET", "k", "v")
	for _, m := range g.Followers() {
		removeFolder(t, m)
	}
	leader.AwaitReply("PING", "-MISCONF")
	leader.Public.Expect("-EXECABORT Transaction discarded because of: MISCONF", "EXEC")
	leader.Expect(":0", "EXISTS", "k")
}

// No leader will ever decide on the last effects, so the data stay hidden from SAVE.
func TestDeposedLeaderRescuesTheLastCopy(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "quorum-timeout 6000")
	leader, followers := g.Leader(), g.Followers()
	c := leader.Dial()
	c.MustDo("SET", "k", "v")
	for _, m := range followers {
		m.Kill()
	}
	c.Send("EVAL", "redis.call('INCR', 'n') redis.log(redis.LOG_WARNING, 'an unanswered write')", "0")
	leader.Process.WaitLog("an unanswered write")
	removeFolder(t, leader)
	leader.Process.WaitLog("has saved its data to rescued.rdb")
	expectRescued(t, leader)
}

// Half a script makes a deposed leader load its data again, which it must not begin by freeing them.
func TestReloadWithoutAFolderRescuesTheLastCopy(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "quorum-timeout 6000")
	leader, followers := g.Leader(), g.Followers()
	c := leader.Dial()
	c.MustDo("SET", "k", "v")
	c.Send("EVAL", "redis.call('INCR', 'n') redis.log(redis.LOG_WARNING, 'half written') while true do end", "0")
	leader.Process.WaitLog("half written")
	for _, m := range followers {
		m.Kill()
	}
	removeFolder(t, leader)
	leader.Process.WaitLog("has saved its data to rescued.rdb")
	expectRescued(t, leader)
}

// The second removal comes when nothing has been written for seconds.
func TestIdleMembersNoticeRemovedFolders(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	for _, m := range g.Followers() {
		removeFolder(t, m)
		m.AwaitReply("INFO quorum", "has been removed")
	}
}

func TestShutdownKeepsTheLastCopy(t *testing.T) {
	g := startThree(t, "quorum-timeout 6000")
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	leader, followers := g.Leader(), g.Followers()
	unblock := blockRescue(t, leader)
	for _, m := range followers {
		m.Kill()
	}
	removeFolder(t, leader)
	leader.AwaitField("quorum_state", "no-leader")
	leader.AwaitReply("INFO quorum", "has been removed")
	leader.AwaitReply("SHUTDOWN", "Errors trying to SHUTDOWN")
	leader.Process.WaitLog("may have the last copy")

	unblock()
	if code := leader.Process.Stop(); code != 0 {
		t.Errorf("exit code = %d, want 0", code)
	}
	expectRescued(t, leader)
	leader.Process.Restart()
	leader.Process.WaitLog("The file is not loaded automatically")
}

func TestShutdownGoesOnIfOthersHaveTheData(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	m := g.Followers()[0]
	blockRescue(t, m)
	removeFolder(t, m)
	m.AwaitReply("INFO quorum", "has been removed")
	m.Shutdown()
}

// startSurvivor returns the only running member of a group. It has the value v at the key k.
func startSurvivor(t *testing.T, settings ...string) *harness.Member {
	g := startThree(t, settings...)
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	leader, followers := g.Leader(), g.Followers()
	followers[0].Kill()
	leader.Kill()
	followers[1].AwaitField("quorum_state", "no-leader")
	return followers[1]
}

func TestShutdownCanGiveUpTheLastCopy(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, option := range []string{"NOSAVE", "FORCE"} {
		t.Run(option, func(t *testing.T) {
			m := startSurvivor(t)
			blockRescue(t, m)
			removeFolder(t, m)
			m.AwaitReply("INFO quorum", "has been removed")
			m.Shutdown(option)
		})
	}
}

func TestShutdownLooksForTheFolder(t *testing.T) {
	testkit.Slow(t)
	m := startSurvivor(t)
	removeFolder(t, m)
	m.Shutdown()
	expectRescued(t, m)
}

func TestRescueAtShutdownWaitsForABackup(t *testing.T) {
	testkit.Slow(t)
	m := startSurvivor(t, "rdb-key-save-delay 1000000")
	removeFolder(t, m)
	m.AwaitReply("INFO quorum", "has been removed")
	m.Do("BGSAVE")
	m.Shutdown()
	expectRescued(t, m)
}

func TestShutdownNowEndsTheRescue(t *testing.T) {
	testkit.Slow(t)
	m := startSurvivor(t, "rdb-key-save-delay 600000000")
	removeFolder(t, m)
	m.AwaitReply("INFO quorum", "has been removed")
	m.Dial().Send("SHUTDOWN")
	m.Process.WaitLog("User requested shutdown")
	m.Shutdown("NOSAVE", "NOW")
}

// The script keeps the rescue from its data, so only the operator can decide.
func TestBusyScriptDoesNotEndTheLastCopy(t *testing.T) {
	testkit.Slow(t)
	m := startSurvivor(t, "busy-reply-threshold 10")
	m.Dial().Send("EVAL", "while true do end", "0")
	m.Process.WaitLog("Slow script detected")
	removeFolder(t, m)
	m.Process.Terminate()
	m.Process.WaitLog("can't exit")

	m.Do("SCRIPT", "KILL")
	m.AwaitReply("PING", "+PONG")
	m.Process.Stop() // a signal waits for the end of the first attempt, which a command would not
	expectRescued(t, m)
}
