package server

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// scriptKinds has, for each kind of script, an expression for its key and the arguments that precede that key.
var scriptKinds = map[string]struct{ key, numkeys string }{
	"closed": {"KEYS[1]", "1"}, "computed": {"ARGV[1]..''", "0"}, "open": {"_G.ARGV[1]", "0"},
}

// evalLine returns the command line of a script of some kind. Its calls have no spaces, and name their key as K.
func evalLine(kind, key string, calls ...string) string {
	text := "redis.call(" + strings.Join(calls, ")redis.call(") + ")"
	text = strings.ReplaceAll(text, "K", scriptKinds[kind].key)
	return fmt.Sprint("EVAL ", text, " ", scriptKinds[kind].numkeys, " ", key)
}

func (r *slowRig) do(line string) testkit.Reply { return r.dial().MustDo(strings.Fields(line)...) }

func TestSlowClosedScriptDelaysOnlyThoseWhoNeedItsPartitions(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		other := r.keyApart("other", "set")
		p := r.trap("smembers")
		slow := r.start(p, evalLine("closed", "set", "'sadd',K,1", "'smembers',K", "'sadd',K,2"))
		r.lookAround()
		r.do("INCR " + other)
		r.do("SCRIPT LOAD return(1)")
		r.do(evalLine("closed", other, "'incr',K"))
		reader, scanner := r.park("SCARD set"), r.park("SCAN 0 MATCH set")
		open := r.park(evalLine("open", other, "'incr',K"))
		p.letGo()
		receive(t, slow, "")
		receive(t, open, "")
		receive(t, reader, "2")
		receive(t, scanner, "0 set")
	})
}

func TestScriptsAreCountedByWhatTheyLock(t *testing.T) {
	c := startSlow(t, netio.DriverAuto, 2).look
	c.MustDo("FUNCTION", "LOAD", "#!lua name=a\n"+
		"redis.register_function('own', function(keys) return redis.call('INCR', keys[1]) end)\n"+
		"redis.register_function('any', function(_, args) return redis.call('INCR', args[1]:lower()) end)")
	c.MustDo("FUNCTION", "LOAD", "#!lua name=b\nlocal n = 0 redis.register_function('count', function() n = n + 1 end)")
	for _, test := range []struct{ line, kind string }{
		{evalLine("closed", "k", "'incr',K"), "closed"},
		{evalLine("computed", "k", "'incr',K"), "closed"},
		{evalLine("open", "k", "'incr',K"), "open"},
		{evalLine("closed", "k", "'incr',K", "'dbsize'"), "open"},
		{"FCALL own 1 k", "closed"},
		{"FCALL any 0 k", "open"},
		{"FCALL count 0", "open"},
		{"EVAL cjson.encode_number_precision(2) 0", "open"},
		{"EVAL assert(cjson.encode(1.234)=='1.2') 0", "open"},
	} {
		c.MustDo("CONFIG", "RESETSTAT")
		c.MustDo(strings.Fields(test.line)...)
		if c.InfoInt("sigrun_scripts_"+test.kind) != 1 {
			t.Errorf("%s did not count as %s", test.line, test.kind)
		}
	}
	c.MustDo("DEBUG", "RELOAD")
	for _, want := range []string{"1", "2"} {
		wantText(t, c.Do("FCALL", "own", "1", "fresh"), want)
	}
}

// A blocked client is served before the next command, even if it needs a partition that the script does not.
func TestScriptServesBlockedClients(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 2)
	for kind := range scriptKinds {
		target := r.keyApart(kind, "jobs")
		send(t, r.dial(), "BLMOVE jobs "+target+" LEFT LEFT 0")
		r.await("blocked_clients", 1)
		send(t, r.look, evalLine(kind, "jobs", "'rpush',K,1"), "LLEN "+target)
		receive(t, r.look, "", "1")
	}
}

func TestServerIsBusyUntilItsLastSlowScriptEnds(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1, "busy-reply-threshold", "1")
	other := r.keyApart("other", "k")
	// Both scripts have to start before either is busy, and only their own code looks at the clock.
	p, first, second, watcher := r.trap("smembers"), r.dial(), r.dial(), r.dial()
	first.Send("EVAL", "redis.call('smembers', KEYS[1]) while true do end", "1", "k")
	p.await()
	second.Send("EVAL", "redis.call('smembers', KEYS[1]) while true do end", "1", other)
	p.await()
	p.open()
	untilBusy(t, r.look)
	send(t, watcher, "WATCH k "+other)
	testkit.Eventually(t, "WATCH to wait", func() bool { return r.engine.Sessions.Waits.Parked.Load() == 1 })
	for left := int64(1); left >= 0; left-- {
		untilBusy(t, r.look)
		r.look.MustDo("SCRIPT", "KILL")
		testkit.Eventually(t, "a script's end", func() bool { return r.engine.Slow.Running.Load() == left })
	}
	receive(t, watcher, "OK")
	wantText(t, r.look.Do("PING"), "PONG")
}

func TestScanNeedsOnlyThePartitionsThatItVisits(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	r.do("DEBUG POPULATE 10000")
	first := r.do("SCAN 0").Elems[1].Texts()
	r.start(r.trap("smembers"), "SMEMBERS "+r.keyApart("set", first...))
	wantText(t, r.do("SCAN 0").Elems[1].Elems[0], first[0])
}

