package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/net/netio"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

// slowRig is a server whose commands take as long as a test says.
type slowRig struct {
	*busyRig
	look *testkit.Client // a client for commands that never have to wait
}

// withSlowCommands runs f with each driver. Afterwards nothing may be left of the slow commands.
func withSlowCommands(t *testing.T, f func(t *testing.T, r *slowRig), settings ...string) {
	for _, d := range busyDrivers[:testkit.Cases(3, len(busyDrivers))] {
		t.Run(d.name, func(t *testing.T) {
			buffers := bigbuf.InUse()
			r := startSlow(t, d.driver, d.threads, settings...)
			f(t, r)
			r.await("sigrun_slow_commands", 0)
			r.await("sigrun_parked_clients", 0)
			testkit.Eventually(t, "the end of all waits and pins", func() bool {
				return r.ks.Manager.Aging.Urgency() == thread.NotUrgent && r.ks.Space().Pins() == 0
			})
			testkit.NoError(t, r.Close())
			if n := bigbuf.InUse() - buffers; n > 0 {
				t.Errorf("%d buffers were not freed", n)
			}
		})
	}
}

func startSlow(t *testing.T, driver netio.Driver, threads int, settings ...string) *slowRig {
	r := startBusy(t, driver, threads, append([]string{"busy-reply-threshold", "0"}, settings...)...)
	return &slowRig{r, r.dial()}
}

// wrap puts a function around the handler of a command.
func (r *slowRig) wrap(name string, around func(c *command.Ctx, run command.Handler) error) {
	r.withAllPartitions(func() {
		spec := r.table.Lookup([]byte(name))
		run := spec.Run
		spec.Run = func(c *command.Ctx) error { return around(c, run) }
	})
}

func (r *slowRig) withAllPartitions(f func()) { r.ks.StopTheWorld(func(*keyspace.Txn) { f() }) }

// trap stops calls of a command at the beginning of its handler.
type trap struct {
	t       *testing.T
	entered chan struct{}
	release chan struct{}
	open    func() // lets all calls go on, now and later
}

// trap stops all calls of a command until the test ends.
func (r *slowRig) trap(name string) *trap {
	p := &trap{t: r.t, entered: make(chan struct{}, 1000), release: make(chan struct{})}
	p.open = sync.OnceFunc(func() { close(p.release) })
	r.t.Cleanup(p.open)
	r.wrap(name, func(c *command.Ctx, run command.Handler) error {
		p.entered <- struct{}{}
		<-p.release
		return run(c)
	})
	return p
}

// await waits for a call to get into the trap.
func (p *trap) await() {
	p.t.Helper()
	testkit.Eventually(p.t, "the slow command's start", func() bool { return len(p.entered) > 0 })
	<-p.entered
}

// letGo lets one call go on.
func (p *trap) letGo() { p.release <- struct{}{} }

// start sends command lines, and returns their client once one of them is in the trap.
func (r *slowRig) start(p *trap, lines ...string) *testkit.Client {
	r.t.Helper()
	c := r.dial()
	send(r.t, c, lines...)
	p.await()
	return c
}

// send sends command lines in one piece.
func send(t *testing.T, c *testkit.Client, lines ...string) {
	t.Helper()
	var b []byte
	for _, line := range lines {
		b = testkit.AppendCommand(b, strings.Fields(line)...)
	}
	testkit.NoError(t, c.SendRaw(b))
}

// receive checks the next replies, each by its texts with spaces between them.
func receive(t *testing.T, c *testkit.Client, wants ...string) {
	t.Helper()
	for _, want := range wants {
		got, err := c.ReceiveAny()
		testkit.NoError(t, err)
		if text := flat(got); text != want {
			t.Fatalf("got %.100q, want %.100q", text, want)
		}
	}
}

func flat(r testkit.Reply) string {
	if !r.IsAggregate() {
		return r.Text
	}
	var all []string
	for _, elem := range r.Elems {
		all = append(all, flat(elem))
	}
	return strings.Join(all, " ")
}

