package quorum

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"slices"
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
	killAll(g)

	m.Restart()
	m.AwaitReply("AUTH secret", "+OK")
	m.AwaitReply("SAVE", "+OK")
	m.AwaitField("quorum_state", "no-leader")
	for _, line := range []string{
		"GET k", "KEYS *", "EVAL_RO return(1) 0", "SYNC", "CONFIG GET quorum-secret", "EXEC IFEQ k v", "FUNCTION DUMP",
		"FUNCTION LIST WITHCODE", "MONITOR",
	} {
		expectError(m.Node, line, "until a leader has confirmed")
	}
	m.Run("CONFIG GET *")
	m.Run("QUORUM RECOVER ACCEPT-DATA-LOSS")
	m.AwaitReply("GET k", "$1\r\nv")
}

func TestMemberThatHasMissedTheFirstPasswordHidesTheSecret(t *testing.T) {
	_, others := crashBeforeCommit(t)
	m := others[0]
	m.Restart()
	expectError(m.Node, "CONFIG GET port Quorum-Secret", "until a leader has confirmed")
	if m.Shows("CONFIG GET quorum-*", "quorum-secret") {
		t.Error("a pattern shows the secret, want it to be hidden")
	}
}

func TestRecoveryKeepsAPasswordFromAnotherLog(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	// Two of five members cannot elect a leader, so neither gets the other's log.
	k := harness.Sigrun
	g := harness.StartGroup(t, k, k, k, k, k)
	informed, survivor := g.Leader(), g.Followers()[0]
	g.Converge()
	survivor.Kill()
	informed.Run("CONFIG SET requirepass new")
	killAll(g)
	informed.Restart()
	expectFirstReplies(t, survivor, onlyNewPassword)
	informed.Kill()

	logIn(survivor.Node, "new").MustDo("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	survivor.Kill()
	expectFirstReplies(t, survivor, onlyNewPassword)
}

// crashBeforeCommit kills a group while only its leader's log has the password "new" and a maxmemory. To that member,
// the log looks like that of a follower that has not yet heard of a commit.
func crashBeforeCommit(t *testing.T) (leader *harness.Member, followers []*harness.Member) {
	testkit.Slow(t)
	g := startThree(t)
	leader, followers = g.Leader(), g.Followers()
	c := leader.Dial()
	for _, m := range followers {
		m.Process.Pause()
	}
	c.Send("CONFIG", "SET", "requirepass", "new", "maxmemory", "1gb")
	harness.Await(t, "the entry", func() bool {
		paths, _ := filepath.Glob(filepath.Join(leader.Dir, "quorum", "*"))
		return slices.ContainsFunc(paths, func(path string) bool {
			content, _ := os.ReadFile(path)
			return bytes.Contains(content, []byte(`"Users":{`))
		})
	})
	killAll(g)
	return leader, followers
}

var onlyNewPassword = map[string]string{"INFO": "-NOAUTH", "AUTH old": "-WRONGPASS", "AUTH new": "+OK"}

func TestUncommittedPasswordCountsInAnyReachableLog(t *testing.T) {
	m, others := crashBeforeCommit(t)
	expectFirstReplies(t, m, onlyNewPassword)
	expectFirstReplies(t, others[0], onlyNewPassword)
}

func TestUncommittedPasswordAllowsARecovery(t *testing.T) {
	m, _ := crashBeforeCommit(t)
	m.Restart()
	logIn(m.Node, "new").MustDo("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	logIn(m.Node, "new").MustDo("SET", "k", "v")
}

func TestDiscardedChangeIsUndone(t *testing.T) {
	m, others := crashBeforeCommit(t)
	restartAsNew(t, m, "requirepass old")
	early := logIn(m.Node, "new")
	m.Process.Pause()
	for _, other := range others {
		other.Restart("quorum-timeout 1000") // bounds the wait for the paused member
	}
	harness.Await(t, "a leader", func() bool { return slices.ContainsFunc(others, (*harness.Member).Leads) })
	m.Process.Resume()
	expectClosed(t, early)
	m.AwaitReply("AUTH old", "+OK")
	m.AwaitReply("CONFIG GET requirepass", "old")
	m.ExpectNumber("maxmemory", 0)
}

func TestShardStartsWithTheUsersOfTheCoordinator(t *testing.T) {
	s := startShards(t, 2, 3, "quorum-timeout 3000", "user app on >old +@all", "user gone on >old +@all")
	s.Add(1)
	shard := s.Groups[1]
	shard.Converge()
	killAll(shard)
	for _, line := range []string{"ACL SETUSER app resetpass >new", "ACL DELUSER gone"} {
		expectError(s.Coordinator(), line, "have yet to confirm it: 2 (")
	}
	replies := map[string]string{"AUTH app old": "-WRONGPASS", "AUTH gone old": "-WRONGPASS", "AUTH app new": "+OK"}
	expectFirstReplies(t, shard.Members[0], replies)
	// a second attempt is no success either
	expectError(s.Coordinator(), "ACL DELUSER gone", "have yet to confirm it: 2 (")

	t.Log("the shard comes to serve without the coordinator, and its own log brings no old password back")
	killAll(s.Groups[0])
	shard.Members[1].Restart()
	s.Leader(1).AwaitReply("SET "+highKey+" v", "+OK")
	shard.Converge()
	expectError(shard.Members[0].Node, "AUTH app old", "WRONGPASS")

	t.Log("later changes apply")
	for _, m := range s.Groups[0].Members {
		m.Restart()
	}
	s.Coordinator().AwaitReply("ACL SETUSER app >newer", "+OK")
	shard.Members[0].AwaitReply("AUTH app newer", "+OK")
}

func TestShardIgnoresTheFileOfACoordinatorMemberThatDoesNotLead(t *testing.T) {
	s := startShards(t, 2, 3, "quorum-timeout 3000")
	s.Add(1)
	coordinator, shard := s.Groups[0], s.Groups[1]
	shard.Converge()
	killAll(shard)
	stale := coordinator.Leader()
	expectError(s.Coordinator(), "ACL SETUSER app on >new", "have yet to confirm it: 2 (")
	killAll(coordinator)

	stale.Restart("user gone on >old +@all")
	expectFirstReplies(t, shard.Members[0], map[string]string{"AUTH gone old": "-WRONGPASS", "AUTH app new": "+OK"})
}

func TestRemovedShardStartsWithItsOwnUsers(t *testing.T) {
	s := startShards(t, 2, 1, "user app on >old +@all")
	s.Add(1)
	s.Remove(1)
	removed := s.Groups[1].Members[0]
	s.Coordinator().Run("ACL SETUSER app resetpass >new")
	harness.Await(t, "a start without the coordinator's users", func() bool {
		s.Leader(1)
		removed.Kill()
		removed.Restart()
		return removed.Shows("AUTH app old", "+OK")
	})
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
	s.Coordinator().Run("ACL SETUSER app resetpass >new")
	early := logIn(s.Groups[1].Leader().Node, "app", "old")
	s.Add(1)
	expectClosed(t, early)

	later := logIn(s.Groups[1].Leader().Node, "app", "new")
	s.Coordinator().Run("ACL SETUSER app resetpass >newer")
	later.MustDo("PING")
}
