package quorum

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestSettingsAreShared(t *testing.T) {
	g := startThree(t, "timeout 7000")
	through := g.Followers()[0].Public
	through.Do("CONFIG", "SET", "timeout", "5000", "client-output-buffer-limit", "pubsub 1mb 0 0")
	through.Expect("*2\r\n$7\r\ntimeout\r\n$4\r\n5000", "CONFIG", "GET", "timeout")
	takeSnapshot(g.Members[0])
	through.Do("CONFIG", "SET", "client-output-buffer-limit", "normal 2mb 0 0")
	restartAll(g)
	for _, m := range g.Members {
		m.AwaitReply("CONFIG GET timeout", "5000")
		m.AwaitReply("CONFIG GET client-output-buffer-limit", "normal 2097152 0 0")
		m.AwaitReply("CONFIG GET client-output-buffer-limit", "pubsub 1048576 0 0")
		m.Process.WaitLog(`The group's value of timeout, "5000", replaces this member's "7000".`)
	}
}

func TestSettingsOfSearchAreSharedUnderTheirOtherNames(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, follower := g.Leader(), g.Followers()[0]
	follower.Public.Expect("+OK", "FT.CONFIG", "SET", "MAXSEARCHRESULTS", "4321")
	follower.Expect("-READONLY", "FT.CONFIG", "SET", "MAXSEARCHRESULTS", "1")
	leader.Expect("-", "FT.CONFIG", "SET", "MAXSEARCHRESULTS", "many")
	leader.Do("MULTI")
	leader.Do("FT.CONFIG", "SET", "MAXSEARCHRESULTS", "2")
	leader.Expect("*1\r\n-ERR A quorum group cannot change", "EXEC")
	for _, m := range g.Members {
		m.AwaitReply("FT.CONFIG GET MAXSEARCHRESULTS", "4321")
	}
}

func TestRefusedChangesChangeNothing(t *testing.T) {
	g := startThree(t)
	leader, follower := g.Leader(), g.Followers()[0]
	follower.Public.Expect("-ERR CONFIG SET failed", "CONFIG", "SET", "timeout", "5", "maxmemory", "much")
	follower.Public.Expect("-ERR Error in ACL SETUSER", "ACL", "SETUSER", "u", "on", "nonsense")
	leader.Expect("-ERR CONFIG SET cannot mix", "CONFIG", "SET", "timeout", "5", "loglevel", "debug")
	leader.Expect("-ERR CONFIG SET failed", "CONFIG", "SET", "quorum-members", "")
	follower.Expect("-READONLY", "CONFIG", "SET", "timeout", "5")
	follower.Expect("-READONLY", "ACL", "SETUSER", "u", "on")
	for _, line := range []string{"CONFIG SET timeout 5", "ACL SETUSER u on", "ACL DELUSER u", "ACL LOAD"} {
		leader.Do("MULTI")
		if !leader.Shows(line, "not allowed inside a transaction") {
			t.Errorf("%s was not refused inside MULTI", line)
		}
		leader.Expect("-EXECABORT", "EXEC")
	}
	for _, m := range g.Members {
		m.Expect("*2\r\n$7\r\ntimeout\r\n$1\r\n0", "CONFIG", "GET", "timeout")
		m.Expect("*1\r\n$7\r\ndefault", "ACL", "USERS")
	}
}

func TestCommandsAboutAMachineAreRefusedThroughAPipe(t *testing.T) {
	g := startThree(t)
	leader, follower := g.Leader(), g.Followers()[0]
	for _, line := range []string{
		"SHUTDOWN", "SAVE", "BGSAVE", "DEBUG SLEEP 0", "CONFIG REWRITE", "ACL SAVE", "CONFIG SET loglevel debug",
	} {
		if !follower.Public.Shows(line, "is relayed to the leader "+leader.Public.Addr) {
			t.Errorf("%s = %v, want a refusal that names the leader", line, follower.Public.Ask(line))
		}
	}
	follower.Do("CONFIG", "SET", "loglevel", "verbose")
	leader.Expect("*2\r\n$8\r\nloglevel\r\n$6\r\nnotice", "CONFIG", "GET", "loglevel")
}