// await waits until a field of INFO has a value.
func (r *slowRig) await(field string, want int) {
	r.t.Helper()
	testkit.Eventually(r.t, fmt.Sprint(field, ":", want), func() bool { return r.look.InfoInt(field) == want })
}

// park sends command lines, and returns their client once it is parked.
func (r *slowRig) park(lines ...string) *testkit.Client {
	r.t.Helper()
	c := r.dial()
	id := c.MustDo("CLIENT", "ID").Text
	send(r.t, c, lines...)
	isHeld := regexp.MustCompile(` flags=\w*b`).MatchString
	testkit.Eventually(r.t, "the parking", func() bool { return isHeld(r.look.Do("CLIENT", "LIST", "ID", id).Text) })
	return c
}

// keyApart returns a key that begins with prefix, and shares no partition with the keys in others.
func (r *slowRig) keyApart(prefix string, others ...string) string {
	partitionOf := func(key string) int { return r.ks.WorkerFor(keyspace.KeyOf([]byte(key)), r.ks.Partitions()) }
	taken := map[int]bool{}
	for _, key := range others {
		taken[partitionOf(key)] = true
	}
	for i := 0; ; i++ {
		if key := prefix + strconv.Itoa(i); !taken[partitionOf(key)] {
			return key
		}
	}
}

// lookAround sends the commands that must never wait, on new connections of all loops.
func (r *slowRig) lookAround() {
	r.t.Helper()
	for range 2 {
		c := r.dial()
		for _, line := range []string{
			"HELLO 3", "CLIENT SETNAME x", "PING", "INFO everything", "CLIENT LIST", "SLOWLOG GET", "ROLE",
			"CONFIG GET port", "LATENCY HISTOGRAM", "CLIENT KILL ID 999999", "PUBLISH __sentinel__:hello x",
		} {
			c.MustDo(strings.Fields(line)...)
		}
	}
}

func TestSlowCommandDelaysOnlyThoseWhoNeedItsKeys(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		other := r.keyApart("other", "set")
		r.look.MustDo("SADD", "set", "a")
		p := r.trap("sunionstore")
		slow := r.start(p, "ECHO before", "SUNIONSTORE set set set", "SCARD set")
		receive(t, slow, "before")

		r.lookAround()
		for i := range 4 {
			send(t, r.dial(), "PING")
			if got := r.dial().MustDo("INCR", other).Int(); got != int64(i+1) {
				t.Errorf("INCR = %d, want %d", got, i+1)
			}
		}
		waiting := []*testkit.Client{
			r.park("ECHO first", "SISMEMBER set a", "ECHO last"), r.park("EXISTS " + other + " set"),
			r.park("MULTI", "TYPE set", "EXEC"), r.park("KEYS set"), r.park("EVAL return(7) 1 set"),
		}
		receive(t, waiting[0], "first")
		r.dial().MustDo("INCR", other) // parked requests hold no locks

		p.letGo()
		receive(t, slow, "1", "1")
		receive(t, waiting[0], "1", "last")
		receive(t, waiting[1], "2")
		receive(t, waiting[2], "OK", "QUEUED", "set")
		receive(t, waiting[3], "set")
		receive(t, waiting[4], "7")
	})
}

// While a command holds all partitions, any request that could see its work half done must wait.
func TestLookingGoesOnDuringAnExclusiveCommand(t *testing.T) {
	const script = "redis.call('set','k','half')redis.call('dbsize')" +
		"redis.call('smembers','set')redis.call('set','k','whole')"
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		keys, members := r.trap("keys"), r.trap("smembers")
		for p, lines := range map[*trap][]string{
			keys:    {"MULTI", "SET k half", "KEYS none", "SET k whole", "EXEC"},
			members: {"EVAL " + script + " 0"},
		} {
			r.look.MustDo("SET", "k", "old")
			r.look.MustDo("INFO", "keyspace")
			r.start(p, lines...)
			r.lookAround()
			if got := r.look.Info("db0"); !strings.HasPrefix(got, "keys=1,") {
				t.Errorf("db0 = %q, want keys=1", got)
			}
			reader, publisher := r.park("GET k"), r.park("PUBLISH news x")
			p.letGo()
			receive(t, reader, "whole")
			receive(t, publisher, "0")
		}
	})
}

