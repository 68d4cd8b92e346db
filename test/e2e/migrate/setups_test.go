package migrate

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/internal/tools/shared/remote"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// These tests move data between set-ups while an application writes, and kill servers on both sides.

// ledger is an application that appends each number once to one of several lists, and counts it in the same
// transaction. So a write that is lost, doubled or torn shows at the end.
type ledger struct {
	t     *testing.T
	last  atomic.Int64
	mu    sync.Mutex
	acked map[string][]string // by list
}

// ledgerLists has a list on each shard of a cluster with two or three.
var ledgerLists = []string{"{a}list", "{b}list", "{c}list", "{d}list"}

func newLedger(t *testing.T) *ledger { return &ledger{t: t, acked: map[string][]string{}} }

// writeTo writes to whichever of the servers accepts, until stop is called. A write counts as acknowledged once that
// many replicas have it too, since a failover of the source could otherwise lose it by itself.
func (l *ledger) writeTo(servers []*harness.Node, replicas int) (stop func()) {
	var quit atomic.Bool
	var writers sync.WaitGroup
	for _, list := range ledgerLists {
		var addrs []string
		for _, s := range servers {
			addrs = append(addrs, s.Addr)
		}
		writers.Go(func() {
			for i := 0; !quit.Load(); i++ {
				l.writeWhileAccepted(addrs[i%len(addrs)], list, replicas, &quit)
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	stop = func() {
		quit.Store(true)
		writers.Wait()
	}
	l.t.Cleanup(stop)
	l.advance()
	return stop
}

func (l *ledger) writeWhileAccepted(addr, list string, replicas int, quit *atomic.Bool) {
	c, err := client.Endpoint{Addr: addr}.Connect(l.t.Context())
	if err != nil {
		return
	}
	defer c.Close()
	for !quit.Load() {
		number := strconv.FormatInt(l.last.Add(1), 10)
		_ = c.Socket.SetDeadline(time.Now().Add(waitLimit))
		replies, err := c.Pipeline([][]string{
			{"MULTI"}, {"RPUSH", list, number}, {"INCR", list + ":count"}, {"EXEC"},
			{"WAIT", strconv.Itoa(replicas), "500"},
		}...)
		if err != nil || len(replies[3].Elems) == 0 {
			return
		}
		if replies[4].Int() >= int64(replicas) {
			l.mu.Lock()
			l.acked[list] = append(l.acked[list], number)
			l.mu.Unlock()
		}
		time.Sleep(writerPause)
	}
}

// advance waits until each list has had more writes.
func (l *ledger) advance() {
	count := func(list string) int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.acked[list])
	}
	for _, list := range ledgerLists {
		before := count(list)
		harness.Await(l.t, "writes to "+list, func() bool { return count(list) > before+1 })
	}
}

// faults counts the acknowledged numbers that the primaries lack, and the numbers or counts that they have too often.
func (l *ledger) faults(primaries []*harness.Node) (lost, doubled int) {
	for _, list := range ledgerLists {
		owner := ownerOf(l.t, primaries, list)
		stored := owner.Run("LRANGE %s 0 -1", list).Texts()
		times := map[string]int{}
		for _, number := range stored {
			times[number]++
		}
		doubled += len(stored) - len(times)
		if count := int(owner.Run("GET %s:count", list).Int()); count != len(stored) {
			l.t.Errorf("%s has %d numbers, but its count is %d", list, len(stored), count)
		}
		for _, number := range l.acked[list] {
			if times[number] == 0 {
				lost++
			}
		}
	}
	return lost, doubled
}

func (l *ledger) requireAll(primaries ...*harness.Node) {
	l.t.Helper()
	if lost, doubled := l.faults(primaries); lost+doubled > 0 {
		l.t.Fatalf("%d acknowledged writes are lost, and %d doubled", lost, doubled)
	}
	acked := 0
	for _, numbers := range l.acked {
		acked += len(numbers)
	}
	l.t.Logf("all %d acknowledged writes are there once", acked)
}

func ownerOf(t *testing.T, primaries []*harness.Node, key string) *harness.Node {
	i := slices.IndexFunc(primaries, func(n *harness.Node) bool { return !n.Try("EXISTS", key).IsError() })
	if i < 0 {
		t.Fatalf("no primary serves %s", key)
	}
	return primaries[i]
}

// populate gives the primaries keys in many slots, and returns how many.
func populate(primaries []*harness.Node) int {
	keys := harness.Repeats(2_000, 20_000, 200_000)
	for _, n := range primaries {
		var commands [][]string
		for i := range keys { // only the owner accepts each
			commands = append(commands, []string{"SET", fmt.Sprint("key:", i), strconv.Itoa(i)})
		}
		n.Client().Pipeline(commands...)
	}
	return keys
}

func requireKeys(t *testing.T, primaries []*harness.Node, populated int) {
	t.Helper()
	var keys int
	for _, n := range primaries {
		keys += int(n.Run("DBSIZE").Int())
	}
	if want := populated + 2*len(ledgerLists); keys != want {
		t.Fatalf("the target has %d keys, want %d", keys, want)
	}
}

// once makes m call each function the first time that an event has its text, and fails the test if one has not come.
func (m *migration) once(t *testing.T, actions map[string]func()) {
	m.onEvent = func(event string) {
		for text, action := range actions {
			if strings.Contains(event, text) {
				delete(actions, text)
				action()
			}
		}
	}
	t.Cleanup(func() {
		for text := range actions {
			t.Errorf("no event had %q", text)
		}
	})
}

// The events at which tests inject faults.
const (
	whileCopying   = "Copying the snapshots"
	whileComparing = "The target has the data"
	behindTheFence = "The source now refuses writes"
)

// unconfirmedWrites is the gap of a failover under load: the copy may have writes that no replica has confirmed.
const unconfirmedWrites = "lost-writes"

func startOldCluster(t *testing.T) *harness.Cluster {
	return harness.StartCluster(t, 3, slices.Repeat([]harness.Kind{harness.Valkey.OrSigrun()}, 6)...)
}

// killPrimary replaces the primary of a shard by its replica, and restarts it as a replica.
func killPrimary(c *harness.Cluster, shard int) {
	old := c.Nodes[shard]
	old.Kill()
	c.Replica(shard).Run("CLUSTER FAILOVER TAKEOVER")
	for _, n := range c.Nodes { // the old primary must not take writes when it is back
		if n != old {
			n.AwaitReply("CLUSTER NODES", old.ID)
		}
	}
	old.Restart()
	c.AwaitPromotion(shard)
	c.Settle()
}

// restartLeader kills the leader of a group, and starts it again once another one leads.
func restartLeader(t *testing.T, g *harness.Group) {
	old := g.Leader()
	killLeader(t, g)
	old.Restart()
	g.Settle()
}

func publicPorts(groups ...*harness.Group) (ports []*harness.Node) {
	for _, g := range groups {
		for _, m := range g.Members {
			ports = append(ports, m.Public)
		}
	}
	return ports
}

func TestInteropClusterToShardsAndBack(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	old, shards := startOldCluster(t), harness.StartShards(t, 2, 3)
	shards.Add(1)
	leaders := func() []*harness.Node { return []*harness.Node{shards.Leader(0), shards.Leader(1)} }
	keys, app := populate(old.Primaries()), newLedger(t)

	stop := app.writeTo(old.Nodes, 1)
	m := between(t, old.Nodes[0], shards.Groups[0].Members[0].Public)
	m.Accept = append(m.Accept, unconfirmedWrites)
	m.once(t, map[string]func(){
		whileCopying:   func() { killPrimary(old, 0) }, // the node in the URL
		whileComparing: func() { restartLeader(t, shards.Groups[1]) },
	})
	m.onAsk = func() {
		killPrimary(old, 2)
		app.advance()
	}
	m.succeeds(t)
	contains(t, m.output.String(), "method: stream", "with 3 shards", "with 2 shards", "was interrupted")
	killPrimary(old, 1) // its replica has the fence too
	old.Nodes[1].Expect("-NOREPLICAS", "SET", harness.ShardKeys[1], "late")
	stop()
	app.requireAll(leaders()...)
	requireKeys(t, leaders(), keys)
	contains(t, shards.Leader(1).Run("CONFIG GET import-mode").String(), "no")

	stop = app.writeTo(publicPorts(shards.Groups...), 0)
	m = between(t, shards.Groups[0].Members[0].Public, old.Nodes[0])
	m.once(t, map[string]func(){
		whileCopying:   func() { killPrimary(old, 1) },
		whileComparing: func() { restartLeader(t, shards.Groups[0]) },
	})
	m.onAsk = app.advance
	m.succeeds(t)
	stop()
	ownerOf(t, leaders(), "k").Expect("-NOREPLICAS", "SET", "k", "late")
	app.writeTo(old.Nodes, 1)()
	app.requireAll(old.Primaries()...)
	requireKeys(t, old.Primaries(), keys)
	for _, n := range old.Nodes {
		contains(t, n.Run("CONFIG GET min-replicas-to-write").String(), `"0"`)
	}
}

func TestInteropSentinelToGroupAndBack(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	kinds := slices.Repeat([]harness.Kind{harness.Valkey.OrSigrun()}, 2)
	old, g := harness.StartSentinelGroup(t, kinds, kinds[:1]), group(t)
	sentinel := old.Sentinels[0]
	keys, app := populate(old.Servers[:1]), newLedger(t)
	between(t, sentinel.Node, g.Members[0].Public).fails(t, "with --source-sentinel main")
	between(t, old.Servers[0], g.Members[0].Public).fails(t, "Sentinel watches the source")

	stop := app.writeTo(old.Servers, 1)
	m := between(t, sentinel.Node, g.Leader().Public)
	m.Source.Sentinel, m.Accept = harness.MonitoredName, append(m.Accept, unconfirmedWrites, "sentinel-clients")
	m.once(t, map[string]func(){
		whileCopying: func() { restartLeader(t, g) },
		whileComparing: func() {
			killed := old.Servers[0]
			killed.Kill()
			old.TellAll("SENTINEL SET " + harness.MonitoredName + " down-after-milliseconds 500 failover-timeout 3000")
			sentinel.Await("a failover", func() bool { return old.NamedBy(sentinel) != killed })
			old.TellAll("SENTINEL SET " + harness.MonitoredName + " down-after-milliseconds 600000")
			killed.Restart("replicaof " + old.Servers[1].HostPort())
			app.advance()
		},
	})
	m.succeeds(t)
	stop()
	app.requireAll(g.Leader().Node)
	requireKeys(t, []*harness.Node{g.Leader().Node}, keys)

	stop = app.writeTo(publicPorts(g), 0)
	m.Source, m.Target = m.Target, m.Source
	m.once(t, map[string]func(){behindTheFence: func() { restartLeader(t, g) }})
	m.succeeds(t)
	stop()
	app.writeTo(old.Servers, 1)()
	app.requireAll(old.NamedBy(sentinel))
}

func TestInteropClusterToSingle(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, method := range []string{"stream", "scan"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			old, single := startOldCluster(t), sigrun(t)
			keys, app := populate(old.Primaries()), newLedger(t)
			stop := app.writeTo(old.Nodes, 1)
			m := between(t, old.Replica(0), single)
			m.Scan, m.Accept = method == "scan", append(m.Accept, unconfirmedWrites)
			m.onAsk = func() {
				single.Kill()
				single.Restart() // without its data
				killPrimary(old, 1)
				app.advance()
			}
			m.succeeds(t)
			contains(t, m.output.String(), "method: "+method)
			stop()
			app.requireAll(single)
			requireKeys(t, []*harness.Node{single}, keys)
		})
	}
}

