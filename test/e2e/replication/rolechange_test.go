package replication

import (
	"cmp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// outcome is what a client sees at one step: the start of a reply, or else one of these.
type outcome string

const (
	waits     outcome = "waits"     // the client is still blocked or paused
	idle      outcome = "idle"      // the client is connected and gets nothing
	dismissed outcome = "dismissed" // UNBLOCKED, and the end of the connection
	killed    outcome = "killed"    // the end of the connection, without a word
)

// fate is what a client sees after the change of role, and after the end of CLIENT PAUSE if that
// is not all.
type fate struct{ atChange, afterPause outcome }

// clientKind is what a client waits for, and its fates on a server that gets a new primary.
type clientKind struct {
	before string // commands that are answered, separated by semicolons
	blocks string // the command that waits by itself,
	paused string // or the one that CLIENT PAUSE holds,
	later  string // or the one that follows the pause
	// onReplica says that a replica accepts the commands too.
	onReplica bool

	alone, cluster fate
}

const (
	redirects = "CLIENT CAPA redirect;"
	xread     = "XREAD BLOCK 0 STREAMS {k}stream $"
)

var clientKinds = []clientKind{
	{blocks: "BLPOP {k}list 0", alone: fate{dismissed, ""}, cluster: fate{"-MOVED", ""}},
	{before: redirects, blocks: "BLPOP {k}list 0", alone: fate{"-REDIRECT", ""}, cluster: fate{"-MOVED", ""}},
	{before: "READONLY", blocks: "BLPOP {k}list 0", alone: fate{dismissed, ""}, cluster: fate{"-MOVED", ""}},
	{blocks: xread, alone: fate{dismissed, ""}, cluster: fate{"-MOVED", ""}},
	{before: redirects, blocks: xread, alone: fate{"-REDIRECT", ""}, cluster: fate{"-MOVED", ""}},
	{before: "READONLY", blocks: xread, onReplica: true, alone: fate{waits, waits}, cluster: fate{waits, waits}},
	{before: redirects + "READONLY", blocks: xread, onReplica: true,
		alone: fate{waits, waits}, cluster: fate{waits, waits}},

	{blocks: "WAIT 5 0", alone: fate{dismissed, ""}, cluster: fate{waits, waits}},
	{before: redirects, blocks: "WAIT 5 0", alone: fate{dismissed, ""}, cluster: fate{waits, waits}},
	{before: "READONLY", blocks: "WAIT 5 0", alone: fate{waits, waits}, cluster: fate{waits, waits}},
	{blocks: "WAITAOF 0 5 0", alone: fate{dismissed, ""}, cluster: fate{waits, waits}},

	{paused: "SET k v", alone: fate{waits, "-READONLY"}, cluster: fate{waits, "-MOVED"}},
	{before: redirects, paused: "SET k v", alone: fate{waits, "-REDIRECT"}, cluster: fate{waits, "-MOVED"}},
	{paused: "BLPOP {k}list 0", alone: fate{waits, "-READONLY"}, cluster: fate{waits, "-MOVED"}},
	{before: "MULTI;SET k v", paused: "EXEC", alone: fate{waits, "-EXECABORT"}, cluster: fate{waits, "-MOVED"}},
	{paused: "EVAL return(redis.call('SET',KEYS[1],1)) 1 k",
		alone: fate{waits, "-READONLY"}, cluster: fate{waits, "-MOVED"}},
	{paused: "PUBLISH other m", onReplica: true, alone: fate{waits, ":0"}, cluster: fate{waits, ":0"}},

	{before: "MULTI;SET k v", later: "EXEC", alone: fate{idle, "-EXECABORT"}, cluster: fate{idle, "-MOVED"}},
	{before: redirects + "MULTI;SET k v", later: "EXEC", alone: fate{idle, "-REDIRECT"}, cluster: fate{idle, "-MOVED"}},
	{before: "MULTI;GET k", later: "EXEC", alone: fate{idle, "*1"}, cluster: fate{idle, "-MOVED"}},
	{before: "READONLY;WATCH k;MULTI;GET k", later: "EXEC", onReplica: true,
		alone: fate{idle, "*1"}, cluster: fate{idle, "*1"}},

	{before: "SUBSCRIBE c", later: "PING", onReplica: true, alone: fate{idle, "*2"}, cluster: fate{idle, "*2"}},
	{before: "SSUBSCRIBE k", alone: fate{idle, idle}, cluster: fate{"*3\r\n$12\r\nsunsubscribe", idle}},
}

// roleChange is a way to change the roles of a primary and its replica.
type roleChange struct {
	run       func(primary, replica *member)
	cluster   bool
	onReplica bool // the clients are those of the replica
	kills     bool // all clients are disconnected,
	lateKill  bool // but only just before the end of the pause
}

// killClients runs a transaction like Sentinel's.
func killClients(m *member, commands ...string) {
	m.Do("MULTI")
	for _, line := range append(commands, "CLIENT KILL TYPE normal", "CLIENT KILL TYPE pubsub", "CLIENT UNPAUSE") {
		m.Run("%s", line)
	}
	m.Do("EXEC")
}

func promoteReplica(_, replica *member) { replica.Do("REPLICAOF", "NO", "ONE") }

func failOver(primary, _ *member) {
	primary.Do("FAILOVER")
	primary.AwaitLink()
}

func clusterFailover(options ...string) func(primary, replica *member) {
	return func(primary, replica *member) {
		replica.Do(append([]string{"CLUSTER", "FAILOVER"}, options...)...)
		primary.AwaitLink()
	}
}

var roleChanges = map[string]roleChange{
	"REPLICAOF": {run: func(primary, replica *member) {
		promoteReplica(primary, replica)
		primary.ReplicaOf(replica.Port)
		primary.AwaitLink()
	}},
	"REPLICAOF NO ONE": {onReplica: true, run: promoteReplica},
	"REPLICAOF on a replica": {onReplica: true, run: func(primary, replica *member) {
		replica.ReplicaOf(primary.proxy.Port)
		replica.AwaitLink()
	}},
	"FAILOVER":                        {run: failOver},
	"Sentinel's coordinated failover": {run: failOver, lateKill: true},
	"Sentinel's transaction": {kills: true, run: func(primary, replica *member) {
		promoteReplica(primary, replica)
		killClients(primary, "REPLICAOF "+harness.Host+" "+replica.Port)
	}},
	"CLUSTER FAILOVER":                {cluster: true, run: clusterFailover()},
	"CLUSTER FAILOVER on the replica": {cluster: true, onReplica: true, run: clusterFailover()},
}

func (c roleChange) fateOf(w clientKind) fate {
	f := w.alone
	if c.cluster {
		f = w.cluster
	}
	switch {
	case c.kills:
		return fate{atChange: killed}
	case c.lateKill && f.atChange != dismissed:
		return fate{f.atChange, killed}
	}
	return f
}

// Valkey runs the same table, so the table says what Valkey does.
func TestWaitingClientsAtRoleChanges(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	for _, k := range []harness.Kind{sigrun, valkey} {
		for name, change := range roleChanges {
			t.Run(k.Name+"/"+name, func(t *testing.T) {
				t.Parallel()
				change.play(t, k)
			})
		}
	}
}

func (c roleChange) play(t *testing.T, k harness.Kind) {
	primary, replica := startShard(t, k, c.cluster)
	server := primary
	if c.onReplica {
		server = replica
	}
	var clients []*waitingClient
	for _, w := range clientKinds {
		if w.onReplica || !c.onReplica {
			clients = append(clients, connectClient(t, server, w))
		}
	}
	server.Do("CLIENT", "PAUSE", "600000", "WRITE")
	for _, client := range clients {
		client.block(client.paused)
	}
	// WAIT has added to the stream. A replica that lacked that would cause a full sync.
	replica.AwaitOffsetOf(primary.Node)

	c.run(primary, replica)
	for _, client := range clients {
		client.expect(c.fateOf(client.clientKind).atChange)
	}

	if c.lateKill {
		killClients(server)
	}
	server.Do("CLIENT", "UNPAUSE")
	for _, client := range clients {
		want := c.fateOf(client.clientKind).afterPause
		if client.later != "" && !c.kills && !c.lateKill {
			client.Send(client.later)
		}
		client.expect(want)
	}
}

// startShard returns a primary and a replica that has all of its stream.
func startShard(t *testing.T, k harness.Kind, cluster bool) (primary, replica *member) {
	if cluster {
		primary, replica = startCluster(t, k)
	} else {
		primary, replica = startMember(t, k), startMember(t, k)
		replica.ReplicaOf(primary.Port)
	}
	replica.AwaitLink()
	primary.Do("SET", "other", "v")
	primary.Expect(":1", "WAIT", "1", "0")
	return primary, replica
}

func startCluster(t *testing.T, k harness.Kind) (primary, replica *member) {
	k = k.With(harness.ReplicationSettings...)
	c := harness.StartCluster(t, 1, k, k)
	return &member{Node: c.Nodes[0]}, &member{Node: c.Nodes[1]}
}

// waitingClient is a connection that plays a kind of client.
type waitingClient struct {
	*testkit.Client
	clientKind
	t      *testing.T
	server *member
	id     string
}

func connectClient(t *testing.T, server *member, w clientKind) *waitingClient {
	c := &waitingClient{Client: server.Dial(), clientKind: w, t: t, server: server}
	c.id = c.MustDo("CLIENT", "ID").Text
	for line := range strings.SplitSeq(w.before, ";") {
		if line != "" {
			c.MustDo(strings.Fields(line)...)
		}
	}
	c.block(w.blocks)
	return c
}

// block sends a command, unless it is empty, and returns once the server holds it.
func (c *waitingClient) block(line string) {
	if line != "" {
		c.Send(strings.Fields(line)...)
		c.server.Await(line+" to wait", func() bool { return c.state() == waits })
	}
}

// state is waits, idle or killed, as the server sees it.
func (c *waitingClient) state() outcome {
	_, rest, listed := strings.Cut(c.server.Do("CLIENT", "LIST", "ID", c.id).Text, " flags=")
	flags, _, _ := strings.Cut(rest, " ")
	switch {
	case !listed:
		return killed
	case strings.Contains(flags, "b"):
		return waits
	}
	return idle
}

func (c *waitingClient) expect(want outcome) {
	c.t.Helper()
	var got outcome
	switch want {
	case "":
	case waits, idle:
		got = c.state()
	case killed:
		got = cmp.Or(outcome(c.ReadAll()), killed)
	case dismissed:
		c.expect("-UNBLOCKED")
		c.expect(killed)
		return
	default:
		reply, _ := c.ReceiveAny()
		got = outcome(reply.Raw)
	}
	if !strings.HasPrefix(string(got), string(want)) {
		c.t.Errorf("%q and %q: got %q, want %q", c.before, c.blocks+c.paused+c.later, got, want)
	}
}

// Valkey has no such case, because its MIGRATE stalls the server.
func TestDemotionInterruptsMigrate(t *testing.T) {
	t.Parallel()
	port := harness.SilentPort(t)
	primary, replica := startShard(t, sigrun, false)
	c := connectClient(t, primary, clientKind{blocks: "MIGRATE " + harness.Host + " " + port + " other 0 600000"})
	failOver(primary, replica)
	c.expect(dismissed)
	replica.Expect("$1\r\nv", "GET", "other")
	workload.Converge(replica.Node, primary.Node)
}

func TestFullSyncEndsWaitThatOutlastedDemotion(t *testing.T) {
	t.Parallel()
	old, next := startMember(t, sigrun), startMember(t, sigrun)
	c := connectClient(t, old, clientKind{before: "READONLY;SET erased v", blocks: "WAIT 1 0"})
	old.ReplicaOf(next.Port)
	old.AwaitLink()
	old.Do("REPLICAOF", "NO", "ONE")
	next.ReplicaOf(old.Port)
	c.expect("-UNBLOCKED")
}
