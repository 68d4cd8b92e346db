package exec

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/testkit"
)

// subscriber returns a new client that is subscribed to channel.
func (r *rig) subscriber(proto int, channel string) *testkit.Client {
	c := r.dial()
	if proto == 3 {
		r.speak3(c)
	}
	c.Send("SUBSCRIBE", channel)
	confirmed(r.t, c)
	return c
}

// speak3 switches c to RESP3 directly, because the rig has no HELLO command.
func (r *rig) speak3(c *testkit.Client) {
	s := r.session(c)
	r.global(func() { s.Proto3 = true })
}

// session returns the server's session for the client c.
func (r *rig) session(c *testkit.Client) (found *session.Session) {
	c.MustDo("GET", "none") // make sure that the server has accepted the connection
	name := c.Conn().LocalAddr().String()
	r.global(func() {
		r.Sessions.Each(func(s *session.Session) {
			if s.Conn.Socket().RemoteAddr() == name {
				found = s
			}
		})
	})
	return found
}

func confirmed(t *testing.T, c *testkit.Client) {
	t.Helper()
	if _, err := c.ReceiveAny(); err != nil {
		t.Fatal(err)
	}
}

// TestUnsubscribeAmongMessages unsubscribes clients from a channel that another loop floods, and checks that no message
// arrives after the confirmation.
func TestUnsubscribeAmongMessages(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	var over atomic.Bool
	var flood, all sync.WaitGroup
	for range 2 {
		c := r.dial()
		flood.Go(func() {
			burst := make([][]string, 32)
			for i := range burst {
				burst[i] = []string{"PUBLISH", "flood", "x"}
			}
			for !over.Load() {
				c.Pipeline(burst...)
			}
		})
	}
	for i := range 6 {
		c := r.dial()
		if i%2 == 0 {
			r.speak3(c)
		}
		all.Go(func() {
			for range testkit.Cases(20, 200) {
				checkLeaving(t, c, i%3 == 0)
			}
		})
	}
	all.Wait()
	over.Store(true)
	flood.Wait()
	if n := r.Sessions.Hub.Clients(); n != 0 {
		t.Errorf("%d clients are still subscribed, want 0", n)
	}
}

// checkLeaving subscribes c, receives a few messages and unsubscribes. No message may follow the confirmation.
func checkLeaving(t *testing.T, c *testkit.Client, exec bool) {
	c.Send("SUBSCRIBE", "flood", "other")
	next := func() testkit.Reply {
		r, err := c.ReceiveAny()
		if err != nil {
			t.Error(err)
		}
		return r
	}
	for heard := 0; heard < 3 && !t.Failed(); {
		if r := next(); r.Elems[0].Text == "message" {
			heard++
		}
	}
	if exec { // put an unrelated confirmation among the messages
		c.Send("PUNSUBSCRIBE", "none")
	}
	c.Send("UNSUBSCRIBE", "flood")
	for !t.Failed() {
		if r := next(); r.Elems[0].Text == "unsubscribe" {
			break
		}
	}
	c.Send("UNSUBSCRIBE")
	c.Send("ECHOES") // an unknown command
	if r := next(); len(r.Elems) != 3 || r.Elems[1].Text != "other" {
		t.Errorf("after unsubscribing from flood: got %s, want the confirmation for other", r)
	}
	if r := next(); !r.IsError() {
		t.Errorf("after the last confirmation: got %s, want an unknown command error", r)
	}
}

// TestOneOrder publishes from all loops, and checks that subscribers on all loops receive the messages in the same
// order.
func TestOneOrder(t *testing.T) {
	r := newRig(t, 4, clock.Real)
	checkOneOrder(t, r, func(*atomic.Bool) {})
}

// checkOneOrder checks that all subscribers receive concurrently published messages in the same order. It runs the
// function beside in parallel until the publishers are done.
func checkOneOrder(t *testing.T, r *rig, beside func(over *atomic.Bool)) {
	const publishers, listeners, bursts = 4, 8, 60
	var over atomic.Bool
	var all, talking, others sync.WaitGroup
	heard := make([]strings.Builder, listeners)
	next := make([]map[string]int, listeners)
	for i := range listeners {
		c := r.subscriber(2+i%2, "news")
		next[i] = map[string]int{}
		all.Go(func() {
			for n := range publishers * bursts * 16 {
				reply, err := c.ReceiveAny()
				if err != nil {
					t.Errorf("listener %d after %d messages: %v", i, n, err)
					return
				}
				text := reply.Elems[2].Text
				who, k, _ := strings.Cut(text, " ")
				if k != strconv.Itoa(next[i][who]) {
					t.Errorf("listener %d: got %q, want sequence number %d", i, text, next[i][who])
					return
				}
				next[i][who]++
				heard[i].WriteString(text + ",")
			}
		})
	}
	others.Go(func() { beside(&over) })
	for i := range publishers {
		c := r.dial()
		talking.Go(func() {
			for b := range bursts {
				var burst [][]string
				for k := range 16 {
					burst = append(burst, []string{"PUBLISH", "news", fmt.Sprint(i, " ", b*16+k)})
				}
				for _, reply := range c.Pipeline(burst...) {
					if reply.Int() != listeners {
						t.Errorf("PUBLISH = %s, want %d", reply, listeners)
						return
					}
				}
			}
		})
	}
	talking.Wait()
	over.Store(true)
	others.Wait()
	all.Wait()
	for i := range listeners {
		if heard[i].String() != heard[0].String() {
			t.Errorf("listener %d and listener 0 got different sequences of messages, want the same", i)
		}
	}
}

// instantGroup is a quorum group that has committed everything.
type instantGroup struct{}

func (instantGroup) Grown()                    {}
func (instantGroup) Confirm(uint64) uint64     { return 0 }
func (instantGroup) Leased() bool              { return true }
func (instantGroup) Committed() uint64         { return math.MaxUint64 }
func (instantGroup) Appended()                 {}
func (instantGroup) IsLocal(*command.Ctx) bool { return false }
func (instantGroup) StepDown(string)           {}

// A message is forwarded to other shards once the current end of the feed is committed, so it has to be in the feed
// before the cluster gets it.
func TestGroupForwardsAMessageOnceItIsInTheFeed(t *testing.T) {
	r := newRig(t, 1, clock.Real)
	r.net.Release(math.MaxUint64)
	ends := make(chan uint64, 1)
	r.global(func() {
		r.Feed.SetBacklog(1 << 20)
		r.Durability.SetGroup(instantGroup{})
		r.SetCluster(fakeCluster{published: func() { ends <- r.Feed.End() }})
	})
	r.dial().MustDo("PUBLISH", "news", "hello")
	if seen, end := <-ends, r.Feed.End(); seen != end || end == 0 {
		t.Errorf("feed end when the message was forwarded = %d, want %d and nonzero", seen, end)
	}
}

type fakeCluster struct {
	Cluster
	published func()
}

func (c fakeCluster) Publish(pubsub.Kind, []byte, []byte) { c.published() }
