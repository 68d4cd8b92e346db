package server

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// These tests set memory-limit, and so need no cgroup. The suite test/robustness/container has real ones.

const testMemoryLimit = 96 << 20

func startLimited(t *testing.T, args ...string) (*testkit.Server, *testkit.Client) {
	testkit.SkipUnderRace(t, "the detector's memory counts against the limit")
	args = append(args, "--save", "", "--memory-limit", fmt.Sprint(testMemoryLimit))
	s := testkit.StartSigrun(t, args...)
	return s, s.Dial(t)
}

func expectOOM(t *testing.T, reply testkit.Reply) {
	t.Helper()
	if !reply.IsError() || !strings.Contains(reply.Text, "OOM ") {
		t.Fatalf("got %.100q, want an OOM error", reply.Raw)
	}
}

func TestDataStopsBelowTheMemoryLimit(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t)
	const size = 100_000
	var reply testkit.Reply
	for i := 0; i < 2*testMemoryLimit/size && !reply.IsError(); i++ {
		reply = c.Do("SET", fmt.Sprint(i), testkit.Noise(i, size))
	}
	expectOOM(t, reply)
	if stored := int(c.MustDo("DBSIZE").Int()) * size; stored < testMemoryLimit/2 || stored > testMemoryLimit {
		t.Errorf("%d bytes were stored under a limit of %d", stored, testMemoryLimit)
	}
}

func TestScriptThatHasWrittenStopsAtTheMemoryLimit(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t)
	const script = "for i = 1, 20000 do server.call('SET', i, ARGV[1]) end"
	expectOOM(t, c.Do("EVAL", script, "0", testkit.Noise(1, 10_000)))
	if used := c.InfoInt("used_memory_dataset"); used > testMemoryLimit {
		t.Errorf("the script has stored %d bytes", used)
	}
}

func TestTransactionWithoutRoomChangesNothing(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t, "--appendonly", "yes") // the effects are a second copy
	value := testkit.Noise(1, 100_000)
	c.MustDo("MULTI")
	for i := range testMemoryLimit / 2 / len(value) {
		c.MustDo("SET", fmt.Sprint(i), value)
	}
	expectOOM(t, c.Do("EXEC"))
	wantText(t, c.MustDo("DBSIZE"), "0")
}

func TestTransactionKeepsWhatItCouldNotCopy(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t)
	const part = 1 << 20
	for at := testMemoryLimit / 2; at >= 0; at -= part { // all pages are written, and the string never moves
		c.MustDo("SETRANGE", "old", fmt.Sprint(at), testkit.Noise(at, part))
	}
	replies := c.Pipeline(
		[]string{"MULTI"}, []string{"DECR", "a"}, []string{"COPY", "old", "new"}, []string{"DEL", "old"},
		[]string{"INCR", "b"}, []string{"EXEC"},
	)[5].Elems
	expectOOM(t, replies[1])
	expectOOM(t, replies[2])
	wantText(t, c.MustDo("EXISTS", "a", "old", "b"), "3")
}

func TestReplyWithoutRoomIsRefused(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t)
	c.MustDo("SADD", "set", strings.Repeat("x", 1000))
	huge := []string{"SRANDMEMBER", "set", "-200000"}
	replies := c.Pipeline([]string{"ECHO", "before"}, huge, []string{"ECHO", "after"})
	wantText(t, replies[0], "before")
	expectOOM(t, replies[1])
	wantText(t, replies[2], "after")
}

func TestStalledSubscriberEvictsNothing(t *testing.T) {
	t.Parallel()
	s, c := startLimited(t, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru",
		"--client-output-buffer-limit", "pubsub 0 0 0")
	value := testkit.Noise(1, 10_000)
	for i := range 1000 {
		c.MustDo("SET", fmt.Sprint(i), testkit.Noise(i, len(value)))
	}
	s.Dial(t).MustDo("SUBSCRIBE", "channel")
	for sent := 0; c.MustDo("PUBLISH", "channel", value).Int() > 0; sent += len(value) {
		if sent > 2*testMemoryLimit {
			t.Fatal("the subscriber holds more than the memory limit")
		}
	}
	wantText(t, c.MustDo("DBSIZE"), "1000")
	s.WaitLog("Memory is short. Closing a client")
}

func TestHealthyServerTripsNoFragmentationAlarm(t *testing.T) {
	t.Parallel()
	testkit.SkipUnderRace(t, "the detector's memory counts as fragmentation")
	c := testkit.StartSigrun(t, "--save", "").Dial(t)
	c.MustDo("DEBUG", "POPULATE", "200000", "key", "230")
	testkit.Eventually(t, "a ratio below 1.4", func() bool {
		info := c.ReadInfo("memory")
		return info.Int(t, "used_memory_rss") > 50<<20 && info.Float(t, "mem_fragmentation_ratio") < 1.4
	})
}

