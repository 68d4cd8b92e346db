package server

// These are the reasons to wait that TestWaits records. Some are missing, because the test cannot hold or see them:
//
//   - CLIENT PAUSE ALL, the final save of a shutdown and SCRIPT DEBUG SYNC make INFO wait too.
//   - A backfill stops only at a partition that a slow command holds, and that would delay the disturbances too. A
//     search waits for a backfill in the same way as a read waits for memory.
//   - Quorum groups, Sentinel and queries that span a cluster need several servers.

import (
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// waitReason is one way to make a client wait.
type waitReason struct {
	name, about string
	configure   func(t *testing.T, disk vfs.FS) (settings []string) // optional; precedes the server's start
	arrange     func(r *waitRig) arrangedWait

	idles   bool              // arrange waits for seconds, so the cells run side by side
	timed   bool              // the wait ends after waitRig.millis
	races   []string          // disturbances that wait for the same event as the client
	without map[string]string // disturbances that cannot be recorded, and why
}

// arrangedWait is a command that will have to wait.
type arrangedWait struct {
	line  string
	event func()      // lets the command go on
	wrote func() bool // nil if the command changes no data
}

// whyNot returns why a disturbance is not recorded, or "".
func (w waitReason) whyNot(disturbance string) string {
	if disturbance == "timeout" && !w.timed && w.without[disturbance] == "" {
		return "this wait has no timeout"
	}
	return w.without[disturbance]
}

var (
	needAllPartitions = []string{"demote", "shutdown"}
	endTheServer      = map[string]string{"timeout": "it ends the server, as in the row shutdown"}
)

var waitReasons = []waitReason{
	{name: "keys", about: "BLMOVE from an empty list", arrange: waitForKeys, timed: true},
	{name: "pause", about: "SET during CLIENT PAUSE WRITE", arrange: waitForPause, timed: true},
	{name: "drain", about: "SET while SHUTDOWN waits for a replica", arrange: waitForDrain, without: endTheServer},
	{name: "shutdown", about: "SHUTDOWN that waits for a replica", arrange: waitInShutdown, without: endTheServer},
	{
		name: "slot", about: "APPEND in an open slot while MIGRATE sends another of its keys",
		configure: configureCluster, arrange: waitForSlot, idles: true,
		without: map[string]string{"demote": "a cluster refuses REPLICAOF, and a failover needs further servers"},
	},
	{name: "debugger", about: "the Lua debugger's continue, in a long script", arrange: waitInDebugger},
	{name: "shard", about: "SADD to a key that a slow command holds", arrange: waitForPartition,
		races: needAllPartitions},
	{name: "script", about: "SET behind a slow script", arrange: waitForScript, timed: true, races: needAllPartitions},
	{
		name: "aging", about: "SUNION of a client with a slow last command, while another request is being overtaken",
		arrange: waitForAging, races: []string{"shutdown"},
	},
	{
		name: "long-reads", about: "FT.SEARCH on a loop with too many long reads",
		arrange: waitForLongReads, races: []string{"shutdown"},
	},
	{name: "eviction", about: "a large CMS.INITBYDIM in a full cache", arrange: waitForEviction,
		races: needAllPartitions},
	{name: "memory", about: "a large JSON.GET while other commands hold all memory", arrange: waitForMemory},
	{name: "wait", about: "WAIT for a replica", arrange: waitForAck("WAIT 1 "), timed: true},
	{name: "waitaof", about: "WAITAOF for a replica", arrange: waitForAck("WAITAOF 0 1 "), timed: true},
	{name: "migrate", about: "MIGRATE to a slow target", arrange: waitForTarget, timed: true},
	{name: "save", about: "SAVE to a slow disk", arrange: waitForDisk, races: []string{"shutdown"}},
	{name: "cold", about: "APPEND to a cold value", configure: configureTier, arrange: waitForValue, timed: true},
	{name: "offload", about: "SET above maxmemory, with a tier", configure: configureTier, arrange: waitForOffload},
}

// later returns an event that sends a command. A server that has been demoted may refuse it.
func (r *waitRig) later(line string) func() {
	return func() { r.look.Do(strings.Fields(line)...) }
}

// returns makes a predicate that runs line and reports whether the reply is want.
func (r *waitRig) returns(line, want string) func() bool {
	return func() bool { return r.look.Do(strings.Fields(line)...).Text == want }
}

func waitForKeys(r *waitRig) arrangedWait {
	line := "BLMOVE from to LEFT LEFT " + r.millis + "e-3"
	return arrangedWait{line, r.later("RPUSH from x"), r.returns("EXISTS to", "1")}
}

func waitForPause(r *waitRig) arrangedWait {
	r.look.MustDo("CLIENT", "PAUSE", r.millis, "WRITE")
	return arrangedWait{"SET k v", r.later("CLIENT UNPAUSE"), r.returns("EXISTS k", "1")}
}

// lagReplica attaches a replica, and lets the waiting client write. The replica acknowledges only when ack is called.
func (r *waitRig) lagReplica() (ack func()) {
	r.look.MustDo("CONFIG", "SET", "repl-diskless-sync", "no")
	replica := r.dial()
	send(r.t, replica, "PSYNC ? -1")
	testkit.Eventually(r.t, "the replica", func() bool { return strings.Contains(r.look.Info("slave0"), "=online") })
	r.client.MustDo("INCR", "unacknowledged")
	return func() {
		offset := r.look.Info("master_repl_offset")
		// A server that has been demoted may have closed the link.
		_ = replica.SendRaw(testkit.AppendCommand(nil, "REPLCONF", "ACK", offset, "FACK", offset))
	}
}

func waitForAck(prefix string) func(*waitRig) arrangedWait {
	return func(r *waitRig) arrangedWait { return arrangedWait{line: prefix + r.millis, event: r.lagReplica()} }
}

func waitInShutdown(r *waitRig) arrangedWait {
	r.lagReplica()
	return arrangedWait{line: "SHUTDOWN NOSAVE", event: r.later("SHUTDOWN ABORT")}
}

func waitForDrain(r *waitRig) arrangedWait {
	shutdown := waitInShutdown(r)
	send(r.t, r.dial(), shutdown.line)
	testkit.Eventually(r.t, "the pause", func() bool { return r.look.Info("paused_actions") == "write" })
	return arrangedWait{"SET k v", shutdown.event, r.returns("EXISTS k", "1")}
}

// silentPeer is a port that accepts connections and does not answer by itself.
type silentPeer struct {
	net.Listener
	port string
}

func (r *waitRig) listen() silentPeer {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	testkit.NoError(r.t, err)
	r.t.Cleanup(func() { _ = ln.Close() })
	return silentPeer{ln, strconv.Itoa(ln.Addr().(*net.TCPAddr).Port)}
}

// acceptKey answers the SELECT and the RESTORE of a MIGRATE. It ignores errors, because the sender may have given up.
func (p silentPeer) acceptKey() {
	conn, err := p.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "+OK\r\n+OK\r\n")
	_, _ = io.Copy(io.Discard, conn)
}

