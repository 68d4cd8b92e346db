package server

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// busyRig is a server with clients on different loops. It has TCP clients and, unless the driver is net, in-memory
// clients on a separate loop.
type busyRig struct {
	*Server
	t    *testing.T
	fs   vfs.FS
	addr string
	exit chan int
}

func startBusy(t *testing.T, driver netio.Driver, threads int, settings ...string) *busyRig {
	t.Helper()
	return startBusyOn(t, vfs.NewMem(), driver, threads, settings...)
}

func startBusyOn(t *testing.T, fsys vfs.FS, driver netio.Driver, threads int, settings ...string) *busyRig {
	t.Helper()
	r := &busyRig{t: t, fs: fsys, exit: make(chan int, 1)}
	cfg := config.New(config.Options{FS: config.Files(r.fs), WorkDir: "/", Version: "9.1.2"})
	settings = append([]string{
		"port", "0", "save", "", "io-threads", fmt.Sprint(threads), "enable-debug-command", "yes",
		"io-threads-always-active", "yes", "busy-reply-threshold", "20",
	}, settings...)
	for i := 0; i < len(settings); i += 2 {
		id, known := config.Lookup(settings[i])
		if !known {
			t.Fatalf("no setting %q", settings[i])
		}
		testkit.NoError(t, cfg.Assign(id, settings[i+1]))
	}
	var err error
	r.Server, err = Start(Options{
		Config: cfg, FS: r.fs, Clock: clock.Real, Driver: driver, Exit: func(code int) { r.exit <- code },
	})
	testkit.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	r.addr, err = r.ListenAt("tcp4", "127.0.0.1:0")
	testkit.NoError(t, err)
	return r
}

func (r *busyRig) dial() *testkit.Client {
	c := testkit.Dial(r.t, r.addr)
	r.t.Cleanup(c.Close)
	return c
}

// transfer moves clients from one loop to another, if the network layer supports that.
func (r *busyRig) transfer(from, to int) {
	if m, ok := any(r.net).(interface{ Transfer(from, to int) }); ok {
		m.Transfer(from, to)
	}
}

// untilBusy waits until c gets a BUSY error.
func untilBusy(t *testing.T, c *testkit.Client) {
	t.Helper()
	testkit.Eventually(t, "the server is busy", func() bool { return strings.HasPrefix(c.Do("PING").Text, "BUSY ") })
}

