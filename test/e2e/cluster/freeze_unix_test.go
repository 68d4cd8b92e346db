//go:build unix

package cluster

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// The key is in the first of three shards.
var increment = []string{"INCR", "{b}n"}

// replaceable returns a cluster whose first primary has a replica, which must have all writes so far.
func replaceable(t *testing.T) (primary, replica *harness.Node) {
	c := create(t, 3, sigrun, sigrun, sigrun, sigrun)
	primary, replica = c.Nodes[0], c.Nodes[3]
	primary.Do(increment...)
	primary.Run("WAIT 1 0")
	return primary, replica
}

// expectNoAcknowledgement reads count replies, unless the connection ends.
func expectNoAcknowledgement(t *testing.T, c *testkit.Client, count int) {
	t.Helper()
	for range count {
		r, err := c.Receive()
		if err != nil {
			return
		}
		if !r.IsError() {
			t.Fatalf("the old primary replied %q, want an error", r.Raw)
		}
	}
}

func forceFailover(replica *harness.Node) {
	harness.Await(replica.T(), "the failover", func() bool {
		replica.Try("CLUSTER", "FAILOVER", "FORCE") // a primary refuses it
		return replica.Field("role") == "master"
	})
}

// outlastLease waits until the lease of a frozen primary with a node timeout of 500 ms has run out.
func outlastLease(witness *harness.Node) { witness.Run("BLPOP {b}nothing 0.7") }

func TestThawedPrimaryAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	primary, replica := replaceable(t)
	waiter := primary.Dial()
	writers := []*testkit.Client{primary.Dial(), primary.Dial(), primary.Dial()}
	waiter.Send("BLPOP", "{b}list", "0")
	primary.AwaitField("blocked_clients", "1")
	primary.Run("CONFIG SET cluster-node-timeout 500")
	primary.Process.Pause()
	forceFailover(replica)
	outlastLease(replica)
	const count = 100
	for range count {
		writers[0].Send(increment...)
		writers[1].Send("EVAL", "return server.call('INCR', '{b}n')", "0")
		writers[2].Send("RPUSH", "{b}list", "x")
	}
	primary.Process.Resume()
	for _, c := range writers {
		expectNoAcknowledgement(t, c, count)
	}
	expectNoAcknowledgement(t, waiter, 1)
	primary.AwaitReply("ROLE", "slave")
}

// The script has written before the failover, and ends after it.
func TestScriptThatOutlivesItsPrimary(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	primary, replica := replaceable(t)
	primary.Run("CONFIG SET busy-reply-threshold 1")
	const script = `server.call('INCR', KEYS[1])
		while string.find(server.call('CLUSTER', 'NODES'), 'myself,master') do end
		return 1`
	writer := primary.Dial()
	writer.Send("EVAL", script, "1", "{b}n")
	primary.AwaitReply("PING", "BUSY")
	forceFailover(replica)
	expectNoAcknowledgement(t, writer, 1)
	primary.AwaitReply("ROLE", "slave")
}

func TestStalledPrimaryGoesOn(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	c := create(t, 1, sigrun, sigrun)
	primary := c.Nodes[0]
	primary.Run("CONFIG SET cluster-node-timeout 500")
	replies := primary.Client().Pipeline(increment, []string{"DEBUG", "SLEEP", "1.2"}, increment)
	expect(t, replies[2], ":2")
	expect(t, primary.Try(increment...), ":3")
}
