package quorum

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const clustered = "cluster-enabled yes"

// awaitSlots waits until CLUSTER SLOTS gives all slots to the leader, and names the local ports of the followers.
func awaitSlots(n *harness.Node, leader *harness.Member, followers ...*harness.Member) {
	n.T().Helper()
	want := []string{"0", "16383", leader.Public.Port}
	for _, m := range followers {
		want = append(want, m.Port)
	}
	slices.Sort(want[3:])
	n.Await(fmt.Sprint("the slots ", want), func() bool {
		only := n.Do("CLUSTER", "SLOTS").Elems[0].Elems
		got := []string{only[0].Text, only[1].Text}
		for _, node := range only[2:] {
			got = append(got, node.Elems[1].Text)
		}
		slices.Sort(got[3:])
		return slices.Equal(got, want)
	})
}

func TestClusterTopology(t *testing.T) {
	g := startThree(t, clustered)
	leader, one, other := g.Members[0], g.Members[1], g.Members[2]
	leaderID, id := leader.Do("CLUSTER", "MYID").Text, one.Do("CLUSTER", "MYID").Text
	if len(id) != 40 || strings.Trim(id, "0123456789abcdef") != "" || id == leaderID {
		t.Fatalf("the IDs are %q and %q, want different IDs of 40 hex digits", leaderID, id)
	}
	for _, n := range []*harness.Node{leader.Node, one.Node, one.Public} {
		awaitSlots(n, leader, one, other)
		n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
		n.AwaitReply("CLUSTER NODES", " connected 0-16383")
		n.Expect("*2\r\n", "CLUSTER", "REPLICAS", leaderID)
		n.Expect("-ERR The specified node is not a master", "CLUSTER", "SLAVES", id)
		n.Expect("*1\r\n*6\r\n$5\r\nslots\r\n*2\r\n:0\r\n:16383\r\n$5\r\nnodes\r\n*3\r\n", "CLUSTER", "SHARDS")
		n.Expect("$40\r\n"+leader.Do("CLUSTER", "MYSHARDID").Text, "CLUSTER", "MYSHARDID")
		n.Expect("*0\r\n", "CLUSTER", "LINKS")
	}
	one.AwaitReply("CLUSTER NODES", "myself,slave "+leaderID)
	for _, line := range []string{"CLUSTER MEET ::1 1", "CLUSTER DELSLOTS 1", "CLUSTER RESET", "CLUSTER FAILOVER"} {
		if !leader.Shows(line, "not allowed in a quorum group") {
			t.Errorf("%s = %v, want it refused in a quorum group", line, leader.Ask(line))
		}
	}

	leader.AwaitReply("FAILOVER TO "+one.HostPort(), "+OK")
	awaitSlots(other.Node, one, leader, other)
	one.Expect("$40\r\n"+id, "CLUSTER", "MYID")
	leader.Kill()
	awaitSlots(other.Node, one, other)
	other.AwaitReply("CLUSTER NODES", "slave,fail "+id)
	one.Kill()
	other.AwaitReply("CLUSTER INFO", "cluster_state:fail")
}

func TestClusterKeys(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, clustered, "cluster-slot-stats-enabled yes")
	n := g.Leader().Public
	n.Run("MSET {a}1 1 {a}2 2")
	n.Run("SET b 3")
	n.Expect(":15495", "CLUSTER", "KEYSLOT", "a")
	n.Expect(":2", "CLUSTER", "COUNTKEYSINSLOT", "15495")
	n.Expect("*1\r\n$1\r\nb", "CLUSTER", "GETKEYSINSLOT", "3300", "5")
	n.Expect("*1\r\n*2\r\n:15495", "CLUSTER", "SLOT-STATS", "ORDERBY", "key-count", "LIMIT", "1")
	n.Expect("+OK", "ASKING")
	n.AwaitReply("CLUSTERSCAN 0-{b}-0 SLOT 3300", "b")

	n.Expect("-CROSSSLOT", "MGET", "{a}1", "b")
	n.Expect("-ERR BY option of SORT denied", "SORT", "list", "BY", "*")
	n.Run("CONFIG SET cluster-cross-slot yes")
	n.Expect("*2\r\n$1\r\n1\r\n$1\r\n3", "MGET", "{a}1", "b")

	n.Run("CLUSTER FLUSHSLOT 15495")
	replaceLeader(g).Expect(":1", "DBSIZE")
	g.Converge()
}

