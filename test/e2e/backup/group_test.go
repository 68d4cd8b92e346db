package backup

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestGroup(test *testing.T) {
	t := newTool(test)
	source := fill(harness.Sigrun.Start(t), classicData, sigrunData)
	t.backup(source.Addr, "--name", "main").ends(0, "")
	g := harness.PlanGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	t.restore("--dir", g.Members[0].Dir).ends(0, "")
	for _, m := range g.Members {
		m.Start()
	}
	g.Settle()
	g.Converge()

	follower := g.Followers()[0]
	for _, addr := range []string{g.Leader().Addr, follower.Addr, follower.Public.Addr} {
		t.backup(addr, "--name", "main", "--accept-loss").ends(0, "")
		t.restore("--target", follower.Public.Addr, "--replace").ends(0, "")
		g.Converge()
		t.wantEqual(source, g.Leader().Node)
	}
}

func TestUncommittedWriteIsInNoBackup(test *testing.T) {
	testkit.Long(test, "it waits for a timeout")
	t := newTool(test)
	g := harness.StartGroup(t, harness.Sigrun, harness.Sigrun, harness.Sigrun)
	leader, followers := g.Leader(), g.Followers()
	gate := newGate(t, leader.Addr, "PSYNC")
	p := t.backup(gate.Addr, "--timeout", "15s")
	gate.await()
	for _, m := range followers {
		m.Process.Pause()
	}
	// The log shows that the write has run, which no reply could.
	const script = "redis.call('SET', 'uncommitted', 1) redis.log(redis.LOG_WARNING, 'written')"
	leader.Dial().Send("EVAL", script, "0")
	leader.Process.WaitLog("written")
	gate.open()
	p.ends(1, "timeout")
	t.run("backup", "list", t.store).ends(1, "no backup")

	for _, m := range followers {
		m.Process.Resume()
	}
	t.backup(leader.Addr).ends(0, "1 key")
}

func TestRestoreThroughAFollowerThatRedirects(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	t.backup(fill(harness.Sigrun.Start(t), classicData).Addr).ends(0, "")
	kind := harness.Sigrun.With("cluster-enabled yes")
	g := harness.StartGroup(t, kind, kind, kind)
	t.restore("--target", g.Followers()[0].Public.Addr).ends(0, "Restored 6 keys")
}
