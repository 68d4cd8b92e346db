package member_test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func TestWriteWaitsForASecondDisk(t *testing.T) {
	leader, second, third := startGroup(t)
	resume := second.hangDisk()
	third.hangDisk()
	value := strings.Repeat("v", 1<<16) // larger than any writes still pending from the group's creation
	logSize := leader.status().LogSize + int64(len(value))
	c := leader.sendUncommitted("SET", "k", value)
	committed := leader.Group().Committed()
	testkit.Eventually(t, "the leader's own sync", func() bool { return leader.status().LogSize > logSize })
	atOnce, cancel := context.WithCancel(t.Context())
	cancel()
	if committed(atOnce) {
		t.Error("the write counts as committed on one disk")
	}

	resume()
	if reply, err := c.Receive(); err != nil || !reply.IsOK() {
		t.Fatalf("SET = %v, %v; want OK", reply, err)
	}
	if !committed(atOnce) || leader.status().CommitTimes.Count == 0 {
		t.Errorf("the answered write does not count as committed: %+v", leader.status())
	}
}

func TestFollowersCommitWithoutTheLeadersDisk(t *testing.T) {
	leader, second, _ := startGroup(t)
	leader.hangDisk()
	leader.dial().MustDo("SET", "k", "v")
	second.awaitValue("k", "v")
}

func TestHaltDropsHeldReplies(t *testing.T) {
	leader, second, third := startGroup(t)
	second.hangDisk()
	third.hangDisk()
	c := leader.sendUncommitted("SET", "k", "v")
	committed := leader.Group().Committed()
	crash(leader.Server)
	if reply, err := c.Receive(); !testkit.IsClosed(err) {
		t.Errorf("got %v, %v instead of the end of the connection", reply, err)
	}
	if committed(t.Context()) {
		t.Error("the write counts as committed")
	}
}

func TestLeaderThatCannotCommitStillStops(t *testing.T) {
	leader, second, third := startGroup(t)
	crash(second.Server)
	crash(third.Server)
	testkit.Eventually(t, "no successor", func() bool { return leader.status().VotersUp == 1 })
	leader.sendUncommitted("SET", "k", "v")

	var stopped atomic.Bool
	go func() {
		_ = leader.SaveAndClose() // the save fails
		stopped.Store(true)
	}()
	testkit.Eventually(t, "the end of the shutdown", stopped.Load)
	if leader.status().Leader.IsZero() {
		t.Error("the shutdown has waited for the end of the leadership")
	}
	if leader.hasBackup() {
		t.Error("the leader saved an uncommitted write")
	}
}

func TestShutdownHandsOverAndSaves(t *testing.T) {
	leader, second, _ := startGroup(t)
	leader.dial().MustDo("SET", "k", "v")
	testkit.NoError(t, leader.SaveAndClose())
	if !leader.hasBackup() {
		t.Error("the leader did not save at shutdown")
	}
	if leader.timesLogged("Transferring leadership") != 1 {
		t.Error("the leader did not log exactly one leadership transfer")
	}
	testkit.Eventually(t, "a successor", func() bool {
		s := second.status()
		return s.Served && s.Leader.Client() != leader.addr
	})
	if got := second.dial().Do("GET", "k"); got.Text != "v" {
		t.Errorf("GET k on the successor = %v, want v", got)
	}
}

func TestFailedSyncAsksToExit(t *testing.T) {
	leader, second, _ := startGroup(t)
	second.syncErr.Store(new(error(syscall.EIO)))
	leader.dial().MustDo("SET", "k", "v")
	testkit.Eventually(t, "the exit", second.exited.Load)
	if second.Group().Ready() == nil {
		t.Error("the member is still ready")
	}
}

func TestRestartKeepsDataSettingsAndUsers(t *testing.T) {
	leader, second, third := startGroup(t)
	all := []*machine{leader, second, third}
	large := testkit.Noise(1, 2*quorum.DefaultEntrySize)
	c := second.dial()
	c.MustDo("CONFIG", "SET", "maxmemory-samples", "7")
	c.MustDo("ACL", "SETUSER", "shop", "on", ">secret", "+get", "~*")
	c.MustDo("SET", "k", large)

	for _, m := range all {
		crash(m.Server)
	}
	leader.start()
	second.start()
	testkit.Eventually(t, "a leader", func() bool { return leader.status().Served })
	third.start() // only now, because a voter whose candidate loses waits for a timeout
	awaitOK(all...)
	for _, m := range all {
		m.awaitValue("k", large)
		c := m.dialLocal()
		if got := c.MustDo("CONFIG", "GET", "maxmemory-samples").Texts(); got[1] != "7" {
			t.Errorf("CONFIG GET on %s = %q, want the value 7", m.addr, got)
		}
		c.MustDo("AUTH", "shop", "secret")
	}
}

func TestEmptyMemberBecomesReady(t *testing.T) {
	leader, second, third := startGroup(t)
	leader.dial().MustDo("SET", "k", "v")
	crash(third.Server)
	resume := second.hangDisk() // no change of the members can commit
	third.dir = t.TempDir()
	third.start()
	testkit.Eventually(t, "the new identity", func() bool { return leader.timesLogged("has a new identity") > 0 })
	if third.Group().Ready() == nil {
		t.Error("the empty member is ready before it has joined")
	}
	resume()
	testkit.Eventually(t, "readiness", func() bool { return third.Group().Ready() == nil })
	third.awaitValue("k", "v")
}

func TestHandoversAndSnapshotsUnderWrites(t *testing.T) {
	leader, second, third := startGroup(t)
	all := []*machine{leader, second, third}
	var answered atomic.Int64
	for round := range all {
		from, to := all[round], all[(round+1)%len(all)]
		var writers sync.WaitGroup
		for _, m := range all {
			c := m.dial()
			c.MustDo("PING") // the connection now belongs to this leadership
			writers.Go(func() { incrementUntilClosed(c, &answered) })
		}
		admin, enough := from.dialLocal(), answered.Load()+100
		from.takeSnapshot()
		testkit.Eventually(t, "writes", func() bool { return answered.Load() >= enough })
		host, port, _ := strings.Cut(to.addr, ":")
		testkit.Eventually(t, "a handover", func() bool { return admin.Do("FAILOVER", "TO", host, port).IsOK() })
		writers.Wait()
		for _, m := range all {
			testkit.Eventually(t, "the new leader", func() bool { return m.status().Leader.Client() == to.addr })
		}
		awaitOK(all...)
	}
	stored := leader.dial().MustDo("INCRBY", "n", "0").Int()
	if stored < answered.Load() {
		t.Errorf("%d of %d answered writes are stored", stored, answered.Load())
	}
	for _, m := range all {
		m.awaitValue("n", strconv.FormatInt(stored, 10))
	}
}

func incrementUntilClosed(c *testkit.Client, answered *atomic.Int64) {
	for {
		reply, err := c.TryDo("INCR", "n")
		if err != nil {
			return
		}
		if !reply.IsError() {
			answered.Add(1)
		}
	}
}
