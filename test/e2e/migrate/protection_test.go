package migrate

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// These tests are about what success promises for the target: it protects the data as well as the source did, has room
// to go on, and nobody else on it is harmed.

var oldKind = harness.Valkey.OrSigrun()

// configured starts a server with these lines in its config file.
func configured(t *testing.T, k harness.Kind, lines ...string) *harness.Node {
	return k.With("repl-diskless-sync-delay 0").StartWithFile(t, strings.Join(lines, "\n"))
}

// moveNow runs a whole migration. Each option may be several words.
func moveNow(t *testing.T, status int, source, target string, options ...string) string {
	t.Helper()
	return runMigrate(t, status, "", append(strings.Fields(strings.Join(options, " ")), source, target, "--yes")...)
}

func requireClosed(t *testing.T, servers ...*harness.Node) {
	t.Helper()
	for _, s := range servers {
		harness.Await(t, s.Addr+" to want a password", func() bool {
			stranger := harness.Attach(t, s.Addr)
			defer stranger.Disconnect()
			return strings.HasPrefix(stranger.Try("GET", "k").Text, "NOAUTH")
		})
	}
}

// closedSource returns the URL of a source with one key, and its login.
func closedSource(t *testing.T, user string) (url string, login []string) {
	from := configured(t, oldKind)
	do(t, from, "SET k v; ACL SETUSER "+user+" on resetpass >s3cret ~* &* +@all")
	if user != "default" {
		do(t, from, "ACL SETUSER default off -@all")
	}
	return "redis://" + user + ":s3cret@" + from.Addr, []string{user, "s3cret"}
}

func logInWith(login []string, servers ...*harness.Node) {
	for _, s := range servers {
		s.Kind.Login = login
		s.Disconnect()
	}
}

func TestPasswordIsCarriedOver(t *testing.T) {
	t.Parallel()
	for _, user := range []string{"default", "mover"} {
		t.Run(user, func(t *testing.T) {
			t.Parallel()
			source, login := closedSource(t, user)
			to := configured(t, harness.Sigrun, "appendonly yes")
			replica := configured(t, harness.Sigrun, "replicaof "+to.HostPort())
			to.AwaitReplicas(1)
			contains(t, moveNow(t, 2, source, to.Addr),
				`needs no password`, `pass --copy-users. To`, `--accept "access"`)
			to.Expect(":0", "DBSIZE")

			moveNow(t, 0, source, to.Addr, "--copy-users --copy-settings")
			logInWith(login, to, replica)
			for _, s := range []*harness.Node{to, replica} {
				requireClosed(t, s)
				s.Kill()
				s.Restart()
				requireClosed(t, s)
			}
			replica.AwaitLink()
			replica.AwaitReply("GET k", "v")
		})
	}
}

func TestPasswordIsCarriedOverToAGroup(t *testing.T) {
	t.Parallel()
	source, login := closedSource(t, "default")
	g := group(t)
	follower := g.Followers()[0]
	replica := configured(t, harness.Sigrun, "replicaof "+g.Leader().Public.HostPort())
	replica.AwaitLink()
	moveNow(t, 0, source, follower.Public.Addr, "--copy-users")
	requireClosed(t, append(publicPorts(g), follower.Node, replica)...)
	logInWith(login, follower.Public, replica)
	reconnects(t, replica, follower.Public)
}

func TestPasswordIsCarriedOverToShards(t *testing.T) {
	t.Parallel()
	source, login := closedSource(t, "mover")
	shards := harness.StartShards(t, 2, 1)
	shards.Add(1)
	members := publicPorts(shards.Groups...)
	moveNow(t, 0, source, members[0].Addr, "--copy-users")
	requireClosed(t, members...)
	logInWith(login, members...)
	ownerOf(t, members, "k").Expect("$1\r\nv", "GET", "k")
}