func TestMetricsGoOnDuringSlowCommands(t *testing.T) {
	port := testkit.FreePort(t)
	r := startSlow(t, netio.DriverAuto, 1, "metrics-port", strconv.Itoa(port), "metrics-bind", "127.0.0.1")
	for name, line := range map[string]string{"keys": "KEYS *", "smembers": "SMEMBERS set"} {
		p := r.trap(name)
		slow := r.start(p, line)
		r.await("sigrun_slow_commands", 1)
		if report := r.metrics.Report(); !strings.Contains(report.Info, "\nsigrun_slow_commands:1") {
			t.Errorf("during %s, the metrics lack the slow command", name)
		}
		p.letGo()
		receive(t, slow, "")
	}
}

// The loops go on during Lua code and during many short commands, although none of these takes long.
func TestLongScriptsAndTransactionsLeaveTheirLoop(t *testing.T) {
	const untilSeen = "while(redis.call('info','commandstats'):find('cmdstat_echo')==nil)do(function()end)()end"
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		slow := r.dial()
		send(t, slow, "EVAL "+untilSeen+" 0")
		r.await("sigrun_slow_commands", 1)
		r.look.MustDo("ECHO", "x")
		receive(t, slow, "")

		var calls atomic.Int64
		r.wrap("incr", func(c *command.Ctx, run command.Handler) error {
			for began := r.opt.Clock.Mono(); r.opt.Clock.Mono().Sub(began) < 100_000; {
				continue
			}
			calls.Add(1)
			return run(c)
		})
		before := r.look.InfoInt("sigrun_hand_overs")
		lines := append([]string{"MULTI"}, strings.Split(strings.Repeat("INCR n,", 50)+"EXEC", ",")...)
		send(t, slow, lines...)
		testkit.Eventually(t, "the transaction", func() bool { return calls.Load() > 0 })
		if got := r.dial().MustDo("GET", "n").Text; got != "50" || r.look.InfoInt("sigrun_hand_overs") == before {
			t.Errorf("n = %s after %d hand-overs, want 50 after at least 1",
				got, r.look.InfoInt("sigrun_hand_overs")-before)
		}
	})
}

// Sentinel changes the role and kills the clients in one transaction. They must not hear of the role first.
func TestAdministrativeTransactionKeepsItsLoop(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		before := r.look.InfoInt("sigrun_hand_overs")
		r.look.Pipeline([]string{"MULTI"}, []string{"DEBUG", "SLEEP", "0.01"}, []string{"SMEMBERS", "set"})
		r.look.MustDo("EXEC")
		if got := r.look.InfoInt("sigrun_hand_overs"); got != before {
			t.Errorf("got %d hand-overs, want 0", got-before)
		}
	})
}

func TestRequestThatHasItsPartitionsHoldsNobodyBack(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("smembers")
		clients := []*testkit.Client{r.start(p, "SMEMBERS set")}
		for i := range 2 {
			c := r.dial()
			send(t, c, "SMEMBERS set")
			r.await("sigrun_parked_clients", i+1)
			clients = append(clients, c)
		}
		p.letGo()
		p.await()
		overtaken := func() bool { return r.ks.Manager.Aging.Urgency() > thread.NotUrgent }
		testkit.Eventually(t, "the last request is parked again", overtaken)
		p.letGo()
		p.await()
		if overtaken() {
			t.Error("a running request counts as overtaken")
		}
		p.letGo()
		for _, c := range clients {
			receive(t, c, "")
		}
	})
}

