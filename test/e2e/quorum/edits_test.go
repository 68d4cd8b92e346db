package quorum

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// startWithFiles starts a group whose members each have a config file with these lines.
func startWithFiles(t *testing.T, k harness.Kind, members int, lines ...string) *harness.Group {
	g := harness.PlanGroup(t)
	for range members {
		var m *harness.Member
		own := k
		own.Command = func(tb testing.TB) []string { return append(k.Command(tb), configFileOf(m)) }
		m = g.Plan(own)
		editFile(t, m, lines...)
	}
	for _, m := range g.Members {
		m.Start()
	}
	g.Settle()
	return g
}

func configFileOf(m *harness.Member) string { return filepath.Join(m.Dir, "sigrun.conf") }

func editFile(t *testing.T, m *harness.Member, lines ...string) {
	testkit.NoError(t, os.WriteFile(configFileOf(m), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// restartWith kills a member, and starts it with another config file.
func restartWith(t *testing.T, m *harness.Member, lines ...string) {
	m.Kill()
	editFile(t, m, lines...)
	m.Restart()
}

// withAdmin is a kind whose nodes log in as a user that the tests leave alone.
func withAdmin(k harness.Kind) harness.Kind {
	k = k.With("user admin on >admin ~* &* +@all")
	k.Login = []string{"admin", "admin"}
	return k
}

// awaitPassword waits until each member takes the first password for a user, and none of the others.
func awaitPassword(g *harness.Group, user, password string, dead ...string) {
	for _, m := range g.Members {
		m.Await(user+"'s password "+password, func() bool {
			c := m.Dial()
			defer c.Close()
			logsIn := func(password string) bool {
				reply, err := c.TryDo("AUTH", user, password)
				return err == nil && reply.IsOK()
			}
			for _, old := range dead {
				if logsIn(old) {
					return false
				}
			}
			return logsIn(password)
		})
	}
}

func TestNewPasswordInTheFilesReplacesTheSharedOne(t *testing.T) {
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3, "requirepass leaked", "timeout 1000")
	g.Leader().Run("ACL SETUSER default -flushall")
	g.Leader().Run("CONFIG SET timeout 2000 maxmemory-samples 7")

	t.Log("one after the other")
	for _, m := range g.Members {
		restartWith(t, m, "requirepass second", "timeout 3000")
		g.Settle()
		awaitPassword(g, "default", "second", "leaked")
	}
	for _, m := range g.Members {
		m.AwaitReply("CONFIG GET timeout", "3000")
		m.AwaitReply("CONFIG GET maxmemory-samples", "7")
		m.AwaitReply("ACL DRYRUN default FLUSHALL", "no permissions")
	}

	t.Log("all at once")
	for _, m := range g.Members {
		editFile(t, m, "requirepass third")
	}
	restartAll(g)
	awaitPassword(g, "default", "third", "second", "leaked")
	g.Leader().AwaitReply("CONFIG GET timeout", "$1\r\n0")

	t.Log("unchanged files undo no command")
	g.Leader().Run("CONFIG SET requirepass fourth timeout 4000")
	restartAll(g)
	awaitPassword(g, "default", "fourth", "third")
	g.Leader().AwaitReply("CONFIG GET timeout", "4000")
}

func TestLeakedPasswordRunsNoRecovery(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3)
	g.Leader().Run("CONFIG SET requirepass leaked")
	awaitPassword(g, "default", "leaked")
	killAll(g)
	m := g.Members[0]
	editFile(t, m, "requirepass new")
	replies := map[string]string{"AUTH leaked": "-WRONGPASS", "AUTH new": "+OK"}
	expectFirstReplies(t, m, replies)
	m.Kill()
	expectFirstReplies(t, m, replies) // the group has yet to hear of the change

	logIn(m.Node, "new").MustDo("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS")
	for _, other := range g.Members[1:] {
		other.Restart()
	}
	g.Settle()
	awaitPassword(g, "default", "new", "leaked")
}

func TestPasswordRunsNoRecoveryFromAnotherMachine(t *testing.T) {
	testkit.Slow(t)
	var own net.IP
	addrs, _ := net.InterfaceAddrs()
	for _, addr := range addrs {
		if ip, _, _ := net.ParseCIDR(addr.String()); ip.To4() != nil && ip.IsGlobalUnicast() {
			own = ip
		}
	}
	if own == nil {
		t.Skip("this machine has only loopback addresses")
	}
	g := startThree(t, "user app on >missed +@all")
	killAll(g)
	m := g.Members[0]
	m.Restart("protected-mode no")
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: own}}).Dial("tcp", m.Addr)
	testkit.NoError(t, err)
	defer c.Close()
	_, err = c.Write([]byte("AUTH app missed\r\nQUORUM RECOVER ACCEPT-DATA-LOSS\r\nQUIT\r\n"))
	testkit.NoError(t, err)
	if replies, _ := io.ReadAll(c); !strings.Contains(string(replies), "from the member's own machine") {
		t.Errorf("got %q, want a refusal", replies)
	}
}

func TestEditThatWaitsUndoesNoLaterCommand(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3)
	g.Leader().Run("CONFIG SET requirepass first timeout 1000")
	killAll(g)
	late := g.Members[0]
	editFile(t, late, "requirepass second", "timeout 2000")
	late.Restart()
	late.Kill()
	for _, m := range g.Members[1:] {
		m.Restart()
	}
	g.Leader().Run("CONFIG SET requirepass third")
	late.Restart()
	for _, m := range g.Members {
		m.AwaitReply("CONFIG GET timeout", "2000")
	}
	awaitPassword(g, "default", "third", "second", "first")
}

