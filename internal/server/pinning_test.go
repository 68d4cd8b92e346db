package server

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// patterned is size bytes that differ for each tag.
func patterned(tag, size int) string {
	return strings.Repeat(fmt.Sprintf("%06d,", tag), size/7+1)[:size]
}

// withLargeValues runs f against a server with each driver. Afterwards no block may be pinned
// and no buffer in use.
func withLargeValues(t *testing.T, f func(t *testing.T, r *busyRig), settings ...string) {
	for name, driver := range map[string]netio.Driver{"default": netio.DriverAuto, "net": netio.DriverNet} {
		t.Run(name, func(t *testing.T) {
			before := bigbuf.InUse()
			r := startBusy(t, driver, 2, settings...)
			f(t, r)
			testkit.Eventually(t, "the release of all pins", func() bool { return r.ks.Space().Pins() == 0 })
			testkit.NoError(t, r.Close())
			if n := bigbuf.InUse() - before; n > 0 {
				t.Errorf("%d buffers were not freed", n)
			}
		})
	}
}

// TestPinnedValueChangesWhileItIsSent: a slow reader gets the value as it was when it asked.
func TestPinnedValueChangesWhileItIsSent(t *testing.T) {
	testkit.Slow(t)
	const size, copies = 1 << 20, 12 // more than the socket buffers hold
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		c := r.dial()
		for i, changes := range []string{
			"SETRANGE k 1000000 x", "SETBIT k 8000000 1", "APPEND k x;SETRANGE k 0 x", "SET k x",
			"RENAME k other;DEL other", "FLUSHALL",
		} {
			slow, want := r.dial(), patterned(i, size)
			c.MustDo("SET", "k", want)
			testkit.Eventually(t, "the end of the request", func() bool { return r.ks.Space().Pins() == 0 })
			slow.Send(strings.Fields("MGET" + strings.Repeat(" k", copies))...)
			testkit.Eventually(t, "a pin", func() bool { return r.ks.Space().Pins() > 0 })
			for change := range strings.SplitSeq(changes, ";") {
				c.MustDo(strings.Fields(change)...)
			}
			c.MustDo("SET", "next", patterned(99, size)) // would reuse the block if it had been freed
			reply, err := slow.Receive()
			testkit.NoError(t, err)
			if reply.Elems[copies-1].Text != want {
				t.Errorf("%s changed a reply", changes)
			}
		}
	})
}

// TestPinnedElementsChangeWhileTheyAreSent checks that a slow reader gets list elements as they were when it asked.
func TestPinnedElementsChangeWhileTheyAreSent(t *testing.T) {
	testkit.Slow(t)
	const size, elements = 100_000, 120 // more than the socket buffers hold
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		c, slow := r.dial(), r.dial()
		var want []string
		for i := range elements {
			want = append(want, patterned(i, size), "short")
			c.MustDo("RPUSH", "k", want[2*i], "short")
		}
		testkit.Eventually(t, "the end of the requests", func() bool { return r.ks.Space().Pins() == 0 })
		slow.Send("LRANGE", "k", "0", "-1")
		testkit.Eventually(t, "a pin", func() bool { return r.ks.Space().Pins() > 0 })
		c.MustDo("LSET", "k", "-2", patterned(-1, size))
		c.MustDo("LTRIM", "k", "0", "-4")
		c.MustDo("LMOVE", "k", "other", "RIGHT", "LEFT")
		c.MustDo("DEL", "k")
		for range elements { // would reuse the blocks if they had been freed
			c.MustDo("RPUSH", "next", patterned(-2, size))
		}
		reply, err := slow.Receive()
		testkit.NoError(t, err)
		for i, element := range want {
			if reply.Elems[i].Text != element {
				t.Fatalf("element %d has changed", i)
			}
		}
		if moved := c.MustDo("LINDEX", "other", "0"); moved.Text != patterned(elements-2, size) {
			t.Error("the element that was moved has changed")
		}
	})
}

// TestPinnedValueStaysWhereItWasReceived: the block that a request is read into becomes the value.
func TestPinnedValueStaysWhereItWasReceived(t *testing.T) {
	const size = 4 << 20
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		c, before := r.dial(), r.ks.Space().InUse()
		request := testkit.AppendCommand(nil, "SET", "k", patterned(1, size), "EX", "1000")
		testkit.NoError(t, c.SendRaw(request[:size/2]))
		testkit.Eventually(t, "a block", func() bool { return r.ks.Space().InUse() > before+size })
		testkit.NoError(t, c.SendRaw(request[size/2:]))
		expect(t, c, "OK")
		if n := r.ks.Space().Mapped() - before; n >= 2*size {
			t.Errorf("a value of %d bytes took %d, want less than twice its size", size, n)
		}
		testkit.NoError(t, c.SendRaw(request[:size/2])) // this request is never completed
		testkit.Eventually(t, "another block", func() bool { return r.ks.Space().InUse() > before+2*size })
		c.Close()
	})
}