func wantText(t *testing.T, got testkit.Reply, want string) {
	t.Helper()
	if !strings.HasPrefix(got.Text, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

// busyDrivers lists the network drivers and loop counts to test.
var busyDrivers = []struct {
	name    string
	driver  netio.Driver
	threads int
}{
	{"one", netio.DriverAuto, 1}, {"two", netio.DriverAuto, 2}, {"net-one", netio.DriverNet, 1},
	{"net-two", netio.DriverNet, 2},
}

const busyLibrary = "#!lua name=lib\n" +
	"server.register_function('stay', function() while true do end end)"

// TestBusy checks what clients on all loops see during an endless script, and that they can kill it.
func TestBusy(t *testing.T) {
	t.Parallel()
	scripts := []struct{ name, kill, function, text string }{
		{"loop", "SCRIPT", "", "while true do end"},
		{"pcall", "SCRIPT", "", "while true do pcall(function() while true do end end) end"},
		{"call", "SCRIPT", "", "while true do redis.call('PING') end"},
		{
			"read", "SCRIPT", "",
			"while true do for i = 1, 200 do redis.pcall('DBSIZE') redis.pcall('GET', 'a') end redis.pcall('INFO') end",
		},
		{"function", "FUNCTION", "stay", ""},
	}
	for _, d := range busyDrivers[:testkit.Cases(2, len(busyDrivers))] {
		t.Run(d.name, func(t *testing.T) {
			r := startBusy(t, d.driver, d.threads)
			r.dial().MustDo("FUNCTION", "LOAD", busyLibrary)
			for _, s := range scripts {
				t.Run(s.name, func(t *testing.T) {
					cmd := []string{"EVAL", s.text, "0"}
					if s.function != "" {
						cmd = []string{"FCALL", s.function, "0"}
					}
					r.t = t
					r.meet(cmd, s.kill)
				})
			}
		})
	}
}

// meet runs the endless script cmd beside clients in all states, and ends it.
func (r *busyRig) meet(cmd []string, kill string) {
	t := r.t
	runner, idle, far := r.dial(), r.dial(), client(t, r.Server)
	open, watching, waiting, gone, listening := r.dial(), r.dial(), r.dial(), r.dial(), r.dial()
	if len(r.net.Loops()) > 2 && r.net.Loops()[1].NumConns() == 0 {
		testkit.Eventually(t, "connections move", func() bool {
			r.transfer(0, 1)
			return r.net.Loops()[1].NumConns() > 0
		})
	}
	idle.MustDo("SET", "a", "1")
	before := digest(idle)
	open.MustDo("MULTI")
	open.MustDo("SET", "a", "2")
	watching.MustDo("WATCH", "a")
	waiting.Send("BLPOP", "list", "0")
	gone.MustDo("WATCH", "a")
	gone.Send("BLPOP", "list", "0")
	listening.MustDo("SUBSCRIBE", "news")
	testkit.Eventually(t, "two wait", func() bool { return r.engine.Sessions.Waits.Blocked.Load() == 2 })

	runner.Send(cmd...)
	untilBusy(t, idle)
	gone.Close()
	for _, c := range []*testkit.Client{idle, far, r.dial(), client(t, r.Server)} {
		r.refused(c, kill)
	}
	testkit.Eventually(t, "who is gone is forgotten", func() bool {
		return r.engine.Sessions.Waits.Blocked.Load() == 1
	})
	wantText(t, open.Do("GET", "a"), "BUSY ")
	wantText(t, open.Do("EXEC"), "EXECABORT Transaction discarded because of: BUSY ")
	watching.MustDo("UNWATCH")
	wantText(t, listening.Do("UNSUBSCRIBE"), "BUSY ")

	killer := r.dial()
	killer.MustDo(kill, "KILL")
	reply, err := runner.Receive()
	testkit.NoError(t, err)
	wantText(t, reply, "ERR Script killed by user with "+kill+" KILL.")
	for _, c := range []*testkit.Client{runner, idle, far, open, watching} {
		wantText(t, c.Do("PING"), "PONG")
	}
	if after := digest(idle); after != before {
		t.Error("the data have changed")
	}
	wantText(t, killer.Do(kill, "KILL"), "NOTBUSY ")
	far.MustDo("RPUSH", "list", "x")
	if reply, err = waiting.Receive(); err != nil || len(reply.Texts()) != 2 {
		t.Errorf("the blocked client got %s, %v; want a key and an element", reply, err)
	}
}

// refused checks which commands are allowed and which are refused while a script is busy.
func (r *busyRig) refused(c *testkit.Client, kill string) {
	r.t.Helper()
	busy := "BUSY Valkey is busy running a script. You can only call " + kill + " KILL or SHUTDOWN NOSAVE."
	for _, cmd := range []struct{ line, want string }{
		{"GET a", busy}, {"SET a 3", busy}, {"KEYS *", busy}, {"FLUSHALL", busy}, {"EVAL return 0", busy},
		{"INFO", busy},
		{"CLIENT LIST", busy}, {"SHUTDOWN", busy}, {"FUNCTION LIST", busy}, {"SCRIPT FLUSH", busy},
		{"CONFIG RESETSTAT", busy},
		{"MULTI", "OK"}, {"GET a", busy}, {"EXEC", "EXECABORT Transaction discarded because of: " + busy},
		{"MULTI", "OK"}, {"DISCARD", "OK"}, {"WATCH a b", "OK"}, {"UNWATCH", "OK"}, {"SELECT 1", "OK"},
		{"RESET", "RESET"},
		{"AUTH x", "ERR AUTH"}, {"CLIENT SETNAME n", "OK"}, {"NOSUCH", "ERR unknown command"},
	} {
		if got := c.Do(strings.Fields(cmd.line)...); !strings.HasPrefix(got.Text, cmd.want) {
			r.t.Errorf("%s: got %s, want %q", cmd.line, got, cmd.want)
		}
	}
	c.MustDo("HELLO", "3")
	c.MustDo("HELLO", "2")
	if kill == "SCRIPT" {
		wantText(r.t, c.Do("FUNCTION", "STATS"), busy)
		wantText(r.t, c.Do("FUNCTION", "KILL"), busy)
	} else if got, ok := c.Do("FUNCTION", "STATS").Get("running_script"); !ok ||
		!strings.Contains(got.String(), "stay") {
		r.t.Errorf("running_script = %s, want the function stay", got)
	}
}

// TestBusyOff checks that with busy-reply-threshold 0, a client that needs the script's key gets no reply, not even
// BUSY.
func TestBusyOff(t *testing.T) {
	r := startBusy(t, netio.DriverAuto, 2, "busy-reply-threshold", "0")
	runner, near, far := r.dial(), r.dial(), client(t, r.Server)
	near.MustDo("PING")
	runner.Send("EVAL", "while true do end", "1", "k")
	testkit.Eventually(t, "no loop to answer", func() bool { return !answers(near) && !answers(far) })
}

// answers reports whether a GET of c is answered soon.
func answers(c *testkit.Client) bool {
	_ = c.Conn().SetDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := c.Conn().Write([]byte("GET k\r\n")); err != nil {
		return false
	}
	_, err := c.Conn().Read(make([]byte, 100))
	return err == nil
}

// TestBusyUnkillable checks that a script that has written cannot be killed, and that SHUTDOWN NOSAVE discards its
// writes.
func TestBusyUnkillable(t *testing.T) {
	for _, d := range busyDrivers {
		t.Run(d.name, func(t *testing.T) {
			r := startBusy(t, d.driver, d.threads, "appendonly", "yes", "appendfsync", "always")
			runner, other, far := r.dial(), r.dial(), client(t, r.Server)
			other.MustDo("SET", "a", "1")
			runner.Send("EVAL",
				"redis.call('SET', 'a', '2') redis.call('LPUSH', 'l', 'x') while true do redis.call('PING') end", "0")
			untilBusy(t, other)
			for _, c := range []*testkit.Client{other, far} {
				wantText(t, c.Do("SCRIPT", "KILL"), "UNKILLABLE ")
				wantText(t, c.Do("FUNCTION", "KILL"), "UNKILLABLE ")
				wantText(t, c.Do("SHUTDOWN"), "BUSY ")
				wantText(t, c.Do("SHUTDOWN", "SAVE"), "BUSY ")
			}
			other.Send("SHUTDOWN", "NOSAVE")
			if code := <-r.exit; code != 0 {
				t.Errorf("exit code = %d, want 0", code)
			}
			testkit.NoError(t, r.Close())
			again := client(t, startOn(t, r.fs, clock.Real, "appendonly", "yes"))
			wantText(t, again.Do("GET", "a"), "1")
			if n := again.Do("EXISTS", "l").Int(); n != 0 {
				t.Error("a write of the aborted script survived the restart")
			}
		})
	}
}

// TestBusyInTransaction stops a script within EXEC, whose other commands run.
func TestBusyInTransaction(t *testing.T) {
	r := startBusy(t, netio.DriverAuto, 2)
	runner, other := r.dial(), r.dial()
	runner.Pipeline([]string{"MULTI"}, []string{"SET", "a", "1"}, []string{"EVAL", "while true do end", "0"},
		[]string{"INCR", "a"})
	runner.Send("EXEC")
	untilBusy(t, other)
	other.MustDo("SCRIPT", "KILL")
	reply, err := runner.Receive()
	testkit.NoError(t, err)
	if len(reply.Elems) != 3 || !reply.Elems[1].IsError() || reply.Elems[2].Int() != 2 {
		t.Errorf("EXEC = %s, want 3 replies, ending with an error and 2", reply)
	}
}

// TestBusySameTick covers requests that are read in the same tick as a slow script. Earlier replies are sent at once,
// later requests of the script's client run after the script, and other clients get BUSY.
func TestBusySameTick(t *testing.T) {
	r := startBusy(t, netio.DriverAuto, 1)
	runner, other := r.dial(), r.dial()
	var same []*testkit.Client
	for range 8 {
		same = append(same, r.dial())
	}
	// Block the loop until all clients have sent their requests.
	other.Send("DEBUG", "SLEEP", "0.05")
	for _, c := range same[:4] {
		testkit.NoError(t, c.SendRaw([]byte("ECHO x\r\n")))
	}
	testkit.NoError(t, runner.SendRaw([]byte("SET a 1\r\nEVAL \"while true do end\" 0\r\nINCR a\r\n")))
	for _, c := range same[4:] {
		testkit.NoError(t, c.SendRaw([]byte("GET a\r\nECHO x\r\n*2\r\n$4\r\nEC")))
	}
	for i, c := range append(same, same[4:]...) {
		reply, err := c.Receive()
		testkit.NoError(t, err)
		known := map[string]bool{"x": true, "1": true, "": true}
		if !known[reply.Text] && !strings.HasPrefix(reply.Text, "BUSY ") {
			t.Errorf("client %d got %s, want x, 1, an empty reply or BUSY", i, reply)
		}
	}
	if _, err := other.Receive(); err != nil {
		t.Fatal(err)
	}
	untilBusy(t, other)
	for _, c := range same[4:] {
		testkit.NoError(t, c.SendRaw([]byte("HO\r\n$1\r\ny\r\n")))
		reply, err := c.Receive()
		testkit.NoError(t, err)
		wantText(t, reply, "BUSY ")
	}
	reply, err := runner.Receive()
	testkit.NoError(t, err)
	wantText(t, reply, "OK")
	other.MustDo("SCRIPT", "KILL")
	reply, err = runner.Receive()
	testkit.NoError(t, err)
	wantText(t, reply, "ERR Script killed")
	reply, err = runner.Receive()
	testkit.NoError(t, err)
	if reply.Int() != 2 {
		t.Errorf("INCR = %s, want 2", reply)
	}
}

// slowPair is a script that changes two keys by one each. It becomes busy in between on any machine, because it waits
// for its clock, which advances only once the script counts as slow.
const slowPair = `
	local function now() local t = redis.call('TIME') return t[1] * 1000000 + t[2] end
	local function linger() local from = now() while now() < from + 2000 do for i = 1, 1000 do end end end
	redis.call('INCR', 'p') linger()
	redis.call('LPUSH', 'q', 'x') redis.call('PUBLISH', 'news', 'x') linger()
	return redis.call('INCR', 'r')`

// TestBusyAtomic runs slow scripts repeatedly while clients on all loops connect, read and disconnect. No client may
// see a script's changes half applied.
func TestBusyAtomic(t *testing.T) {
	testkit.Slow(t)
	for _, d := range busyDrivers {
		t.Run(d.name, func(t *testing.T) {
			r := startBusy(t, d.driver, d.threads, "busy-reply-threshold", "1")
			runner, listener := r.dial(), r.dial()
			listener.MustDo("SUBSCRIBE", "news")
			var stop atomic.Bool
			var refused atomic.Int64
			var others sync.WaitGroup
			for i := range 6 {
				c := r.dial()
				if i%2 == 1 {
					c = client(t, r.Server)
				}
				others.Go(func() { r.look(c, i, &stop, &refused) })
			}
			others.Go(func() { r.comeAndGo(&stop) })
			done := 0
			for tries := 0; tries < 10_000 && (done < 30 || refused.Load() == 0); tries++ {
				switch reply := runner.Do("EVAL", slowPair, "0"); {
				case reply.Kind == testkit.Integer:
					done++
				case !strings.HasPrefix(reply.Text, "BUSY "):
					t.Fatalf("the script returned %s, want an integer or BUSY", reply)
				}
				if d.driver == netio.DriverAuto && d.threads == 2 {
					r.transfer(done%2, 1-done%2)
				}
			}
			stop.Store(true)
			others.Wait()
			if n := runner.MustDo("GET", "r").Text; n != fmt.Sprint(done) {
				t.Errorf("%s scripts have run, %d were answered", n, done)
			}
			for range done {
				if _, err := listener.Receive(); err != nil {
					t.Fatal(err)
				}
			}
			if refused.Load() == 0 {
				t.Error("no client got BUSY, want at least one")
			}
		})
	}
}

// look reads the scripts' keys in one of several ways until stop is set, and checks that they are consistent.
func (r *busyRig) look(c *testkit.Client, i int, stop *atomic.Bool, refused *atomic.Int64) {
	for n := 0; !stop.Load(); n++ {
		replies := c.Pipeline([]string{"MGET", "p", "r"}, []string{"DBSIZE"}, []string{"WATCH", "p", "r"},
			[]string{"MULTI"},
			[]string{"MGET", "p", "r"}, []string{"KEYS", "*"}, []string{"EXEC"}, []string{"UNWATCH"},
			[]string{"CLIENT", "LIST"},
			[]string{"BLPOP", "q", "0.001"}, []string{"SET", fmt.Sprint("own", i), fmt.Sprint(n)})
		pair := [][]testkit.Reply{replies[0].Elems}
		if exec := replies[6]; len(exec.Elems) == 2 {
			pair = append(pair, exec.Elems[0].Elems)
		}
		for _, p := range pair {
			if len(p) == 2 && p[0].Text != p[1].Text {
				r.t.Errorf("half of a script was seen: %s", replies[0])
				return
			}
		}
		for _, reply := range replies {
			if strings.HasPrefix(reply.Text, "BUSY ") {
				refused.Add(1)
			}
		}
	}
}

// comeAndGo keeps opening connections and closing them with work unfinished, until stop is set.
func (r *busyRig) comeAndGo(stop *atomic.Bool) {
	for i := 0; !stop.Load(); i++ {
		conn, err := net.Dial("tcp", r.addr)
		if err != nil {
			r.t.Error(err)
			return
		}
		c := testkit.NewClient(r.t, conn)
		if reply := c.Do("WATCH", "p", "r"); !reply.IsOK() {
			r.t.Errorf("WATCH = %s, want OK", reply)
		}
		if i%2 == 0 {
			c.Send("BLPOP", "nothing", "0")
		}
		c.Close()
	}
}

// TestBusyTime checks that a script's clock advances once the script counts as slow, so that it can wait for a time.
func TestBusyTime(t *testing.T) {
	c := startBusy(t, netio.DriverAuto, 1, "busy-reply-threshold", "600000").dial()
	wantText(t,
		c.Do("EVAL",
			"local from = redis.call('time')[2] for i = 1, 1e5 do end return tostring(redis.call('time')[2] == from)",
			"0"), "true")
	c.MustDo("CONFIG", "SET", "busy-reply-threshold", "20")
	wantText(t, c.Do("EVAL", `
		redis.call('set', 'k', 1)
		local function now() local t = redis.call('time') return t[1] * 1000000 + t[2] end
		local from = now()
		while now() < from + 30000 do end
		return 'done'`, "0"), "done")
}