func TestClientOfASlowCommandIsNotIdle(t *testing.T) {
	t.Parallel()
	r := startSlow(t, netio.DriverAuto, 1)
	p := r.trap("smembers")
	slow := r.start(p, "CONFIG SET timeout 1", "SMEMBERS set")
	for range 2 { // the second outlasts a whole round of the idle check
		if _, err := r.dial().Receive(); !errors.Is(err, io.EOF) {
			t.Fatalf("an idle client got %v, want EOF", err)
		}
	}
	p.letGo()
	receive(t, slow, "OK", "")
}

func TestCountersDoNotFallDuringAHandOver(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("smembers")
		slow := r.start(p, "GET none", "GET none", "SMEMBERS set")
		r.await("sigrun_slow_commands", 1)
		if got := r.look.InfoInt("keyspace_misses"); got != 2 {
			t.Errorf("keyspace_misses = %d, want 2", got)
		}
		wantText(t, testkit.Reply{Text: r.look.Info("cmdstat_get")}, "calls=2,")
		p.letGo()
		receive(t, slow, "", "", "")
		r.await("keyspace_misses", 3)
	})
}

// Without the slow command, the server would have run the write before it saw the end of the connection.
func TestParkedWriteRunsAlthoughItsClientHasLeft(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("smembers")
		r.start(p, "SMEMBERS set")
		r.park("SADD set a").Close()
		half := r.park("SADD set b")
		testkit.NoError(t, half.Conn().(*net.TCPConn).CloseWrite())
		r.lookAround()
		p.letGo()
		receive(t, half, "1")
		testkit.Eventually(t, "both writes", func() bool { return r.look.MustDo("SCARD", "set").Int() == 2 })
	})
}

// The replies that a hand-over sends early show that the client has gone. Valkey would have run all requests by then.
func TestPipelineRunsToItsEndAlthoughItsClientHasLeft(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("smembers")
		slow := r.start(p, "INCR n", "SMEMBERS set", "INCR n", "SMEMBERS set", "INCR n")
		r.await("sigrun_slow_commands", 1)
		testkit.NoError(t, slow.Conn().(*net.TCPConn).SetLinger(0))
		slow.Close()
		r.lookAround()
		p.letGo()
		p.letGo()
		testkit.Eventually(t, "all writes", func() bool { return r.look.MustDo("GET", "n").Text == "3" })
	})
}

func TestKilledClientsRunNothingFurther(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		p := r.trap("sunionstore")
		slow := r.start(p, "SUNIONSTORE set set", "SADD set after")
		parked := r.park("SADD set parked")
		if n := r.look.MustDo("CLIENT", "KILL", "TYPE", "normal").Int(); n != 2 {
			t.Errorf("CLIENT KILL = %d, want 2", n)
		}
		if rest := parked.ReadAll(); len(rest) > 0 {
			t.Errorf("the parked client got %q, want nothing", rest)
		}
		p.letGo()
		if rest := slow.ReadAll(); len(rest) > 0 {
			t.Errorf("the slow client got %q, want nothing", rest)
		}
		if n := r.look.MustDo("SCARD", "set").Int(); n != 0 {
			t.Errorf("SCARD = %d, want 0", n)
		}
	})
}

func TestMessagesFollowTheReplyOfADetachedCommand(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		other := r.keyApart("other", "set")
		p := r.trap("smembers")
		r.look.MustDo("SADD", "set", "a")
		slow := r.dial()
		slow.Hello(3)
		slow.MustDo("CLIENT", "TRACKING", "on")
		send(t, slow, "SUBSCRIBE news", "GET "+other, "SMEMBERS set", "ECHO after")
		p.await()
		r.await("sigrun_slow_commands", 1)
		r.look.MustDo("PUBLISH", "news", "x")
		r.look.MustDo("SET", other, "v")
		p.letGo()
		receive(t, slow, "subscribe news 1", "", "a", "message news x", "invalidate "+other, "after")
	})
}

