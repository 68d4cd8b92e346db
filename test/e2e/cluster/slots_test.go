package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// The tests move the slot of the tag {b}, which the first of two shards has.
const movedSlot = 3300

func startExport(n *harness.Node, to *harness.Node) {
	n.T().Helper()
	n.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d 7 7 NODE %s", movedSlot-100, movedSlot, to.ID)
}

// holdExport starts a migration and lets it get as far as the handover.
func holdExport(n *harness.Node, to *harness.Node) {
	n.T().Helper()
	n.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	startExport(n, to)
	awaitJob(n, "waiting-to-pause", "")
}

// awaitJob waits until the newest migration has a state, and a message that begins with a text.
func awaitJob(n *harness.Node, state, message string) {
	n.T().Helper()
	n.Await(fmt.Sprintf("a migration in the state %s (%s)", state, message), func() bool {
		jobs := n.Try("CLUSTER", "GETSLOTMIGRATIONS").Elems
		if len(jobs) == 0 {
			return false
		}
		s, _ := jobs[0].Get("state")
		m, _ := jobs[0].Get("message")
		return s.Text == state && strings.HasPrefix(m.Text, message)
	})
}

func awaitKeysInSlot(n *harness.Node, count int) {
	n.T().Helper()
	n.AwaitReply(fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movedSlot), fmt.Sprintf(":%d\r", count))
}

// contents returns the digest of each key.
func contents(n *harness.Node) map[string]string {
	all := map[string]string{}
	for db := 15; db >= 0; db-- {
		n.Run("SELECT %d", db)
		keys := n.Run("KEYS *").Texts()
		for i, digest := range n.Run("DEBUG DIGEST-VALUE %s", strings.Join(keys, " ")).Texts() {
			all[fmt.Sprint(keys[i], " in database ", db)] = digest
		}
	}
	return all
}

func expectContents(n *harness.Node, want map[string]string) {
	n.T().Helper()
	got := contents(n)
	for key := range want {
		if got[key] != want[key] {
			n.T().Errorf("%s has the digest %q, want %q", key, got[key], want[key])
		}
	}
	if len(got) != len(want) {
		n.T().Errorf("got %d keys, want %d", len(got), len(want))
	}
}

// TestAtomicMigration moves a slot with all types of values back and forth under writes. Each
// primary has a replica of the other kind.
func TestAtomicMigration(t *testing.T) {
	t.Parallel()
	ours, theirs := withDatabases(sigrun), withDatabases(peer)
	c := create(t, 2, ours, theirs, theirs, ours)
	load := workload.NewForSlot(t, "{b}")
	rounds := harness.Repeats(2, 4, 4)
	for round := range rounds {
		source, target := round%2, 1-round%2
		from, to := c.Nodes[source], c.Nodes[target]
		load.Write(from)
		if round < rounds/2 { // the writers end first, so that the result is known
			load.WriteLarge(from)
			load.During(from, func() { holdExport(from, to) })
			load.Write(from)
			load.WriteLarge(from)
			to.Expect(":0", "DBSIZE")
			c.Replica(target).Expect("*0", "KEYS", "*")
			want := contents(from)
			from.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
			awaitJob(from, "success", "")
			expectContents(to, want)
		} else {
			load.During(from, func() {
				startExport(from, to)
				awaitJob(from, "success", "")
			})
		}

		// A write to a new database: findings/valkey-slot-import-misleads-replica.sh
		pipeline(to.Client(), fmt.Sprint("SELECT ", 4+round), "SET b x", "DEL b", "SELECT 0")
		if lost := load.Lost(to); lost != 0 {
			t.Fatalf("round %d: %d acknowledged batches are lost", round, lost)
		}
		for _, n := range []*harness.Node{to, c.Replica(target)} {
			awaitJob(n, "success", "")
			n.AwaitReply("DEBUG DIGEST", to.Digest())
		}
		for _, n := range []*harness.Node{from, c.Replica(source)} {
			n.AwaitReply("DEBUG DIGEST", emptyDigest)
		}
		c.Agree()
	}
}

var emptyDigest = strings.Repeat("0", 40)

