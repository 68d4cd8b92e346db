package quorum

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Commands must not run on the data of a script that a shutdown has ended halfway. Nobody could replay their effects.
func TestShutdownDuringAScriptCommitsNothingOfIt(t *testing.T) {
	g := startThree(t, "busy-reply-threshold 10")
	leader := g.Leader()
	script, other := leader.Dial(), leader.Dial()
	script.Send("EVAL", "redis.call('SET', 'half', '1') while true do end", "0")
	leader.Await("the script", func() bool { return strings.Contains(leader.Process.Log(), "Slow script detected") })
	renamed := make(chan bool, 1)
	go func() {
		for {
			if reply, err := other.TryDo("RENAME", "half", "seen"); err != nil || reply.IsOK() {
				renamed <- err == nil
				return
			}
		}
	}()
	leader.Dial().Send("SHUTDOWN", "NOSAVE")
	expectClosed(t, script)
	if <-renamed {
		t.Fatal("a client has seen the script's key")
	}
	leader.Kill()
	g.Leader().AwaitReply("EXISTS half seen", ":0")
}

// The signal comes before the script counts as busy, so the leader begins a handover, which waits for the script.
func TestShutdownEndsAScriptThatBecomesBusy(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "busy-reply-threshold 2000")
	leader := g.Leader()
	const endless = "redis.call('SET', 'half', '1') redis.log(redis.LOG_WARNING, 'half written') while true do end"
	leader.Dial().Send("EVAL", endless, "0")
	leader.Process.WaitLog("half written")
	if code := leader.Process.Stop(); code != 0 {
		t.Errorf("exit code = %d, want 0", code)
	}
	g.Leader().AwaitReply("EXISTS half", ":0")
}

func TestPauseDoesNotHoldAFollowerBack(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	follower := g.Followers()[0]
	follower.Do("CLIENT", "PAUSE", "600000", "WRITE")
	g.Leader().Do("SET", "key", "value")
	follower.AwaitReply("EXISTS key", ":1")
}

func TestFailedBackupDoesNotStopWrites(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "save 3600 1")
	leader := g.Leader()
	testkit.NoError(t, os.MkdirAll(filepath.Join(leader.Dir, "dump.rdb", "in the way"), 0o755))
	leader.Do("BGSAVE")
	harness.Await(t, "the failure", func() bool { return leader.Field("rdb_last_bgsave_status") == "err" })
	for range 3 { // periodic work notices the failure, and deletes these keys too
		leader.Do("SET", "key", "value", "PX", "1")
		leader.AwaitReply("DBSIZE", ":0")
	}
}

func TestRepeatedDeliveriesAreCountedOnAllMembers(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader := g.Leader()
	for _, line := range []string{
		"XADD s 1-1 f v", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c STREAMS s 0",
		"XREADGROUP GROUP g c STREAMS s 2",
	} {
		leader.Do(strings.Fields(line)...)
	}
	const deliveries = "return redis.call('XPENDING', 's', 'g', '-', '+', 1)[1][4] .. ''"
	if got := replaceLeader(g).Do("EVAL", deliveries, "0").Text; got != "2" {
		t.Errorf("the new leader knows of %s deliveries, want 2", got)
	}
}

func TestMigrateSendsNothingOfItsOwnTransaction(t *testing.T) {
	testkit.Slow(t)
	leader, target := startThree(t).Leader(), harness.Sigrun.Start(t)
	migrate := "return redis.call('MIGRATE', '" + harness.Host + "', " + target.Port + ", 'k', 0, 60000, 'COPY')"
	const refusal = "ERR In a quorum group, MIGRATE cannot follow a write"
	leader.Expect("-"+refusal, "EVAL", "redis.call('SET', 'k', 'v') "+migrate, "0")
	leader.Do("MULTI")
	leader.Do("SET", "k", "w")
	leader.Do("MIGRATE", harness.Host, target.Port, "k", "0", "60000")
	leader.Expect("*2\r\n+OK\r\n-"+refusal, "EXEC")
	target.Expect(":0", "DBSIZE")

	leader.Expect("+OK", "EVAL", migrate, "0")
	target.Expect("$1\r\nw", "GET", "k")
}

// A follower's port leads back to the leader.
func TestMigrateToAnotherMemberKeepsTheKey(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, port := g.Leader(), g.Followers()[0].Public.Port
	leader.Do("SET", "k", "v")
	leader.Expect("-ERR Target instance replied", "MIGRATE", harness.Host, port, "k", "0", "60000", "REPLACE")
	leader.Expect("$1\r\nv", "GET", "k")
}

// A leader that was replaced without knowing would overwrite the target's key with an old value.
func TestMigrateNeedsTheLease(t *testing.T) {
	g := startThree(t, "quorum-lease no")
	leader, target := g.Leader(), harness.Sigrun.Start(t)
	c := leader.Dial()
	c.MustDo("SET", "k", "v")
	resume := withoutMajority(g, leader)
	c.Send("MIGRATE", harness.Host, target.Port, "k", "0", "60000", "COPY")
	expectSilence(t, map[string]*testkit.Client{"MIGRATE": c})
	target.Expect(":0", "DBSIZE")
	resume()
	target.AwaitReply("EXISTS k", ":1")
}

func TestHandoverDoesNotRefuseARunningMigrate(t *testing.T) {
	testkit.Slow(t)
	leader, target := startThree(t).Leader(), harness.Sigrun.Start(t)
	target.Do("CLIENT", "PAUSE", "600000", "WRITE")
	c := leader.Dial()
	c.MustDo("SET", "k", "v")
	c.Send("MIGRATE", harness.Host, target.Port, "k", "0", "600000")
	leader.AwaitField("blocked_clients", "1")
	leader.Do("FAILOVER")
	expectClosed(t, c) // which leaves the outcome open
}

// A reply that waited for the save could miss the end of a handover. The log has the command, so it need not wait.
func TestFlushAllDoesNotWaitForItsBackup(t *testing.T) {
	testkit.Slow(t)
	leader := startThree(t, "save 3600 1000000").Leader()
	leader.Do("FLUSHALL")
	leader.Process.WaitLog("Background saving started")
}

func TestShutdownDuringALoadReportsNoDamage(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	m := g.Followers()[0]
	g.Leader().Do("EVAL", "for i = 1, 20000 do redis.call('SET', i, redis.sha1hex(i)) end", "0")
	g.Converge()
	takeSnapshot(m)
	m.Shutdown("NOSAVE")
	m.Restart("key-load-delay 2000", "loading-process-events-interval-bytes 1024")
	m.Await("the load", func() bool { return m.Number("loading_loaded_bytes") > 0 })
	m.Shutdown("SAVE")
	m.Process.WaitLog("Not saving")
	if log := m.Process.Log(); strings.Contains(log, "Unrecoverable error") {
		t.Errorf("the log speaks of damage:\n%s", log)
	}
}

// Its memory may have the last copy, and it need not have a local port.
func TestMemberWithoutALeaderSaves(t *testing.T) {
	testkit.Slow(t)
	survivor := startSurvivor(t)
	survivor.Kill()
	survivor.Restart("quorum-timeout 500") // only now, or a stall could have made it a leader with hidden data
	survivor.AwaitField("quorum_state", "no-leader")
	survivor.Public.Reconnects = true
	survivor.Public.AwaitReply("SAVE", "+OK")
}
