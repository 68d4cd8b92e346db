package quorum

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// logIn returns a new connection that has logged in with the arguments of AUTH.
func logIn(n *harness.Node, credentials ...string) *testkit.Client {
	c := n.Dial()
	c.MustDo(append([]string{"AUTH"}, credentials...)...)
	return c
}

// firstReply sends an inline command as soon as a port is open, and returns the beginning of the reply.
func firstReply(t *testing.T, addr, line string) string {
	for t.Context().Err() == nil {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			time.Sleep(time.Millisecond)
			continue
		}
		reply := make([]byte, 64)
		_, _ = c.Write([]byte(line + "\r\n"))
		n, _ := c.Read(reply)
		_ = c.Close()
		if n > 0 {
			return string(reply[:n])
		}
	}
	return ""
}

// expectFirstReplies restarts a member, and checks how its local port answers commands that are waiting at its start.
func expectFirstReplies(t *testing.T, m *harness.Member, prefixes map[string]string) {
	var clients sync.WaitGroup
	addr := m.Addr
	for line, want := range prefixes {
		clients.Go(func() {
			if got := firstReply(t, addr, line); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", line, got, want)
			}
		})
	}
	t.Cleanup(clients.Wait)
	m.Restart()
	clients.Wait()
}

func TestMemberStartsWithTheUsersOfItsGroup(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t, "user app on >old +@all", "user gone on >old +@all", "user barred on >old +@all")
	leader, m := g.Leader(), g.Followers()[0]
	m.Kill()
	leader.Run("ACL SETUSER app resetpass >new")
	leader.Run("ACL SETUSER barred off")
	leader.Run("ACL DELUSER gone")
	leader.Run("CONFIG SET requirepass new")
	leader.Run("SET k v")
	replies := map[string]string{
		"INFO": "-NOAUTH", "AUTH app old": "-WRONGPASS", "AUTH barred old": "-WRONGPASS", "AUTH gone old": "-WRONGPASS",
		"AUTH app new": "+OK",
	}
	t.Log("the member has missed the changes")
	expectFirstReplies(t, m, replies)

	t.Log("the member is empty")
	m.Kill()
	m.Wipe()
	expectFirstReplies(t, m, replies)
	m.Await("the data", func() bool { return m.Shows("AUTH new", "+OK") && m.Shows("EXISTS k", ":1") })
	takeSnapshot(m) // the changes count as committed on its disk

	t.Log("the member is alone")
	killAll(g)
	expectFirstReplies(t, m, replies)
}

func TestMemberWithUnconfirmedUsersServesOnlyItsOperator(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, m := g.Leader(), g.Followers()[0]
	leader.Run("CONFIG SET requirepass secret")
	leader.Run("SET k v")
	m.Await("the data", func() bool { return m.Shows("AUTH secret", "+OK") && m.Shows("EXISTS k", ":1") })
	takeSnapshot(m)
	killAll(g)

	m.Restart()
	m.AwaitReply("AUTH secret", "+OK")
	m.AwaitReply("SAVE", "+OK")
	m.AwaitField("quorum_state", "no-leader")
	for _, line := range []string{"GET k", "KEYS *", "EVAL_RO return(1) 0", "SYNC"} {
		expectError(m.Node, line, "until a leader has confirmed")
	}
	m.Run("QUORUM RECOVER ACCEPT-DATA-LOSS")
	m.AwaitReply("GET k", "$1\r\nv")
}

func TestFollowerClosesTheSessionsOfARevokedLogin(t *testing.T) {
	g := startThree(t, "user app on >old +@all", "user barred on >old +@all", "user kept on >old +@all")
	leader, follower := g.Leader(), g.Followers()[0]
	open := follower.Dial()
	open.MustDo("PING")
	closed := []*testkit.Client{open, logIn(follower.Node, "app", "old"), logIn(follower.Node, "barred", "old")}
	kept := []*testkit.Client{logIn(follower.Node, "kept", "old"), logIn(follower.Public, "app", "old")}

	leader.Run("ACL SETUSER kept >further -flushall")
	leader.Run("ACL SETUSER app resetpass >new")
	leader.Run("ACL SETUSER barred off")
	leader.Run("CONFIG SET requirepass new")
	for _, c := range closed {
		expectClosed(t, c)
	}
	for _, c := range kept {
		c.MustDo("PING")
	}
}

func TestNewShardClosesTheSessionsOfItsOwnUsers(t *testing.T) {
	s := startShards(t, 2, 1, "user app on >old +@all")
	s.Home().Run("ACL SETUSER app resetpass >new")
	early := logIn(s.Groups[1].Leader().Node, "app", "old")
	s.Add(1)
	expectClosed(t, early)

	later := logIn(s.Groups[1].Leader().Node, "app", "new")
	s.Home().Run("ACL SETUSER app resetpass >newer")
	later.MustDo("PING")
}