// The control: the ledger must notice a write that is lost, and one that is doubled.
func TestLedgerControl(t *testing.T) {
	t.Parallel()
	from, to, app := sigrun(t), sigrun(t), newLedger(t)
	stop := app.writeTo([]*harness.Node{from}, 0)
	do(t, from, "ACL SETUSER default -config|set")
	m := between(t, from, to)
	m.WritersStopped, m.Accept = true, append(m.Accept, "late-writes", "writers", "busy-keys")
	m.succeeds(t)
	app.advance()
	stop()
	do(t, to, "RPUSH {a}list "+app.acked["{a}list"][0]+"; INCR {a}list:count")
	if lost, doubled := app.faults([]*harness.Node{to}); lost == 0 || doubled != 1 {
		t.Errorf("found %d lost and %d doubled, want some and 1", lost, doubled)
	}
}

func TestSlotsMoveDuringTheCopy(t *testing.T) {
	t.Parallel()
	shards, single := harness.StartShards(t, 2, 1), sigrun(t)
	shards.Add(1)
	app := newLedger(t)
	stop := app.writeTo(publicPorts(shards.Groups...), 0)
	m := between(t, shards.Groups[0].Members[0].Public, single)
	moveTo := func(groups ...int) {
		for _, group := range groups {
			shards.Move("b", group)
			shards.AwaitMoves()
			app.advance()
		}
	}
	m.once(t, map[string]func(){whileComparing: func() { moveTo(1) }})
	m.onAsk = func() { moveTo(0, 1) } // the slot leaves and comes back
	m.succeeds(t)
	stop()
	app.requireAll(single)
}

