package exec

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

// blocked waits until n clients are blocked.
func (r *rig) blocked(n int64) {
	r.t.Helper()
	testkit.Eventually(r.t, fmt.Sprintf("%d clients that wait, not %d", n, r.Sessions.Waits.Blocked.Load()),
		func() bool { return r.Sessions.Waits.Blocked.Load() == n })
}

// waiter returns a new client that is blocked in the given command.
func (r *rig) waiter(args ...string) *testkit.Client {
	r.t.Helper()
	n := r.Sessions.Waits.Blocked.Load()
	c := r.dial()
	c.Send(args...)
	r.blocked(n + 1)
	// Wait for the command to unlock its partitions. The client counts as blocked before that, and a locked partition
	// could delay its wake-up.
	r.global(func() {})
	return c
}

// answer reads and formats the reply to the blocked command of c.
func answer(t *testing.T, c *testkit.Client) string {
	t.Helper()
	reply, err := c.Receive()
	testkit.NoError(t, err)
	return show(reply)
}

// show formats a reply on one line, with arrays in brackets.
func show(r testkit.Reply) string {
	switch {
	case r.Nil:
		return "nil"
	case r.Kind != testkit.Array:
		return r.Text
	}
	var parts []string
	for _, e := range r.Elems {
		parts = append(parts, show(e))
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func equal(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// empty checks that no blocked clients, awaited keys or timeout timers are left.
func (r *rig) empty() {
	r.t.Helper()
	r.blocked(0)
	// A disconnected client stops counting as blocked immediately, but stays in its keys' wait queues until their
	// partitions can be locked.
	testkit.Eventually(r.t, "no key to be waited for", func() (none bool) {
		r.global(func() { none = r.Keyspace.BlockingKeys() == 0 })
		return none
	})
	if n := r.Sessions.Waits.Timeouts.Load(); n != 0 {
		r.t.Errorf("%d timers are left, want 0", n)
	}
}

func popped(key, element string) string { return "[" + key + " " + element + "]" }

// TestWaitersInOrder checks that each element goes to the client that has waited longest.
func TestWaitersInOrder(t *testing.T) {
	for _, loops := range []int{1, 4} {
		r := newRig(t, loops, clock.Real)
		var waiters []*testkit.Client
		for range 5 {
			waiters = append(waiters, r.waiter("BLPOP", "other", "k", "0"))
		}
		c := r.dial()
		equal(t, show(c.Do("RPUSH", "k", "0", "1")), "2")
		for i := 2; i < 5; i++ {
			equal(t, show(c.Do("RPUSH", "k", strconv.Itoa(i))), "1")
		}
		for i, w := range waiters {
			equal(t, answer(t, w), popped("k", strconv.Itoa(i)))
		}
		equal(t, show(c.Do("EXISTS", "k")), "0")
		r.empty()
	}
}

// TestWaiterTakesKeysInOrder checks that when two keys become ready at once, a blocked client pops from the key that it
// named first.
func TestWaiterTakesKeysInOrder(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	w := r.waiter("BLPOP", "a", "b", "a", "0")
	c := r.dial()
	c.Pipeline([]string{"MULTI"}, []string{"RPUSH", "b", "x"}, []string{"RPUSH", "a", "y"}, []string{"EXEC"})
	equal(t, answer(t, w), popped("a", "y"))
	equal(t, show(c.Do("LRANGE", "b", "0", "-1")), "[x]")
	r.empty()
}

// TestTransactionWakesAtItsEnd checks that a transaction sees its own pushes, and that blocked clients get only the
// elements left when it ends.
func TestTransactionWakesAtItsEnd(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	w := r.waiter("BLPOP", "k", "0")
	c := r.dial()
	c.Pipeline([]string{"MULTI"}, []string{"RPUSH", "k", "x"}, []string{"DEL", "k"}, []string{"EXEC"})
	equal(t, show(c.Do("EXISTS", "k")), "0")
	r.blocked(1)
	replies := c.Pipeline([]string{"MULTI"}, []string{"RPUSH", "k", "x"}, []string{"LLEN", "k"},
		[]string{"LPUSH", "k", "y"}, []string{"EXEC"})
	equal(t, show(replies[4]), "[1 1 2]")
	equal(t, answer(t, w), popped("k", "y"))
	equal(t, show(c.Do("LRANGE", "k", "0", "-1")), "[x]")
	r.empty()
}

// TestNoWaitingInTransactions checks that blocking commands in a transaction reply immediately, as if they had timed
// out.
func TestNoWaitingInTransactions(t *testing.T) {
	c := newRig(t, 1, clock.Real).dial()
	replies := c.Pipeline([]string{"MULTI"}, []string{"BLPOP", "k", "0"},
		[]string{"BLMOVE", "k", "l", "LEFT", "LEFT", "0"},
		[]string{"BLMPOP", "0", "1", "k", "LEFT"}, []string{"EXEC"})
	equal(t, show(replies[4]), "[nil nil nil]")
}

// TestRequestsWaitToo checks that requests pipelined after a blocking command are answered after it.
func TestRequestsWaitToo(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	w := r.waiter("BLPOP", "k", "0")
	w.Send("LLEN", "k")
	w.Send("BLPOP", "k", "0")
	w.Send("RPUSH", "l", "z")
	c := r.dial()
	c.Do("RPUSH", "k", "x")
	equal(t, answer(t, w), popped("k", "x"))
	r.blocked(1)
	equal(t, show(c.Do("EXISTS", "l")), "0")
	c.Do("RPUSH", "k", "y")
	for _, want := range []string{"0", popped("k", "y"), "1"} {
		equal(t, answer(t, w), want)
	}
	r.empty()
}

// dialDo returns a new client that has sent a command, without reading the reply.
func (r *rig) dialDo(args ...string) *testkit.Client {
	c := r.dial()
	c.Send(args...)
	return c
}

// TestTimeouts checks that a blocked command times out at its deadline, and not before.
func TestTimeouts(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	r := newRig(t, 2, clk)
	long := r.waiter("BLPOP", "k", "0.2")
	short := r.waiter("BLMOVE", "k", "l", "LEFT", "LEFT", "0.1")
	never := r.waiter("BLMPOP", "0", "2", "k", "l", "RIGHT")
	clk.Advance(99 * time.Millisecond)
	r.dial().Do("EXISTS", "k")
	r.blocked(3)
	clk.Advance(time.Millisecond)
	equal(t, answer(t, short), "nil")
	r.blocked(2)
	clk.Advance(100 * time.Millisecond)
	equal(t, answer(t, long), "nil")
	r.blocked(1)
	clk.Advance(1000 * time.Hour)
	r.dial().Do("RPUSH", "k", "x", "y")
	equal(t, answer(t, never), "[k [y]]")
	r.empty()
}

// TestUnblock checks that World.Unblock ends a wait exactly once, with the timeout reply or an error.
func TestUnblock(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	w := r.waiter("BLPOP", "k", "l", "100")
	unblock := func(why error) (n int) {
		r.global(func() {
			r.Sessions.Each(func(s *session.Session) {
				if r.world().Unblock(s, why) {
					n++
				}
			})
		})
		return n
	}
	if unblock(nil) != 1 || unblock(nil) != 0 {
		t.Error("want the first Unblock to release one client, and the second none")
	}
	equal(t, answer(t, w), "nil")
	w.Send("BLPOP", "k", "0")
	r.blocked(1)
	if unblock(command.ReplyError("ENOUGH of this")) != 1 {
		t.Error("Unblock with an error did not release exactly one client")
	}
	equal(t, answer(t, w), "ENOUGH of this")
	equal(t, show(r.dial().Do("RPUSH", "k", "x")), "1")
	equal(t, show(w.Do("BLPOP", "l", "k", "0")), popped("k", "x"))
	r.within(func(*keyspace.Txn) {
		sums := r.Stats.Totals()
		n := r.Stats.Command(r.Table.Find([]byte("blpop")).ID())
		if n.Calls != 3 || n.Rejected != 1 || sums.Errors["ENOUGH"] != 1 {
			t.Errorf("BLPOP stats = %+v, errors = %v; want 3 calls, 1 rejected, 1 ENOUGH", n, sums.Errors)
		}
	})
	r.empty()
}

// TestKeysOfOtherTypes checks that a value of the wrong type does not wake a blocked client, but gives it WRONGTYPE
// once another key does.
func TestKeysOfOtherTypes(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	w := r.waiter("BLPOP", "k", "l", "0")
	c := r.dial()
	c.Do("SET", "k", "text")
	c.Do("DEL", "k")
	c.Do("SET", "k", "text")
	r.blocked(1)
	c.Do("RPUSH", "l", "x") // the woken BLPOP checks k first
	equal(t, answer(t, w), string(command.ErrWrongType))
	equal(t, show(c.Do("LLEN", "l")), "1")

	w = r.waiter("BLMOVE", "src", "k", "LEFT", "LEFT", "0")
	next := r.waiter("BLPOP", "src", "0")
	c.Do("RPUSH", "src", "x")
	equal(t, answer(t, w), string(command.ErrWrongType))
	equal(t, answer(t, next), popped("src", "x"))
	r.empty()
}

// TestOtherWaysToBecomeAList checks that blocked clients wake when a command other than a push creates their list.
func TestOtherWaysToBecomeAList(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	c := r.dial()
	for _, command := range [][]string{
		{"RENAME", "src", "k"}, {"RENAMENX", "src", "k"}, {"COPY", "src", "k"}, {"LMOVE", "src", "k", "LEFT", "LEFT"},
		{"RESTORE", "k", "0", ""}, {"RPOPLPUSH", "src", "k"},
	} {
		w := r.waiter("BLPOP", "k", "0")
		c.Do("DEL", "src")
		c.Do("RPUSH", "src", "x")
		if command[0] == "RESTORE" {
			command[3] = c.Do("DUMP", "src").Text
		}
		if reply := c.Do(command...); reply.IsError() {
			t.Fatalf("%v = %v, want success", command, reply)
		}
		equal(t, answer(t, w), popped("k", "x"))
	}
	r.empty()
}

// TestManyPartitions blocks on keys in all partitions, and moves elements between partitions.
func TestManyPartitions(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	c := r.dial()
	args := []string{"BLPOP"}
	for i := range 40 {
		args = append(args, fmt.Sprint("key", i))
	}
	args = append(args, "0")
	for i := range 40 {
		w := r.waiter(args...)
		key := fmt.Sprint("key", i)
		c.Do("RPUSH", key, "x")
		equal(t, answer(t, w), popped(key, "x"))
		w = r.waiter("BLMOVE", key, "to"+key, "LEFT", "LEFT", "0")
		c.Do("RPUSH", key, "y")
		equal(t, answer(t, w), "y")
		equal(t, show(c.Do("LPOP", "to"+key)), "y")
	}
	r.empty()
}

// TestChain has one push wake a client whose move wakes another, and so on.
func TestChain(t *testing.T) {
	for _, loops := range []int{1, 4} {
		r := newRig(t, loops, clock.Real)
		const n = 20
		var links []*testkit.Client
		for i := range n {
			links = append(links, r.waiter("BLMOVE", fmt.Sprint("k", i), fmt.Sprint("k", i+1), "LEFT", "RIGHT", "0"))
		}
		last := r.waiter("BLPOP", fmt.Sprint("k", n), "0")
		c := r.dial()
		equal(t, show(c.Do("RPUSH", "k0", "x")), "1")
		for _, w := range links {
			equal(t, answer(t, w), "x")
		}
		equal(t, answer(t, last), popped(fmt.Sprint("k", n), "x"))
		for i := range n + 1 {
			equal(t, show(c.Do("EXISTS", fmt.Sprint("k", i))), "0")
		}
		r.empty()
	}
}

// TestCircle checks that moves in a circle end, because a served client no longer waits.
func TestCircle(t *testing.T) {
	r := newRig(t, 2, clock.Real)
	there := r.waiter("BLMOVE", "a", "b", "LEFT", "LEFT", "0")
	back := r.waiter("BLMOVE", "b", "a", "LEFT", "LEFT", "0")
	same := r.waiter("BRPOPLPUSH", "a", "a", "0")
	c := r.dial()
	c.Do("RPUSH", "a", "x")
	for _, w := range []*testkit.Client{there, back, same} {
		equal(t, answer(t, w), "x")
	}
	equal(t, show(c.Do("LRANGE", "a", "0", "-1")), "[x]")
	r.empty()
}

// TestDisconnected checks that no element goes to a client that has disconnected.
func TestDisconnected(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	gone := r.waiter("BLPOP", "k", "l", "100")
	stays := r.waiter("BLPOP", "k", "0")
	gone.Close()
	r.blocked(1)
	c := r.dial()
	c.Do("RPUSH", "k", "x")
	equal(t, answer(t, stays), popped("k", "x"))
	equal(t, show(c.Do("RPUSH", "l", "y")), "1")
	equal(t, show(c.Do("LLEN", "l")), "1")
	r.empty()
}

// TestManyWaiters blocks thousands of clients on one key, and checks that each gets a different element.
func TestManyWaiters(t *testing.T) {
	n := 9000 // this process holds both ends of each connection
	if !testkit.All() {
		n = 1000
	}
	r := newRig(t, 4, clock.Real)
	waiters := make([]*testkit.Client, n)
	for i := range waiters {
		waiters[i] = r.dialDo("BLPOP", "k", "0")
	}
	r.blocked(int64(n))
	c := r.dial()
	for from := 0; from < n; from += 500 {
		args := []string{"RPUSH", "k"}
		for i := range 500 {
			args = append(args, strconv.Itoa(from+i))
		}
		c.MustDo(args...)
	}
	seen := map[string]bool{}
	for _, w := range waiters {
		seen[answer(t, w)] = true
	}
	if len(seen) != n {
		t.Errorf("the clients got %d distinct elements, want %d", len(seen), n)
	}
	r.empty()
}

// stressTest is the state of a stress test in which clients on four loops push, move and pop elements. Each element
// must be popped exactly once.
type stressTest struct {
	r    *rig
	keys []string

	mu     sync.Mutex
	seen   map[string]int // how often each element was popped
	pushed int
}

// key returns a random one of h.keys.
func (h *stressTest) key(chance *rng.Source) string {
	return h.keys[chance.Uint64n(uint64(len(h.keys)))]
}

// request returns a random blocking command.
func (h *stressTest) request(chance *rng.Source) []string {
	a, b := h.key(chance), h.key(chance)
	switch chance.Uint64n(6) {
	case 0:
		return []string{"BLMOVE", a, b, "LEFT", "RIGHT", "0"}
	case 1:
		return []string{"BLMPOP", "0", "2", a, b, "LEFT", "COUNT", "2"}
	case 2:
		return []string{"BRPOP", a, "0"}
	case 3:
		return []string{"BLPOP", a, b, "0.001"}
	}
	return append(append([]string{"BLPOP"}, h.keys...), "0")
}

// consume runs random blocking commands and counts the popped elements, until the connection closes.
func (h *stressTest) consume(c *testkit.Client, seed uint64) {
	for chance := rng.New(seed); ; {
		request := h.request(chance)
		reply, err := c.TryDo(request...)
		if err != nil {
			return // the test has ended
		}
		if request[0] == "BLMOVE" || reply.Nil {
			continue
		}
		elements := reply.Elems[1:]
		if request[0] == "BLMPOP" {
			elements = elements[0].Elems
		}
		h.mu.Lock()
		for _, e := range elements {
			h.seen[e.Text]++
		}
		h.mu.Unlock()
	}
}

// overlooked reports whether a client is still blocked on a key that has elements.
func (h *stressTest) overlooked() (yes bool) {
	h.r.within(func(tx *keyspace.Txn) {
		for _, key := range h.keys {
			tx.Waits().EachWaiter(keyspace.ReadyKey{Key: keyspace.KeyOf([]byte(key))}, func(*keyspace.Waiter) bool {
				yes = true
				return false
			})
		}
	})
	return yes
}

// drain pops from all keys, to collect the elements that the consumers leave behind.
func (h *stressTest) drain(c *testkit.Client) {
	for request := append(append([]string{"BLPOP"}, h.keys...), "0"); ; {
		reply, err := c.TryDo(request...)
		if err != nil {
			return // the test has ended
		}
		h.mu.Lock()
		h.seen[reply.Elems[1].Text]++
		h.mu.Unlock()
	}
}

// produce pushes n elements, some in transactions.
func (h *stressTest) produce(c *testkit.Client, name string, n int, seed uint64) {
	chance, extra := rng.New(seed), 0
	for i := range n {
		push := []string{"RPUSH", h.key(chance), fmt.Sprint(name, i)}
		if chance.Uint64n(3) > 0 {
			c.Do(push...)
			continue
		}
		c.Pipeline([]string{"MULTI"}, []string{"SET", "text", "x"}, push,
			[]string{"LPUSH", h.key(chance), "also:" + push[2]}, []string{"EXEC"})
		extra++
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pushed += n + extra
}

// TestNoWakeUpIsLost has producers and consumers on four loops, with keys in many
// partitions. All that is pushed must be taken, and once only.
func TestNoWakeUpIsLost(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	h := &stressTest{r: r, seen: map[string]int{}}
	for i := range 12 {
		h.keys = append(h.keys, fmt.Sprint("key", i))
	}
	var consumers, producers sync.WaitGroup
	var clients []*testkit.Client
	for i := range 16 {
		c := r.dial()
		clients = append(clients, c)
		consumers.Go(func() { h.consume(c, uint64(i)) })
	}
	const each = 30
	rounds := testkit.Cases(10, 50)
	for round := range rounds {
		for i := range 4 {
			c := r.dial()
			producers.Go(func() { h.produce(c, fmt.Sprint("element:", round, ":", i, ":"), each, uint64(100*round+i)) })
		}
		producers.Wait()
		// Clients may stay blocked on empty keys, but not on a key that has elements.
		testkit.Eventually(t, "everybody served", func() bool { return !h.overlooked() })
	}
	for range 2 {
		c := r.dial()
		clients = append(clients, c)
		consumers.Go(func() { h.drain(c) })
	}
	testkit.Eventually(t, "all elements", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return len(h.seen) >= h.pushed
	})
	for _, c := range clients {
		c.Close()
	}
	consumers.Wait()
	h.check(t)
	r.empty()
}

// check verifies that each pushed element was popped exactly once.
func (h *stressTest) check(t *testing.T) {
	if len(h.seen) != h.pushed {
		t.Errorf("%d elements were popped, want all %d that were pushed", len(h.seen), h.pushed)
	}
	for e, times := range h.seen {
		if times != 1 {
			t.Errorf("%s was popped %d times, want once", e, times)
		}
	}
}

// TestWaitingIsNotIdle checks that a client that was blocked for longer than the idle timeout is
// not closed afterwards.
func TestWaitingIsNotIdle(t *testing.T) {
	clk := clock.NewManual(1_700_000_000_000_000)
	r := newRig(t, 1, clk)
	testkit.NoError(t, r.Config.Assign(config.Timeout, "10"))
	look := func(c *testkit.Client) {
		t.Helper()
		done := make(chan struct{})
		r.loops[0].post(func(w *worker) {
			w.limits.cron()
			close(done)
		})
		<-done
		if _, err := c.TryDo("EXISTS", "k"); err != nil {
			t.Errorf("EXISTS after the idle check: %v, want the connection to stay open", err)
		}
	}
	c := r.dial()
	c.Send("BLPOP", "q", "0")
	r.blocked(1)
	clk.Advance(time.Minute)
	r.dial().MustDo("RPUSH", "q", "x")
	if got, err := c.Receive(); err != nil || len(got.Texts()) != 2 {
		t.Fatalf("BLPOP = %v, %v; want a key and an element", got, err)
	}
	look(c)

	r.global(func() { r.world().Pause(clk.Wall().Milli()+60_000, true) })
	c.Send("SET", "k", "v")
	testkit.Eventually(t, "the client is held", func() (held bool) {
		r.global(func() { held = r.Sessions.Waits.Blocked.Load() == 1 })
		return held
	})
	clk.Advance(2 * time.Minute)
	if got, err := c.Receive(); err != nil || got.Text != "OK" {
		t.Fatalf("SET after the pause = %v, %v; want OK", got, err)
	}
	look(c)
}