func TestMemoryLimitWithoutAUnitIsRefused(t *testing.T) {
	_, c := startLimited(t)
	if reply := c.Do("CONFIG", "SET", "memory-limit", "256"); !strings.Contains(reply.Text, "at least 32mb") {
		t.Errorf("got %q", reply.Raw)
	}
	if limit := c.InfoInt("sigrun_memory_limit"); limit != testMemoryLimit {
		t.Errorf("the limit has become %d", limit)
	}
}

func TestColdValuesWithoutRoomAreRefused(t *testing.T) {
	testkit.Slow(t)
	_, c := startLimited(t, "--maxmemory", "16mb", "--tier-dir", t.TempDir())
	value, all := testkit.Noise(1, 500_000), []string{"MGET"}
	for i := range testMemoryLimit * 3 / 2 / len(value) {
		all = append(all, fmt.Sprint(i))
		c.MustDo("SET", fmt.Sprint(i), value)
	}
	transaction := func(keys []string) testkit.Reply {
		c.MustDo("MULTI")
		c.MustDo("INCR", "counter")
		for _, key := range keys {
			c.MustDo("SETRANGE", key, "0", value[:1])
		}
		return c.Do("EXEC")
	}
	keys := all[1:]
	const script = "redis.call('INCR', 'counter') return redis.call('MGET', unpack(KEYS))"
	expectOOM(t, c.Do(all...))
	expectOOM(t, transaction(keys))
	expectOOM(t, c.Do(append([]string{"EVAL", script, fmt.Sprint(len(keys))}, keys...)...))
	wantText(t, c.MustDo("EXISTS", "counter"), "0")

	if reply := transaction(slices.Repeat(keys[:1], len(keys))); reply.IsError() {
		t.Errorf("one key, many times: %s", reply.Text)
	}
	if got := c.MustDo(all[:11]...).Texts(); len(got) != 10 || got[9] != value {
		t.Error("a command that fits does not get its values")
	}
}

func TestTrackedKeysEvictNothing(t *testing.T) {
	t.Parallel()
	s, c := startLimited(t, "--maxmemory", "20mb", "--maxmemory-policy", "allkeys-lru")
	value := testkit.Noise(1, 10_000)
	for i := range 1000 {
		c.MustDo("SET", fmt.Sprint(i), testkit.Noise(i, len(value)))
	}
	tracker := s.Dial(t)
	tracker.Hello(3)
	tracker.MustDo("CLIENT", "TRACKING", "ON")
	var invalidation testkit.Reply
	for i := 0; invalidation.Raw == nil; i++ {
		if i*len(value) > 2*testMemoryLimit {
			t.Fatal("the tracking table holds more than the memory limit")
		}
		tracker.Send("EXISTS", fmt.Sprint(i, value))
		reply, err := tracker.ReceiveAny()
		testkit.NoError(t, err)
		if string(reply.Raw) != ":0\r\n" {
			invalidation = reply
		}
	}
	if string(invalidation.Raw) != ">2\r\n$10\r\ninvalidate\r\n_\r\n" {
		t.Errorf("got %.100q, want the invalidation of all keys", invalidation.Raw)
	}
	s.WaitLog("Memory is short. Invalidating all")
	wantText(t, c.MustDo("DBSIZE"), "1000")
}

func TestUsersStopAtTheMemoryLimit(t *testing.T) {
	t.Parallel()
	_, c := startLimited(t)
	pattern := "~" + strings.Repeat("x", 50_000)
	var reply testkit.Reply
	for i := 0; i < 2*testMemoryLimit/len(pattern) && !reply.IsError(); i++ {
		reply = c.Do("ACL", "SETUSER", fmt.Sprint(i), pattern)
	}
	expectOOM(t, reply)
	c.MustDo("ACL", "SETUSER", "0", "off", "resetpass")
}

func TestFrozenDataStaysFrozenAcrossConfigSet(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "maxmemory", "100mb")
	s.evictor.freeze(true)
	frozenAt := s.evictor.limit.Bytes()
	s.housekeeper.background.StopTheWorld(func(*exec.World) { s.evictor.configure() })
	if got := s.evictor.limit.Bytes(); got != frozenAt || got >= 100<<20 {
		t.Errorf("the limit on data is %d, want it to stay at %d", got, frozenAt)
	}
	s.evictor.freeze(false)
	if got := s.evictor.limit.Bytes(); got != 100<<20 {
		t.Errorf("the limit on data is %d, want maxmemory again", got)
	}
}