func TestUsersAreShared(t *testing.T) {
	g := startThree(t)
	through := g.Followers()[0].Public
	var all sync.WaitGroup
	for i := range 10 { // each builds upon the others
		c := through.Dial()
		all.Go(func() { _, _ = c.TryDo("ACL", "SETUSER", "app", "~"+strconv.Itoa(i)+":*") })
	}
	all.Wait()
	through.Do("ACL", "SETUSER", "app", "on", ">secret", "+get", "+acl", "(~other +set)")
	want := through.Do("ACL", "LIST").Texts()[0]
	if got := strings.Count(want, ":*"); got != 10 {
		t.Errorf("the user has %d of 10 patterns: %s", got, want)
	}
	replaceLeader(g)
	for _, m := range g.Members {
		m.AwaitReply("ACL LIST", want)
	}

	self, other := g.Leader().Public.Dial(), g.Followers()[0].Dial()
	self.MustDo("AUTH", "app", "secret")
	other.MustDo("AUTH", "app", "secret")
	if n := self.MustDo("ACL", "DELUSER", "app", "nobody", "app").Int(); n != 1 {
		t.Errorf("ACL DELUSER has deleted %d users, want 1", n)
	}
	expectClosed(t, self)
	expectClosed(t, other)
}

func TestRequirePassReachesASharedDefaultUser(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	c := g.Leader().Public.Dial()
	c.MustDo("ACL", "SETUSER", "default", ">first")
	c.MustDo("CONFIG", "SET", "requirepass", "second \xff")
	restarted := g.Members[2]
	restarted.Kill()
	restarted.Restart()
	login := restarted.Dial()
	restarted.Await("the new password", func() bool {
		return login.Do("AUTH", "default", "first").IsError() && login.Do("AUTH", "default", "second \xff").IsOK()
	})
}

// startWithACLFiles starts three members, each with a file of its own that holds the given users.
func startWithACLFiles(t *testing.T, users string) *harness.Group {
	t.Parallel()
	k := harness.Sigrun.With("aclfile users.acl")
	g := harness.PlanGroup(t, k, k, k)
	for _, m := range g.Members {
		writeACLFile(t, m, users)
		m.Start()
	}
	g.Settle()
	return g
}

func writeACLFile(t *testing.T, m *harness.Member, users string) {
	testkit.NoError(t, os.WriteFile(filepath.Join(m.Dir, "users.acl"), []byte(users), 0o600))
}

// awaitUsers waits until ACL LIST has these lines on each member.
func awaitUsers(g *harness.Group, lines ...string) {
	for _, m := range g.Members {
		m.Await("the users "+strings.Join(lines, ", "), func() bool {
			return slices.Equal(m.Do("ACL", "LIST").Texts(), lines)
		})
	}
}

const defaultUser = "user default on nopass ~* &* +@all"

func TestSharedUsersOverrideTheFileAtAStart(t *testing.T) {
	testkit.Slow(t)
	g := startWithACLFiles(t, "user gone on nopass +@all\n")
	g.Leader().Do("ACL", "DELUSER", "gone")
	g.Leader().Do("ACL", "SETUSER", "added", "on")
	restartAll(g)
	awaitUsers(g, "user added on resetchannels -@all", defaultUser)
}

func TestACLLoadReplacesTheUsersOfAllMembers(t *testing.T) {
	const kept = "user kept on nopass ~app:* resetchannels -@all +get (~other resetchannels -@all +set)"
	g := startWithACLFiles(t, "user removed on nopass +@all\nuser kept on nopass +@all\n")
	leader, follower := g.Leader(), g.Followers()[0]
	leader.Do("ACL", "SETUSER", "made", "on", "nopass", "+@all")
	leader.Do("ACL", "SETUSER", "default", "-flushall")
	leader.Do("ACL", "DELUSER", "kept")
	relayed, local := follower.Public.Dial(), follower.Dial()
	relayed.MustDo("AUTH", "made", "any")
	local.MustDo("AUTH", "removed", "any")

	writeACLFile(t, leader, kept+"\n")
	leader.Expect("+OK", "ACL", "LOAD")
	follower.Public.Expect("-WRONGPASS", "AUTH", "made", "any")
	expectClosed(t, relayed)
	expectClosed(t, local)
	awaitUsers(g, defaultUser, kept)

	// The followers' files still have the old users.
	replaceLeader(g).Do("ACL", "SETUSER", "later", "on")
	takeSnapshot(follower)
	restartAll(g)
	awaitUsers(g, defaultUser, kept, "user later on resetchannels -@all")
}

