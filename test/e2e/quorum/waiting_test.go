package quorum

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// glance is how long a test looks for output that must not come. A slow machine can only make such a test pass.
const glance = 150 * time.Millisecond

// expectSilence checks that no byte reaches any of the clients.
func expectSilence(t *testing.T, clients map[string]*testkit.Client) {
	t.Helper()
	deadline := time.Now().Add(glance)
	for name, c := range clients {
		testkit.NoError(t, c.Conn().SetReadDeadline(deadline))
		if _, err := c.Conn().Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%.40s: output has left without a majority (%v)", name, err)
		}
		deadline = time.Now().Add(time.Millisecond)
	}
}

// Nothing that shows an uncommitted write may leave the leader, whichever way it takes.
func TestEveryWayOutWaitsForTheCommit(t *testing.T) {
	g := startThree(t, "notify-keyspace-events KEA", "save 3600 1000000")
	leader := g.Leader()
	replica, target := harness.StartMember(t, harness.Sigrun), harness.Sigrun.Start(t)
	replica.ReplicaOf(leader.Port)
	leader.Do("SET", "tracked", "old")
	replica.AwaitReply("GET tracked", "old")

	clients := map[string]*testkit.Client{}
	send := func(line string) *testkit.Client {
		clients[line] = leader.Dial()
		clients[line].Send(strings.Fields(line)...)
		return clients[line]
	}
	_, err := send("SUBSCRIBE __keyspace@0__:tracked").ReceiveAny()
	testkit.NoError(t, err)
	tracker := leader.Dial()
	tracker.Hello(3)
	tracker.MustDo("CLIENT", "TRACKING", "ON")
	tracker.MustDo("GET", "tracked")
	send("BLPOP queue 0")
	leader.AwaitField("blocked_clients", "1")
	clients["invalidation"] = tracker

	resume := withoutMajority(g, g.Leader())
	writer := send("MSET tracked new large " + strings.Repeat("x", 100<<10))
	writer.Send("RPUSH", "queue", "job")
	writer.Send("DEBUG", "LOG", "the writes have run")
	leader.Process.WaitLog("the writes have run")
	for _, line := range []string{
		"GET tracked", "GET large", "LPUSH tracked wrong-type", "DBSIZE", "SCAN 0", "SAVE", "SYNC",
		"MIGRATE " + target.HostPort() + " tracked 0 60000 COPY", "SET other v",
	} {
		send(line)
	}
	clients["INFO on the public port"] = leader.Public.Dial()
	clients["INFO on the public port"].Send("INFO", "keyspace")
	expectSilence(t, clients)
	replica.Expect("$3\r\nold", "GET", "tracked")
	target.Expect(":0", "DBSIZE")
	if _, err := os.Stat(filepath.Join(leader.Dir, "dump.rdb")); err == nil {
		t.Error("SAVE created dump.rdb without a majority")
	}

	resume()
	delete(clients, "SYNC") // SYNC gets a snapshot, not a RESP reply
	for name, c := range clients {
		if _, err := c.ReceiveAny(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	replica.AwaitReply("GET tracked", "new")
	target.Expect("$3\r\nnew", "GET", "tracked")
}

// An operator needs these replies most when nothing commits. Without a lease, all other replies wait for a commit.
func TestLookingAtAMemberWaitsForNoCommit(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "quorum-lease no")
	leader := g.Leader()
	leader.Do("SET", "old", "v")
	defer withoutMajority(g, leader)()
	writer := leader.Dial()
	writer.Send("SET", "k", "v")
	writer.Send("DEBUG", "LOG", "the write has run")
	leader.Process.WaitLog("the write has run")

	c := leader.Dial()
	for _, line := range []string{"HELLO 2", "PING", "INFO everything", "ROLE", "CLIENT LIST", "CONFIG GET port"} {
		c.MustDo(strings.Fields(line)...)
	}
	c.MustDo("ECHO", strings.Repeat("large", 100<<10))

	clients := map[string]*testkit.Client{}
	for _, requests := range []string{"GET old\r\nPING\r\n", "GET k\r\nPING\r\n", "PING\r\nGET old\r\n"} {
		clients[requests] = leader.Dial()
		testkit.NoError(t, clients[requests].SendRaw([]byte(requests)))
	}
	expectSilence(t, clients)
}

// With save points, the FLUSHALL of a single server replies from another goroutine.
func TestFlushAllWaitsForTheCommit(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "save 3600 1000000")
	c := g.Leader().Dial()
	c.MustDo("SET", "k", "v")
	resume := withoutMajority(g, g.Leader())
	c.Send("FLUSHALL")
	expectSilence(t, map[string]*testkit.Client{"FLUSHALL": c})
	resume()
	if reply, err := c.Receive(); err != nil || !reply.IsOK() {
		t.Errorf("got %v, error %v, want OK", reply, err)
	}
}

