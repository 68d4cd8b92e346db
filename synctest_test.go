package sigrun_test

import (
	"crypto/rand"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sigrun"
	"sigrun/internal/testkit"
)

// TestBubbles runs bubbles in sequence and in parallel, beside a server in real time.
func TestBubbles(t *testing.T) {
	outside := start(t, sigrun.Options{Addr: "127.0.0.1:0"})
	for name, test := range map[string]func(*testing.T){
		"expiry": bubbleExpiry, "blocking": bubbleBlocking, "scripts": bubbleScripts, "search": bubbleSearch,
		"files": bubbleFiles, "jobs": bubbleJobs, "clock": bubbleClock, "eviction": bubbleEviction,
		"sockets": bubbleSockets, "tier": bubbleTier, "slices": bubbleSlicedQuery,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for range 2 {
				synctest.Test(t, test)
				want(t, dial(t, outside), "PONG", "EVAL", "return redis.call('PING')", "0")
			}
		})
	}
}

// wantNext fails the test unless the next reply or message contains text.
func wantNext(t *testing.T, c *testkit.Client, text string) {
	t.Helper()
	reply, err := c.ReceiveAny()
	testkit.NoError(t, err)
	if !strings.Contains(reply.String(), text) {
		t.Errorf("got %v, want %s", reply, text)
	}
}

func bubbleExpiry(t *testing.T) {
	s := start(t, sigrun.Options{Settings: map[string]string{"notify-keyspace-events": "Ex"}})
	c, subscriber := dial(t, s), dial(t, s)
	subscriber.MustDo("SUBSCRIBE", "__keyevent@0__:expired")
	c.MustDo("SET", "read", "v", "EX", "60")
	c.MustDo("SET", "untouched", "v", "EX", "61")
	time.Sleep(59 * time.Second)
	want(t, c, "(integer) 1000", "PTTL", "read")
	time.Sleep(time.Second + time.Millisecond)
	want(t, c, "(nil)", "GET", "read")
	wantNext(t, subscriber, "read")
	wantNext(t, subscriber, "untouched")
}

func bubbleBlocking(t *testing.T) {
	s := start(t, sigrun.Options{})
	c, waiter := dial(t, s), dial(t, s)
	began := time.Now()
	want(t, waiter, "(nil)", "BLPOP", "jobs", "2")
	if took := time.Since(began); took.Truncate(10*time.Millisecond) != 2*time.Second {
		t.Errorf("BLPOP took %v", took)
	}
	waiter.Send("BLPOP", "jobs", "0")
	synctest.Wait()
	if n := c.InfoInt("blocked_clients"); n != 1 {
		t.Errorf("%d clients are blocked", n)
	}
	c.MustDo("RPUSH", "jobs", "mail")
	wantNext(t, waiter, "mail")
	waiter.Send("BLPOP", "jobs", "0")
	testkit.NoError(t, s.Close())
}

func bubbleScripts(t *testing.T) {
	c := dial(t, start(t, sigrun.Options{}))
	want(t, c, "(integer) 7", "EVAL", "return coroutine.wrap(function() coroutine.yield(7) end)()", "0")
	c.MustDo("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 8 end)")
	want(t, c, "(integer) 8", "FCALL", "f", "0")
	c.Send("SHUTDOWN")
	c.ReadAll()
}

// together repeats each command on a connection of its own, and waits for all. # stands for the round.
func together(t *testing.T, s *sigrun.Server, rounds int, commands ...string) {
	var clients sync.WaitGroup
	for _, command := range commands {
		c := dial(t, s)
		clients.Go(func() {
			for i := range rounds {
				c.MustDo(strings.Fields(strings.ReplaceAll(command, "#", strconv.Itoa(i)))...)
			}
		})
	}
	clients.Wait()
}

