package migrate

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/internal/tools/shared/report"
	"sigrun/test/harness"
)

const waitLimit = time.Minute

func TestMain(m *testing.M) {
	harness.SetParallelism(4)
	os.Exit(m.Run())
}

func start(t *testing.T, k harness.Kind, settings ...string) *harness.Node {
	t.Helper()
	n := k.With("repl-diskless-sync-delay 0").StartWithFile(t, "", settings...)
	n.Reconnects = true
	return n
}

func sigrun(t *testing.T, settings ...string) *harness.Node {
	return start(t, harness.Sigrun, settings...)
}

var valkeySettings = []string{"repl-diskless-load swapdb", "hz 100"}

// valkey starts a real Valkey, or skips the test.
func valkey(t *testing.T, settings ...string) *harness.Node {
	return start(t, harness.Valkey.With(valkeySettings...), settings...)
}

// peer starts a Valkey, or a Sigrun in its place.
func peer(t *testing.T, settings ...string) *harness.Node {
	kind := harness.Valkey.OrSigrun()
	if !kind.IsSigrun() {
		kind = kind.With(valkeySettings...)
	}
	return start(t, kind, settings...)
}

// stack starts a Valkey with modules, or a Sigrun in its place.
func stack(t *testing.T, settings ...string) *harness.Node {
	return start(t, harness.ValkeyWithModules.OrSigrun(), settings...)
}

// do runs commands that are separated by semicolons, on a new connection.
func do(t *testing.T, s *harness.Node, commands string) (last testkit.Reply) {
	t.Helper()
	c := s.Dial()
	defer c.Close()
	for line := range strings.SplitSeq(commands, ";") {
		args, err := testkit.SplitArgs(strings.Join(strings.Fields(line), " "))
		testkit.NoError(t, err)
		last = c.MustDo(args...)
	}
	return last
}

// fill stores a value of each type that takes several pages to read.
func fill(t *testing.T, s *harness.Node) {
	do(t, s, `EVAL "for i = 1, 600 do
			redis.call('RPUSH', 'list', i) redis.call('SADD', 'set', 'm' .. i) redis.call('HSET', 'hash', i, i)
			redis.call('ZADD', 'zset', i / 10, i) redis.call('XADD', 'stream', i, 'f', i) redis.call('PFADD', 'hll', i)
		end" 0;
		SETRANGE text 600000 x; SET "\x00\r\n" "" PXAT 9000000000000; HPEXPIREAT hash 9000000000000 FIELDS 1 600;
		XGROUP CREATE stream g 0; XREADGROUP GROUP g c COUNT 590 STREAMS stream >;
		FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
		SELECT 5; SET other 1`)
}

// migration is a run that confirms the cutover and records what it is told.
type migration struct {
	migrate.Options
	output  strings.Builder
	log     io.Writer
	onAsk   func()
	onEvent func(text string)
}

func between(t *testing.T, source, target *harness.Node) *migration {
	side := func(s *harness.Node) migrate.Side {
		return migrate.Side{Endpoint: client.Endpoint{Addr: s.Addr}, PeerAddr: s.Addr}
	}
	m := &migration{onAsk: func() {}, onEvent: func(string) {}}
	m.Options = migrate.Options{Source: side(source), Target: side(target), Timeout: waitLimit, MaxPause: waitLimit}
	m.StateDir = t.TempDir()
	if source.Kind.Command != nil && source.ConfigFile == "" { // a node of a cluster
		m.Accept = []string{"restart"}
	}
	m.log = t.Output()
	m.Accept = append(m.Accept, "access,persistence,replicas,hidden-settings,sentinel-name") // see protection_test.go
	m.Out = report.New(m, m)
	m.Confirm = func() <-chan bool {
		m.onAsk()
		answer := make(chan bool, 1)
		answer <- true
		return answer
	}
	return m
}

// Write receives a line from the printer.
func (m *migration) Write(line []byte) (int, error) {
	m.output.Write(line)
	n, err := m.log.Write(line)
	m.onEvent(strings.TrimSuffix(string(line), "\n"))
	return n, err
}

func (m *migration) succeeds(t *testing.T) {
	t.Helper()
	testkit.NoError(t, migrate.Run(t.Context(), m.Options))
}

func (m *migration) fails(t *testing.T, reason string) {
	t.Helper()
	err := migrate.Run(t.Context(), m.Options)
	if err == nil {
		t.Fatal("the migration succeeded, want an error")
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
func inCharge(t *testing.T, s *harness.Node) {
	t.Helper()
	info := s.Info()
	state := []string{info["role"], info["paused_actions"], info["master_failover_state"]}
	if !slices.Equal(state, []string{"master", "none", "no-failover"}) {
		t.Fatalf("role, pause and failover on port %s = %q, want master, none, no-failover", s.Port, state)
	}
	do(t, s, "DEL nothing")
}

// writerPause keeps a writer from burning the CPU. The long tests want the most writes in flight.
var writerPause = time.Duration(harness.Repeats(1, 0, 0)) * time.Millisecond

// writer increments a counter on one server for as long as that accepts it.
type writer struct {
	key   string
	acked atomic.Int64
	quit  atomic.Bool
	done  sync.WaitGroup
}

func write(t *testing.T, s *harness.Node, key string) *writer {
	w, c := &writer{key: key}, s.Dial()
	c.Timeout = 2 * waitLimit
	w.done.Go(func() {
		for !w.quit.Load() {
			r, err := c.TryDo("INCR", key)
			if err != nil || r.IsError() {
				return
			}
			w.acked.Store(r.Int())
			time.Sleep(writerPause)
		}
	})
	t.Cleanup(func() {
		c.Close()
		w.done.Wait()
	})
	w.advance(t)
	return w
}

// advance waits for a write that began after the call.
func (w *writer) advance(t *testing.T) {
	before := w.acked.Load()
	harness.Await(t, "more writes", func() bool { return w.acked.Load() > before+1 })
}

// lost stops the writer and counts the acknowledged writes that s lacks.
func (w *writer) lost(s *harness.Node) int64 {
	w.quit.Store(true)
	w.done.Wait()
	return w.acked.Load() - s.Try("GET", w.key).Int()
}

func (w *writer) requireAll(t *testing.T, s *harness.Node) {
	t.Helper()
	if n := w.lost(s); n != 0 {
		t.Fatalf("%d acknowledged writes are lost", n)
	}
}

// intercept returns the address of a proxy for s. It calls hook before it forwards a request,
// and cuts the connection instead if hook returns false.
func intercept(t *testing.T, s *harness.Node, hook func(request []byte) bool) string {
	filter := func(request []byte) []byte {
		if !hook(request) {
			return nil
		}
		return request
	}
	return harness.NewFilteringProxy(t, s.Addr, harness.Filters{Requests: filter}).Addr
}

// keepBusy returns a proxy hook that changes the key "hot" before each read of a string, until
// writes are paused.
func keepBusy(s *harness.Node) func([]byte) bool {
	var mu sync.Mutex
	c, paused := s.Dial(), false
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

func unusedAddr(t *testing.T) string { return net.JoinHostPort(harness.Host, harness.FreePort(t)) }
