package tier

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var badReads = map[string]vfs.Fault{"error": {Err: syscall.EIO}, "wrong bytes": {Lie: true}}

func TestHotKeysGoOnWhileReadsHang(t *testing.T) {
	t.Parallel()
	n := start(t, "io-threads 1", "tier-min-value-size 100")
	n.fillCold(0, 3)
	held, release := n.hang(vfs.OpRead)
	requests := [][]string{
		get(0), get(0), {"APPEND", key(1), "x"}, {"EVAL", "return redis.call('GET', KEYS[1])", "1", key(2)},
	}
	var clients []*testkit.Client
	for _, request := range requests {
		clients = append(clients, n.dial())
		clients[len(clients)-1].Send(request...)
	}
	n.await("tier_waiting_clients", "4")
	testkit.Eventually(t, "three reads", func() bool { return held.Load() == 3 })

	// So many keys are in every partition.
	mustEach(t, n.Client, 0, 1000, func(i int) []string { return []string{"INCR", "hot" + strconv.Itoa(i)} })
	n.expect("DBSIZE", "1003")
	n.expect("STRLEN "+key(0), strconv.Itoa(valueLength))
	n.do("SET " + key(0) + " new")
	n.expectInfo("blocked_clients", 0)

	release()
	for i, want := range []string{"new", "new", strconv.Itoa(valueLength + 1), valueOf(2)} {
		if r, err := clients[i].Receive(); r.Text != want {
			t.Errorf("%.20q: got %.20q, error %v, want %.20q", requests[i], r.Text, err, want)
		}
	}
	n.await("tier_waiting_clients", "0")
}

// A command that waits with its partitions lets its loop go on.
func TestLoopGoesOnDuringASyncRead(t *testing.T) {
	t.Parallel()
	n := start(t, "io-threads 1")
	n.fillCold(0, 1)
	held, release := n.hang(vfs.OpRead)
	script := n.dial()
	script.Send("EVAL", "return redis.call('GET', redis.call('ECHO', ARGV[1]))", "0", key(0))
	testkit.Eventually(t, "the read", func() bool { return held.Load() == 1 })
	n.expect("PING", "PONG")
	n.expectInfo("tier_sync_reads", 1)
	release()
	if r, err := script.Receive(); r.Text != valueOf(0) {
		t.Errorf("got %.20q, error %v, want %.20q", r.Text, err, valueOf(0))
	}
}

func TestDiskHangs(t *testing.T) {
	t.Parallel()
	n := start(t, "value-compression no", "maxmemory-policy allkeys-lru")
	n.fillCold(0, 10)
	n.do("CONFIG SET tier-timeout 100")
	n.hang(vfs.OpRead, vfs.OpWrite, vfs.OpAllocate, vfs.OpTruncate, vfs.OpSync)
	n.expect("GET "+key(0), "IOERR")
	n.expect("EXISTS "+key(0), "1") // the value may still be there
	n.expect("SAVE", "ERR")

	n.fill(10, keysFor(2*maxMemory)) // waits for the timeout, and then evicts
	n.await("tier_state", "failing")
	n.do("SET hot 1")
	n.expect("GET hot", "1")
	n.shutDown("NOSAVE")
}

func TestDiskFailsOnce(t *testing.T) {
	t.Parallel()
	for name, fault := range badReads {
		n := start(t)
		n.fillCold(0, 1)
		var failed atomic.Bool
		once := func(vfs.Op) vfs.Fault {
			if failed.Swap(true) {
				return vfs.Fault{}
			}
			return fault
		}
		n.inject.Store(&once)
		if r := n.Do(get(0)...); r.Text != valueOf(0) || !failed.Load() {
			t.Errorf("%s: got %.60q, fault hit = %t, want the stored value and true", name, r.Text, failed.Load())
		}
	}
}