// moduleValues are commands that each make a key in the moved slot, by the folder of their module.
var moduleValues = map[string][]string{
	"timeseries": {"TS.ADD {b}ts 1 2"},
	"vectorset":  {"VADD {b}vectors VALUES 2 1 0.5 element"},
	"json":       {`JSON.SET {b}doc $ {"a":[1,2]}`},
	"bloom": {
		"BF.ADD {b}bf x", "CF.ADD {b}cf x", "CMS.INITBYDIM {b}cms 4 4", "TOPK.RESERVE {b}top 2", "TDIGEST.CREATE {b}td",
	},
}

// TestFailedMigrations checks that the source keeps its keys, and that the target and its replica
// keep none.
func TestFailedMigrations(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := withDatabases(sigrun).With("appendonly yes", "replica-refuse-empty-primary no")
	c := create(t, 2, k, k, k, k)
	from, to, replica := c.Nodes[0], c.Nodes[1], c.Replica(1)
	keys := 492
	from.Run("DEBUG POPULATE %d {b}", keys)
	for module, lines := range moduleValues {
		if !testkit.HasModule(module) {
			continue
		}
		for _, line := range lines {
			from.Run("%s", line)
			keys++
		}
	}
	want := from.Digest()

	restart := func(preamble string) {
		if preamble != "" {
			to.Run("CONFIG SET aof-use-rdb-preamble %s", preamble)
			to.Run("BGREWRITEAOF")
			to.AwaitSaves()
		}
		to.Kill()
		to.Restart()
	}
	for _, f := range []struct {
		message string
		fault   func()
	}{
		{"Connection lost", func() { from.Run("CLUSTER CANCELSLOTMIGRATIONS") }},
		{"Data was flushed", func() { to.Run("FLUSHALL") }},
		{"Ran out of memory", func() {
			to.Run("CONFIG SET maxmemory-policy allkeys-random maxmemory 1")
			to.Await("a refused write", func() bool { // writes succeed until the flushed keys are freed
				from.Run("SET {b}:0 value:0")
				return to.Shows("CLUSTER GETSLOTMIGRATIONS", "Ran out of memory")
			})
			to.Run("CONFIG SET maxmemory 0")
		}},
		{"Process restarted", func() { restart("") }},
		{"Process restarted", func() { restart("yes") }},
		{"Process restarted", func() { restart("no") }},
		{"A failover occurred", func() { replica.Run("CLUSTER FAILOVER TAKEOVER") }},
	} {
		holdExport(from, to)
		awaitKeysInSlot(replica, keys)
		to.Expect("$-1", "RANDOMKEY")
		from.Expect("-ERR Slot export in progress", "CLUSTER", "SETSLOT", "1", "STABLE")
		f.fault()
		if f.message == "A failover occurred" {
			to, replica = replica, to
		}
		awaitJob(to, "failed", f.message)
		awaitJob(replica, "failed", "")
		awaitKeysInSlot(replica, 0)
		awaitKeysInSlot(to, 0)
		from.AwaitReply("CLUSTER CANCELSLOTMIGRATIONS", "No migrations ongoing")
	}
	c.Agree()

	to.Run("CONFIG SET requirepass secret")
	startExport(from, to)
	awaitJob(from, "failed", "Received error during handshake to target")
	from.Run("CONFIG SET primaryauth secret")
	from.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	startExport(from, to)
	to.AwaitReply("DEBUG DIGEST", want)
}

// TestImportWaitsForTheAOF has a target whose first AOF is never complete.
func TestImportWaitsForTheAOF(t *testing.T) {
	testkit.Long(t, "it waits for a timeout")
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k)
	from, to := c.Nodes[0], c.Nodes[1]
	from.Run("SET b old")
	to.Run("DEBUG POPULATE 10000 {a}")
	to.Run("CONFIG SET rdb-key-save-delay 100000 repl-timeout 2")
	to.Run("CONFIG SET appendonly yes")
	startExport(from, to)
	awaitJob(from, "failed", "")
	from.Expect("$3\r\nold", "GET", "b")
}

