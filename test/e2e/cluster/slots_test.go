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
	"sigrun/test/e2e/fleets"
)

// The tests move the slot of the tag {b}, which the first of two shards has.
const movedSlot = 3300

// data is n as package fleets sees it.
func (n *node) data() *fleets.Node {
	d := fleets.NewNode(n.t, n.Port)
	d.Connect()
	return d
}

func (n *node) startExport(to *node) {
	n.t.Helper()
	n.do("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d 7 7 NODE %s", movedSlot-100, movedSlot, to.id)
}

// holdExport starts a migration and lets it get as far as the handover.
func (n *node) holdExport(to *node) {
	n.t.Helper()
	n.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
	n.startExport(to)
	n.awaitJob("waiting-to-pause", "")
}

// awaitJob waits until the newest migration has a state, and a message that begins with a text.
func (n *node) awaitJob(state, message string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("a migration in the state %s (%s) on %s", state, message, n.id), func() bool {
		jobs := n.client.Do("CLUSTER", "GETSLOTMIGRATIONS").Elems
		if len(jobs) == 0 {
			return false
		}
		s, _ := jobs[0].Get("state")
		m, _ := jobs[0].Get("message")
		return s.Text == state && strings.HasPrefix(m.Text, message)
	})
}

func (n *node) awaitKeysInSlot(count int) {
	n.t.Helper()
	n.await(fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", movedSlot), fmt.Sprintf(":%d\r", count))
}

// contents returns the digest of each key.
func (n *node) contents() map[string]string {
	all := map[string]string{}
	for db := 15; db >= 0; db-- {
		n.do("SELECT %d", db)
		keys := n.do("KEYS *").Texts()
		for i, digest := range n.do("DEBUG DIGEST-VALUE %s", strings.Join(keys, " ")).Texts() {
			all[fmt.Sprint(keys[i], " in database ", db)] = digest
		}
	}
	return all
}

func (n *node) expectContents(want map[string]string) {
	n.t.Helper()
	got := n.contents()
	for key := range want {
		if got[key] != want[key] {
			n.t.Errorf("%s has the digest %q, want %q", key, got[key], want[key])
		}
	}
	if len(got) != len(want) {
		n.t.Errorf("got %d keys, want %d", len(got), len(want))
	}
}

// TestAtomicMigration moves a slot with all types of values back and forth under writes. Each
// primary has a replica of the other kind.
func TestAtomicMigration(t *testing.T) {
	t.Parallel()
	s, v := withSlotSettings(sigrun), withSlotSettings(valkey)
	c := create(t, 2, s, v, v, s)
	load := fleets.NewSlotLoad(t, "{b}")
	for round := range 4 {
		i, j := round%2, 1-round%2
		from, to, source := c.nodes[i], c.nodes[j], c.nodes[i].data()
		load.Write(source)
		if round < 2 { // the writers end first, so that the result is known
			load.WriteLarge(source)
			load.During(source, func() { from.holdExport(to) })
			load.Write(source)
			load.WriteLarge(source)
			to.expect(":0", "DBSIZE")
			c.nodes[j+2].expect("*0", "KEYS", "*")
			want := from.contents()
			from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
			from.awaitJob("success", "")
			to.expectContents(want)
		} else {
			load.During(source, func() { from.startExport(to); from.awaitJob("success", "") })
		}
		// A write to a new database: findings/valkey-slot-import-misleads-replica.sh
		to.client.Pipeline([]string{"SELECT", strconv.Itoa(4 + round)}, []string{"SET", "b", "x"}, []string{"DEL", "b"}, []string{"SELECT", "0"})
		if lost := load.Lost(to.data()); lost != 0 {
			t.Fatalf("round %d: %d acknowledged batches are lost", round, lost)
		}
		for _, offset := range []int{0, 2} {
			c.nodes[j+offset].awaitJob("success", "")
			c.nodes[j+offset].await("DEBUG DIGEST", to.do("DEBUG DIGEST").Text)
			c.nodes[i+offset].await("DEBUG DIGEST", strings.Repeat("0", 40))
		}
		c.agree()
	}
}

// TestFailedMigrations checks that the source keeps its keys, and that the target and its replica
// keep none.
func TestFailedMigrations(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun, "--appendonly", "yes", "--replica-refuse-empty-primary", "no")
	c := create(t, 2, k, k, k, k)
	from, to, replica := c.nodes[0], c.nodes[1], c.nodes[3]
	from.do("DEBUG POPULATE 492 {b}")
	for _, line := range []string{"TS.ADD {b}ts 1 2", "BF.ADD {b}bf x", "CF.ADD {b}cf x", "CMS.INITBYDIM {b}cms 4 4", "TOPK.RESERVE {b}top 2", "TDIGEST.CREATE {b}td"} {
		from.do("%s", line)
	}
	from.do("VADD {b}vectors VALUES 2 1 0.5 element")
	from.do(`JSON.SET {b}doc $ {"a":[1,2]}`)
	want := from.do("DEBUG DIGEST").Text
	restart := func(preamble string) {
		if preamble != "" {
			to.do("CONFIG SET aof-use-rdb-preamble %s", preamble)
			to.do("BGREWRITEAOF")
			to.data().AwaitFiles()
		}
		to.Kill9()
		to.Restart()
		to.client = to.Dial(t)
	}
	for _, f := range []struct {
		message string
		fault   func()
	}{
		{"Connection lost", func() { from.do("CLUSTER CANCELSLOTMIGRATIONS") }},
		{"Data was flushed", func() { to.do("FLUSHALL") }},
		{"Ran out of memory", func() {
			to.do("CONFIG SET maxmemory-policy allkeys-random maxmemory 1")
			from.do("SET {b}:0 value:0")
			to.awaitJob("failed", "")
			to.do("CONFIG SET maxmemory 0")
		}},
		{"Process restarted", func() { restart("") }},
		{"Process restarted", func() { restart("yes") }},
		{"Process restarted", func() { restart("no") }},
		{"A failover occurred", func() { replica.do("CLUSTER FAILOVER TAKEOVER"); to, replica = replica, to }},
	} {
		from.holdExport(to)
		replica.awaitKeysInSlot(500)
		to.expect("$-1", "RANDOMKEY")
		from.expect("-ERR Slot export in progress", "CLUSTER", "SETSLOT", "1", "STABLE")
		f.fault()
		to.awaitJob("failed", f.message)
		replica.awaitJob("failed", "")
		replica.awaitKeysInSlot(0)
		to.awaitKeysInSlot(0)
		from.await("CLUSTER CANCELSLOTMIGRATIONS", "No migrations ongoing")
	}
	c.agree()
	to.do("CONFIG SET requirepass secret")
	from.startExport(to)
	from.awaitJob("failed", "Received error during handshake to target")
	from.do("CONFIG SET primaryauth secret")
	from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
	from.startExport(to)
	to.await("DEBUG DIGEST", want)
}

