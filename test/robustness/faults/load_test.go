package faults

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/robustness/ledger"
)

const (
	writers     = 50
	readers     = 4
	maxPipeline = 16
	ioTimeout   = time.Minute
	never       = 1 << 40               // more writes than any round has
	slowWriter  = 25 * time.Millisecond // a writer's pause in rounds that last some seconds
)

// load is one round of clients against a server that will be killed.
type load struct {
	addr      string
	began     time.Time
	pause     time.Duration // how long a writer waits between two pipelines
	histories []*ledger.History
	acked     atomic.Int64
	over      atomic.Bool       // the fault has come: the round ends
	silent    atomic.Int64      // no reply is heard that comes later, in ns since the round began; 0 if all are
	seen      [readers][]string // keys that a reader has found
}

func newLoad(addr string, round int) *load {
	l := &load{addr: addr, began: time.Now()}
	for w := range writers {
		l.histories = append(l.histories, &ledger.History{Name: fmt.Sprintf("r%d:w%d", round, w)})
	}
	return l
}

// ending says when and how a round ends.
type ending struct {
	after   int64 // acknowledged writes
	rewrite int64 // after that many, a rewrite of the AOF begins
	kill    func()
	dump    func() // tells why the server stalls, before it is killed
	dies    bool   // the server may also end by itself
}

// randomEnding kills s after at most maxKillAfter writes. In half of the rounds a rewrite begins halfway.
func randomEnding(random *rng.Source, s *testkit.Server, dump func()) ending {
	e := ending{after: int64(1 + random.Uint64n(maxKillAfter)), kill: s.Kill9, dump: dump}
	e.rewrite = e.after/2 + e.after*int64(random.Uint64n(2))
	return e
}

// run lets all clients work until end kills the server. Setting l.over ends the round early.
func (l *load) run(random *rng.Source, end ending) error {
	var all sync.WaitGroup
	for _, h := range l.histories {
		own := rng.New(random.Uint64())
		all.Go(func() { l.client(func(c *conn) error { return l.write(c, h, own) }) })
	}
	for i := range l.seen {
		own := rng.New(random.Uint64())
		all.Go(func() { l.client(func(c *conn) error { return l.read(c, i, own) }) })
	}
	gone := make(chan struct{})
	go func() {
		all.Wait()
		close(gone)
	}()
	deadline := time.Now().Add(ioTimeout)
	enough := func() bool { return l.over.Load() || l.acked.Load() >= end.after }
	for !enough() && time.Now().Before(deadline) {
		select {
		case <-gone: // the clients have lost the server by themselves
			end.kill()
			if end.dies || l.over.Load() {
				return nil
			}
			return fmt.Errorf("the server went away after %d writes", l.acked.Load())
		case <-time.After(100 * time.Microsecond):
		}
		if l.acked.Load() >= end.rewrite {
			end.rewrite = math.MaxInt64
			all.Go(func() { l.client(startRewrite) })
		}
	}
	stalled := !enough()
	if stalled {
		end.dump()
	}
	end.kill()
	<-gone
	if stalled {
		return fmt.Errorf("only %d writes within %v", l.acked.Load(), ioTimeout)
	}
	return nil
}

// client connects and calls step until the connection is gone. The server dies
// under it, so that is no error.
func (l *load) client(step func(c *conn) error) {
	c, err := dial(l.addr)
	if err != nil {
		return
	}
	defer c.Close()
	for err == nil {
		err = step(c)
	}
}

// startRewrite is the only step of a client.
func startRewrite(c *conn) error {
	if _, err := c.do("BGREWRITEAOF"); err != nil {
		return err
	}
	return io.EOF
}

// conn is a connection with a reader of replies.
type conn struct {
	net.Conn
	in  *bufio.Reader
	out []byte
}

func dial(addr string) (*conn, error) {
	c, err := net.DialTimeout("tcp", addr, ioTimeout)
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, in: bufio.NewReader(c)}, c.SetDeadline(time.Now().Add(2 * ioTimeout))
}

