package quorum

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// startLeaderless starts a group with the key k, and returns it once its only running member has given up waiting for a
// leader.
func startLeaderless(t *testing.T) (*harness.Group, *harness.Member) {
	g := startThree(t)
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	for _, m := range g.Members {
		m.Kill()
	}
	survivor := g.Members[2]
	survivor.Restart("quorum-timeout 500")
	survivor.Public.Reconnects = true
	survivor.Public.AwaitField("quorum_state", "no-leader")
	return g, survivor
}

// sendLines sends inline commands in one write.
func sendLines(t *testing.T, c *testkit.Client, lines ...string) {
	t.Helper()
	testkit.NoError(t, c.SendRaw([]byte(strings.Join(lines, "\r\n")+"\r\n")))
}

// expectReply checks that the wire form of the next reply starts with prefix.
func expectReply(t *testing.T, c *testkit.Client, prefix string) {
	t.Helper()
	if reply, err := c.ReceiveAny(); err != nil || !strings.HasPrefix(string(reply.Raw), prefix) {
		t.Fatalf("got %v and %v instead of %q", reply, err, prefix)
	}
}

func TestWithoutALeaderCommandsCloseTheConnection(t *testing.T) {
	g, survivor := startLeaderless(t)
	for _, line := range []string{
		"GET k", "SET k w", "SUBSCRIBE news", "PING", "MULTI", "BLPOP queue 0", "EVAL return(1) 0",
		"CONFIG SET timeout 5", "SENTINEL MASTERS", "FAILOVER",
	} {
		c := survivor.Public.Dial()
		sendLines(t, c, "HELLO 3", line, "INFO quorum")
		expectReply(t, c, "%")
		expectClosed(t, c)
	}
	survivor.Process.WaitLog("because the group has no leader")

	g.Members[0].Restart("quorum-timeout 500")
	survivor.Public.AwaitReply("GET k", "$1\r\nv")
}

// ioredis holds its commands and subscriptions back while a server is loading, and asks again after the given time.
func TestWithoutALeaderThePortIsNotReady(t *testing.T) {
	_, survivor := startLeaderless(t)
	survivor.AwaitField("loading", "0")
	survivor.Public.AwaitField("loading", "1")
	survivor.Public.AwaitField("loading_eta_seconds", "1")
}

// A member that is elected serves the connections that it has, so it must not have refused them anything.
func TestWithoutALeaderAHandshakeSucceeds(t *testing.T) {
	testkit.Slow(t)
	_, survivor := startLeaderless(t)
	c := survivor.Public.Dial()
	c.MustDo("CLIENT", "SETINFO", "LIB-NAME", "any")
	c.MustDo("SELECT", "3")
	c.MustDo("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	survivor.Await("its leadership", survivor.Leads)
	if reply, err := c.TryDo("CLIENT", "INFO"); err == nil && !strings.Contains(reply.Text, " db=3 ") {
		t.Errorf("CLIENT INFO = %v, want db=3 or a closed connection", reply)
	}
}

func TestMemberThatShutsDownRefusesConnections(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "rdb-key-save-delay 600000000")
	m := g.Followers()[0]
	g.Leader().Do("SET", "k", "v")
	g.Converge()
	m.Dial().Send("SHUTDOWN", "SAVE")
	m.Process.WaitLog("Saving the final RDB snapshot")
	if c, err := net.Dial("tcp", m.Public.Addr); err == nil {
		_ = c.Close()
		t.Error("the member's port is still open during its shutdown")
	}
	m.Kill()
}

func TestWithoutALeaderAChangeOfMembersSaysWhy(t *testing.T) {
	testkit.Slow(t)
	g, survivor := startLeaderless(t)
	c := survivor.Public.Dial()
	c.Send("QUORUM", "REMOVE", g.Members[0].Public.Addr)
	expectReply(t, c, "-CLUSTERDOWN The group has no leader")
	expectClosed(t, c)
}

// An empty member knows neither the users of its group, nor which of the messages in the log are old.
func TestMemberWithoutDataRefusesNothingThatItWillAllow(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun.With("quorum-timeout 500")
	m := harness.PlanGroup(t, k, k, k).Members[1]
	m.Start()
	m.Public.Reconnects = true
	m.Public.AwaitField("quorum_state", "forming")
	for line, n := range map[string]*harness.Node{
		"AUTH shop secret": m.Public, "HELLO 3 AUTH shop secret": m.Public, "SUBSCRIBE news": m.Node,
	} {
		c := n.Dial()
		sendLines(t, c, line, "INFO quorum")
		expectClosed(t, c)
	}
}

func TestChangeOfLeaderClosesBlockedClients(t *testing.T) {
	testkit.Slow(t)
	changes := map[string]func(leader *harness.Member){
		"FAILOVER": func(leader *harness.Member) { leader.Do("FAILOVER") },
		"SIGTERM":  func(leader *harness.Member) { leader.Process.Terminate() },
	}
	t.Parallel()
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			g := startThree(t)
			leader := g.Leader()
			var blocked []*testkit.Client
			for _, n := range []*harness.Node{leader.Node, leader.Public, g.Followers()[0].Public} {
				for _, line := range []string{"BLPOP queue 0", "XREAD BLOCK 0 STREAMS events $", "WAIT 5 0"} {
					for _, first := range []string{"SELECT 1", "CLIENT CAPA redirect"} {
						c := n.Dial()
						sendLines(t, c, first, line, "ECHO later")
						expectReply(t, c, "+OK")
						blocked = append(blocked, c)
					}
				}
			}
			leader.Await("the clients", func() bool { return leader.Number("blocked_clients") == len(blocked) })
			change(leader)
			for _, c := range blocked {
				expectClosed(t, c)
			}
		})
	}
}

func TestHandoverClosesPausedClients(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader := g.Leader()
	leader.Do("CLIENT", "PAUSE", "600000", "WRITE")
	c := leader.Public.Dial()
	c.Send("SET", "k", "v")
	leader.AwaitField("blocked_clients", "1")
	leader.Do("FAILOVER")
	expectClosed(t, c)
	g.Leader().Expect(":0", "EXISTS", "k")
}

func TestToolsSayThatTheGroupHasNoLeader(t *testing.T) {
	testkit.Slow(t)
	_, survivor := startLeaderless(t)
	port := survivor.Public.Port
	for _, args := range [][]string{
		{"cli", "-p", port, "GET", "k"},
		{"cli", "-p", port, "-n", "3", "GET", "k"},
		{"cli", "-p", port, "--scan"},
		{"migrate", "verify", survivor.Public.Addr, survivor.Addr},
	} {
		harness.Await(t, fmt.Sprint("the reason from ", args), func() bool { // a tool waits only briefly for it
			out, err := exec.CommandContext(t.Context(), testkit.SigrunBinary(t), args...).CombinedOutput()
			return err != nil && strings.Contains(string(out), "The quorum group has no leader")
		})
	}
}