// TestImportWaitsForTheAOF has a target whose first AOF is never complete.
func TestImportWaitsForTheAOF(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k)
	from, to := c.nodes[0], c.nodes[1]
	from.do("SET b old")
	to.do("DEBUG POPULATE 10000 {a}")
	to.do("CONFIG SET rdb-key-save-delay 100000 repl-timeout 2")
	to.do("CONFIG SET appendonly yes")
	from.startExport(to)
	from.awaitJob("failed", "")
	from.expect("$3\r\nold", "GET", "b")
}

// TestFullSyncDuringImport needs the import's record in the snapshot, written and read by each kind.
func TestFullSyncDuringImport(t *testing.T) {
	t.Parallel()
	s, v := withSlotSettings(sigrun), withSlotSettings(valkey)
	c := create(t, 2, s, v, s, v)
	c.nodes[0].do("MSET {b}1 x {b}2 y")
	for i := range 2 {
		from, to, replica := c.nodes[i], c.nodes[1-i], c.nodes[2+i]
		from.holdExport(to)
		replica.do("CLUSTER REPLICATE %s", to.id)
		replica.await("CLUSTER GETSLOTMIGRATIONS", "occurring-on-primary")
		replica.await("DBSIZE", ":0")
		replica.awaitKeysInSlot(2)
		from.do("DEBUG SLOTMIGRATION PREVENT-PAUSE 0")
		replica.await("DBSIZE", ":2")
		from.awaitJob("success", "")
		c.agree()
	}
}

// TestHandover stops a migration at its last step. Only writers of the moving slots wait.
func TestHandover(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k)
	from, to := c.nodes[0], c.nodes[1]
	from.do("SET b 1")
	writer, script, cache := from.Dial(t), from.Dial(t), from.Dial(t)
	cache.Hello(3)
	cache.Pipeline([]string{"CLIENT", "TRACKING", "ON"}, []string{"GET", "b"}, []string{"WATCH", "b"}, []string{"MULTI"})
	to.do("DEBUG SLOTMIGRATION PREVENT-FAILOVER 1")
	from.startExport(to)
	to.awaitJob("failover-granted", "")
	writer.Send("INCR", "b")
	script.Send("EVAL", "return redis.call('incr','b')", "1", "c")
	from.await("INFO clients", "blocked_clients:2")
	from.expect("$1\r\n1", "GET", "b")
	from.expect("+OK", "SET", "c", "1")
	to.do("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
	for client, want := range map[*testkit.Client]string{writer: "-MOVED", script: "non local key", cache: "invalidate"} {
		if reply, _ := client.ReceiveAny(); !strings.Contains(string(reply.Raw), want) {
			t.Errorf("got %q, want %q", reply.Raw, want)
		}
	}
	if reply := cache.Do("EXEC"); !reply.Nil {
		t.Errorf("EXEC after a watched key has moved: %v", reply)
	}
	to.expect("$1\r\n1", "GET", "b")
}

