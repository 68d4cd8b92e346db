package settings

import (
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
)

var peers = []harness.Kind{harness.Valkey, harness.Redis70, harness.Redis82, harness.Redis88}

// eachDirection runs a test from Sigrun to Sigrun, and between each real peer and Sigrun in both directions.
func eachDirection(t *testing.T, test func(t *testing.T, from, to harness.Kind)) {
	run := func(from, to harness.Kind) {
		t.Run(from.Name+" to "+to.Name, func(t *testing.T) {
			harness.Need(t, from, to)
			test(t, from, to)
		})
	}
	run(harness.Sigrun, harness.Sigrun)
	for _, peer := range peers {
		run(peer, harness.Sigrun)
		run(harness.Sigrun, peer)
	}
}

// connect returns a new connection with the Login of the node's kind.
func connect(n *harness.Node) *remote.Conn {
	conn := &remote.Conn{Endpoint: client.Endpoint{Addr: n.Addr}, Timeout: time.Minute}
	if n.Kind.Login != nil {
		conn.User, conn.Password = n.Kind.Login[0], n.Kind.Login[1]
	}
	n.T().Cleanup(conn.Close)
	return conn
}

func read(n *harness.Node) *Server {
	n.T().Helper()
	s, err := Read(n.T().Context(), connect(n))
	testkit.NoError(n.T(), err)
	return s
}

func compare(source, target *harness.Node) []Difference {
	source.T().Helper()
	return Compare(read(source), read(target), Options{})
}

func copyTo(target *harness.Node, differences []Difference) Result {
	target.T().Helper()
	result, err := Copy(target.T().Context(), connect(target), differences)
	testkit.NoError(target.T(), err)
	return result
}

// withoutVersions leaves out the differences that two products have by default.
func withoutVersions(differences []Difference) []Difference {
	return slices.DeleteFunc(differences, func(d Difference) bool { return strings.Contains(d.Name, "redis") })
}

// expectNames checks the names of differences, which commas separate. "!" marks those that cannot be copied.
func expectNames(t *testing.T, differences []Difference, want string) {
	t.Helper()
	var names []string
	for _, d := range differences {
		name := strings.ReplaceAll(d.Name, `"`, "")
		if !d.Copyable() {
			name += "!"
		}
		names = append(names, name)
	}
	if got := strings.Join(names, ", "); got != want {
		t.Fatalf("differences:\n got %s\nwant %s\n%q", got, want, differences)
	}
}

func expectText(t *testing.T, value any, want string) {
	t.Helper()
	if got := fmt.Sprint(value); !strings.Contains(got, want) {
		t.Fatalf("%q is not in %s", want, got)
	}
}

func TestDefaults(t *testing.T) {
	for _, test := range []struct {
		kind        harness.Kind
		there, back string
	}{
		{harness.Sigrun, "", ""},
		{harness.Valkey, "", ""},
		{harness.Redis70, "extended-redis-compatibility", "redis_version!"},
		{harness.Redis82, "redis-version, extended-redis-compatibility", ""},
		{harness.Redis88, "redis-version, extended-redis-compatibility", ""},
		{harness.ValkeyWithModules, "search-max-prefix-expansions", "search-max-prefix-expansions"},
	} {
		t.Run(test.kind.Name, func(t *testing.T) {
			source, target := test.kind.Start(t), harness.Sigrun.Start(t)
			expectNames(t, compare(target, source), test.back)
			differences := compare(source, target)
			expectNames(t, differences, test.there)
			expectNames(t, copyTo(target, differences).Copied, test.there)
		})
	}
}

