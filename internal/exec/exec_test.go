package exec

import (
	"fmt"
	"io"
	"maps"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/notify/pubsubcmd"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// rig is an engine that serves a TCP port.
type rig struct {
	*Engine
	t    *testing.T
	net  *netio.Server
	addr string

	opened *sync.Map // all sessions opened so far, including closed ones
}

// gathered returns the total reply bytes produced for all sessions, including closed ones.
func (r *rig) gathered() (n uint64) {
	r.global(func() {
		for s := range r.opened.Range {
			n += s.(*session.Session).Usage.NetOut
		}
	})
	return n
}

// newRig starts an engine that spreads its connections over the given number of loops.
func newRig(t *testing.T, loops int, clk clock.Clock) *rig {
	t.Helper()
	r := newUnstartedRig(t, loops, clk)
	r.net.Start()
	return r
}

// newUnstartedRig is like newRig, but the caller starts the loops.
func newUnstartedRig(t *testing.T, loops int, clk clock.Clock) *rig {
	t.Helper()
	all := map[string]command.Handler{}
	for _, h := range []map[string]command.Handler{
		Handlers(), stringcmd.Handlers(), listcmd.Handlers(), keycmd.Handlers(), pubsubcmd.Handlers(),
	} {
		maps.Copy(all, h)
	}
	table, err := command.NewTable(catalog.Specs(), all)
	testkit.NoError(t, err)
	ks, err := keyspace.New(keyspace.Options{Databases: 2, Partitions: 16, Clock: clk})
	testkit.NoError(t, err)
	opened := new(sync.Map)
	e := NewEngine(Options{
		Keyspace: ks, Table: table, Config: config.New(config.Options{}), Feed: feed.New(0), Clock: clk,
		Loops: loops + 1, Hooks: Hooks{Opened: func(s *session.Session) { opened.Store(s, nil) }},
	})
	srv, err := netio.New(netio.Options{Handler: e, Loops: loops, Fixed: true, CronEvery: 10 * time.Millisecond})
	testkit.NoError(t, err)
	ln, err := srv.Listen("tcp4", "127.0.0.1:0", netio.ListenOptions{})
	testkit.NoError(t, err)
	t.Cleanup(func() {
		testkit.NoError(t, srv.Close())
		e.Close()
		testkit.NoError(t, ks.Close())
	})
	return &rig{Engine: e, t: t, net: srv, addr: ln.Addr(), opened: opened}
}

func (r *rig) dial() *testkit.Client { return testkit.Dial(r.t, r.addr) }

// world returns the stopped world. Use it only inside a callback of r.global.
func (r *rig) world() *World { return &r.loops[0].worker.world }

// global calls f with all partitions locked.
func (r *rig) global(f func()) { r.within(func(*keyspace.Txn) { f() }) }

// within is like global, but passes the transaction to f.
func (r *rig) within(f func(tx *keyspace.Txn)) {
	g := r.Keyspace.NewWorkerLock()
	defer r.Keyspace.DropWorkerLock(g)
	g.Lock()
	tx := r.Keyspace.NewTxn(g, nil)
	tx.LockAll()
	f(tx)
	tx.Unlock()
	g.Unlock()
}

// TestNoAllocations checks that pipelines of the most important commands allocate nothing in the steady state,
// including in the network layer.
func TestNoAllocations(t *testing.T) {
	r := newRig(t, 1, clock.Real)
	conn, err := net.Dial("tcp", r.addr)
	testkit.NoError(t, err)
	defer conn.Close()
	var batch []byte
	size := 0
	for i := range 32 {
		key := fmt.Sprintf("key:%d", i)
		batch = testkit.AppendCommand(batch, "SET", key, strings.Repeat("v", 64))
		batch = testkit.AppendCommand(batch, "GET", key)
		batch = testkit.AppendCommand(batch, "SET", "n", "1000")
		batch = testkit.AppendCommand(batch, "INCR", "n")
		batch = testkit.AppendCommand(batch, "get", "none")
		size += len("+OK\r\n") + len("$64\r\n") + 64 + 2 + len("+OK\r\n") + len(":1001\r\n") + len("$-1\r\n")
	}
	replies := make([]byte, size)
	once := func() {
		if _, err := conn.Write(batch); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(conn, replies); err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		once()
	}
	testkit.Allocs(t, 0, once)
}

// TestTransactionsAcrossLoops transfers amounts between accounts from clients on four loops, and checks that a reader
// always sees the same total.
func TestTransactionsAcrossLoops(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	var all, look sync.WaitGroup
	var done atomic.Bool
	accounts := []string{"MGET", "a0", "a1", "a2", "a3", "a4"}
	var movers [6]*testkit.Client
	for i := range movers {
		movers[i] = r.dial()
		all.Go(func() {
			chance := rng.New(uint64(i))
			for range 300 {
				from, to := fmt.Sprintf("a%d", chance.Uint64n(5)), fmt.Sprintf("a%d", chance.Uint64n(5))
				n := strconv.FormatUint(chance.Uint64n(100), 10)
				movers[i].Pipeline([]string{"MULTI"}, []string{"DECRBY", from, n}, []string{"INCRBY", to, n},
					[]string{"EXEC"})
			}
		})
	}
	for range 2 {
		c := r.dial()
		look.Go(func() {
			for !done.Load() {
				sum := 0
				for _, text := range c.Do(accounts...).Texts() {
					n, _ := strconv.Atoi(text) // a missing key counts as 0
					sum += n
				}
				if sum != 0 {
					t.Errorf("the accounts add up to %d, want 0", sum)
					return
				}
			}
		})
	}
	all.Wait()
	done.Store(true)
	look.Wait()
}

// TestWatchAcrossLoops increments a counter with WATCH, GET and SET from clients on four loops. The result must equal
// the number of successful EXECs.
func TestWatchAcrossLoops(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	var all sync.WaitGroup
	var succeeded atomic.Int64
	for range 6 {
		c := r.dial()
		all.Go(func() {
			for range 200 {
				n, _ := strconv.Atoi(c.Pipeline([]string{"WATCH", "n"}, []string{"GET", "n"})[1].Text)
				replies := c.Pipeline([]string{"MULTI"}, []string{"SET", "n", strconv.Itoa(n + 1)}, []string{"EXEC"})
				if len(replies[2].Texts()) == 1 {
					succeeded.Add(1)
				}
			}
		})
	}
	all.Wait()
	if got := r.dial().Do("GET", "n").Text; got != strconv.FormatInt(succeeded.Load(), 10) {
		t.Errorf("counter = %s, want %d, the number of successful EXECs", got, succeeded.Load())
	}
}

// heldSessions returns how many sessions wait for the end of a pause.
func (r *rig) heldSessions() int { return int(r.Sessions.Waits.Blocked.Load()) }

func TestPause(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	r := newRig(t, 2, clk)
	reader, writer := r.dial(), r.dial()
	ends := map[string]func(){
		"by command": func() { r.global(r.State.EndPause) },
		"by time":    func() { clk.Advance(10 * time.Second) },
	}
	for name, end := range ends {
		r.global(func() { r.world().Pause(clock.Millis(clk)+10_000, false) })
		// The GET before the write is answered, but the GET after it has to wait too.
		writer.Send("GET", "k")
		writer.Send("SET", "k", name)
		writer.Send("GET", "k")
		if got, err := writer.Receive(); err != nil || got.IsError() {
			t.Fatalf("%s: GET before the paused write = %v, %v; want success", name, got, err)
		}
		testkit.Eventually(t, "a session that waits", func() bool { return r.heldSessions() == 1 })
		if got := reader.Do("GET", "k").Text; got == name {
			t.Errorf("%s: a write was executed during a pause", name)
		}
		end()
		for _, want := range []string{"OK", name} {
			if got, err := writer.Receive(); err != nil || got.Text != want {
				t.Errorf("%s: %v, %v, want %s", name, got, err, want)
			}
		}
	}
}

func TestPauseThatBeginsBeforeTheLoopsEndsOnTime(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	r := newUnstartedRig(t, 2, clk)
	r.global(func() { r.world().Pause(clock.Millis(clk)+10_000, false) })
	r.net.Start()

	writer := r.dial()
	writer.Send("SET", "k", "v")
	testkit.Eventually(t, "a session that waits", func() bool { return r.heldSessions() == 1 })
	clk.Advance(10 * time.Second)
	if got, err := writer.Receive(); err != nil || got.Text != "OK" {
		t.Errorf("SET after the pause = %q, %v; want OK", got.Text, err)
	}
}

// TestWindows sends many windows' worth of commands from clients of one loop, split at random bytes. Each client must
// get its own replies, in order.
func TestWindows(t *testing.T) {
	const seed = 5
	r := newRig(t, 1, clock.Real)
	var all sync.WaitGroup
	for i := range 4 {
		conn, err := net.Dial("tcp", r.addr)
		testkit.NoError(t, err)
		defer conn.Close()
		requests, want := conversation(rng.New(seed+uint64(i)), i)
		all.Go(func() {
			chance := rng.New(seed * uint64(i+1))
			for rest := requests; len(rest) > 0; {
				n := min(int(chance.Uint64n(20_000)+1), len(rest))
				if _, err := conn.Write(rest[:n]); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				rest = rest[n:]
			}
		})
		all.Go(func() {
			got := make([]byte, len(want))
			if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
				t.Errorf("seed %d, client %d: replies differ from the expected ones (read error: %v)", seed, i, err)
			}
		})
	}
	all.Wait()
}