func TestPasswordIsCarriedOverToSentinels(t *testing.T) {
	t.Parallel()
	source, login := closedSource(t, "default")
	kinds := []harness.Kind{oldKind, oldKind}
	to := harness.StartSentinelGroup(t, kinds, kinds)
	moveNow(t, 0, source, to.Sentinels[0].Addr, "--copy-users --target-sentinel", harness.MonitoredName)
	requireClosed(t, to.Servers...)
	logInWith(login, to.Servers...)
	for _, s := range to.Servers {
		s.Run("CLIENT KILL TYPE pubsub")
		s.AwaitReply("PUBSUB NUMSUB __sentinel__:hello", ":2")
	}
	reconnects(t, to.Servers[1], to.Servers[0])
}

func TestCopyOutlastsAKill(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ protection, option string }{
		{"appendonly yes appendfsync always", "--sample 0"},
		{"appendonly yes appendfsync always", "--no-way-back"},
		{"save '3600 1'", "--no-way-back"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			from, to := configured(t, oldKind), configured(t, harness.Sigrun, "rdb-key-save-delay 1000")
			do(t, from, "DEBUG POPULATE 1500; CONFIG SET "+c.protection)
			contains(t, moveNow(t, 2, from.Addr, to.Addr, c.option),
				`pass --copy-settings. To`, `--accept "persistence"`)
			moveNow(t, 0, from.Addr, to.Addr, c.option, "--copy-settings")
			to.Kill()
			to.Restart()
			to.AwaitReply("DBSIZE", ":")
			to.Expect(":1500", "DBSIZE")
		})
	}
}

func TestProtectionMustOutlastARestart(t *testing.T) {
	t.Parallel()
	from := configured(t, oldKind, "appendonly yes")
	withoutFile, unable := harness.Sigrun.Start(t), configured(t, harness.Sigrun)
	testkit.NoError(t, os.Remove(unable.ConfigFile))
	testkit.NoError(t, os.Mkdir(unable.ConfigFile, 0o700))
	for to, status := range map[*harness.Node]int{withoutFile: 2, unable: 3} {
		contains(t, moveNow(t, status, from.Addr, to.Addr, "--copy-settings"),
			"copy of appendonly", `--accept "unsaved"`)
		to.ExpectNumber("aof_enabled", 0)
	}
}

func TestProtectionIsCheckedAgainAtTheCutOver(t *testing.T) {
	t.Parallel()
	for change, name := range map[string]string{
		"appendonly no":                "persistence",
		"maxmemory-policy allkeys-lru": "eviction-policy",
		"maxmemory LIMIT":              "room",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := configured(t, oldKind, "appendonly yes")
			to := configured(t, harness.Sigrun, "appendonly yes", "maxmemory 1gb", "value-compression no")
			do(t, from, "DEBUG POPULATE 100 k 100000")
			m := between(t, from, to)
			m.Accept = nil
			m.onAsk = func() {
				limit := to.Number("used_memory") - to.Number("mem_not_counted_for_evict") + 200_000
				do(t, to, "CONFIG SET "+strings.Replace(change, "LIMIT", fmt.Sprint(limit), 1))
			}
			m.fails(t, fmt.Sprintf("--accept %q", name))
			inCharge(t, from)
		})
	}
}

func TestTargetNeedsReplicasUnlessItIsAGroup(t *testing.T) {
	t.Parallel()
	from := harness.StartFleet(t, oldKind.With("appendonly yes"), oldKind, oldKind, oldKind).Primary
	single, member := sigrun(t, "appendonly yes").Addr, group(t).Leader().Public.Addr
	contains(t, moveNow(t, 2, from.Addr, single, "--check --no-way-back"), "has 3 replicas, and the target 0")
	contains(t, moveNow(t, 2, member, single, "--check"), `--accept "replicas"`, `--accept "persistence"`)
	moveNow(t, 0, from.Addr, member, "--check --accept restart")
}

