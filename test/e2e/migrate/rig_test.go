package migrate

import (
	"bytes"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
)

const patience = time.Minute

func valkey(t *testing.T, args ...string) *testkit.Server {
	return testkit.StartPeer(t, append(args, "--repl-diskless-sync-delay", "0", "--repl-diskless-load", "swapdb", "--hz", "100")...)
}

func sigrun(t *testing.T, args ...string) *testkit.Server {
	return testkit.StartSigrun(t, append(args, "--repl-diskless-sync-delay", "0")...)
}

// do runs commands that are separated by semicolons, on a new connection.
func do(t *testing.T, s *testkit.Server, commands string) (last testkit.Reply) {
	t.Helper()
	c := s.Dial(t)
	defer c.Close()
	for line := range strings.SplitSeq(commands, ";") {
		args, err := testkit.SplitArgs(strings.Join(strings.Fields(line), " "))
		testkit.NoError(t, err)
		last = c.MustDo(args...)
	}
	return last
}

// fill stores a value of each type that takes several pages to read.
func fill(t *testing.T, s *testkit.Server) {
	do(t, s, `EVAL "for i = 1, 600 do
			redis.call('RPUSH', 'list', i) redis.call('SADD', 'set', 'm' .. i) redis.call('HSET', 'hash', i, i)
			redis.call('ZADD', 'zset', i / 10, i) redis.call('XADD', 'stream', i, 'f', i) redis.call('PFADD', 'hll', i)
		end" 0;
		SETRANGE text 600000 x; SET "\x00\r\n" "" PXAT 9000000000000; HPEXPIREAT hash 9000000000000 FIELDS 1 600;
		XGROUP CREATE stream g 0; XREADGROUP GROUP g c COUNT 590 STREAMS stream >;
		FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
		SELECT 5; SET other 1`)
}

// migration is a run that confirms the cut-over and records what it is told.
type migration struct {
	migrate.Options
	output  strings.Builder
	onAsk   func()
	onEvent func(text string)
}

func between(t *testing.T, source, target *testkit.Server) *migration {
	side := func(s *testkit.Server) migrate.Side {
		return migrate.Side{Endpoint: client.Endpoint{Addr: s.Addr}, PeerAddr: s.Addr}
	}
	m := &migration{onAsk: func() {}, onEvent: func(string) {}}
	m.Options = migrate.Options{Source: side(source), Target: side(target), Timeout: patience, MaxPause: patience}
	m.StateDir = t.TempDir()
	m.Report = func(e migrate.Event) {
		t.Log(e)
		m.output.WriteString(e.String() + "\n")
		m.onEvent(e.String())
	}
	m.Confirm = func() <-chan bool {
		m.onAsk()
		answer := make(chan bool, 1)
		answer <- true
		return answer
	}
	return m
}

func (m *migration) succeeds(t *testing.T) {
	t.Helper()
	testkit.NoError(t, migrate.Run(t.Context(), m.Options))
}

func (m *migration) fails(t *testing.T, reason string) {
	t.Helper()
	err := migrate.Run(t.Context(), m.Options)
	if err == nil {
		t.Fatal("the migration succeeded")
	}
	contains(t, m.output.String()+err.Error(), reason)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}

// inCharge requires a primary that takes writes and is not paused.
func inCharge(t *testing.T, s *testkit.Server) {
	t.Helper()
	contains(t, do(t, s, "INFO").Text, "role:master", "paused_actions:none", "master_failover_state:no-failover")
	do(t, s, "DEL nothing")
}

// writer increments a counter on one server for as long as that accepts it.
type writer struct {
	key   string
	acked atomic.Int64
	quit  atomic.Bool
	done  sync.WaitGroup
}

func write(t *testing.T, s *testkit.Server, key string) *writer {
	w, c := &writer{key: key}, s.Dial(t)
	c.Timeout = 2 * patience
	w.done.Go(func() {
		for !w.quit.Load() {
			r, err := c.TryDo("INCR", key)
			if err != nil || r.IsError() {
				return
			}
			w.acked.Store(r.Int())
		}
	})
	t.Cleanup(func() { c.Conn().Close(); w.done.Wait() })
	w.advance(t)
	return w
}

// advance waits for a write that began after the call.
func (w *writer) advance(t *testing.T) {
	before := w.acked.Load()
	testkit.Eventually(t, "more writes", func() bool { return w.acked.Load() > before+1 })
}

// lost stops the writer and counts the acknowledged writes that s lacks.
func (w *writer) lost(s *testkit.Server) int64 {
	w.quit.Store(true)
	w.done.Wait()
	return w.acked.Load() - s.Do("GET", w.key).Int()
}

func (w *writer) requireAll(t *testing.T, s *testkit.Server) {
	t.Helper()
	if n := w.lost(s); n != 0 {
		t.Fatalf("%d acknowledged writes are lost", n)
	}
}

// intercept returns the address of a proxy for s. It calls hook before it forwards a request,
// and cuts the connection instead if hook returns false.
func intercept(t *testing.T, s *testkit.Server, hook func(request []byte) bool) string {
	listener, err := net.Listen("tcp", unusedAddr(t))
	testkit.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() { listener.Close(); running.Wait() })
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { forward(client, s.Addr, hook) })
		}
	})
	return listener.Addr().String()
}

func forward(client net.Conn, addr string, hook func([]byte) bool) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(client, server)
	for buf := make([]byte, 64<<10); ; {
		n, err := client.Read(buf)
		if err != nil || !hook(buf[:n]) {
			return
		}
		server.Write(buf[:n])
	}
}

// keepBusy returns a proxy hook that changes the key "hot" before each read of a string, until
// writes are paused.
func keepBusy(t *testing.T, s *testkit.Server) func([]byte) bool {
	var mu sync.Mutex
	c, paused := s.Dial(t), false
	c.MustDo("INCR", "hot")
	return func(request []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		paused = paused || bytes.Contains(request, []byte("PAUSE"))
		if !paused && bytes.Contains(request, []byte("GETRANGE")) {
			c.TryDo("INCR", "hot")
		}
		return true
	}
}

func unusedAddr(t *testing.T) string { return "127.0.0.1:" + strconv.Itoa(testkit.FreePort(t)) }