func TestUnreadableValues(t *testing.T) {
	t.Parallel()
	for name, fault := range badReads {
		t.Run(name, func(t *testing.T) {
			n := start(t, "hide-user-data-from-log no")
			n.fillCold(0, 5)
			n.do("SAVE")
			snapshot := n.file("dump.rdb")
			n.do("RPUSH l 0")
			n.fail(fault, vfs.OpRead)

			for _, line := range []string{
				"GET key:0", "APPEND key:0 x", "MGET hot key:0", "SET key:0 x GET", "SORT l BY nosort GET key:*",
				"SORT l BY nosort GET key:* STORE l", "DEBUG DIGEST", "DEBUG OBJECT key:0",
			} {
				n.expect(line, "IOERR")
			}
			replies := n.Pipeline([]string{"MULTI"}, []string{"INCR", "counter"}, get(0), []string{"EXEC"})
			script := n.Do("EVAL", "redis.call('INCR', 'counter') return redis.call('GET', KEYS[1])", "1", key(0))
			undeclared := n.Do("EVAL", "return redis.pcall('GET', redis.call('ECHO', 'key:0')).err", "0")
			for _, r := range []testkit.Reply{replies[3], script, undeclared} {
				if !strings.Contains(r.Text, "IOERR") {
					t.Errorf("got %s, want IOERR", testkit.Show(r))
				}
			}
			n.expect("GET counter", "")
			n.expect("LLEN l", "1")

			n.expect("SAVE", "ERR")
			if n.file("dump.rdb") != snapshot || !strings.Contains(n.logged(), `the key "key:`) {
				t.Error("the snapshot has changed, or the log names no key")
			}
			n.expect("DEL key:0", "1")
			n.expect("SET key:1 repaired", "OK")
			n.expect("GET key:1", "repaired")
			n.heal()
			n.verify(2, 5)
			n.expectInfo("sigrun_contained_panics", 0, "evicted_keys", 0)
		})
	}
}

func (n *node) file(name string) string {
	content, err := vfs.ReadFile(vfs.OS(n.dir), name)
	testkit.NoError(n.t, err)
	return string(content)
}

func TestCacheEvictsLostValues(t *testing.T) {
	t.Parallel()
	n, replica := start(t, "maxmemory-policy volatile-lru"), start(t)
	n.fill(0, 2)
	n.do("EXPIRE key:0 100000")
	replica.follow(n)
	n.fail(vfs.Fault{Lie: true}, vfs.OpWrite)
	n.do("DEBUG TIER COLD")
	n.expect("GET key:0", "")
	n.expect("GET key:1", "IOERR")
	n.expectInfo("evicted_keys", 1, "keyspace_misses", 1)
	replica.catchUp(n)
	replica.expect("DBSIZE", "1")
}

func TestReplicaThatCannotApplySyncsAgain(t *testing.T) {
	t.Parallel()
	primary, replica := start(t), start(t, "maxmemory-policy allkeys-lru")
	primary.fill(0, 10)
	replica.follow(primary)
	replica.fail(vfs.Fault{Lie: true}, vfs.OpWrite)
	replica.do("DEBUG TIER COLD")
	replica.heal()
	replica.expect("GET key:0", "IOERR") // only the primary may evict
	primary.do("APPEND key:0 x")
	primary.await("sync_full", "2")
	replica.catchUp(primary)
	if primary.digest() != replica.digest() {
		t.Error("the replica differs")
	}
}

func TestReplicaReadsAhead(t *testing.T) {
	t.Parallel()
	primary, replica := start(t), start(t)
	const keys = 50
	primary.fill(0, keys)
	replica.follow(primary)
	replica.do("DEBUG TIER COLD")
	held, release := replica.hang(vfs.OpRead)
	mustEach(t, primary.Client, 0, keys, func(i int) []string { return []string{"APPEND", key(i), "x"} })
	testkit.Eventually(t, "a read", func() bool { return held.Load() > 0 })
	replica.expect("DBSIZE", strconv.Itoa(keys)) // DBSIZE needs the applier's worker lock
	release()
	replica.catchUp(primary)
	replica.expectInfo("tier_sync_reads", 0, "tier_reads", keys)
}