func TestCopySettings(t *testing.T) {
	eachDirection(t, func(t *testing.T, from, to harness.Kind) {
		source := from.Start(t, "lua-time-limit 77", "hash-max-ziplist-entries 7", "notify-keyspace-events Exg",
			"client-output-buffer-limit pubsub 1mb 0 0", "client-output-buffer-limit replica 3mb 0 0",
			"maxmemory 100mb", "tcp-keepalive 7", "acl-pubsub-default allchannels", "appendonly yes",
			"appendfsync always", "masterauth hunter2", "loglevel verbose", "repl-timeout 99")
		target := to.StartWithFile(t, "")
		differences := withoutVersions(compare(source, target))
		const all = "acl-pubsub-default, appendfsync, appendonly, busy-reply-threshold, client-output-buffer-limit, " +
			"hash-max-listpack-entries, maxmemory, notify-keyspace-events, tcp-keepalive"
		expectNames(t, differences, all)

		for range 2 {
			result := copyTo(target, differences)
			expectNames(t, result.Copied, all)
			testkit.NoError(t, result.Unsaved)
		}
		target.AwaitSaves()
		target.Kill()
		target.Restart()
		expectNames(t, withoutVersions(compare(source, target)), "")
		if !target.Shows("CONFIG GET client-output-buffer-limit", "slave 268435456 67108864 60 pubsub 1048576 0 0") {
			t.Fatal("only the limit of subscribers should have changed")
		}
	})
}

func TestRules(t *testing.T) {
	for _, test := range []struct{ source, target, want, text string }{
		{"min-replicas-to-write 1", "", "min-replicas-to-write!", "too few replicas"},
		{"min-replicas-to-write 2000001", "min-replicas-to-write 1", "", ""},
		{"", "min-replicas-to-write 1000001", "min-replicas-to-write!", `"0" on the source and "1" on the target`},
		{"", "import-mode yes; appendonly yes; save 1 1; maxclients 10001; databases 17", "", ""},
		{"save 9 9; maxclients 50; databases 17", "maxclients 40", "databases!, maxclients, save", "needs a restart"},
		{"appendonly yes", "appendonly yes; appendfsync always", "", ""},
		{"", "maxmemory 1gb", "maxmemory!", "may need its limit"},
		{"maxmemory 1000", "", "maxmemory!", "already uses more"},
		{"locale-collate C", "locale-collate C", "locale-collate!", "ignores"},
		{"protected-mode no", "protected-mode yes", "protected-mode!", "without a password"},
		{"enable-debug-command local", "", "enable-debug-command!", "needs a restart"},
		{"search-default-dialect 2; command-work-limit 5", "", "command-work-limit, search-default-dialect", ""},
		{"bf-error-rate 0.0100; notify-keyspace-events Kl$", "notify-keyspace-events $lK", "", ""},
		{"", "cluster-enabled yes", "cluster-enabled!, databases!", `"16" on the source and "1" on the target`},
		{"lua-memory-limit 0", "lua-memory-limit 1mb", "lua-memory-limit", ""},
		{"cluster-require-full-coverage no", "", "", ""},
	} {
		t.Run(test.source+" to "+test.target, func(t *testing.T) {
			start := func(settings string) *harness.Node {
				if settings == "" {
					return harness.Sigrun.Start(t)
				}
				return harness.Sigrun.Start(t, strings.Split(settings, "; ")...)
			}
			differences := compare(start(test.source), start(test.target))
			expectNames(t, differences, test.want)
			expectText(t, differences, test.text)
		})
	}
}

