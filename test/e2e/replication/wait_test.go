package replication

import (
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// blockIn returns a client that has written, and now waits in the command args.
func (in *instance) blockIn(args ...string) *testkit.Client {
	in.t.Helper()
	c := in.Dial()
	c.MustDo("INCR", "n")
	c.Send(args...)
	in.AwaitField("blocked_clients", "1")
	return c
}

func TestWait(t *testing.T) {
	t.Parallel()
	p := syncedPair(t)
	p.addReplica()
	p.primary.Expect(":2\r\n", "WAIT", "2", "0")
	p.proxy.Hold()
	blocked := p.primary.blockIn("WAIT", "2", "0")
	p.primary.Expect(":2\r\n", "WAIT", "2", "0") // the writes of others do not count
	p.primary.Do("EVAL", "return redis.call('INCR', 'n')", "0")
	p.primary.Expect(":1\r\n", "WAIT", "1", "0")
	p.primary.Expect(":1\r\n", "WAIT", "2", "10")
	p.primary.Do("MULTI")
	p.primary.Do("WAIT", "2", "0")
	p.primary.Expect("*1\r\n:1\r\n", "EXEC")
	p.proxy.Release()
	expectReply(t, blocked, ":2\r\n")

	blocked = p.primary.blockIn("WAIT", "3", "0")
	p.primary.ReplicaOf(start(t).Port)
	expectReply(t, blocked, "-UNBLOCKED")
}

func TestWaitIgnoresLoadingReplica(t *testing.T) {
	each(t, methods, func(t *testing.T, m method) {
		p := newPair(t, m.setting)
		p.stallInSnapshot(1)
		p.primary.Expect(":0\r\n", "WAIT", "1", "20")
		blocked := p.primary.blockIn("WAIT", "1", "0")
		p.proxy.Release()
		expectReply(t, blocked, ":1\r\n")
		p.replica.Expect("$1\r\n1", "GET", "n")
	})
}

func TestWaitAOF(t *testing.T) {
	t.Parallel()
	p := syncedPair(t, "appendonly yes", "appendfsync always")
	p.addReplica() // this replica has no AOF
	p.proxy.Hold()
	blocked := p.primary.blockIn("WAITAOF", "1", "1", "0")
	p.primary.Do("INCR", "n")
	p.primary.Expect(":1\r\n", "WAIT", "1", "0")
	p.primary.Expect("*2\r\n:1\r\n:0\r\n", "WAITAOF", "1", "1", "10")
	p.proxy.Release()
	expectReply(t, blocked, "*2\r\n:1\r\n:1\r\n")
}

func TestMinReplicas(t *testing.T) {
	t.Parallel()
	p := newPair(t, "min-replicas-max-lag 1000")
	awaitWritable := func(want bool) {
		t.Helper()
		harness.Await(t, "writes to be accepted or refused", func() bool {
			return p.primary.Try("INCR", "n").IsError() != want
		})
	}
	p.primary.set("min-replicas-to-write", "1")
	p.replica.set("min-replicas-to-write", "1") // must not stop the stream
	p.primary.Expect("-NOREPLICAS", "SET", "k", "v")
	p.primary.Expect("-NOREPLICAS", "EVAL", "return redis.call('SET', 'k', 'v')", "0")
	p.primary.Expect("$-1", "GET", "k")
	p.follow()
	awaitWritable(true)
	p.primary.ExpectNumber("min_slaves_good_slaves", 1)
	workload.Converge(p.primary.Node, p.replica.Node)

	queued := p.primary.Dial()
	queued.Pipeline([]string{"MULTI"}, []string{"SET", "k", "v"})
	p.replica.close()
	awaitWritable(false)
	queued.Send("EXEC")
	expectReply(t, queued, "-EXECABORT Transaction discarded because of: NOREPLICAS")
	p.primary.set("min-replicas-to-write", "0")
	p.primary.Do("SET", "k", "v")
}