func TestFilesOfAReplicaCount(t *testing.T) {
	t.Parallel()
	from := harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun.With("appendonly yes"))
	contains(t, moveNow(t, 2, from.Nodes[0].Addr, sigrun(t).Addr, "--check --copy-settings"), `--accept "persistence"`)
}

// The backlog of a Valkey counts toward its maxmemory, but is no data.
func TestInteropBacklogLeavesRoom(t *testing.T) {
	t.Parallel()
	settings := []string{"maxmemory 25mb", "repl-backlog-size 16mb", "rdbcompression no"}
	value := testkit.Noise(1, 100_000)
	store := func(s *harness.Node, from, to int) {
		for i := from; i < to; i++ {
			s.Do("SET", fmt.Sprint("{b}", i), value)
		}
	}
	t.Run("into shards", func(t *testing.T) {
		t.Parallel()
		from, to := configured(t, harness.Valkey, settings...), harness.StartShards(t, 3, 1)
		to.Add(1, 2)
		store(from, 0, 70)
		harness.StartMember(t, harness.Valkey).ReplicaOf(from.Port)
		from.AwaitReplicas(1)
		for range 200 {
			from.Try("SET", "{b}0", value)
		}
		moveNow(t, 0, from.Addr, to.Leader(0).Addr, "--accept replicas")
		store(ownerOf(t, publicPorts(to.Groups...), "b"), 70, 85)
	})
	t.Run("and back", func(t *testing.T) {
		t.Parallel()
		old, new := configured(t, harness.Valkey, settings...), configured(t, harness.Sigrun)
		store(old, 0, 90)
		m := between(t, old, new)
		m.onAsk = func() {
			for range 3 {
				store(old, 0, 80)
			}
		}
		m.succeeds(t)
		contains(t, moveNow(t, 2, new.Addr, old.Addr), "lower its repl-backlog-size")
		old.Run("CONFIG SET repl-backlog-size 1mb")
		moveNow(t, 0, new.Addr, old.Addr)
		for range 3 {
			store(old, 0, 100)
		}
	})
}

func TestSentinelClientsMustFindTheGroup(t *testing.T) {
	t.Parallel()
	kinds := []harness.Kind{oldKind}
	from, to := harness.StartSentinelGroup(t, kinds, kinds), harness.StartGroup(t, harness.Sigrun)
	source, member := from.Sentinels[0].Addr, to.Leader()
	check := "--check --source-sentinel " + harness.MonitoredName
	contains(t, moveNow(t, 2, source, member.Public.Addr, check), "CONFIG SET quorum-name main")
	member.Run("CONFIG SET quorum-name main")
	moveNow(t, 0, source, member.Public.Addr, check)

	const wanted = "wants its own password"
	from.Servers[0].Run("CONFIG SET requirepass s3cret")
	contains(t, moveNow(t, 2, ":s3cret@"+source, member.Public.Addr, check, "--copy-users"), wanted)
	member.Run("CONFIG SET requirepass s3cret")
	contains(t, moveNow(t, 2, ":s3cret@"+source, ":s3cret@"+member.Public.Addr, check), wanted)
}

// The last message of each run says all that the next step needs.
func TestAdviceLeadsToAGroupAndBack(t *testing.T) {
	t.Parallel()
	kinds := []harness.Kind{oldKind}
	old, member := harness.StartSentinelGroup(t, kinds, kinds), group(t).Leader().Public
	member.Run("CONFIG SET quorum-name %s", harness.MonitoredName)
	sentinel, primary := old.Sentinels[0].Addr, old.Servers[0]
	do(t, primary, "SET k v; CONFIG SET protected-mode yes") // Valkey's default, which the harness turns off
	const accept, lift = "--accept persistence,replicas", "CONFIG SET min-replicas-to-write 0"
	contains(t, moveNow(t, 0, sentinel, member.Addr, "--source-sentinel", harness.MonitoredName),
		"way back: yes, by a full copy", "all members as their Sentinels", lift, accept)
	primary.Expect("-NOREPLICAS", "SET", "k", "w")

	contains(t, moveNow(t, 0, member.Addr, sentinel, "--target-sentinel", harness.MonitoredName, accept), lift)
	do(t, primary, "SET k w")
	member.Expect("-NOREPLICAS", "SET", "k", "w")
	do(t, member, lift+"; SET k w")
}