// TestPinnedValuesUnderLoad has clients pipeline large values of many sizes while the AOF is
// rewritten. All replies are right, and so is what a restart finds.
func TestPinnedValuesUnderLoad(t *testing.T) {
	testkit.Long(t, "it sends hundreds of megabytes")
	for _, preamble := range []string{"yes", "no"} {
		withLargeValues(t, func(t *testing.T, r *busyRig) {
			var clients sync.WaitGroup
			for i := range 4 {
				c := r.dial()
				clients.Go(func() { exchangeLargeValues(t, c, i) })
			}
			clients.Wait()
			c := r.dial()
			testkit.Eventually(t, "the end of the rewrite", func() bool {
				info := c.ReadInfo("persistence")
				return info["aof_rewrite_in_progress"] == "0" && info["aof_rewrite_scheduled"] == "0"
			})
			back := startOn(t, r.fs.(*vfs.Mem).Clone(), clock.Real, "appendonly", "yes")
			defer back.Close()
			if got, want := digest(client(t, back)), digest(c); got != want {
				t.Errorf("a restart finds %s, not %s", got, want)
			}
			if n := back.ks.Space().Pins(); n != 0 {
				t.Errorf("loading has left %d pins", n)
			}
		}, "appendonly", "yes", "appendfsync", "always", "aof-use-rdb-preamble", preamble,
			"auto-aof-rewrite-percentage", "0", "maxmemory", "100mb", "busy-reply-threshold", "0")
	}
}

func exchangeLargeValues(t *testing.T, c *testkit.Client, id int) {
	for round, size := range []int{1100e3, 65536, 40e3, 1200e3} {
		k, v := fmt.Sprint(strings.Repeat("k", id), round), patterned(10*id+round, size+id)
		replies := c.Pipeline(
			[]string{"SETEX", k, "1000", v}, []string{"GET", k}, []string{"SETRANGE", k, "0", "x"},
			[]string{"MULTI"}, []string{"HSET", "h" + k, "f", v}, []string{"GET", k},
			[]string{"SET", k, v}, []string{"APPEND", k, "x"}, []string{"EXEC"},
			[]string{"HGETALL", "h" + k})
		if replies[1].Text != v || replies[8].Elems[1].Text != "x"+v[1:] || replies[9].Elems[1].Text != v {
			t.Errorf("client %d got wrong values of %d bytes", id, size)
		}
		if id == 0 && round == 0 {
			c.MustDo("BGREWRITEAOF")
		}
	}
}

// TestPinnedValuesThatNobodyKeeps: every way to drop a large argument releases it.
func TestPinnedValuesThatNobodyKeeps(t *testing.T) {
	v := patterned(1, 600e3)
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		for _, end := range []string{"DISCARD", "RESET", "NONSENSE", "PING", "QUIT"} {
			c := r.dial()
			c.Pipeline([]string{"MULTI"}, []string{"SET", "k", v}, []string{"MSET", "a", v, "b", v, "c", v, "d", v},
				[]string{end})
			c.Close()
		}
		c, listener, deaf := r.dial(), r.dial(), r.dial()
		c.MustDo("SET", "k", v, "XX", "EX", "100")
		c.MustDo("EVAL", "redis.call('setex', 'k', 100, ARGV[1])", "0", v)
		listener.MustDo("SUBSCRIBE", "news")
		deaf.MustDo("PSUBSCRIBE", "*")
		for i := range 12 {
			c.MustDo("PUBLISH", "news", patterned(i, len(v)))
		}
		for i := range 12 {
			if m, err := listener.ReceiveAny(); err != nil || m.Elems[2].Text != patterned(i, len(v)) {
				t.Fatalf("message %d is wrong: %v", i, err)
			}
		}
	}, "appendonly", "yes", "busy-reply-threshold", "0")
}

// TestQueryLimitCountsOneArgument: the arguments that have arrived whole do not count.
func TestQueryLimitCountsOneArgument(t *testing.T) {
	withLargeValues(t, func(t *testing.T, r *busyRig) {
		v := patterned(1, 300e3)
		r.dial().MustDo("RPUSH", "list", v, v, v, v, v, v, v, v)
		for _, size := range []int{1<<20 + 1, 3 << 20} {
			if reply, err := r.dial().TryDo("RPUSH", "list", v, patterned(2, size)); err == nil {
				t.Errorf("an argument of %d bytes got %v, want a closed connection", size, reply)
			}
		}
	}, "client-query-buffer-limit", "1mb")
}