func TestBlockedClientsBesideASlowCommand(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		free := r.keyApart("free", "held")
		leaves, both, one := r.dial(), r.dial(), r.dial()
		leaves.MustDo("WATCH", "held")
		for i, wait := range []struct {
			c    *testkit.Client
			keys string
		}{{leaves, "held " + free}, {both, "held " + free}, {one, free}} {
			send(t, wait.c, "BLPOP "+wait.keys+" 0")
			r.await("blocked_clients", i+1)
		}
		p := r.trap("lrange")
		r.start(p, "LRANGE held 0 -1")
		leaves.Close()
		r.await("blocked_clients", 2)

		pusher := r.park("RPUSH " + free + " 1 2 3")
		p.letGo()
		receive(t, pusher, "3")
		receive(t, both, free+" 1")
		receive(t, one, free+" 2")
		r.await("total_blocking_keys", 0)
		r.await("total_watched_keys", 0)
		if left := flat(r.look.MustDo("LPOP", free)); left != "3" {
			t.Errorf("LPOP = %q, want 3", left)
		}
	})
}

func TestDetachedCommandBlocksAndServes(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		pops, sorts := r.trap("blpop"), r.trap("sort")
		blocked := r.start(pops, longPop("to"), "ECHO after")
		r.await("sigrun_slow_commands", 1)
		pops.letGo()
		r.await("blocked_clients", 1)

		r.look.MustDo("RPUSH", "from", "x")
		r.await("sigrun_slow_commands", 0)
		slow := r.start(sorts, "SORT from ALPHA STORE to")
		r.await("sigrun_slow_commands", 1)
		sorts.letGo()
		pops.letGo() // the blocked command runs a second time
		receive(t, slow, "1")
		receive(t, blocked, "to x", "after")
	})
}

func TestDetachedCommandRepliesWithLargeStrings(t *testing.T) {
	a, b := patterned(1, 300<<10), patterned(2, 70<<10)
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		r.look.MustDo("RPUSH", "list", a, "small", b, a)
		p := r.trap("lrange")
		run := func() *testkit.Client {
			slow := r.start(p, "ECHO before", "LRANGE list 0 -1", "ECHO after")
			r.await("sigrun_slow_commands", 1)
			receive(t, slow, "before")
			p.letGo()
			return slow
		}
		receive(t, run(), strings.Join([]string{a, "small", b, a}, " "), "after")

		r.look.MustDo("CONFIG", "SET", "client-output-buffer-limit", "normal 200000 0 0")
		if rest := run().ReadAll(); len(rest) > 0 {
			t.Errorf("got %d bytes of a reply over the output limit, want 0", len(rest))
		}
		r.await("client_output_buffer_limit_disconnections", 1)
	})
}

// endlessReads makes LOLWUT a long read that ends only when it is abandoned or stop is set.
type endlessReads struct {
	stop               atomic.Bool
	running, abandoned atomic.Int32
}

func (r *slowRig) endlessReads() *endlessReads {
	e := new(endlessReads)
	r.wrap("lolwut", func(c *command.Ctx, _ command.Handler) error {
		e.running.Add(1)
		defer e.running.Add(-1)
		for !e.stop.Load() {
			c.Tx.Locks.LockOne(0)
			c.Tx.Unlock()
			if err := c.EndSlice(); errors.Is(err, command.ErrAbandoned) {
				e.abandoned.Add(1)
				return err
			}
		}
		c.W.OK()
		return nil
	})
	r.t.Cleanup(func() { e.stop.Store(true) })
	return e
}