// setUpOf returns all that a server shows of its settings and users, and its config file.
func setUpOf(t *testing.T, s *harness.Node) string {
	file, err := os.ReadFile(s.ConfigFile)
	testkit.NoError(t, err)
	values := s.Run("CONFIG GET * value-compression").Texts()
	var pairs []string
	for pair := range slices.Chunk(values, 2) {
		pairs = append(pairs, strings.Join(pair, " "))
	}
	slices.Sort(pairs)
	return fmt.Sprint(pairs, s.Run("ACL LIST").Texts(), s.Run("FUNCTION LIST"), string(file))
}

func TestCheckChangesNothing(t *testing.T) {
	t.Parallel()
	from, to := configured(t, oldKind, "appendonly yes", "timeout 7000"), configured(t, harness.Sigrun)
	fill(t, from)
	do(t, to, "SET mine 1")
	from.Run("ACL SETUSER app on >s3cret ~app:* +get")
	from.Run("CONFIG SET requirepass s3cret")
	state := func() string { return setUpOf(t, from) + from.Digest() + setUpOf(t, to) + to.Digest() }
	before := state()
	contains(t, moveNow(t, 0, ":s3cret@"+from.Addr, to.Addr, "--check --copy-users --copy-settings --replace"),
		`would be copied: user "app", user "default", appendonly, timeout.`)
	if after := state(); after != before {
		t.Errorf("the servers are\n%s\nand were\n%s", after, before)
	}
}

func TestNeighboursAreLeftAlone(t *testing.T) {
	t.Parallel()
	first, to := configured(t, oldKind, "maxmemory 50mb"), configured(t, harness.Sigrun)
	do(t, first, "SET job 1; ACL SETUSER app on >jobs ~* +@all")
	moveNow(t, 0, first.Addr, to.Addr, "--copy-users --copy-settings")
	before := setUpOf(t, to)

	second := configured(t, oldKind, "maxmemory 200mb", "maxmemory-policy allkeys-lru", "timeout 7000")
	do(t, second, "SET page 1; ACL SETUSER app on >pages ~* +@all; ACL SETUSER guest on nopass ~* +@all")
	const options = "--copy-users --copy-settings --writers-stopped"
	contains(t, moveNow(t, 2, second.Addr+"/0", to.Addr+"/1", options),
		"would apply to all keys", `--accept "eviction-policy"`, "It is not replaced")
	moveNow(t, 0, second.Addr+"/0", to.Addr+"/1", options, "--accept eviction-policy")
	if after := setUpOf(t, to); after != before {
		t.Errorf("the target is\n%s\nand was\n%s", after, before)
	}
	moveNow(t, 0, to.Addr, first.Addr)
	first.Run("INCR job")
}

func TestSomeKeysDoNotReopenAnOldServer(t *testing.T) {
	t.Parallel()
	old, new := configured(t, oldKind), configured(t, harness.Sigrun)
	do(t, old, "SET a 1; SET b 2")
	moveNow(t, 0, old.Addr, new.Addr, "--scan")
	contains(t, moveNow(t, 2, new.Addr, old.Addr, "--match a --writers-stopped"), `--accept "way-back"`)
	old.Expect("-NOREPLICAS", "SET", "b", "3")
}

func TestSilenceOfTheTargetIsAProblem(t *testing.T) {
	t.Parallel()
	from := configured(t, harness.Sigrun, "appendonly yes")
	do(t, from, "SET k v")
	to := harness.Sigrun.Start(t, `rename-command CONFIG ""`, `rename-command TIME ""`)
	contains(t, moveNow(t, 2, from.Addr, harness.NewTerseProxy(t, to.Addr).Addr),
		`--accept "memory"`, `--accept "hidden-settings"`, `--accept "clocks"`)
}