func TestSourceThatRestartsEmptyLeavesTheCopyAlone(t *testing.T) {
	t.Parallel()
	for _, hasStaleFile := range []bool{false, true} {
		t.Run(fmt.Sprint("stale file ", hasStaleFile), func(t *testing.T) { restartSource(t, hasStaleFile) })
	}
}

func restartSource(t *testing.T, hasStaleFile bool) {
	from, to := peer(t), sigrun(t)
	do(t, from, "SET k v")
	m := between(t, from, to)
	m.NoWayBack = true
	m.once(t, map[string]func(){whileComparing: func() {
		if hasStaleFile { // with the replication ID that the copier has followed
			from.AwaitSaves() // Valkey notices the end of the snapshot a moment later
			do(t, from, "DEL k; SAVE; SET k v")
		}
	}})
	m.onAsk = func() {
		from.Kill()
		from.Restart()
	}
	m.fails(t, "--accept \"lost-writes\"")
	to.Expect("$1\r\nv", "GET", "k")
	contains(t, do(t, to, "CONFIG GET import-mode").String(), "no")
}

func TestWriteToTheTargetIsNoticed(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), peer(t)
	do(t, from, "SET n 1")
	m := between(t, from, to)
	m.NoWayBack, m.Replace = true, true
	m.onAsk = func() { do(t, to, "INCRBY n 100") }
	m.fails(t, "a client has sent INCRBY")
	inCharge(t, from)

	m.onAsk = func() { t.Error("the run has reached the question") }
	m.once(t, map[string]func(){
		whileComparing:             func() { do(t, from, "FLUSHALL") },
		"The copy was interrupted": func() { do(t, to, "SET precious 1") }, // starting over would delete the key
	})
	m.fails(t, "a client has sent SET")
	to.Expect(":1", "EXISTS", "precious")
}

