package server

import (
	"strings"
	"testing"

	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// startCrowded starts a server with values that need enough scratch memory to be counted. crowd fills its pool.
func startCrowded(t *testing.T) (r *slowRig, crowd func() (release func())) {
	r = startSlow(t, netio.DriverAuto, 1, "maxmemory", "40mb")
	r.look.MustDo("EVAL", `for i = 1, 25000 do
		server.call('SADD', 'set', 'member' .. i)
		server.call('GEOADD', 'geo', i / 1e6, 0, i)
	end`, "0")
	r.look.MustDo("SETRANGE", "text", "3000", "x")
	r.look.MustDo("SETRANGE", "bits", "999999", "x")
	r.look.MustDo("SADD", "few", "1", "2")
	return r, func() func() {
		others := r.engine.Memory.Open(0)
		others.Require(1 << 50)
		return others.Close
	}
}

func TestCoreCommandsWaitForScratchMemory(t *testing.T) {
	r, crowd := startCrowded(t)
	c := r.dial()
	id := c.MustDo("CLIENT", "ID").Text
	for _, line := range []string{
		"SORT set ALPHA LIMIT 5 2", "SUNIONCARD 2 set few", "SDIFFCARD 4 set few few few", "ZINTER 2 geo set",
		"GEORADIUS geo 0 0 100 km COUNT 2", "LCS text text", "SORT set ALPHA STORE list", "BITOP ONE copy bits",
	} {
		want := flat(c.MustDo(strings.Fields(line)...))
		release := crowd()
		send(t, c, line)
		r.await("sigrun_parked_clients", 1)
		wantText(t, r.look.MustDo("CLIENT", "UNBLOCK", id), "0") // as in Valkey, these commands never block
		release()
		receive(t, c, want)
		if held := r.engine.Memory.Held(); held != 0 {
			t.Fatalf("%s has left %d bytes reserved", line, held)
		}
	}
}

func TestCoreCommandsAreNeverRefusedScratchMemory(t *testing.T) {
	r, crowd := startCrowded(t)
	release := crowd()
	c := r.dial()
	send(t, c, "SUNIONCARD 2 few few", "MULTI", "SORT set ALPHA STORE list", "BITOP ONE copy bits", "EXEC")
	receive(t, c, "2", "OK", "QUEUED", "QUEUED", "25000 1000000")
	c.MustDo("EVAL", "return server.call('SUNIONCARD', 2, 'set', 'few')", "0")

	// This table is larger than maxmemory.
	release()
	c.MustDo("SETRANGE", "text", "9000", "x")
	c.MustDo("CONFIG", "SET", "maxmemory", "1mb")
	c.MustDo("LCS", "text", "text")
}

// A command must keep its position in the wait queue for memory when a slow command blocks it. Otherwise it could
// starve.
func TestStallKeepsTheQueuePosition(t *testing.T) {
	r, crowd := startCrowded(t)
	release := crowd()
	first := r.park("SORT set ALPHA LIMIT 0 1")
	p := r.trap("sscan")
	r.start(p, "SSCAN set 0")
	r.await("sigrun_slow_commands", 1)
	second := r.engine.Memory.Enqueue()
	defer second.Leave()

	parkings := r.look.InfoInt("sigrun_parkings")
	release()
	testkit.Eventually(t, "the stall", func() bool { return r.look.InfoInt("sigrun_parkings") > parkings })
	if second.First() {
		t.Error("SORT has lost its position in the wait queue")
	}
	p.letGo()
	receive(t, first, "member1")
}

func TestLookupsBeforeAWaitCountOnce(t *testing.T) {
	r, crowd := startCrowded(t)
	r.look.MustDo("CONFIG", "SET", "notify-keyspace-events", "Em")
	subscriber := r.dial()
	subscriber.MustDo("SUBSCRIBE", "__keyevent@0__:keymiss")
	release := crowd()
	c := r.park("SUNIONCARD 3 set few missing")
	release()
	receive(t, c, "25002")
	if hits, misses := r.look.InfoInt("keyspace_hits"), r.look.InfoInt("keyspace_misses"); hits != 2 || misses != 1 {
		t.Errorf("got %d hits and %d misses, want 2 and 1", hits, misses)
	}
	r.look.MustDo("GET", "last")
	receive(t, subscriber, "message __keyevent@0__:keymiss missing", "message __keyevent@0__:keymiss last")
}

func TestMigrateCountsItsPayloadsUntilItEnds(t *testing.T) {
	r, crowd := startCrowded(t)
	target := (&waitRig{slowRig: r}).listen()
	line := "MIGRATE 127.0.0.1 " + target.port + " bits 0 3600000 COPY"
	c := r.dial()
	send(t, c, line)
	r.await("blocked_clients", 1)
	if held := r.engine.Memory.Held(); held < 1_000_000 {
		t.Fatalf("%d bytes are reserved, want at least 1000000", held)
	}
	c.Close()
	testkit.Eventually(t, "the memory is released", func() bool { return r.engine.Memory.Held() == 0 })

	release := crowd()
	r.park(line)
	release()
	r.await("blocked_clients", 1)
}