// TestFullSyncDuringImport needs the import's record in the snapshot, written and read by each kind.
func TestFullSyncDuringImport(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	ours, theirs := withDatabases(sigrun), withDatabases(peer)
	c := create(t, 2, ours, theirs, ours, theirs)
	c.Nodes[0].Run("MSET {b}1 x {b}2 y")
	for i := range 2 {
		from, to, replica := c.Nodes[i], c.Nodes[1-i], c.Nodes[2+i]
		holdExport(from, to)
		replica.Run("CLUSTER REPLICATE %s", to.ID)
		replica.AwaitReply("CLUSTER GETSLOTMIGRATIONS", "occurring-on-primary")
		replica.AwaitReply("DBSIZE", ":0")
		awaitKeysInSlot(replica, 2)
		from.Run("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
		replica.AwaitReply("DBSIZE", ":2")
		awaitJob(from, "success", "")
		c.Agree()
	}
}

// TestHandover stops a migration at its last step. Only writers of the moving slots wait.
func TestHandover(t *testing.T) {
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k)
	from, to := c.Nodes[0], c.Nodes[1]
	from.Run("SET b 1")
	writer, script, cache := from.Dial(), from.Dial(), from.Dial()
	cache.Hello(3)
	pipeline(cache, "CLIENT TRACKING ON", "GET b", "WATCH b", "MULTI")
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 1")
	startExport(from, to)
	awaitJob(to, "failover-granted", "")
	writer.Send("INCR", "b")
	script.Send("EVAL", "return redis.call('incr','b')", "1", "c")
	from.AwaitField("blocked_clients", "2")
	from.Expect("$1\r\n1", "GET", "b")
	from.Expect("+OK", "SET", "c", "1")
	to.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
	news := map[*testkit.Client]string{writer: "-MOVED", script: "non local key", cache: "invalidate"}
	for client, want := range news {
		if reply, _ := client.ReceiveAny(); !strings.Contains(string(reply.Raw), want) {
			t.Errorf("got %q, want %q", reply.Raw, want)
		}
	}
	if reply := cache.Do("EXEC"); !reply.Nil {
		t.Errorf("EXEC after a watched key has moved = %v, want nil", reply)
	}
	to.Expect("$1\r\n1", "GET", "b")
}

// TestKeyByKey moves a slot with MIGRATE, while clients count up and delete the keys in flight.
// A lost write or a key that comes back shows in the next count.
func TestKeyByKey(t *testing.T) {
	t.Parallel()
	c := create(t, 2, withDatabases(sigrun), withDatabases(peer))
	rounds := harness.Repeats(2, 12, 12)
	burst := int64(harness.Repeats(1, 64, 64)) // writes between two pauses
	var stop atomic.Bool
	var counted [4]atomic.Int64
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop.Store(true)
	for i := range counted {
		clients := [2]*testkit.Client{c.Nodes[0].Dial(), c.Nodes[1].Dial()}
		key := fmt.Sprint("{b}", i)
		writers.Go(func() {
			for n := 0; !stop.Load(); n++ {
				want, args := n%4+1, []string{"INCR", key}
				if want == 4 {
					want, args[0] = 1, "DEL"
				}
				if got := followRedirects(clients, args, &stop); got != strconv.Itoa(want) && !stop.Swap(true) {
					t.Errorf("%q gives %s, want %d", args, got, want)
				}
				if counted[i].Add(1)%burst == 0 {
					time.Sleep(time.Millisecond) // a long wait need not burn the CPU
				}
			}
		})
	}
	for round := 0; round < rounds && !stop.Load(); round++ {
		from, to := c.Nodes[round%2], c.Nodes[1-round%2]
		for i := range counted { // nobody may carry an ASK over to a later round
			before := counted[i].Load()
			harness.Await(t, "a write", func() bool { return counted[i].Load() > before || stop.Load() })
		}
		to.Run("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, from.ID)
		pipeline(from.Client(),
			fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.ID),
			"MIGRATE "+to.HostPort()+" {b}0 0 60000")
		from.Do("MIGRATE", to.Host, to.Port, "", "0", "60000", "KEYS", "{b}1", "{b}2", "{b}3")
		to.Run("CLUSTER SETSLOT %d NODE %s", movedSlot, to.ID)
		c.Agree()
		c.Drain()
	}
}