// The target must count none of the copier's own writes as a client's, whatever their kind.
func TestEveryKindOfWriteIntoAGroupAndBack(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	from, to := peer(t), group(t).Leader().Public
	for range 2 {
		load := workload.NewForSlot(t, "{a}")
		m := between(t, from, to)
		m.onAsk = func() {
			load.During(from, func() { load.Write(from) })
			load.WriteLarge(from)
		}
		m.succeeds(t)
		sameDigest(t, from, to)
		from, to = to, from
	}
}

func TestResetOfStatisticsHidesNoWrite(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), peer(t)
	do(t, from, "SET precious v")
	m := between(t, from, to)
	m.NoWayBack, m.Replace = true, true
	m.onAsk = func() { do(t, to, "FLUSHALL; CONFIG RESETSTAT") }
	m.fails(t, `"precious"`)
	inCharge(t, from)

	m.onAsk = func() { do(t, to, "CONFIG RESETSTAT") }
	m.succeeds(t)
}

func TestSearchCommandsOnTheTargetAreNoticed(t *testing.T) {
	t.Parallel()
	for damage, report := range map[string]string{
		"FT.DROPINDEX products DD": "product:1",
		"FT.SUGADD words hello 1":  "a client has sent FT.SUGADD",
	} {
		t.Run(damage, func(t *testing.T) {
			from, to := sigrun(t), sigrun(t)
			do(t, from, "FT.CREATE products PREFIX 1 product: SCHEMA name TEXT; HSET product:1 name lamp")
			m := between(t, from, to)
			m.NoWayBack = true
			m.onAsk = func() { do(t, to, damage) }
			m.fails(t, report)
			inCharge(t, from)
		})
	}
}

func TestNewIndexOnTheSourceOnlyRepeatsTheComparison(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	do(t, from, "HSET product:1 name lamp")
	m := between(t, from, to)
	m.NoWayBack = true
	m.onAsk = func() { do(t, from, "FT.CREATE products SCHEMA name TEXT") }
	m.succeeds(t)
	to.AwaitReply("FT.SEARCH products lamp", "product:1")
	from.ExpectNumber("sync_full", 1)
}

func TestSecondRunIsRefused(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	do(t, from, "SET k v")
	first, second := between(t, from, to), between(t, from, to)
	first.NoWayBack, second.Replace = true, true
	first.onAsk = func() { second.fails(t, "another migration is copying") }
	first.succeeds(t)
}

