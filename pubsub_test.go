package sigrun_test

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun"
	"sigrun/internal/testkit"
)

// dialEither connects by TCP or in memory, which are loops of different kinds.
func dialEither(t *testing.T, s *sigrun.Server, tcp bool) *testkit.Client {
	t.Helper()
	var conn net.Conn
	var err error
	if tcp {
		conn, err = net.DialTimeout("tcp", s.Addr(), testkit.DefaultTimeout)
	} else {
		conn, err = s.Dial(context.Background(), "", "")
	}
	testkit.NoError(t, err)
	c := testkit.NewClient(t, conn)
	t.Cleanup(c.Close)
	return c
}

// listen reads messages until the last publisher has said its last, and returns
// them.
func listen(c *testkit.Client, publishers int) (heard []string, err error) {
	for ends := 0; ends < publishers; {
		r, err := c.ReceiveAny()
		if err != nil {
			return heard, err
		}
		text := r.Elems[2].Text
		if strings.HasSuffix(text, " end") {
			ends++
		}
		heard = append(heard, text)
	}
	return heard, nil
}

// TestPubSubOrder has publishers on several loops write to one channel while
// subscribers come and go: who listens all the time hears everything, in one order
// for all, and each publisher's messages in its own order.
func TestPubSubOrder(t *testing.T) {
	s := start(t, sigrun.Options{Addr: "127.0.0.1:0", Settings: map[string]string{
		"io-threads": "4", "io-threads-always-active": "yes",
	}})
	const publishers, each, listeners = 4, 300, 8
	heard, errs := make([][]string, listeners), make([]error, listeners)
	var all, talking sync.WaitGroup
	for i := range listeners {
		c := dialEither(t, s, i%2 == 0)
		if i%4 < 2 {
			c.Hello(3)
		}
		c.Send("SUBSCRIBE", "news")
		if _, err := c.ReceiveAny(); err != nil {
			t.Fatal(err)
		}
		all.Go(func() { heard[i], errs[i] = listen(c, publishers) })
	}
	var over atomic.Bool
	for i := range 3 {
		all.Go(func() { comeAndGo(t, s, &over, i) })
	}
	for i := range publishers {
		c := dialEither(t, s, i%2 == 0)
		talking.Go(func() {
			for n := range each {
				if r, err := c.TryDo("PUBLISH", "news", fmt.Sprint(i, " ", n)); err != nil || r.Int() < listeners {
					t.Errorf("PUBLISH: %s, %v", r, err)
					return
				}
			}
			c.Do("PUBLISH", "news", fmt.Sprint(i, " end"))
		})
	}
	talking.Wait()
	over.Store(true)
	all.Wait()
	for i := range listeners {
		testkit.NoError(t, errs[i])
		if len(heard[i]) != publishers*(each+1) || strings.Join(heard[i], ",") != strings.Join(heard[0], ",") {
			t.Fatalf("listener %d heard %d messages, not all in the order of the first one", i, len(heard[i]))
		}
	}
	next := map[string]int{}
	for _, text := range heard[0] {
		who, n, _ := strings.Cut(text, " ")
		if n != "end" && n != strconv.Itoa(next[who]) {
			t.Fatalf("publisher %s: %s after %d messages", who, n, next[who])
		}
		next[who]++
	}
	testkit.Eventually(t, "nobody listens to what those listened to who came and went", func() bool {
		return dialEither(t, s, true).Do("PUBLISH", "gone", "x").Int() == 0
	})
}

// comeAndGo subscribes and unsubscribes: between the two confirmations there are
// messages, and none after the last.
func comeAndGo(t *testing.T, s *sigrun.Server, over *atomic.Bool, i int) {
	for n := 0; !over.Load(); n++ {
		c := dialEither(t, s, (i+n)%2 == 0)
		for _, call := range [][]string{
			{"SUBSCRIBE", "news", "gone"}, {"PSUBSCRIBE", "n*"}, {"UNSUBSCRIBE", "news"}, {"PUNSUBSCRIBE"},
		} {
			c.Send(call...)
		}
		if n%3 == 0 {
			c.Close() // in the midst of it
			continue
		}
		c.Send("UNSUBSCRIBE")
		c.Send("PING")
		for {
			r, err := c.ReceiveAny()
			if err != nil {
				t.Errorf("a client that came and went: %v", err)
				return
			}
			if r.Text == "PONG" {
				break
			}
		}
		for range 20 {
			if r := c.Do("ECHO", "x"); r.Text != "x" {
				t.Errorf("after the last confirmation came %s", r)
				return
			}
		}
		c.Close()
	}
}

// TestPubSubCause wants what was published before a client was told so to come
// before whatever that client has others do afterwards.
func TestPubSubCause(t *testing.T) {
	s := start(t, sigrun.Options{Addr: "127.0.0.1:0", Settings: map[string]string{
		"io-threads": "4", "io-threads-always-active": "yes", "notify-keyspace-events": "KEA",
	}})
	publisher := dialEither(t, s, false)
	reader := dialEither(t, s, true)
	reader.Hello(3)
	reader.Send("PSUBSCRIBE", "*")
	_, err := reader.ReceiveAny()
	testkit.NoError(t, err)
	for i := range 500 {
		value := strconv.Itoa(i)
		publisher.MustDo("SET", "k", value)
		publisher.MustDo("PUBLISH", "a", value)
		if got := reader.Do("GET", "k"); got.Text != value {
			t.Fatalf("GET: %s", got)
		}
		if len(reader.Pushes) != 3 || reader.Pushes[2].Elems[3].Text != value {
			t.Fatalf("%d: before the reply came %v", i, reader.Pushes)
		}
		reader.Pushes = nil
	}
	for i := range 200 { // and the end of a subscription
		value := strconv.Itoa(i)
		reader.Send("SUBSCRIBE", "b")
		_, err := reader.ReceiveAny()
		testkit.NoError(t, err)
		if n := publisher.Do("SPUBLISH", "b", value).Int() + publisher.Do("PUBLISH", "b", value).Int(); n != 2 {
			t.Fatalf("PUBLISH reached %d", n)
		}
		reader.Send("UNSUBSCRIBE", "b")
		var words []string
		for len(words) < 3 {
			r, err := reader.ReceiveAny()
			testkit.NoError(t, err)
			words = append(words, r.Elems[0].Text)
		}
		if strings.Join(words, " ") != "message pmessage unsubscribe" {
			t.Fatalf("%d: heard %q", i, words)
		}
	}
}