// A watchdog sends one kill when its own timeout passes, which may be before busy-reply-threshold.
func TestEarlyKillWaitsUntilTheScriptIsBusy(t *testing.T) {
	for _, key := range []string{"KEYS[1]", "_G.KEYS[1]"} {
		r := startSlow(t, netio.DriverAuto, 1, "busy-reply-threshold", "1")
		p := r.trap("smembers")
		r.dial().Send("EVAL", "redis.call('smembers', "+key+") while true do end", "1", "k")
		p.await()
		killer := r.park("SCRIPT KILL")
		p.open()
		receive(t, killer, "OK")
	}
}

func TestShutdownNoSaveEndsAScriptThatBecomesBusyLater(t *testing.T) {
	for _, requests := range [][]servercmd.ShutdownOptions{{{NoSave: true}}, {{}, {NoSave: true}}} {
		r := startSlow(t, netio.DriverAuto, 1, "busy-reply-threshold", "1")
		p := r.trap("sadd")
		r.dial().Send("EVAL", "redis.call('sadd', KEYS[1], 1) while true do end", "1", "k")
		p.await()
		for _, o := range requests {
			finish := r.BeginShutdown(o)
			go func() { _ = finish() }()
			testkit.Eventually(t, "the shutdown to need the script's shard", func() bool {
				running, draining := r.attempts.isRunning()
				return running && !draining
			})
		}
		p.open()
		testkit.Eventually(t, "the exit", func() bool { return len(r.exit) > 0 })
	}
}

func TestKilledClientsScriptDoesNotOverwriteItsSuccessor(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	key, p, victim := r.keyApart("owner", "set"), r.trap("smembers"), r.dial()
	id := victim.MustDo("CLIENT", "ID").Text
	send(t, victim, evalLine("open", key, "'smembers','set'", "'set',K,'killed'"))
	p.await()
	r.await("sigrun_slow_commands", 1)
	successor := r.park("CLIENT KILL ID "+id, "SET "+key+" successor")
	p.letGo()
	receive(t, successor, "1")
	receive(t, successor, "OK")
	wantText(t, r.do("GET "+key), "successor")
}

func TestDetachedScriptHasItsWorkerLockOnlyDuringItsCommands(t *testing.T) {
	r := startSlow(t, netio.DriverAuto, 1)
	// The time changes when a worker takes its worker lock back.
	r.wrap("time", func(c *command.Ctx, _ command.Handler) error {
		var since clock.Mono
		for since == 0 { // 0 after a preemption
			exec.Preemptible(c, func() { since, _ = c.Tx.Locks.EndPreemption() })
		}
		c.W.BulkString(fmt.Sprint(since))
		for began := clock.Real.Mono(); clock.Real.Mono() == began; { // some systems have a coarse clock
		}
		return nil
	})
	p := r.trap("smembers")
	slow := r.start(p, "EVAL redis.call('smembers',KEYS[1])return(redis.call('time')~=redis.call('time')) 1 k")
	r.await("sigrun_slow_commands", 1)
	p.letGo()
	receive(t, slow, "1")
}

func TestSlowCommandHoldsBackNoEarlierBroadcastInvalidation(t *testing.T) {
	for _, slow := range []string{"SMEMBERS k", evalLine("closed", "k", "'smembers',K")} {
		r := startSlow(t, netio.DriverAuto, 1)
		tracker := r.dial()
		tracker.MustDo("HELLO", "3")
		tracker.MustDo("CLIENT", "TRACKING", "on", "BCAST")
		r.start(r.trap("smembers"), "SET earlier v", slow)
		receive(t, tracker, "invalidate earlier")
	}
}

// A command releases its worker lock before it locks all partitions, so an operator's command on another loop can run
// first.
func TestAdmittedScriptDoesNotRunAfterItsClientIsLockedOut(t *testing.T) {
	for _, lockOut := range []string{"CLIENT KILL USER app", "ACL DELUSER app", "ACL SETUSER app -eval"} {
		r := startSlow(t, netio.DriverAuto, 1)
		r.do("ACL SETUSER app on nopass ~* +@all")
		victim, operator := r.dial(), r.engine.NewBackground()
		victim.MustDo("AUTH", "app", "")
		interfere := func() {
			operator.StopTheWorld(func(w *exec.World) { w.Run(0, bytes.Fields([]byte(lockOut))...) })
		}
		r.withAllPartitions(func() { r.engine.Scripts = overtakenScripts{r.engine.Scripts, interfere} })
		send(t, victim, evalLine("open", "k", "'set',K,1"))
		_, _ = victim.Receive() // an error reply, or the end of the connection
		if r.do("EXISTS k").Int() != 0 {
			t.Errorf("the script ran after %s", lockOut)
		}
	}
}

// overtakenScripts calls interfere after a script has been admitted, and before the script stops the world.
type overtakenScripts struct {
	exec.Scripts
	interfere func()
}

func (s overtakenScripts) RunsClosed(c *command.Ctx, _ *command.Spec, _ [][]byte, _ *exec.ScriptScope) bool {
	c.Tx.Locks.WithoutWorkerLock(s.interfere)
	return false
}
