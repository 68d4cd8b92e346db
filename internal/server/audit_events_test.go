package server_test

import (
	"crypto/tls"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const withAudit = "audit-file audit.log"

// audited returns the events that n has recorded since the previous call, each as the values of its main fields.
func audited(n *harness.Node) (events []string) {
	const mark = "admin ok default slowlog|len LEN"
	path := filepath.Join(n.Process.Dir, "audit.log")
	n.Run("SLOWLOG LEN")
	n.Await("the audit file", func() bool {
		text, _ := os.ReadFile(path)
		events = nil
		for line := range strings.Lines(string(text)) {
			var e struct {
				Event, Result, User, As, Cmd, Within, Rights string
				Keys, Args                                   []string
			}
			_ = json.Unmarshal([]byte(line), &e) // the last line may be incomplete
			values := slices.Concat([]string{e.Event, e.Result, e.User, e.As, e.Cmd, e.Within}, e.Keys, e.Args)
			values = slices.DeleteFunc(append(values, e.Rights), func(v string) bool { return v == "" })
			events = append(events, strings.Join(values, " "))
		}
		return slices.Contains(events, mark)
	})
	testkit.NoError(n.T(), os.Truncate(path, 0))
	return events[:slices.Index(events, mark)]
}

func expectAudited(n *harness.Node, want ...string) {
	n.T().Helper()
	if got := audited(n); !slices.Equal(got, want) {
		n.T().Errorf("got the events\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestAuditOfCertificates(t *testing.T) {
	files, port := harness.NewTLSFiles(t), harness.FreePort(t)
	n := harness.Sigrun.With(files.Settings()...).Start(t, withAudit, "tls-port "+port, "tls-auth-clients-user CN")
	n.Run("ACL SETUSER ann on +ping")
	audited(n)
	for _, name := range []string{"ann", "nobody"} {
		conn, err := tls.Dial("tcp", net.JoinHostPort(n.Host, port), files.Authority.Client(&testkit.Cert{Name: name}))
		testkit.NoError(t, err)
		testkit.NewClient(t, conn).MustDo("PING")
	}
	expectAudited(n, "auth ok ann certificate", "auth DENIED default nobody certificate")
}

func TestAuditOfLateDenials(t *testing.T) {
	n := harness.Sigrun.Start(t, withAudit)
	n.Run("ACL SETUSER ann on nopass +@all ~k")
	c, blocked := dialAs(n, "ann"), dialAs(n, "ann")
	blocked.Send("BLPOP", "k", "0")
	n.AwaitField("blocked_clients", "1")
	c.Pipeline([]string{"MULTI"}, []string{"GET", "k"})
	n.Run("ACL SETUSER ann resetkeys")
	audited(n)

	c.Do("EXEC")
	c.MustDo("EVAL", "redis.pcall('SET', 'k', 'private') return 1", "0")
	n.Run("RPUSH k x")
	_, err := blocked.Receive()
	testkit.NoError(t, err)
	expectAudited(n,
		"denied NOPERM ann get transaction k", "denied NOPERM ann set script k", "denied NOPERM ann blpop k")

	n.Run("ACL SETUSER ann -exec")
	audited(n)
	c.Pipeline([]string{"MULTI"}, []string{"EXEC"})
	expectAudited(n, "denied NOPERM ann exec")
}

func TestAuditOfWritesWithoutKeys(t *testing.T) {
	n := harness.Sigrun.Start(t, withAudit, "appendonly yes")
	audited(n)
	for _, line := range []string{"FLUSHALL", "MULTI", "SET k v", "SWAPDB 0 1", "EXEC", "SCRIPT FLUSH"} {
		n.Ask(line)
	}
	n.Do("EVAL", "redis.call('SET', 'k', 'v') redis.call('FLUSHDB')", "0")
	n.Try("FUNCTION", "LOAD", "private")
	expectAudited(n, "admin ok default flushall", "admin ok default swapdb transaction 0 1",
		"admin ok default script|flush FLUSH", "admin ok default flushdb script",
		"admin ERR default function|load LOAD (redacted)")

	n.Run("DEBUG LOADAOF")
	expectAudited(n, "admin ok default debug LOADAOF")
}

func TestAuditOfRights(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.acl")
	testkit.NoError(t, os.WriteFile(file, nil, 0o600))
	n := harness.Sigrun.Start(t, withAudit, "aclfile "+testkit.Quote(file))
	audited(n)
	n.Run("ACL SETUSER ann on >secret #%s ~k +get", strings.Repeat("a", 64))
	n.Ask("ACL SETUSER ann secret")
	expectAudited(n, "admin ok user changed ann passwords changed on ~k resetchannels -@all +get",
		"admin ok default acl|setuser SETUSER ann on (redacted) (redacted) ~k +get",
		"admin ERR default acl|setuser SETUSER (redacted) (redacted)")

	long := "on nopass ~" + strings.Repeat("k", 200) + " resetchannels +@all"
	testkit.NoError(t, os.WriteFile(file, []byte("user bob "+long+"\n"), 0o600))
	n.Run("ACL LOAD")
	n.Run("ACL DELUSER bob")
	expectAudited(n, "admin ok user deleted ann", "admin ok user changed bob "+long, "admin ok default acl|load LOAD",
		"admin ok user deleted bob", "admin ok default acl|deluser DELUSER bob")
}

func TestAuditInAGroup(t *testing.T) {
	testkit.Slow(t)
	k := harness.Sigrun.With(withAudit)
	g := harness.StartGroup(t, k, k)
	leader, follower := g.Leader().Node, g.Followers()[0].Node
	audited(leader)
	leader.Expect("-ERR", "QUORUM", "REMOVE", "127.0.0.1:1")
	leader.Run("ACL SETUSER ann on +get")
	const changed = "admin ok user changed ann on resetchannels -@all +get"
	expectAudited(leader,
		"admin pending default quorum|remove REMOVE 127.0.0.1:1", "admin ERR default quorum|remove REMOVE 127.0.0.1:1",
		"admin pending default acl|setuser SETUSER ann on +get", changed,
		"admin ok default acl|setuser SETUSER ann on +get")

	follower.AwaitReply("ACL USERS", "ann")
	if got := audited(follower); !slices.Contains(got, changed) {
		t.Errorf("the follower has recorded %q, want %q among them", got, changed)
	}
}

func TestHeartbeatsAreNotAudited(t *testing.T) {
	testkit.Slow(t)
	shards := harness.StartShards(t, 2, 1, withAudit)
	shards.Add(1)
	for heartbeat, n := range map[string]*harness.Node{
		"quorum|status": shards.Coordinator(),
		"replconf":      harness.StartFleet(t, harness.Sigrun.With(withAudit), harness.Sigrun).Primary,
	} {
		calls := func() string { return n.Info("commandstats").Parts("cmdstat_" + heartbeat)["calls"] }
		audited(n)
		before := calls()
		n.Await("a heartbeat", func() bool { return calls() != before })
		expectAudited(n)
	}
}

func TestAuditHidesMisplacedPasswords(t *testing.T) {
	n := harness.Sigrun.Start(t, withAudit)
	n.Try("ACL", "SETUSER", "bob on >s3cret")
	n.Ask("ACL SETUSER >s3cret")
	n.Ask("CONFIG SET requirpass s3cret")
	for _, event := range audited(n) {
		if strings.Contains(event, "s3cret") {
			t.Errorf("got %q, want no password", event)
		}
	}
}