func TestEvictionsOnASharedTargetStopTheCutOver(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), peer(t, "maxmemory-policy allkeys-lru")
	do(t, from, "SET shop:1 v")
	do(t, to, "DEBUG POPULATE 1000")
	m := between(t, from, to)
	m.Selection.Match, m.WritersStopped = []string{"shop:*"}, true
	m.onAsk = func() {
		do(t, to, "CONFIG SET maxmemory 1")
		to.AwaitReply("DBSIZE", ":0")
		do(t, to, "CONFIG SET maxmemory 0")
	}
	m.fails(t, `--accept "evictions"`)
}

// The run that has raised the fence may have put the target in charge.
func TestLaterRunLeavesAFenceAlone(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	do(t, from, "CONFIG SET min-replicas-to-write 1000000")
	do(t, to, "SET k v")
	m := between(t, from, to)
	m.NoWayBack, m.Replace = true, true
	m.fails(t, "a cutover did not finish")
	from.Expect("-NOREPLICAS", "SET", "k", "w")
	to.Expect(":1", "EXISTS", "k")
}

func TestReplicaOfTheSourceDiesBehindTheFence(t *testing.T) {
	t.Parallel()
	old, to := harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun), sigrun(t)
	m := between(t, old.Nodes[0], to)
	m.once(t, map[string]func(){behindTheFence: old.Replica(0).Kill})
	gap := "standby:" + old.Replica(0).Addr
	contains(t, m.endsWith(t, t.Context(), targetInCharge), gap)
	m.Accept = append(m.Accept, gap)

	do(t, to, "SET k v")
	m.Replace = true
	m.succeeds(t)
	contains(t, m.output.String(), "has already taken over")
	old.Nodes[0].Expect("-NOREPLICAS", "SET", "k", "w")
	to.Expect(":1", "EXISTS", "k")
}

func TestTargetThatLeavesImportModeIsCopiedAgain(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), sigrun(t)
	do(t, from, "SET k v")
	m := between(t, from, to)
	m.NoWayBack = true
	m.onAsk = func() { do(t, to, "CONFIG SET import-mode no") }
	m.succeeds(t)
	from.ExpectNumber("sync_full", 2)
}

// withStalledReplica returns a migration in which a replica of the target misses the source's last write.
func withStalledReplica(t *testing.T) (m *migration, from, replica *harness.Node) {
	from, to := sigrun(t), harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun)
	replica = to.Replica(0)
	do(t, from, "SET k v")
	m = between(t, from, to.Nodes[0])
	source, pauser := from.Dial(), replica.Dial()
	var once sync.Once
	m.Source.Addr = intercept(t, from, func(request []byte) bool {
		if strings.Contains(string(request), "min-replicas-max-lag") { // the fence is about to close
			once.Do(func() {
				pauser.TryDo("CLIENT", "PAUSE", "600000", "WRITE")
				source.TryDo("SET", "last", "write")
			})
		}
		return true
	})
	return m, from, replica
}

func TestMaxPauseEndsTheWaitForAReplica(t *testing.T) {
	t.Parallel()
	m, from, _ := withStalledReplica(t)
	m.MaxPause = 100 * time.Millisecond
	m.fails(t, "did not catch up within --max-pause")
	inCharge(t, from)
}

func TestCutOverWaitsForTheReplicasOfTheTarget(t *testing.T) {
	t.Parallel()
	m, from, replica := withStalledReplica(t)
	observer := replica.Dial()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	const toolName = "name=" + remote.DefaultName
	var watcher sync.WaitGroup
	m.once(t, map[string]func(){behindTheFence: func() {
		replica.Await("the tool's earlier connection to close", func() bool {
			return !strings.Contains(replica.Do("CLIENT", "LIST").Text, toolName)
		})
		watcher.Go(func() { // interrupts the run once that waits for the replica
			defer interrupt()
			for ctx.Err() == nil {
				clients, err := observer.TryDo("CLIENT", "LIST")
				if err != nil || strings.Contains(clients.Text, toolName) {
					return
				}
			}
		})
	}})
	err := migrate.Run(ctx, m.Options)
	interrupt()
	watcher.Wait()
	contains(t, fmt.Sprint(err), "while waiting for "+replica.Addr)
	inCharge(t, from)
}

// A replica that hangs would otherwise use up all of --max-pause.
func TestSilentReplicaOfTheTargetIsNotAskedBehindTheFence(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), harness.StartCluster(t, 1, harness.Sigrun, harness.Sigrun)
	m := between(t, from, to.Nodes[0])
	m.onAsk, m.Accept = to.Replica(0).Kill, append(m.Accept, "standby:"+to.Replica(0).Addr)
	m.succeeds(t)
	const warning = "a replica of the target, does not answer"
	before, behind, _ := strings.Cut(m.output.String(), behindTheFence)
	if !strings.Contains(before, warning) || strings.Contains(behind, warning) {
		t.Errorf("want %q before the fence, and only there", warning)
	}
}