func followRedirects(clients [2]*testkit.Client, args []string, stop *atomic.Bool) string {
	for i := 0; !stop.Load(); i = 1 - i {
		switch reply, err := clients[i].TryDo(args...); {
		case err != nil:
			return err.Error()
		case strings.HasPrefix(reply.Text, "ASK"):
			_, _ = clients[1-i].TryDo("ASKING") // a broken connection fails the next command too
		case !strings.HasPrefix(reply.Text, "MOVED"):
			return reply.Text
		}
	}
	return ""
}

// TestKeysLeftBehind reshards like a tool that knows only database 0, and then saves the rest.
func TestKeysLeftBehind(t *testing.T) {
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k)
	reshard := func(from, to *harness.Node) {
		to.Run("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, from.ID)
		from.Run("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.ID)
		to.Run("CLUSTER SETSLOT %d NODE %s", movedSlot, to.ID)
		c.Agree()
		c.Drain()
		from.AwaitReply("DBSIZE", ":0")
	}
	a, b := c.Nodes[0], c.Nodes[1]
	a.Run("SELECT 1")
	b.Run("SELECT 1")
	a.Run("SET b precious")
	reshard(a, b)
	a.AwaitField("sigrun_cluster_dirty_keys", "1")
	a.Run("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, b.ID)
	a.Run("MIGRATE 127.0.0.1 %s b 1 60000", b.Port)
	a.Run("CLUSTER SETSLOT %d STABLE", movedSlot)
	b.Expect("$8\r\nprecious", "GET", "b")

	b.Run("CONFIG SET cluster-dirty-slot-ttl 1")
	reshard(b, a)
	b.AwaitField("sigrun_cluster_dirty_keys", "0")
	awaitKeysInSlot(b, 0)
}

// TestDirtySlots loses a slot with its keys, and then starts from a snapshot that still has them.
func TestDirtySlots(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k, k)
	a, b, replica := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	a.Run("DEBUG POPULATE 3000 {b}")
	a.Run("SET b lost")
	a.Run("SET c stays")
	a.Run("SAVE")
	replica.AwaitReply("DBSIZE", ":2")
	b.Run("CLUSTER SETSLOT %d NODE %s", movedSlot, b.ID) // b has the higher epoch
	replica.AwaitReply("DBSIZE", ":1")
	a.Run("CLUSTER SAVECONFIG")
	a.Kill()
	a.Restart()
	a.AwaitReply("DBSIZE", ":1\r")
	a.AwaitField("sigrun_cluster_dirty_keys", "0")
}

// playSource begins to export a slot from the first node to the second, and returns the connection of the source.
func (c *cluster) playSource(slot int) *testkit.Client {
	from, to := c.Nodes[0], c.Nodes[1]
	source := to.Dial()
	line := fmt.Sprintf("CLUSTER SYNCSLOTS ESTABLISH SOURCE %s NAME %s SLOTSRANGE %d %[3]d", from.ID, to.ID, slot)
	source.MustDo(strings.Fields(line)...)
	return source
}

// TestOnlyTheSourceExpiresKeys plays a source whose PERSIST arrives after the key's time.
func TestOnlyTheSourceExpiresKeys(t *testing.T) {
	harness.NotInSample(t)
	t.Parallel()
	k := withDatabases(sigrun)
	c := create(t, 2, k, k)
	to := c.Nodes[1]
	source := c.playSource(movedSlot)
	for _, line := range []string{
		"SET b x PXAT 1", "HSET {b}h f x", "HPEXPIREAT {b}h 1 FIELDS 1 f", "PERSIST b", "HPERSIST {b}h FIELDS 1 f",
		"CLUSTER SYNCSLOTS ACK", "CLUSTER SYNCSLOTS SNAPSHOT-EOF", "CLUSTER SYNCSLOTS PAUSED",
	} {
		source.Send(strings.Fields(line)...)
	}
	awaitJob(to, "failover-requested", "")
	source.Send("CLUSTER", "SYNCSLOTS", "FAILOVER-GRANTED")
	awaitJob(to, "success", "")
	to.Expect("$1\r\nx", "GET", "b")
	to.Expect("$1\r\nx", "HGET", "{b}h", "f")
}