func TestExcludedKeysStayBehind(t *testing.T) {
	t.Parallel()
	from, to := configured(t, oldKind), configured(t, harness.Sigrun)
	do(t, from, "MSET k v lock:1 v tmp v")
	const options = "--exclude lock:* --exclude tmp"
	contains(t, moveNow(t, 0, from.Addr, to.Addr, options), "method: stream", "Compared 1 keys")
	to.Expect("*1\r\n$1\r\nk", "KEYS", "*")
	from.Expect("-NOREPLICAS", "SET", "tmp", "w")
	runMigrate(t, 0, "", append([]string{"verify", from.Addr, to.Addr}, strings.Fields(options)...)...)
}

func TestAddedUserReachesOnlyTheMovedKeys(t *testing.T) {
	t.Parallel()
	from, to := configured(t, oldKind), configured(t, harness.Sigrun)
	do(t, to, "SET job 1")
	for user, move := range map[string][]string{
		"shop": {from.Addr, to.Addr, "--match shop:*"}, "blog": {from.Addr + "/0", to.Addr + "/2", ""},
	} {
		do(t, from, "FLUSHALL; ACL DELUSER shop blog; SET "+user+":1 v; ACL SETUSER "+user+" on >secret ~* &* +@all")
		output := moveNow(t, 0, move[0], move[1], move[2], "--copy-users --writers-stopped")
		contains(t, output, `Copied user "`+user)
	}
	for _, user := range []string{"shop", "blog"} {
		c := harness.Attach(t, to.Addr)
		c.Do("AUTH", user, "secret")
		for _, request := range []string{"GET job", "FLUSHALL", "FLUSHDB", "SWAPDB 0 2", "CONFIG SET maxmemory 1"} {
			c.Expect("-NOPERM", strings.Fields(request)...)
		}
	}
	do(t, to, "AUTH shop secret; SET shop:2 v; AUTH blog secret; SELECT 2; SET post v")
}

func TestUsersThatChangeBeforeTheCutOverAreAProblem(t *testing.T) {
	t.Parallel()
	from, to := configured(t, oldKind), configured(t, harness.Sigrun)
	do(t, from, "SET k v; ACL SETUSER revoked on >one ~* +@all")
	m := between(t, from, to)
	m.CopyUsers, m.CopySettings = true, true
	m.onAsk = func() { do(t, from, "ACL DELUSER revoked; ACL SETUSER late on >two; CONFIG SET timeout 9000") }
	m.fails(t, "since their copy: timeout, user late, user revoked.")
	inCharge(t, from)
}

func TestLimitForTheWayBackOutlastsARestart(t *testing.T) {
	t.Parallel()
	from, to := configured(t, harness.Valkey, "maxmemory 50mb"), configured(t, harness.Sigrun)
	do(t, from, "SET k v")
	contains(t, moveNow(t, 0, from.Addr, to.Addr), "and CONFIG REWRITE")
	restart(to)
	contains(t, strings.Join(to.Do("CONFIG", "GET", "value-compression").Texts(), " "), " no")
}

func TestUnsavedLimitForTheWayBackIsReported(t *testing.T) {
	t.Parallel()
	withoutFile, unable := harness.Sigrun.Start(t), configured(t, harness.Sigrun)
	testkit.NoError(t, os.Remove(unable.ConfigFile))
	testkit.NoError(t, os.Mkdir(unable.ConfigFile, 0o700))
	for _, to := range []*harness.Node{withoutFile, unable} {
		from := configured(t, harness.Valkey, "maxmemory 50mb")
		do(t, from, "SET k v")
		contains(t, moveNow(t, 0, from.Addr, to.Addr), "cannot save these limits")
	}
}