func TestFileThatRepeatsACommandIsNoEdit(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := startWithFiles(t, harness.Sigrun, 3, "timeout 1000")
	leader, rewritten, typed := g.Leader(), g.Followers()[0], g.Followers()[1]
	leader.Run("CONFIG SET timeout 2000")
	rewritten.AwaitReply("CONFIG GET timeout", "2000")
	rewritten.Run("CONFIG REWRITE")
	rewritten.Kill()
	editFile(t, typed, "timeout 2000")
	leader.Run("CONFIG SET timeout 3000")
	typed.AwaitReply("CONFIG GET timeout", "3000")
	typed.Kill()
	for _, m := range []*harness.Member{rewritten, typed} {
		m.Restart()
		m.Expect("*2\r\n$7\r\ntimeout\r\n$4\r\n3000", "CONFIG", "GET", "timeout")
	}

	t.Log("the way back to the value of the last start is an edit")
	g.Settle()
	typed.Run("CONFIG REWRITE")
	restartWith(t, typed, "timeout 2000")
	rewritten.AwaitReply("CONFIG GET timeout", "2000")
}

func TestEditsOfAnACLFileReachTheGroup(t *testing.T) {
	testkit.Slow(t)
	g := startWithACLFiles(t,
		"role r +get\nrole dropped\nuser app on >revoked +get\nuser gone on nopass\nuser held on role=r\n")
	g.Leader().Run("ACL LOAD")
	g.Leader().Run("ACL SETUSER app nopass")
	g.Leader().Run("ACL SETUSER made on role=dropped")
	m := g.Followers()[0]
	m.Kill()
	writeACLFile(t, m, "role r +set\nrole s\nuser app on >revoked +set\nuser new on role=s\nuser held on role=r\n")
	m.Restart()
	awaitUsers(g,
		"role r resetchannels -@all +set", "role s resetchannels -@all", "user app on nopass resetchannels -@all +set",
		defaultUser, "user held on resetchannels -@all role=r", "user made on resetchannels -@all",
		"user new on resetchannels -@all role=s")
}

func TestMissingPasswordOpensNoGroup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3, "requirepass first")
	g.Leader().Run("CONFIG SET requirepass second timeout 1000")
	restartWith(t, g.Followers()[0], "timeout 2000")
	g.Leader().AwaitReply("CONFIG GET timeout", "2000")
	awaitPassword(g, "default", "second", "any")

	restartWith(t, g.Followers()[1], `requirepass ""`)
	awaitPassword(g, "default", "any")
}

func TestEditOnAShardReachesTheCluster(t *testing.T) {
	t.Parallel()
	var groups []*harness.Group
	for range 3 {
		groups = append(groups, startWithFiles(t, withAdmin(harness.Sharded), 1, "requirepass leaked"))
	}
	s := harness.ShardsOf(t, groups...)
	s.Add(1, 2)
	s.Coordinator().Run("CONFIG SET timeout 1000")
	restartWith(t, groups[1].Members[0], "requirepass second", "timeout 2000")
	for _, g := range groups {
		awaitPassword(g, "default", "second", "leaked")
		g.Members[0].AwaitReply("CONFIG GET timeout", "2000")
	}

	restartWith(t, groups[0].Members[0], "requirepass third")
	restartAll(groups[1])
	for _, g := range groups {
		awaitPassword(g, "default", "third", "second", "leaked")
	}
}

func TestReturningMemberRevivesNoPassword(t *testing.T) {
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3, "requirepass first")
	away := g.Followers()[0]
	away.Kill()
	g.Leader().Run("CONFIG SET requirepass leaked")
	editFile(t, away, "requirepass leaked")
	g.Leader().Run("CONFIG SET requirepass last")
	away.Restart()
	g.Settle()
	awaitPassword(g, "default", "last", "first", "leaked")

	restartWith(t, away, "requirepass first") // this edit is later than any revocation
	awaitPassword(g, "default", "first", "leaked", "last")
}

func TestNewRightsReviveNoUser(t *testing.T) {
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3, "user app on >leaked +@all")
	g.Leader().Run("ACL DELUSER app")
	m := g.Followers()[0]
	restartWith(t, m, "user app on >leaked +@read")
	g.Settle()
	m.Expect("-WRONGPASS", "AUTH", "app", "leaked")

	restartWith(t, m, "user app on >new +@read")
	awaitPassword(g, "app", "new", "leaked")
}

func TestMemberWhosePasswordIsGoneDoesNotStart(t *testing.T) {
	t.Parallel()
	g := startWithFiles(t, withAdmin(harness.Sigrun), 3, "requirepass secret")
	m := g.Followers()[0]
	m.Kill()
	editFile(t, m)
	for range 2 {
		harness.StartTool(t, nil, testkit.SigrunBinary(t), "server", configFileOf(m), "--dir", m.Dir,
			"--port", m.Public.Port, "--quorum-members", g.List(), "--quorum-secret", harness.GroupSecret,
		).ExpectExit(1, "had a password at this member's last start")
	}
	editFile(t, m, `requirepass ""`)
	m.Restart()
	m.AwaitReply("ACL GETUSER default", "nopass")
}
