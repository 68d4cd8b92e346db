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

func TestPauseDoesNotHoldAFollowerBack(t *testing.T) {
	g := startThree(t)
	follower := g.Followers()[0]
	follower.Do("CLIENT", "PAUSE", "600000", "WRITE")
	g.Leader().Do("SET", "key", "value")
	follower.AwaitReply("EXISTS key", ":1")
}

func TestFailedBackupDoesNotStopWrites(t *testing.T) {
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
