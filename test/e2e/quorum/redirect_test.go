package quorum

import (
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// movedTo is the reply that sends a command on lowKey to a member.
func movedTo(m *harness.Member) string { return "-MOVED 3300 " + m.Public.Addr }

func TestRelayedClusterClientsAreRedirected(t *testing.T) {
	g := startThree(t, clustered)
	leader, relayed := g.Members[0], g.Members[1].Public
	leader.Run("SET b 1")
	for _, line := range []string{"SET b 2", "GET b", "MGET b {b}2", "EVAL return(1) 1 b", "WATCH b", "BLPOP b 0"} {
		relayed.Expect(movedTo(leader), strings.Fields(line)...)
	}
	relayed.Expect(":1", "DBSIZE")
	relayed.Run("READONLY")
	relayed.Expect("$1\r\n1", "GET", "b")
	relayed.Expect(movedTo(leader), "SET", "b", "2")

	leader.Run("CONFIG SET cluster-cross-slot yes")
	relayed.Expect("+OK", "SET", "b", "for a plain client")
	leader.Run("CONFIG SET cluster-cross-slot no")
	relayed.Expect(movedTo(leader), "SET", "b", "2")
	leader.Run("CONFIG SET cluster-preferred-endpoint-type unknown-endpoint")
	relayed.Expect("+OK", "SET", "b", "through a load balancer")
}

func TestFormerLeaderRedirectsItsConnections(t *testing.T) {
	g := startThree(t, clustered)
	former, next := g.Members[0], g.Members[1]
	open := func(lines ...string) *testkit.Client {
		c := former.Public.Dial()
		for _, line := range lines {
			sendLines(t, c, line)
			expectReply(t, c, "")
		}
		return c
	}
	writer, reader, blocked := open("SET b 0"), open("READONLY"), open()
	transaction := open("MULTI", "GET b")
	needLeader := map[string]*testkit.Client{
		"SCAN 0": open("PING"), "EVAL return(1) 0": open("READONLY"), "EXEC": open("MULTI", "DBSIZE"),
		"CLIENT UNPAUSE": open("PING"), "QUORUM REMOVE nowhere:1": open("PING"),
	}
	listeners := []*testkit.Client{open("SUBSCRIBE news"), open("HELLO 3", "CLIENT TRACKING ON")}
	blocked.Send("BLPOP", "{b}queue", "0")
	former.AwaitField("blocked_clients", "1")

	former.AwaitReply("FAILOVER TO "+next.HostPort(), "+OK")
	expectReply(t, blocked, "-MOVED 3300 ")
	sendLines(t, writer, "INCR b", "PING", "CLUSTER SLOTS")
	expectReply(t, writer, movedTo(next))
	expectReply(t, writer, "+PONG")
	if slots, err := writer.ReceiveAny(); err != nil || len(slots.Elems[0].Elems) < 4 {
		t.Errorf("got the slots %v and %v, want a primary with a replica", slots, err)
	}
	for c, line := range map[*testkit.Client]string{reader: "GET b", transaction: "EXEC", blocked: "BLPOP b 0"} {
		sendLines(t, c, line)
		expectReply(t, c, movedTo(next))
	}
	for line, c := range needLeader {
		sendLines(t, c, line)
		expectClosed(t, c)
	}
	for _, c := range listeners {
		expectClosed(t, c)
	}

	next.AwaitReply("FAILOVER TO "+former.HostPort(), "+OK")
	former.Await("the lead", former.Leads)
	writer.Send("INCR", "b")
	expectReply(t, writer, ":1")
}

// restartOneMember kills a group, and starts one member that soon gives up waiting for a leader.
func restartOneMember(g *harness.Group) *harness.Node {
	survivor := g.Leader()
	takeSnapshot(survivor) // after a crash, a member may not know that its last entries are committed
	for _, m := range g.Members {
		m.Kill()
	}
	survivor.Restart("quorum-timeout 500")
	survivor.Public.Reconnects = true
	survivor.Public.AwaitField("loading", "0")
	return survivor.Public
}

func TestMemberWithoutALeaderTellsTheTopology(t *testing.T) {
	t.Parallel()
	keys := []string{lowKey, highKey}
	for lost, name := range []string{"home", "other shard"} {
		t.Run(name, func(t *testing.T) {
			s := startShards(t, 2, 2)
			s.Add(1)
			live := s.Groups[1-lost].Leader().Public
			n := restartOneMember(s.Groups[lost])
			n.Reconnects = false
			for _, line := range []string{"PING", "COMMAND", "CLIENT ID", "READONLY", "CLUSTER MYID", "ROLE"} {
				n.Run("%s", line)
			}
			for _, line := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"} {
				n.AwaitReply(line, ":"+live.Port)
			}
			n.AwaitReply("CLUSTER INFO", "cluster_state:ok")
			expectError(n, "GET "+keys[1-lost], live.Addr)
			n.Expect("-CLUSTERDOWN", "GET", keys[lost])
			n.Expect("-CLUSTERDOWN", "SET", keys[lost], "v")

			next := s.Groups[1-lost].Followers()[0]
			live.AwaitReply("FAILOVER", "+OK")
			n.AwaitReply("GET "+keys[1-lost], next.Public.Addr)
			n.AwaitReply("CLUSTER NODES", next.Listed+" master ")
		})
	}
}

func TestClientsWithTLSAreToldTLSPorts(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sharded.With(harness.NewTLSFiles(t).Settings()...).With("tls-auth-clients no")
	s := harness.ShardsOf(t, harness.PlanGroup(t, k, k), harness.PlanGroup(t, k))
	tlsAddrs := map[*harness.Member]string{}
	for _, g := range s.Groups {
		for _, m := range g.Members {
			port := harness.FreePort(t)
			tlsAddrs[m] = net.JoinHostPort(harness.Host, port)
			m.Start("tls-port " + port)
		}
		g.Settle()
	}
	s.Add(1)
	coordinator, follower, other := s.Groups[0].Leader(), s.Groups[0].Followers()[0], s.Groups[1].Leader()
	follower.Public.Expect(movedTo(coordinator), "GET", lowKey)
	expectError(follower.Public, "GET "+highKey, other.Public.Addr)

	dial := func(m *harness.Member) *testkit.Client {
		socket, err := tls.Dial("tcp", tlsAddrs[m], &tls.Config{InsecureSkipVerify: true})
		testkit.NoError(t, err)
		return testkit.NewClient(t, socket)
	}
	for _, hop := range []struct {
		from, to *harness.Member
		key      string
	}{{coordinator, other, highKey}, {other, coordinator, lowKey}, {follower, coordinator, lowKey}, {follower, other,
		highKey}} {
		c := dial(hop.from)
		if reply, err := c.TryDo("GET", hop.key); !strings.HasSuffix(reply.Text, tlsAddrs[hop.to]) {
			t.Errorf("got %v and %v, want MOVED to %s", reply, err, tlsAddrs[hop.to])
		}
		nodes := c.MustDo("CLUSTER", "NODES").Text
		for _, addr := range tlsAddrs {
			if !strings.Contains(nodes, addr+"@") {
				t.Errorf("got the nodes %q, want one at %s", nodes, addr)
			}
		}
	}

	// The local port is plain, so this client has to read from the former leader over a relayed connection.
	reader := dial(coordinator)
	reader.MustDo("READONLY")
	coordinator.AwaitReply("FAILOVER", "+OK")
	follower.Await("the lead", follower.Leads)
	reader.Send("GET", lowKey)
	expectReply(t, reader, "-MOVED 3300 "+tlsAddrs[follower])
	expectClosed(t, reader)
}