// A load passes over commands that fail, but this one is not at fault.
func TestLoadStopsAtAnUnreadableValue(t *testing.T) {
	t.Parallel()
	n := start(t, "appendonly yes")
	keys := keysFor(2 * maxMemory)
	n.fill(0, keys)
	mustEach(t, n.Client, 0, keys/10, func(i int) []string { return []string{"APPEND", key(i), "x"} })
	n.stop()
	n.fail(vfs.Fault{Err: syscall.EIO}, vfs.OpRead)
	if err := n.run(); err == nil || !slices.Contains(strings.Fields(err.Error()), "IOERR") {
		t.Errorf("the start returned %v, want IOERR", err)
	}
}

func TestTransactionFailsBeforeItsFirstCommand(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.do("SELECT 1")
	n.fillCold(0, 1)
	n.do("SELECT 0")
	n.fail(vfs.Fault{Err: syscall.EIO}, vfs.OpRead)
	for _, line := range []string{"MULTI", "INCR counter", "SELECT 1", "APPEND key:0 x"} {
		n.do(line)
	}
	if r := n.Do("EXEC"); !r.IsError() || !strings.Contains(r.Text, "IOERR") {
		t.Errorf("EXEC = %s, want IOERR", testkit.Show(r))
	}
	n.expect("GET counter", "")
}

func TestDebuggerMeetsAnUnreadableValue(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.fillCold(0, 1)
	n.fail(vfs.Fault{Err: syscall.EIO}, vfs.OpRead)
	debugger := n.dial()
	debugger.MustDo("SCRIPT", "DEBUG", "YES")
	debugger.MustDo("EVAL", "return redis.call('GET', 'key:0')", "0")
	debugger.Send("continue")
	if output := string(debugger.ReadAll()); !strings.Contains(output, "IOERR") {
		t.Errorf("got %q, want IOERR", output)
	}
	n.expectInfo("sigrun_contained_panics", 0)
}

// LPOP may run above maxmemory, but it brings its whole list into memory.
func TestPopsStayWithinMemoryWhileWritesFail(t *testing.T) {
	t.Parallel()
	n, lists := start(t, "value-compression no"), keysFor(4*maxMemory)
	mustEach(t, n.Client, 0, lists, func(i int) []string { return []string{"RPUSH", key(i), "first", valueOf(i)} })
	n.fail(vfs.Fault{Err: syscall.EIO}, vfs.OpWrite)
	refused := 0
	each(n.Client, 0, lists, func(i int) []string { return []string{"LPOP", key(i)} }, func(_ int, r testkit.Reply) {
		if strings.HasPrefix(r.Text, "OOM") {
			refused++
		}
	})
	if refused < lists/2 {
		t.Errorf("%d of %d pops were refused, want at least half; %s bytes are in use",
			refused, lists, n.Info("used_memory"))
	}
	n.heal()
	n.await("tier_state", "ok")
	mustEach(t, n.Client, 0, lists, func(i int) []string { return []string{"LPOP", key(i)} })
}

func TestSnapshotFindsAllLostValues(t *testing.T) {
	t.Parallel()
	n := start(t, "maxmemory-policy volatile-lru", "hide-user-data-from-log no")
	n.fillCold(0, 10)
	n.fill(10, 20)
	for i := 10; i < 18; i++ {
		n.do("EXPIRE " + key(i) + " 100000")
	}
	n.fail(vfs.Fault{Lie: true}, vfs.OpWrite)
	n.do("DEBUG TIER COLD")
	n.heal()
	n.expect("SAVE", "ERR")
	n.await("evicted_keys", "8")
	for _, lost := range []string{key(18), key(19)} {
		if !strings.Contains(n.logged(), `"`+lost+`"`) {
			t.Errorf("the log does not name %s", lost)
		}
		n.do("DEL " + lost)
	}
	n.expect("SAVE", "OK")
	n.verify(0, 10)
}