// Without a lease even a read needs the majority, and so proves that the server still leads.
func TestReadWithoutALeaseWaits(t *testing.T) {
	g := startThree(t, "quorum-lease no")
	c := g.Leader().Dial()
	c.MustDo("SET", "k", "v")
	resume := withoutMajority(g, g.Leader())
	c.Send("GET", "k")
	expectSilence(t, map[string]*testkit.Client{"GET": c})
	resume()
	if reply, err := c.Receive(); err != nil || reply.Text != "v" {
		t.Errorf("got %v, error %v, want %q", reply, err, "v")
	}
}

func TestReadsUnderALeaseLeaveTheLogAlone(t *testing.T) {
	leader := startThree(t).Leader()
	leader.Do("SET", "k", "v")
	// A stall of the machine ends the lease, and the next read then has to renew it through the log.
	testkit.Eventually(t, "reads that leave the log alone", func() bool {
		before := leader.Number("quorum_commit_offset")
		for range 20 {
			leader.Do("GET", "k")
		}
		return leader.Number("quorum_commit_offset") == before
	})
}

func TestHandoverAnswersEveryCommandThatRan(t *testing.T) {
	g := startThree(t)
	answered := int64(0)
	for round := range 6 {
		leader := g.Leader()
		counts := make(chan int64)
		for _, m := range g.Members {
			c := m.Public.Dial()
			c.MustDo("PING")
			go func() { counts <- incrementUntilClosed(c) }()
		}
		leader.AwaitReply("EXISTS started", ":1")
		if round%2 == 0 {
			leader.Do("FAILOVER")
		} else {
			leader.Shutdown()
		}
		for range g.Members {
			answered += <-counts
		}
		if !leader.Runs() {
			leader.Restart()
		}
		harness.Await(t, "another leader", func() bool { return g.Leader() != leader })
		g.Settle()
		g.Leader().Expect(":"+strconv.FormatInt(answered, 10)+"\r\n", "INCRBY", "n", "0")
		g.Leader().Do("DEL", "started")
	}
	for _, m := range g.Members {
		if log := m.Process.Log(); strings.Contains(log, "Reloading its data") {
			t.Errorf("a handover has made %s load its data", m.Listed)
		}
	}
}

// incrementUntilClosed sends pipelines of INCR, and counts the replies.
func incrementUntilClosed(c *testkit.Client) (answered int64) {
	const depth = 20
	pipeline := []byte(strings.Repeat("INCR n\r\n", depth) + "SET started 1\r\n")
	for {
		_ = c.SendRaw(pipeline) // the replies tell how much of it has run
		for range depth + 1 {
			reply, err := c.Receive()
			if err != nil {
				return answered
			}
			if reply.Kind == testkit.Integer {
				answered++
			}
		}
	}
}

func TestFailoverToANamedMember(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, wanted := g.Leader(), g.Members[2]
	leader.Expect("-ERR no member has this address", "FAILOVER", "TO", harness.Host, "1")
	wanted.Expect("-ERR this member is not the leader", "FAILOVER")
	leader.AwaitReply("FAILOVER TO "+wanted.Public.HostPort(), "+OK")
	wanted.Await("its leadership", wanted.Leads)
}

func TestDeposedLeaderEndsItsScript(t *testing.T) {
	g := startThree(t, "quorum-timeout 500")
	const script = "redis.call('SET', 'half', '1') redis.log(redis.LOG_WARNING, 'half written') while true do end"
	var leader *harness.Member
	var c *testkit.Client
	for started := false; !started; { // a stall of the machine may change the leader meanwhile
		leader = g.Leader()
		c = leader.Dial()
		c.Send("EVAL", script, "0")
		harness.Await(t, "the script", func() bool {
			started = strings.Contains(leader.Process.Log(), "half written")
			return started || !leader.Leads()
		})
	}
	resume := withoutMajority(g, leader)
	expectClosed(t, c)
	resume()
	g.Settle()
	leader.AwaitReply("EXISTS half", ":0")
}
