package replication

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestDualChannelHandshakeLastsUntilSnapshot(t *testing.T) {
	t.Parallel()
	p := newPair(t, "dual-channel-replication-enabled yes", "repl-diskless-sync-delay 1000")
	p.follow()
	p.primary.AwaitField("connected_slaves", "1")
	if state := p.replica.Do("ROLE").Elems[3].Text; state != "handshake" {
		t.Errorf("the link is in state %q, want handshake", state)
	}
	p.primary.set("repl-diskless-sync-delay", "0")
	p.converge(1)
}

func TestPausedReplicaShowsWhatItHasRead(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	applied := p.replica.Number("slave_repl_offset")
	p.replica.Do("CLIENT", "PAUSE", "600000", "WRITE")
	p.primary.Do("SET", "k", "v")
	p.replica.Await("the read", func() bool { return p.replica.Number("slave_read_repl_offset") > applied })
	p.replica.ExpectNumber("slave_repl_offset", applied)
	p.replica.Do("CLIENT", "UNPAUSE")
	p.converge(1)
	p.replica.ExpectNumber("slave_read_repl_offset", p.primary.Number("master_repl_offset"))
}

func TestInfoShowsWaitingShutdown(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	shown := func() bool { return p.primary.Field("shutdown_in_milliseconds") != "" }
	waiting := p.beginShutdown()
	if !shown() {
		t.Error("INFO does not show the shutdown")
	}
	p.primary.Do("SHUTDOWN", "ABORT")
	expectReply(t, waiting, "-ERR")
	if shown() {
		t.Error("INFO shows an aborted shutdown")
	}
}

func TestReplicaWaitsAfterTheSameFailure(t *testing.T) {
	testkit.Slow(t)
	each(t, map[string]string{
		"unknown command": "NEWCOMMAND k",
		"unknown option":  "SET k v NEWOPTION",
		"other arity":     "INCR k 1",
	}, func(t *testing.T, line string) {
		p := syncedPair(t)
		command := words(t, line)
		for failures := 1; failures <= 2; failures++ {
			p.converge(failures)
			p.primary.Do(append([]string{"DEBUG", "REPLICATE"}, command...)...)
			harness.Await(t, "the failure", func() bool { return p.replica.logged("CRITICAL") == failures })
		}
		p.replica.AwaitField("sigrun_repl_failed_command", strings.ToLower(command[0]))
		p.replica.awaitLog("the next attempt follows in 60 seconds")
		if wait := p.replica.Number("sigrun_repl_retry_in_seconds"); wait == 0 {
			t.Error("the replica does not wait")
		}
		p.follow()
		p.converge(3)
	})
}