// conversation returns random requests for one client, and the expected replies.
func conversation(chance *rng.Source, client int) (requests []byte, replies string) {
	var want strings.Builder
	data, n := map[string]string{}, 0
	for range 20_000 {
		key := fmt.Sprintf("c%d:%d", client, chance.Uint64n(50))
		switch chance.Uint64n(8) {
		case 0:
			n++
			requests = testkit.AppendCommand(requests, "INCR", fmt.Sprintf("c%d:n", client))
			fmt.Fprintf(&want, ":%d\r\n", n)
		case 1:
			requests = append(requests, "\r\nPING 'in line'\r\n"...)
			want.WriteString("-ERR unknown command 'PING', with args beginning with: 'in line' \r\n")
		case 2:
			data[key] = strings.Repeat("x", int(chance.Uint64n(3000)))
			requests = testkit.AppendCommand(requests, "set", key, data[key])
			want.WriteString("+OK\r\n")
		case 3:
			other := fmt.Sprintf("c%d:%d", client, chance.Uint64n(50))
			requests = testkit.AppendCommand(requests, "MSET", key, "1", other, "2")
			data[key] = "1"
			data[other] = "2"
			want.WriteString("+OK\r\n")
		default:
			requests = testkit.AppendCommand(requests, "GET", key)
			if v, ok := data[key]; ok {
				fmt.Fprintf(&want, "$%d\r\n%s\r\n", len(v), v)
			} else {
				want.WriteString("$-1\r\n")
			}
		}
	}
	return requests, want.String()
}