func TestRisks(t *testing.T) {
	base := read(harness.Sigrun.Start(t))
	with := func(text string) *Server {
		r := Record{Users: []string{"user default on nopass ~* &* +@all"}, Settings: map[string]string{}}
		for line := range strings.SplitSeq(text, "; ") {
			switch name, value, _ := strings.Cut(line, " "); name {
			case "":
			case "user":
				r.Users = append(r.Users, line)
			default:
				r.Settings[name] = value
			}
		}
		s, err := base.With(r)
		testkit.NoError(t, err)
		return s
	}
	const closed = "user default on #aa ~* &* +@all"
	for _, test := range []struct {
		source, target string
		want           Risk
	}{
		{"appendonly yes", "save 1 1", Persistence},
		{"appendonly yes", "appendonly yes; appendfsync no", Persistence},
		{"appendonly yes", "appendonly yes; no-appendfsync-on-rewrite yes", Persistence},
		{"appendfsync always", "", ""},
		{"save 60 1 5 100", "save 60 1", Persistence},
		{"save 60 1 5 100", "save 5 1", ""},
		{"save 60 1", "appendonly yes", ""},
		{"save 60 1", "save 60 1; stop-writes-on-bgsave-error no", Persistence},
		{"min-replicas-to-write 1", "", Replication},
		{"", "min-replicas-to-write 1", Replication},
		{"maxmemory 9000000", "maxmemory-policy volatile-lru", Eviction},
		{"maxmemory-policy volatile-ttl", "maxmemory 9000000; maxmemory-policy allkeys-lru", Eviction},
		{"maxmemory-policy allkeys-lfu", "maxmemory 9000000", Eviction},
		{"maxmemory-policy allkeys-lfu", "maxmemory 9000000; maxmemory-policy allkeys-lru", ""},
		{"", "maxmemory-policy allkeys-lru", ""},
		{"maxmemory 9000000; maxmemory-policy allkeys-lru", "maxmemory-policy allkeys-lru", Eviction},
		{"protected-mode yes", "protected-mode private", Access},
		{"protected-mode yes", "protected-mode no; " + closed, ""},
		{"enable-debug-command no", "", Access},
		{closed, "", Access},
		{closed, "user default on #bb ~* &* +@all; user other on #cc ~* +@all", ""},
		{closed, closed + "; user guest on nopass ~* +get", Access},
		{closed + "; user app on #aa ~app:* +get", closed + "; user app on #aa ~* +get", Access},
		{closed + "; user app on #aa ~app:* +get", closed, ""},
		{"user app on #aa ~app:* +get", "user app on nopass ~* +@all", ""},
	} {
		var got Risk
		for _, d := range Compare(with(test.source), with(test.target), Options{}) {
			got += d.Risk
		}
		if got != test.want {
			t.Errorf("%q to %q: got the risk %q, want %q", test.source, test.target, got, test.want)
		}
	}
}

func TestRecordIsRestored(t *testing.T) {
	source, target := harness.Sigrun.Start(t, "timeout 1000", "masterauth hunter2"), harness.Sigrun.Start(t)
	source.Run("ACL SETUSER app on >hunter2 ~app:* +@read")
	record, err := read(source).Record()
	testkit.NoError(t, err)
	if text := fmt.Sprint(record); strings.Contains(text, "hunter2") {
		t.Fatalf("a password is in %s", text)
	}
	now := read(target)
	then, err := now.With(record)
	testkit.NoError(t, err)
	expectNames(t, copyTo(target, Compare(then, now, Options{})).Copied, "user app, timeout")
	target.Run("AUTH app hunter2")
}

func TestMemoryLimitIsPerPrimary(t *testing.T) {
	server := read(harness.Sigrun.Start(t, "maxmemory 1gb"))
	expectNames(t, Compare(server, server, Options{}), "")
	expectNames(t, Compare(server, server, Options{Resharded: true}), "maxmemory!")
}

func TestUnknownSettingsAreReportedWithoutTheirValues(t *testing.T) {
	node := harness.Sigrun.Start(t)
	source, target := read(node), read(node)
	source.settings["new-limit"] = setting{"hunter2", configSet("new-limit")}
	source.settings["new-token"] = setting{"hunter2", configSet("new-token")}
	target.settings["new-token"] = setting{"hunter3", configSet("new-token")}

	differences := Compare(source, target, Options{})
	expectNames(t, differences, "new-token!, settings!")
	expectText(t, differences, "lacks these settings of the source: new-limit.")
	if text := fmt.Sprint(differences); strings.Contains(text, "hunter") {
		t.Fatal(text)
	}
}

func TestSettingsOfOneSideOnly(t *testing.T) {
	sigrun := harness.Sigrun.Start(t, "command-work-limit 5", "lua-enable-insecure-api yes")
	valkey := harness.Valkey.Start(t)
	expectNames(t, compare(sigrun, valkey), "command-work-limit!, lua-enable-insecure-api")
	expectText(t, compare(valkey, sigrun), `command-work-limit is absent on the source and "5" on the target`)
}