// TestKeyByKey moves a slot with MIGRATE, while clients count up and delete the keys in flight.
// A lost write or a key that comes back shows in the next count.
func TestKeyByKey(t *testing.T) {
	t.Parallel()
	c := create(t, 2, withSlotSettings(sigrun), withSlotSettings(valkey))
	var stop atomic.Bool
	var counted [4]atomic.Int64
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop.Store(true)
	for i := range counted {
		clients, key := [2]*testkit.Client{c.nodes[0].Dial(t), c.nodes[1].Dial(t)}, fmt.Sprint("{b}", i)
		writers.Go(func() {
			for n := 0; !stop.Load(); n++ {
				want, args := n%4+1, []string{"INCR", key}
				if want == 4 {
					want, args[0] = 1, "DEL"
				}
				if got := followRedirects(clients, args, &stop); got != strconv.Itoa(want) && !stop.Swap(true) {
					t.Errorf("%q gives %s, want %d", args, got, want)
				}
				if counted[i].Add(1)%64 == 0 {
					time.Sleep(time.Millisecond) // a long wait need not burn the CPU
				}
			}
		})
	}
	for round := 0; round < 12 && !stop.Load(); round++ {
		from, to := c.nodes[round%2], c.nodes[1-round%2]
		for i := range counted { // nobody may carry an ASK over to a later round
			before := counted[i].Load()
			testkit.Eventually(t, "a write", func() bool { return counted[i].Load() > before || stop.Load() })
		}
		to.do("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, from.id)
		from.client.Pipeline(strings.Fields(fmt.Sprintf("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.id)),
			strings.Fields(fmt.Sprintf("MIGRATE 127.0.0.1 %d {b}0 0 60000", to.Port)))
		from.client.MustDo("MIGRATE", "127.0.0.1", strconv.Itoa(to.Port), "", "0", "60000", "KEYS", "{b}1", "{b}2", "{b}3")
		to.do("CLUSTER SETSLOT %d NODE %s", movedSlot, to.id)
		c.agree()
		c.drain()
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
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k)
	reshard := func(from, to *node) {
		to.do("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, from.id)
		from.do("CLUSTER SETSLOT %d MIGRATING %s", movedSlot, to.id)
		to.do("CLUSTER SETSLOT %d NODE %s", movedSlot, to.id)
		c.agree()
		c.drain()
		from.await("DBSIZE", ":0")
	}
	a, b := c.nodes[0], c.nodes[1]
	a.do("SELECT 1")
	b.do("SELECT 1")
	a.do("SET b precious")
	reshard(a, b)
	a.await("INFO sigrun", "cluster_dirty_keys:1")
	a.do("CLUSTER SETSLOT %d IMPORTING %s", movedSlot, b.id)
	a.do("MIGRATE 127.0.0.1 %d b 1 60000", b.Port)
	a.do("CLUSTER SETSLOT %d STABLE", movedSlot)
	b.expect("$8\r\nprecious", "GET", "b")

	b.do("CONFIG SET cluster-dirty-slot-ttl 1")
	reshard(b, a)
	b.await("INFO sigrun", "cluster_dirty_keys:0")
	b.awaitKeysInSlot(0)
}

// TestDirtySlots loses a slot with its keys, and then starts from a snapshot that still has them.
func TestDirtySlots(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k, k)
	a, b, replica := c.nodes[0], c.nodes[1], c.nodes[2]
	a.do("DEBUG POPULATE 3000 {b}")
	a.do("SET b lost")
	a.do("SET c stays")
	a.do("SAVE")
	replica.await("DBSIZE", ":2")
	b.do("CLUSTER SETSLOT %d NODE %s", movedSlot, b.id) // b has the higher epoch
	replica.await("DBSIZE", ":1")
	a.do("CLUSTER SAVECONFIG")
	a.Kill9()
	a.Restart()
	a.client = a.Dial(t)
	a.await("DBSIZE", ":1\r")
	a.await("INFO sigrun", "cluster_dirty_keys:0")
}

// TestOnlyTheSourceExpiresKeys plays a source whose PERSIST arrives after the key's time.
func TestOnlyTheSourceExpiresKeys(t *testing.T) {
	t.Parallel()
	k := withSlotSettings(sigrun)
	c := create(t, 2, k, k)
	to, source := c.nodes[1], c.nodes[1].Dial(t)
	source.MustDo("CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", c.nodes[0].id, "NAME", to.id, "SLOTSRANGE", "3300", "3300")
	for _, line := range []string{"SET b x PXAT 1", "HSET {b}h f x", "HPEXPIREAT {b}h 1 FIELDS 1 f", "PERSIST b", "HPERSIST {b}h FIELDS 1 f",
		"CLUSTER SYNCSLOTS ACK", "CLUSTER SYNCSLOTS SNAPSHOT-EOF", "CLUSTER SYNCSLOTS PAUSED"} {
		source.Send(strings.Fields(line)...)
	}
	to.awaitJob("failover-requested", "")
	source.Send("CLUSTER", "SYNCSLOTS", "FAILOVER-GRANTED")
	to.awaitJob("success", "")
	to.expect("$1\r\nx", "GET", "b")
	to.expect("$1\r\nx", "HGET", "{b}h", "f")
}