func waitForTarget(r *waitRig) arrangedWait {
	r.look.MustDo("SET", "k", "v")
	target := r.listen()
	line := "MIGRATE 127.0.0.1 " + target.port + " k 0 " + r.millis
	return arrangedWait{line, func() { go target.acceptKey() }, r.returns("EXISTS k", "0")}
}

// configureCluster makes the server a node that has all slots, and knows one other node.
func configureCluster(t *testing.T, disk vfs.FS) []string {
	const nodes = "%s 127.0.0.1:1@1 myself,master - 0 0 1 connected 0-16383\n" +
		"%s :0@0 master,noaddr - 0 0 0 disconnected\nvars currentEpoch 1 lastVoteEpoch 0\n"
	testkit.NoError(t, vfs.ReplaceFile(disk, "/nodes.conf", "/nodes.new", 0o600, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, nodes, strings.Repeat("a", 40), strings.Repeat("b", 40))
		return err
	}))
	return []string{"cluster-enabled", "yes", "bind", "127.0.0.1", "cluster-port", strconv.Itoa(testkit.FreePort(t))}
}

func waitForSlot(r *waitRig) arrangedWait {
	// A primary that has just started refuses writes for two seconds.
	testkit.Eventually(r.t, "the cluster", r.returns("SET {k}stays a", "OK"))
	migrate := waitForTarget(r)
	r.look.MustDo("CLUSTER", "SETSLOT", strconv.Itoa(hashslot.Slot([]byte("k"))), "MIGRATING", strings.Repeat("b", 40))
	send(r.t, r.dial(), migrate.line)
	r.await("blocked_clients", 1)
	return arrangedWait{"APPEND {k}stays b", migrate.event, r.returns("GET {k}stays", "ab")}
}

// endlessScript returns an EVAL on the key k, which runs until end is called.
func (r *waitRig) endlessScript() (line string, end func()) {
	var ended atomic.Int64
	r.wrap("time", func(c *command.Ctx, _ command.Handler) error {
		c.W.Int(ended.Load())
		return nil
	})
	end = func() { ended.Store(1) }
	r.t.Cleanup(end)
	return "EVAL repeat(tostring)(0)until(redis.call('time')==1)return(7) 1 k", end
}

func waitInDebugger(r *waitRig) arrangedWait {
	script, end := r.endlessScript()
	r.client.MustDo("SCRIPT", "DEBUG", "YES")
	r.client.MustDo(strings.Fields(script)...)
	return arrangedWait{line: "continue", event: end}
}