func TestClusterFollowerRedirects(t *testing.T) {
	g := startThree(t, clustered)
	leader, follower := g.Members[0], g.Members[1]
	leader.Do("SET", "b", "v")
	g.Converge()
	moved := "-MOVED 3300 " + leader.Public.Addr
	follower.AwaitReply("GET b", moved[1:])
	follower.Expect(moved, "EVAL", "return 1", "1", "b")
	follower.Expect("-CROSSSLOT", "MGET", "a", "b")
	follower.Expect("-READONLY", "FLUSHALL")

	follower.Do("READONLY")
	follower.Expect("$1\r\nv", "GET", "b")
	follower.Expect(moved, "SET", "b", "w")
	follower.Do("READWRITE")
	follower.Expect(moved, "GET", "b")

	subscriber := follower.Dial()
	subscriber.MustDo("SSUBSCRIBE", "b")
	leader.Do("SPUBLISH", "b", "hello")
	if reply, err := subscriber.ReceiveAny(); err != nil || reply.Texts()[2] != "hello" {
		t.Errorf("the subscriber got %v, error %v, want hello", reply, err)
	}

	leader.AwaitReply("FAILOVER TO "+follower.HostPort(), "+OK")
	leader.AwaitReply("GET b", "MOVED 3300 "+follower.Public.Addr)
	follower.Expect("+OK", "SET", "b", "w")
}

// A member with cluster-enabled has none of the services of a cluster. No command may count on them.
func TestClusterServicesAreNotNeeded(t *testing.T) {
	g := startThree(t, clustered)
	leader := g.Leader()
	leader.Run("FT.CREATE brief TEMPORARY 1 PREFIX 1 brief: SCHEMA t TEXT")
	leader.Run("FT.CREATE docs PREFIX 1 doc: SCHEMA t TEXT")
	leader.Run("HSET doc:1 t hello")
	leader.Run("HSET doc:2 t hello")
	leader.Run("TS.ADD a 1 1 LABELS kind x")
	leader.Run("TS.ADD b 1 1 LABELS kind x")
	leader.Expect("*1\r\n:2", "FT.SEARCH", "docs", "hello", "LIMIT", "0", "0")
	leader.Expect("*2\r\n", "TS.MGET", "FILTER", "kind=x")
	leader.Run("FT._IDLE brief MARK")

	lines := []string{
		"INFO everything", "MEMORY STATS", "CONFIG RESETSTAT", "HOTKEYS START METRICS 1 CPU SLOTS 1 1", "HOTKEYS GET",
		"DEBUG CLUSTERLINK KILL ALL x", "DEBUG DROP-CLUSTER-PACKET-FILTER 1", "TRIMSLOTS RANGES 1 1 1", "FT.INFO docs",
		"FT.AGGREGATE docs * WITHCURSOR", "REPLCONF SET-CLUSTER-NODE-ID x", "MIGRATE 127.0.0.1 1 a 0 10", "SAVE",
	}
	for _, name := range leader.Run("COMMAND LIST FILTERBY PATTERN cluster|*").Texts() {
		if name == "cluster|failover" { // this command would change the leader
			continue
		}
		for _, arguments := range []string{"", " 1", " 1 1", " SLOTSRANGE 1 1 NODE x"} {
			lines = append(lines, strings.ReplaceAll(name, "|", " ")+arguments)
		}
	}
	for _, m := range g.Members {
		c := m.Dial()
		for _, line := range lines {
			_, err := c.TryDo(strings.Fields(line)...)
			testkit.NoError(t, err)
		}
		m.ExpectNumber("sigrun_contained_panics", 0)
	}
	for _, m := range g.Members {
		m.Await("the end of the temporary index", func() bool { return !m.Shows("FT._LIST", "brief") })
	}
	takeSnapshot(leader)
	restartAll(g)
	g.Converge()
}
