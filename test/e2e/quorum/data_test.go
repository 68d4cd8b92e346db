package quorum

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

func converge(g *harness.Group) {
	var followers []*harness.Node
	for _, m := range g.Followers() {
		followers = append(followers, m.Node)
	}
	workload.Converge(g.Leader().Node, followers...)
}

func TestAllTypesSurviveLeadersAndRestarts(t *testing.T) {
	g := startThree(t)
	load := workload.New(t)
	for round := range 3 {
		through := g.Followers()[0].Public
		load.Write(through)
		load.WriteLarge(through)
		takeSnapshot(g.Members[round])
		load.Write(through)
		converge(g)
		want := g.Leader().Digest()
		if got := replaceLeader(g).Digest(); got != want {
			t.Fatalf("round %d: the new leader has the digest %s instead of %s", round, got, want)
		}
	}
	want := g.Leader().Digest()
	restartAll(g)
	converge(g)
	g.Leader().Expect("+"+want, "DEBUG", "DIGEST")
}

// The cut of a leader's snapshot lies anywhere in the log, with any database selected.
func TestSnapshotsUnderWrites(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	load, leader := workload.New(t), g.Leader()
	load.During(leader.Public, func() {
		for _, m := range g.Members {
			takeSnapshot(m)
		}
	})
	restartAll(g)
	converge(g)
	if lost := load.Lost(g.Leader().Node); lost > 0 {
		t.Errorf("%d acknowledged batches are lost", lost)
	}
}

// A member that reaches its leader during a slow load applies the group's settings between the snapshot and the log.
func TestLogContinuesInTheDatabaseOfTheSnapshot(t *testing.T) {
	g := startThree(t, "key-load-delay 1000000")
	leader, follower := g.Leader(), g.Followers()[0]
	c := leader.Public.Dial()
	c.MustDo("SELECT", "9")
	c.MustDo("SET", "in the snapshot", "v")
	follower.AwaitOffsetOf(leader.Node)
	takeSnapshot(follower)
	c.MustDo("SET", "in the log", "v")

	follower.Kill()
	follower.Restart()
	follower.AwaitOffsetOf(leader.Node)
	follower.Expect(":0", "DBSIZE")
	follower.Run("SELECT 9")
	follower.Expect(":2", "DBSIZE")
}

func TestValueOfManyEntries(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	size := testkit.Cases(5<<20, 100<<20) // the second is more than may be uncommitted
	through := g.Followers()[0].Public
	through.Do("SET", "large", strings.Repeat("x", size))
	through.Do("SET", "after", "1")
	replaceLeader(g).Expect(":"+strconv.Itoa(size), "STRLEN", "large")
	g.Converge()
}

func TestConnectionStateThroughAPipe(t *testing.T) {
	g := startThree(t)
	leader, followers := g.Leader(), g.Followers()
	one, other := followers[0].Public, followers[1].Public

	c := one.Dial()
	info := c.MustDo("CLIENT", "INFO").Text
	if want := fmt.Sprintf(" addr=%s laddr=%s ", c.Conn().LocalAddr(), one.Addr); !strings.Contains(info, want) {
		t.Errorf("CLIENT INFO lacks %q: %s", want, info)
	}

	c.Send("BLPOP", "queue", "0")
	leader.AwaitField("blocked_clients", "1")
	other.Do("RPUSH", "queue", "job")
	if reply, err := c.Receive(); err != nil || reply.Texts()[1] != "job" {
		t.Errorf("BLPOP got %v, error %v, want job", reply, err)
	}

	c.MustDo("WATCH", "k")
	other.Do("SET", "k", "theirs")
	c.Pipeline([]string{"MULTI"}, []string{"SET", "k", "ours"}, []string{"EXEC"})
	other.Expect("$6\r\ntheirs", "GET", "k")

	local := followers[1].Dial()
	for _, subscriber := range []*testkit.Client{c, local} {
		subscriber.MustDo("SUBSCRIBE", "news")
	}
	other.Do("PUBLISH", "news", "hello")
	for _, subscriber := range []*testkit.Client{c, local} {
		if reply, err := subscriber.ReceiveAny(); err != nil || reply.Texts()[2] != "hello" {
			t.Errorf("a subscriber got %v, error %v, want hello", reply, err)
		}
	}
}