func TestSeedMayDie(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	kinds := []harness.Kind{harness.Sigrun, harness.Sigrun}
	old, to := harness.StartSentinelGroup(t, kinds, kinds), sigrun(t)
	m := between(t, old.Sentinels[0].Node, to)
	m.Source.Sentinel, m.Drain = harness.MonitoredName, time.Nanosecond
	m.onAsk = func() {
		old.Sentinels[0].Kill()
		old.Servers[0].Run("CONFIG REWRITE") // as in a failover, with the temporary settings
	}
	app := old.Servers[0].Dial()
	m.once(t, map[string]func(){"has taken over": old.Servers[1].Kill})
	old.Servers[0].Run("CONFIG SET repl-diskless-sync-delay 7")
	m.succeeds(t)
	if _, err := app.TryDo("PING"); err == nil {
		t.Error("the dead replica has ended the drain")
	}
	file, err := os.ReadFile(old.Servers[0].ConfigFile)
	testkit.NoError(t, err)
	contains(t, string(file), "repl-diskless-sync-delay 7")
}

func TestOneDatabaseIntoACluster(t *testing.T) {
	t.Parallel()
	from, to := peer(t), harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun)
	do(t, from, "SET other 0; SELECT 3; MSET a 1 b 2; SET skipped 3")
	url := func(n *harness.Node, db string) string { return "redis://" + n.Addr + db }
	contains(t, runMigrate(t, 2, "", "--check", url(from, ""), url(to.Nodes[0], "")),
		"uses database 3, but the target has only 1")

	args := []string{"--match", "?", url(from, "/3"), url(to.Nodes[0], "")}
	contains(t, runMigrate(t, 2, "", append(args, "--yes")...), "cannot stop writes to only the selected keys")
	contains(t, runMigrate(t, 0, "", append(args, "--yes", "--writers-stopped")...),
		`Compared 2 keys in database 3 that match ["?"]`, "still accepts writes")
	ownerOf(t, to.Nodes, "a").Expect("$1\r\n1", "GET", "a")
	requireKeys(t, to.Nodes, 2-2*len(ledgerLists))
	runMigrate(t, 0, "", append([]string{"verify"}, args...)...)
	do(t, from, "SET other 1")
}

func TestTargetTooSmallIsRefused(t *testing.T) {
	t.Parallel()
	small := harness.Sigrun.With("maxmemory 12mb")
	from, to := peer(t), harness.StartCluster(t, 2, small, small)
	for i := range 160 { // half of these would fit, but all are in one slot
		from.Do("SET", fmt.Sprint("{b}", i), testkit.Noise(i, 100_000))
	}
	if hashslot.Slot([]byte("b")) >= hashslot.Slots/2 {
		t.Fatal("the keys are not on the first shard")
	}
	m := between(t, from, to.Nodes[1])
	m.fails(t, to.Nodes[0].Addr+" would need about")
	contains(t, m.output.String(), `--accept "memory"`)
	to.Nodes[0].Expect(":0", "DBSIZE")
}

func TestValueThatTheTargetLacksIsRefusedBeforeTheCopy(t *testing.T) {
	t.Parallel()
	from, to := sigrun(t), valkey(t)
	do(t, from, "DEBUG POPULATE 1000; ARSET sparse 5 x; CONFIG RESETSTAT")
	m := between(t, from, to)
	m.NoWayBack = true
	m.fails(t, `cannot restore the key "sparse"`)
	to.Expect(":0", "DBSIZE")
}

// Redis reads neither the payloads of Valkey 9 nor has an import mode.
func TestInteropRedisToGroupAndBack(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Redis70, harness.Redis88} {
		t.Run(kind.Name, func(t *testing.T) {
			t.Parallel()
			old, g, app := start(t, kind), group(t), newLedger(t)
			do(t, old, "SADD set a b; HSET hash a b; XADD stream 1 a b; XGROUP CREATE stream g 0; SET ttl v EX 9999")
			from, to := old, g.Members[0].Public
			for range 2 {
				stop := app.writeTo([]*harness.Node{from}, 0)
				m := between(t, from, to)
				m.succeeds(t)
				stop()
				app.requireAll(to)
				testkit.NoError(t, migrate.Verify(t.Context(), m.Options))
				from, to = to, from
			}
		})
	}
}