// The buffers of a load can make memory short, and so freeze the data when only a part of it is there.
func TestFreezeDuringALoadEvictsNothing(t *testing.T) {
	const keys = 300
	for _, appendOnly := range []string{"no", "yes"} {
		fsys := vfs.NewMem()
		settings := []string{"maxmemory", "100mb", "maxmemory-policy", "allkeys-lru", "appendonly", appendOnly}
		first := startOn(t, fsys, clock.Real, settings...)
		c := client(t, first)
		for i := range keys {
			c.MustDo("SET", fmt.Sprint(i), testkit.Noise(i, 50_000))
		}
		c.MustDo("SAVE")
		testkit.NoError(t, first.Close())

		o := optionsOn(t, fsys, clock.Real, settings...)
		o.Loading = func(s *Server) { s.evictor.freeze(true) }
		s, err := Start(o)
		testkit.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() })
		if used, limit := s.host.Meter.Limited(), s.evictor.limit.Bytes(); used > limit || limit >= 100<<20 {
			t.Errorf("with appendonly %s, %d bytes of data are frozen at %d", appendOnly, used, limit)
		}
		wantText(t, client(t, s).MustDo("DBSIZE"), fmt.Sprint(keys))
	}
}

func TestRequestsOutlastAnExhaustion(t *testing.T) {
	port := testkit.FreePort(t)
	s := startOn(t, vfs.NewMem(), clock.Real, "port", fmt.Sprint(port), "bind", "127.0.0.1")
	c, empty := testkit.Dial(t, fmt.Sprint("127.0.0.1:", port)), s.ks.Used()
	s.engine.State.Set(state.Exhausted, true)
	const requests = 1000
	testkit.NoError(t, c.TrySend(slices.Repeat([][]string{{"INCR", "n"}}, requests)...))
	testkit.NoError(t, c.Conn().(*net.TCPConn).CloseWrite())
	testkit.Eventually(t, "a tick with the input", func() bool {
		return slices.ContainsFunc(s.net.Loops(), func(l *netio.Loop) bool {
			in, _ := l.Traffic()
			turns, _, _ := l.Work()
			return in > 0 && turns > 10
		})
	})
	if s.ks.Used() != empty {
		t.Error("a request has run")
	}

	s.engine.State.Set(state.Exhausted, false)
	if got := strings.Fields(string(c.ReadAll())); len(got) != requests || got[requests-1] != ":1000" {
		t.Errorf("got %d replies, want %d", len(got), requests)
	}
}

// Valkey allows these requests above maxmemory, although they add data.
func TestWritesAboveMaxMemoryStopAtTheMemoryLimit(t *testing.T) {
	t.Parallel()
	const nameSize = 20_000
	const writesFirst = "server.call('DEL', 'none') return server.call('SET', ARGV[1], 1)"
	readAs := func(consumer string) []string {
		return []string{"XREADGROUP", "GROUP", "group", consumer, "STREAMS", "stream", ">"}
	}
	for name, request := range map[string]func(name string) []string{
		"command": readAs,
		"command in a script": func(name string) []string {
			return append([]string{"EVAL", "return server.call(unpack(ARGV))", "0"}, readAs(name)...)
		},
		"script that has written": func(name string) []string { return []string{"EVAL", writesFirst, "0", name} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, c := startLimited(t)
			c.MustDo("XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM")
			var reply testkit.Reply
			for i := 0; i < testMemoryLimit/nameSize && !reply.IsError(); i++ {
				reply = c.Do(request(testkit.Noise(i, nameSize))...)
			}
			expectOOM(t, reply)
			wantText(t, c.MustDo("DEL", "stream"), "1")
		})
	}
}

func TestPopWithoutRoomRemovesNothing(t *testing.T) {
	t.Parallel()
	const elements = 500
	for _, kind := range []struct{ add, pop, length string }{
		{"RPUSH k", "LPOP", "LLEN"}, {"ZADD k 1", "ZPOPMIN", "ZCARD"}, {"SADD k", "SPOP", "SCARD"},
	} {
		t.Run(kind.pop, func(t *testing.T) {
			t.Parallel()
			_, c := startLimited(t)
			for i := range elements {
				c.MustDo(append(strings.Fields(kind.add), testkit.Noise(i, testMemoryLimit/2/elements))...)
			}
			expectOOM(t, c.Do(kind.pop, "k", fmt.Sprint(elements)))
			wantText(t, c.MustDo(kind.length, "k"), fmt.Sprint(elements))
		})
	}
}

func TestSortCountsTheValuesThatItWouldStore(t *testing.T) {
	_, c := startLimited(t)
	c.MustDo("SET", "value1", testkit.Noise(1, testMemoryLimit/1000))
	c.MustDo(append([]string{"RPUSH", "list"}, slices.Repeat([]string{"1"}, 1000)...)...)
	expectOOM(t, c.Do("SORT", "list", "GET", "value*", "STORE", "result"))
	wantText(t, c.MustDo("SORT", "list", "LIMIT", "0", "10", "GET", "value*", "STORE", "result"), "10")
}