func TestLongReadsHoldNobodyUp(t *testing.T) {
	const readers = 5
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		reads := r.endlessReads()
		var all []*testkit.Client
		for range readers {
			all = append(all, r.dial())
			send(t, all[len(all)-1], "LOLWUT")
		}
		r.await("sigrun_slow_commands", readers)
		for _, line := range []string{"SET k v", "EVAL return(1) 0", "FLUSHALL", "CONFIG SET hz 11", "DBSIZE"} {
			r.look.MustDo(strings.Fields(line)...)
		}

		r.look.MustDo("CLIENT", "KILL", "ADDR", all[0].Conn().LocalAddr().String())
		testkit.Eventually(t, "the killed read's end", func() bool { return reads.abandoned.Load() == 1 })
		all = all[1:]
		if r.net.Loops()[0].Thread() != 0 { // the goroutine of a net.Conn is busy with its read
			all[0].Close()
			testkit.Eventually(t, "the deserted read's end", func() bool { return reads.abandoned.Load() == 2 })
			all = all[1:]
		}
		reads.stop.Store(true)
		for _, c := range all {
			receive(t, c, "OK")
		}
	})
}

func TestCloseEndsLongReads(t *testing.T) {
	for _, driver := range []netio.Driver{netio.DriverAuto, netio.DriverNet} {
		r := startSlow(t, driver, 1)
		reads := r.endlessReads()
		send(t, r.dial(), "LOLWUT")
		r.await("sigrun_slow_commands", 1)
		testkit.NoError(t, r.Close())
		if n := reads.running.Load(); n != 0 {
			t.Errorf("%d reads outlive the server", n)
		}
	}
}

// Two clients take turns so that one of them always holds a partition. A request for all partitions must still run.
func TestOverlappingSlowCommandsStarveNobody(t *testing.T) {
	withSlowCommands(t, func(t *testing.T, r *slowRig) {
		var running atomic.Int32
		var done atomic.Bool
		var baton sync.Mutex
		r.wrap("smembers", func(c *command.Ctx, run command.Handler) error {
			running.Add(1)
			baton.Lock()
			defer baton.Unlock()
			defer running.Add(-1)
			relieved := func() bool { return running.Load() > 1 || r.ks.Manager.Aging.Urgency() != thread.NotUrgent }
			testkit.Eventually(t, "a successor", func() bool { return relieved() || done.Load() })
			return run(c)
		})
		var hogs sync.WaitGroup
		defer hogs.Wait()
		defer done.Store(true)
		for _, key := range []string{"a", r.keyApart("b", "a")} {
			c := r.dial()
			hogs.Go(func() {
				for !done.Load() {
					if _, err := c.TryDo("SMEMBERS", key); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		testkit.Eventually(t, "the slow commands", func() bool { return r.look.InfoInt("sigrun_hand_overs") > 2 })
		r.look.MustDo("DBSIZE")
	})
}

func TestReplicationGoesOnDuringSlowCommands(t *testing.T) {
	testkit.Slow(t)
	primary, replica := startSlow(t, netio.DriverAuto, 1), startSlow(t, netio.DriverAuto, 1)
	startFollowing(t, replica.look, primary.look, primary.addr)
	primary.look.MustDo("CONFIG", "SET", "repl-ping-replica-period", "1")
	awaitGrowth := func(r *slowRig, field string) {
		t.Helper()
		before := r.look.InfoInt(field)
		testkit.Eventually(t, field, func() bool { return r.look.InfoInt(field) > before })
	}

	keys := primary.trap("keys")
	slow := primary.start(keys, "KEYS none")
	primary.await("sigrun_slow_commands", 1)
	awaitGrowth(replica, "slave_repl_offset")
	keys.letGo()
	receive(t, slow, "")

	stores := replica.trap("sunionstore")
	primary.look.MustDo("SADD", "set", "a")
	primary.look.MustDo("SUNIONSTORE", "set", "set")
	stores.await()
	replica.lookAround()
	replica.look.MustDo("GET", replica.keyApart("other", "set"))
	reader := replica.park("SCARD set")
	acks := func() string { return strings.Split(primary.look.Info("cmdstat_replconf"), ",")[0] }
	before := acks()
	testkit.Eventually(t, "an acknowledgement", func() bool { return acks() != before })
	stores.letGo()
	receive(t, reader, "1")
}

// longPop returns a BLPOP of one key that has enough words to be preemptible.
func longPop(key string) string { return "BLPOP " + strings.Repeat(key+" ", 16) + "0" }