// answered is how many replies each writer has had so far.
func (l *load) answered() []int64 {
	all := make([]int64, len(l.histories))
	for i, h := range l.histories {
		all[i] = h.Heard.Load()
	}
	return all
}

// silence makes the clients ignore later replies, because a machine without power has no network either. Call it
// before the cut: a reply that still counts has then arrived before the cut began. TestCut explains why that matters.
func (l *load) silence(now time.Duration) { l.silent.Store(int64(now)) }

// hears reports whether a reply that comes at now is heard.
func (l *load) hears(now time.Duration) bool {
	limit := l.silent.Load()
	return limit == 0 || int64(now) <= limit
}

// do sends one command and returns its reply.
func (c *conn) do(args ...string) (testkit.Reply, error) {
	if _, err := c.Write(testkit.AppendCommand(nil, args...)); err != nil {
		return testkit.Reply{}, err
	}
	return testkit.ReadReply(c.in)
}

var errSilence = errors.New("the power is cut")

// write sends a pipeline of 1 to 16 writes and records their replies.
func (l *load) write(c *conn, h *ledger.History, random *rng.Source) error {
	c.out = c.out[:0]
	first := len(h.Writes)
	time.Sleep(l.pause)
	now := time.Since(l.began)
	for range 1 + random.Uint64n(maxPipeline) {
		i := h.Add(ledger.Write{Multi: random.Uint64n(8) == 0, Sent: now})
		if h.Writes[i].Multi {
			c.out = testkit.AppendCommand(c.out, "MULTI")
		}
		for _, key := range h.Keys(i) {
			c.out = testkit.AppendCommand(c.out, "SET", key, ledger.ValueOf(key))
		}
		if h.Writes[i].Multi {
			c.out = testkit.AppendCommand(c.out, "EXEC")
		}
	}
	if _, err := c.Write(c.out); err != nil {
		return err
	}
	for i := first; i < len(h.Writes); i++ {
		s, err := c.outcome(h.Writes[i].Multi)
		if err != nil {
			return err
		}
		now := time.Since(l.began)
		if !l.hears(now) {
			return errSilence
		}
		h.Writes[i].State, h.Writes[i].Answered = s, now
		h.Heard.Add(1)
		if s == ledger.Acked {
			l.acked.Add(1)
		}
	}
	return nil
}

// outcome reads the replies to one write.
func (c *conn) outcome(multi bool) (ledger.State, error) {
	before := 0
	if multi {
		before = 3 // OK, QUEUED, QUEUED
	}
	for range before {
		if _, err := testkit.ReadReply(c.in); err != nil {
			return ledger.Unknown, err
		}
	}
	reply, err := testkit.ReadReply(c.in)
	switch {
	case err != nil:
		return ledger.Unknown, err
	case reply.IsOK(), multi && slices.Equal(reply.Texts(), []string{"OK", "OK"}):
		return ledger.Acked, nil
	}
	return ledger.Refused, nil
}

// read looks for the newest key of a random writer, and remembers it if it is there. It also asks about a writer that
// has sent nothing yet, because only a request shows that the server is gone.
func (l *load) read(c *conn, reader int, random *rng.Source) error {
	h := l.histories[random.Uint64n(writers)]
	key := h.Key(max(0, int(h.Sent.Load())-1), 0)
	reply, err := c.do("GET", key)
	if err == nil && !reply.Nil && !reply.IsError() && l.hears(time.Since(l.began)) {
		l.seen[reader] = append(l.seen[reader], key)
	}
	return err
}

// fetch reads the values of keys, in pipelines of MGET.
func (c *conn) fetch(keys []string, values map[string]string) error {
	const keysPerCall = 500
	for part := range slices.Chunk(keys, keysPerCall) {
		reply, err := c.do(append([]string{"MGET"}, part...)...)
		if err != nil {
			return err
		}
		if len(reply.Elems) != len(part) {
			return fmt.Errorf("MGET of %d keys: %s", len(part), reply)
		}
		for i, elem := range reply.Elems {
			if !elem.Nil {
				values[part[i]] = elem.Text
			}
		}
	}
	return nil
}