func TestRolesAreShared(t *testing.T) {
	const (
		app     = "user app on nopass resetchannels -@all role=readers"
		readers = "role readers ~a:* resetchannels -@all +get"
	)
	g := startWithACLFiles(t, "role unused +get\n")
	through := g.Followers()[0].Public
	through.Do("ACL", "SETROLE", "readers", "~a:*")
	through.Do("ACL", "SETUSER", "app", "on", "nopass", "role=readers")
	through.Do("ACL", "SETROLE", "readers", "+get")
	through.Expect("-ERR Role 'readers' is assigned", "ACL", "DELROLE", "unused", "readers")
	through.Expect(":1", "ACL", "DELROLE", "unused")
	awaitUsers(g, readers, app, defaultUser)
	restartAll(g)
	awaitUsers(g, readers, app, defaultUser)
	for _, m := range g.Members {
		m.Expect("+OK", "ACL", "DRYRUN", "app", "GET", "a:1")
	}

	writeACLFile(t, g.Leader(), "role writers +set\n")
	g.Leader().Expect("+OK", "ACL", "LOAD")
	awaitUsers(g, "role writers resetchannels -@all +set", defaultUser)
}

func TestSharedUserBringsItsRoles(t *testing.T) {
	g := startWithACLFiles(t, "role readers +get\n")
	odd := g.Followers()[0]
	odd.Shutdown()
	writeACLFile(t, odd, "")
	odd.Restart()
	g.Leader().Do("ACL", "SETUSER", "app", "role=readers")
	awaitUsers(g, "role readers resetchannels -@all +get", "user app off resetchannels -@all role=readers", defaultUser)
}

func TestRefusedACLLoadChangesNothing(t *testing.T) {
	testkit.Slow(t)
	const old = "user old on nopass resetchannels +@all"
	g := startWithACLFiles(t, old+"\n")
	leader, follower := g.Leader(), g.Followers()[0]
	writeACLFile(t, leader, "user new on\n")
	writeACLFile(t, follower, "user new on\n")
	for _, port := range []*harness.Node{follower.Node, follower.Public} {
		if !port.Shows("ACL LOAD", "connect to the leader "+leader.Public.Addr) {
			t.Errorf("ACL LOAD on %s = %v, want a refusal that names the leader", port.Addr, port.Ask("ACL LOAD"))
		}
	}
	writeACLFile(t, leader, "user new on\nuser wrong nonsense\n")
	leader.Expect("-ERR users.acl:2: Syntax error", "ACL", "LOAD")
	testkit.NoError(t, os.Remove(filepath.Join(leader.Dir, "users.acl")))
	leader.Expect("-ERR Error loading ACLs", "ACL", "LOAD")
	awaitUsers(g, defaultUser, old)
}

func TestMembersReportUsersThatDiffer(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	odd := g.Followers()[0]
	odd.Shutdown()
	odd.Restart("user shop on >secret ~* +get")
	for _, m := range g.Members {
		m.AwaitReply("INFO quorum", odd.Listed+" has different users or passwords from the leader")
	}
	g.Leader().Do("ACL", "SETUSER", "shop", "off")
	for _, m := range g.Members {
		m.Await("the end of the problem", func() bool { return m.Info("quorum")["quorum_problem"] == "" })
	}
}

func TestSecretsStayOutOfFilesAndLogs(t *testing.T) {
	testkit.Slow(t)
	const secret = "a-password-to-look-for"
	g := startThree(t, "slowlog-log-slower-than 0")
	leader := g.Leader()
	change := func() {
		leader.Do("CONFIG", "SET", "requirepass", secret, "masterauth", secret, "timeout", "5000")
		leader.Do("ACL", "SETUSER", "app", "on", ">"+secret)
	}
	change()
	takeSnapshot(leader)
	change()
	leader.AwaitReply("CONFIG GET requirepass", secret)
	leader.AwaitReply("CONFIG GET masterauth", secret)
	places := map[string]string{"SLOWLOG": string(leader.Ask("SLOWLOG GET -1").Raw), "the log": leader.Process.Log()}
	killAll(g)

	files, _ := filepath.Glob(filepath.Join(leader.Dir, "quorum", "*"))
	for _, path := range files {
		content, err := os.ReadFile(path)
		testkit.NoError(t, err)
		places[path] = string(content)
	}
	for place, text := range places {
		if strings.Contains(text, secret) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret))) {
			t.Errorf("%s has the password, want at most its hash", place)
		}
	}
}