func bubbleSearch(t *testing.T) {
	testkit.NeedModule(t, "search")
	s := start(t, sigrun.Options{})
	const fields = " title hello n # v abcd"
	together(t, s, 500, "HSET old:#"+fields)
	together(t, s, 1, "FT.CREATE ix SCHEMA title TEXT n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	together(t, s, 20, "HSET new:#"+fields, "FT.SEARCH ix hello SORTBY n", "FT.AGGREGATE ix * LOAD 1 title", "KEYS *")
	synctest.Wait()
	want(t, dial(t, s), "1) (integer) 520", "FT.SEARCH", "ix", "hello", "LIMIT", "0", "0")
}

// bubbleSlicedQuery moves the server's clock during queries, so that they give way to a writer.
func bubbleSlicedQuery(t *testing.T) {
	testkit.NeedModule(t, "search")
	clock := sigrun.NewClock(time.Now())
	s := start(t, sigrun.Options{Clock: clock})
	together(t, s, 1, "FT.CREATE ix SCHEMA n NUMERIC")
	together(t, s, 2000, "HSET doc:# n #")
	c := dial(t, s)
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := range 2000 {
			clock.Advance(time.Millisecond)
			c.MustDo("HSET", "doc:0", "n", strconv.Itoa(i))
		}
	})
	together(t, s, 20, "FT.AGGREGATE ix * TIMEOUT 0 LOAD * SORTBY 1 @n")
	writer.Wait()
}

func bubbleFiles(t *testing.T) {
	for _, policy := range []string{"always", "everysec"} {
		o := sigrun.Options{Dir: t.TempDir(), Settings: map[string]string{"appendonly": "yes", "appendfsync": policy}}
		s := start(t, o)
		c := dial(t, s)
		for _, save := range []string{"BGSAVE", "BGREWRITEAOF", "SAVE"} {
			together(t, s, 1, save, "INCR n", "INCR n")
			synctest.Wait()
		}
		c.MustDo("INCR", "n")
		c.MustDo("WAITAOF", "1", "0", "0")
		testkit.NoError(t, s.Close())
		want(t, dial(t, start(t, o)), `"7"`, "GET", "n")
	}
}

// bubbleJobs sends commands that have to wait for a background job.
func bubbleJobs(t *testing.T) {
	s := start(t, sigrun.Options{Settings: map[string]string{"save": "3600 1", "enable-debug-command": "yes"}})
	c := dial(t, s)
	for range 10 {
		c.Pipeline([]string{"SET", "k", "v"}, []string{"BGREWRITEAOF"}, []string{"FLUSHALL"})
		c.Pipeline([]string{"SET", "k", "v"}, []string{"BGSAVE"}, []string{"DEBUG", "RELOAD"})
	}
	want(t, c, `"v"`, "GET", "k")
}

func bubbleClock(t *testing.T) {
	clock := sigrun.NewClock(time.Now())
	c := dial(t, start(t, sigrun.Options{Clock: clock}))
	c.MustDo("SET", "k", "v", "EX", "1")
	c.Send("BLPOP", "jobs", "3600")
	time.Sleep(5 * time.Second)
	clock.Advance(365 * 24 * time.Hour)
	wantNext(t, c, "(nil)")
	want(t, c, "(nil)", "GET", "k")
}

func bubbleEviction(t *testing.T) {
	s := start(t, sigrun.Options{Settings: map[string]string{"maxmemory": "8mb", "maxmemory-policy": "allkeys-lru"}})
	c := dial(t, s)
	incompressible := make([]byte, 100_000)
	for i := range 200 {
		rand.Read(incompressible)
		c.MustDo("SET", strconv.Itoa(i), string(incompressible))
	}
	time.Sleep(time.Second)
	if c.InfoInt("evicted_keys") == 0 {
		t.Error("no key was evicted")
	}
}

func bubbleSockets(t *testing.T) {
	for _, o := range []sigrun.Options{{Addr: "127.0.0.1:0"}, {Settings: map[string]string{"metrics-port": "9121"}}} {
		if _, err := sigrun.Start(o); err == nil || !strings.Contains(err.Error(), "Server.Dial") {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func bubbleTier(t *testing.T) {
	o := sigrun.Options{Dir: t.TempDir(), Settings: map[string]string{"tier-dir": "tier", "maxmemory": "64mb"}}
	if _, err := sigrun.Start(o); err == nil || !strings.Contains(err.Error(), "bubble") {
		t.Errorf("got %v", err)
	}
}

func TestBubbleCannotDialAServerOutside(t *testing.T) {
	s := start(t, sigrun.Options{})
	synctest.Test(t, func(t *testing.T) {
		if _, err := s.Dial(t.Context(), "", ""); err == nil || !strings.Contains(err.Error(), "bubble") {
			t.Errorf("got %v", err)
		}
	})
}