func TestLocalPortOfAFollowerIsAReplica(t *testing.T) {
	g := startThree(t, "replica-read-only no") // which must change nothing
	leader, follower := g.Leader(), g.Followers()[0]
	leader.Do("SET", "k", "v")
	follower.AwaitReply("GET k", "v")
	follower.Expect("-READONLY", "SET", "k", "w")
	follower.Expect("-READONLY", "EVAL", "return redis.call('SET', 'k', 'w')", "0")
	follower.AwaitField("master_link_status", "up")
	follower.AwaitField("master_port", leader.Public.Port)
	follower.Do("CLIENT", "CAPA", "redirect")
	follower.Expect("-REDIRECT "+leader.Public.Addr, "SET", "k", "w")
}

func TestFollowersCountAsReplicas(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "min-replicas-to-write 2")
	leader := g.Leader()
	leader.AwaitReply("SET k v", "+OK")
	leader.Expect(":2", "WAIT", "2", "0")
	leader.Expect("*2\r\n:1\r\n:2", "WAITAOF", "1", "2", "0")
	leader.AwaitReplicas(2)

	stopped := g.Followers()[0]
	stopped.Process.Pause()
	leader.Do("SET", "k", "w")
	leader.Expect(":1", "WAIT", "2", "20")
	stopped.Process.Resume()
	leader.Expect(":2", "WAIT", "2", "0")
}

func TestChangesWithoutAnEffectAreRefused(t *testing.T) {
	g := startThree(t)
	leader := g.Leader()
	for _, line := range []string{
		"DEBUG POPULATE 10", "DEBUG RELOAD", "DEBUG LOADAOF", "DEBUG CHANGE-REPL-ID", "SCRIPT DEBUG SYNC",
		"REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE",
	} {
		if !leader.Shows(line, "not allowed in a quorum group") {
			t.Errorf("%s = %v, want it refused in a quorum group", line, leader.Ask(line))
		}
	}
	leader.Do("EVAL", "redis.set_repl(redis.REPL_NONE) return redis.call('SET', 'k', 'v')", "0")
	g.Followers()[0].AwaitReply("GET k", "v")
	g.Converge()
}

func TestOnlyTheLeaderEvicts(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "maxmemory-policy allkeys-lru", "replica-ignore-maxmemory no")
	leader := g.Leader()
	leader.Do("CONFIG", "SET", "maxmemory", strconv.Itoa(leader.Number("used_memory")+(4<<20)))
	value := testkit.Noise(1, 100<<10)
	for i := 0; leader.Number("evicted_keys") < 20; i++ {
		leader.Do("SET", strconv.Itoa(i), value)
	}
	leader.Do("CONFIG", "SET", "maxmemory", "0")
	g.Converge()
	for _, m := range g.Followers() {
		m.ExpectNumber("evicted_keys", 0)
	}
}

func TestOrdinaryReplicaContinuesUnderANewLeader(t *testing.T) {
	g := startThree(t)
	load, followers := workload.New(t), g.Followers()
	load.Write(g.Leader().Public)
	piped := harness.StartMember(t, harness.Valkey.OrSigrun())
	direct := harness.StartMember(t, harness.Sigrun)
	piped.ReplicaOf(followers[0].Public.Port)
	direct.ReplicaOf(followers[1].Port)
	workload.Converge(g.Leader().Node, piped, direct)

	leader := replaceLeader(g)
	load.Write(leader.Public)
	workload.Converge(leader.Node, piped, direct)
	followers[0].ExpectNumber("sync_full", 0)
	followers[1].ExpectNumber("sync_full", 1)
}

func TestReplicaOfAFollowerGetsPings(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "repl-ping-replica-period 1")
	replica := harness.StartMember(t, harness.Sigrun)
	g.Leader().Do("SET", "k", "v")
	replica.ReplicaOf(g.Followers()[0].Port)
	replica.AwaitReply("GET k", "v")
	before := replica.Number("master_repl_offset")
	replica.Await("a ping", func() bool { return replica.Number("master_repl_offset") > before })
}