func TestEventClassesThatValkeyHides(t *testing.T) {
	const events = "notify-keyspace-events KEAn"
	valkey, sigrun := harness.Valkey.Start(t, events), harness.Sigrun.Start(t, events)
	expectNames(t, compare(valkey, sigrun), "")
	expectText(t, copyTo(valkey, compare(sigrun, valkey)).Refused, "still shows a difference")
}

func TestDisabledCommands(t *testing.T) {
	eachDirection(t, func(t *testing.T, from, to harness.Kind) {
		const both = "rename-command SORT ''\n"
		source := from.StartWithFile(t, both+"rename-command FLUSHALL ''\nrename-command KEYS hunter2")
		target := to.StartWithFile(t, both+"rename-command OBJECT ''")
		got := fmt.Sprint(withoutVersions(compare(source, target)))
		const want = "[Only the source has renamed or disabled FLUSHALL, KEYS (rename-command). " +
			"Only the target has renamed or disabled OBJECT (rename-command).]"
		if got != want {
			t.Fatal(got)
		}
	})
}

func TestForbiddenCommands(t *testing.T) {
	managed := harness.Valkey.OrSigrun().StartWithFile(t, "rename-command CONFIG ''\nrename-command ACL ''")
	open := harness.Sigrun.Start(t)
	for _, differences := range [][]Difference{compare(managed, open), compare(open, managed)} {
		expectNames(t, differences, "users!, settings!")
		expectText(t, differences, "Settings were not compared ("+managed.Addr+" refused CONFIG")
	}
}

func TestTLSOnOneSide(t *testing.T) {
	node := harness.Sigrun.Start(t)
	plain, secure := read(node), read(node)
	secure.login.TLS = &tls.Config{}
	secure.settings["port"] = setting{"0", configSet("port")}
	expectNames(t, Compare(secure, plain, Options{}), "tls-port!")
	expectNames(t, Compare(plain, secure, Options{}), "port!")
}

func TestChangesThatAreNotSaved(t *testing.T) {
	source := harness.Sigrun.Start(t, "timeout 1000")
	withoutFile, replica := harness.Sigrun.Start(t), harness.Sigrun.StartWithFile(t, "")
	replica.ReplicaOf(source.Port)

	for target, cause := range map[*harness.Node]string{withoutFile: "without a config file", replica: "temporary"} {
		result := copyTo(target, Compare(read(source), read(target), Options{InMigration: true}))
		expectNames(t, result.Copied, "timeout")
		expectText(t, result.Unsaved, cause)
	}
	text, err := os.ReadFile(replica.ConfigFile)
	testkit.NoError(t, err)
	if strings.Contains(string(text), "replicaof") {
		t.Fatalf("the config file has become:\n%s", text)
	}
}

func TestGroup(t *testing.T) {
	single := harness.Sigrun.Start(t, "appendonly yes", "timeout 1000", "maxclients 60")
	single.Run("ACL SETUSER app on >secret ~app:* +@read")
	member := harness.Sigrun.With("maxclients 50")
	group := harness.StartGroup(t, member, member, member)
	public := group.Members[1].Public

	differences := compare(single, public)
	expectNames(t, differences, "user app, maxclients!, timeout")
	for range 2 {
		result := copyTo(public, differences)
		expectNames(t, result.Copied, "user app, timeout")
		testkit.NoError(t, result.Unsaved)
	}
	for _, m := range group.Members {
		m.AwaitReply("ACL USERS", "app")
		m.AwaitReply("CONFIG GET timeout", "1000")
	}
	expectNames(t, compare(public, single), "appendfsync, replicas!")
}

func TestShards(t *testing.T) {
	source := harness.Valkey.OrSigrun().Start(t, "cluster-enabled yes", "timeout 1000")
	source.Run("ACL SETUSER app on >secret ~app:* +@read")
	shards := harness.StartShards(t, 2, 1)
	shards.Add(1)

	first, second := compare(source, shards.Leader(0)), compare(source, shards.Leader(1))
	expectNames(t, first, "user app, timeout")
	expectNames(t, copyTo(shards.Leader(0), first).Copied, "user app, timeout")
	expectNames(t, copyTo(shards.Leader(1), second).Copied, "user app, timeout")
}