func waitForScript(r *waitRig) arrangedWait {
	r.look.MustDo("CONFIG", "SET", "busy-reply-threshold", r.millis)
	script, end := r.endlessScript()
	send(r.t, r.dial(), script)
	testkit.Eventually(r.t, "the script", func() bool {
		info := r.look.Do("INFO", "commandstats")
		return info.IsError() || strings.Contains(info.Text, "cmdstat_time")
	})
	return arrangedWait{"SET k v", end, r.returns("EXISTS k", "1")}
}

func waitForPartition(r *waitRig) arrangedWait {
	p := r.trap("smembers")
	r.start(p, "SMEMBERS k")
	r.await("sigrun_slow_commands", 1)
	return arrangedWait{"SADD k v", p.letGo, r.returns("EXISTS k", "1")}
}

func waitForAging(r *waitRig) arrangedWait {
	p := r.trap("smembers")
	send(r.t, r.client, "SMEMBERS k")
	p.await()
	r.await("sigrun_slow_commands", 1)
	r.park("SMEMBERS k")
	r.park("SMEMBERS k")
	parkings := r.look.InfoInt("sigrun_parkings")

	p.letGo() // one of the two parked requests now overtakes the other
	receive(r.t, r.client, "")
	p.await()
	testkit.Eventually(r.t, "the second parking", func() bool { return r.look.InfoInt("sigrun_parkings") > parkings })
	return arrangedWait{line: "SUNION " + r.keyApart("free", "k"), event: p.open}
}

func waitForLongReads(r *waitRig) arrangedWait {
	testkit.Slow(r.t)
	const limit = 64 // the limit per loop
	// A real search whose client has left fails if it happens to need a second slice.
	r.wrap("ft.search", func(c *command.Ctx, _ command.Handler) error {
		c.W.OK()
		return nil
	})
	var readers []*testkit.Client
	for range limit {
		readers = append(readers, r.dialSecondLoop())
	}
	reads := r.endlessReads()
	for _, c := range readers {
		send(r.t, c, "LOLWUT")
	}
	r.await("sigrun_slow_commands", limit)
	return arrangedWait{line: "FT.SEARCH ix *", event: func() { reads.stop.Store(true) }}
}

// waitForEviction lets a slow command hold the only key that can be evicted.
func waitForEviction(r *waitRig) arrangedWait {
	testkit.NeedModule(r.t, "bloom")
	r.look.MustDo("CONFIG", "SET", "maxmemory", "40mb", "maxmemory-policy", "allkeys-lru", "value-compression", "no")
	r.look.MustDo("SETRANGE", "held", "35000000", "x")
	p := r.trap("bitcount")
	r.start(p, "BITCOUNT held 0 0")
	r.await("sigrun_slow_commands", 1)
	key := r.keyApart("sketch", "held")
	return arrangedWait{"CMS.INITBYDIM " + key + " 7500000 1", p.letGo, r.returns("EXISTS "+key, "1")}
}

func waitForMemory(r *waitRig) arrangedWait {
	r.look.MustDo("JSON.SET", "k", "$", strconv.Quote(strings.Repeat("x", 2<<20)))
	others := r.engine.Memory.Open(0)
	others.Require(1 << 50)
	return arrangedWait{line: "JSON.GET k", event: others.Close}
}

func (r *waitRig) holdDisk() (release func()) {
	r.diskHold.Lock()
	release = sync.OnceFunc(r.diskHold.Unlock)
	r.t.Cleanup(release)
	return release
}

func configureTier(*testing.T, vfs.FS) []string {
	return []string{"tier-dir", "/tier", "tier-timeout", "3600000", "maxmemory", "100mb", "value-compression", "no"}
}

func waitForValue(r *waitRig) arrangedWait {
	r.look.MustDo("SETRANGE", "k", "999", "x")
	r.look.MustDo("DEBUG", "TIER", "COLD")
	millis, _ := strconv.Atoi(r.millis)
	r.look.MustDo("CONFIG", "SET", "tier-timeout", strconv.Itoa(max(millis, 100))) // 100 is the minimum
	return arrangedWait{"APPEND k y", r.holdDisk(), r.returns("STRLEN k", "1001")}
}

func waitForOffload(r *waitRig) arrangedWait {
	for i := range 60 {
		r.look.MustDo("SETRANGE", strconv.Itoa(i), "500000", "x")
	}
	release := r.holdDisk()
	r.look.MustDo("CONFIG", "SET", "maxmemory", "20mb")
	return arrangedWait{"SET k v", release, r.returns("EXISTS k", "1")}
}

func waitForDisk(r *waitRig) arrangedWait {
	return arrangedWait{"SAVE", r.holdDisk(), func() bool {
		_, err := r.fs.Stat("/dump.rdb")
		return err == nil
	}}
}
