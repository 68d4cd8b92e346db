package swarm

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	callTimeout = time.Minute
	thinkTime   = 10 * time.Millisecond // between two rounds, and between two attempts
)

// errNoReply ends a client's work after a call that may take effect at any later time, or never.
var errNoReply = errors.New("no reply")

// refusals are the errors that say that a command has not run, and may succeed later or elsewhere.
var refusals = []string{"LOADING", "REDIRECT", "READONLY", "UNBLOCKED", "MOVED", "TRYAGAIN", "CLUSTERDOWN"}

// client is one connection of an application. It tries the servers until one takes its commands. Its methods return no
// errors, but end the work that keepRunning has called.
type client struct {
	run         *run
	application string
	random      *rng.Source
	rounds      atomic.Int64
	db          int
	login       *login // replaces appLogin, unless it is nil

	conn *testkit.Client // nil between two connections
	// sent and answered enclose the last call, in milliseconds of the wall clock.
	sent, answered int64
}

// inRound returns the lock that c holds during each round.
func (c *client) inRound() *sync.RWMutex {
	if c.application == "hoard" {
		return &c.run.hoarding
	}
	return &c.run.inRound
}

// keepRunning calls work until the test ends. After errNoReply, the work starts over and must not rely on older keys.
func (c *client) keepRunning(work func(*client)) {
	c.inRound().RLock()
	defer c.inRound().RUnlock()
	defer c.disconnect()
	for {
		err := harness.Try(func() { work(c) })
		if errors.Is(err, context.Canceled) {
			return
		}
		if err != nil && !errors.Is(err, errNoReply) {
			c.run.t.Errorf("%s %s: %v", time.Now().Format(time.StampMilli), c.application, err)
			return
		}
	}
}

// endRound counts a round in which the client has checked its invariant, and lets the run pause the client.
func (c *client) endRound() {
	c.rounds.Add(1)
	c.idle()
}

// idle is endRound for a round that had nothing to check.
func (c *client) idle() {
	c.inRound().RUnlock()
	time.Sleep(thinkTime)
	c.inRound().RLock()
	harness.Must(c.run.t.Context().Err())
}

// expect fails the test unless an invariant holds.
func (c *client) expect(holds bool, format string, args ...any) {
	if !holds {
		harness.Must(fmt.Errorf(format, args...))
	}
}

// second returns another client for the same goroutine. The caller disconnects it.
func (c *client) second() *client {
	return &client{run: c.run, application: c.application, random: c.random}
}

func hashTag(application string) string { return "{" + strings.ReplaceAll(application, " ", "-") + "}" }

// key returns a name in the application's slot.
func (c *client) key(parts ...any) string { return hashTag(c.application) + fmt.Sprint(parts...) }

// token returns a text that no client has had.
func (c *client) token() string { return fmt.Sprintf("%016x", c.random.Uint64()) }

func command(words ...any) (args []string) {
	for _, word := range words {
		args = append(args, fmt.Sprint(word))
	}
	return args
}

// do runs a command once, or ends the work with errNoReply.
func (c *client) do(words ...any) testkit.Reply { return c.pipeline(command(words...))[0] }

// transaction is like do, and returns the replies within EXEC.
func (c *client) transaction(commands ...[]string) []testkit.Reply {
	replies := c.pipeline(slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)
	results := replies[len(replies)-1].Elems
	c.expect(!slices.ContainsFunc(results, testkit.Reply.IsError), "got %v for %q, want no error", results, commands)
	return results
}

// pipeline is like do, but repeats all commands if one is refused.
func (c *client) pipeline(commands ...[]string) []testkit.Reply {
	replies, err := c.call(commands...)
	harness.Must(err)
	return replies
}

// retry sends an idempotent command until it gets a reply.
func (c *client) retry(words ...any) testkit.Reply {
	for {
		if replies, err := c.call(command(words...)); err == nil {
			return replies[0]
		}
	}
}

// call sends commands until a server refuses none. Its only error is errNoReply.
func (c *client) call(commands ...[]string) ([]testkit.Reply, error) {
	for began := time.Now(); ; time.Sleep(thinkTime) {
		replies, err := c.attempt(commands...)
		first := slices.IndexFunc(replies, testkit.Reply.IsError)
		if first < 0 {
			return replies, err
		}
		mayRepeat := c.isRefusal(replies[first]) && time.Since(began) < callTimeout
		c.expect(mayRepeat, "got %s for %.80q, want no error", replies[first], commands[first])
		c.disconnect()
	}
}

func (c *client) isRefusal(reply testkit.Reply) bool {
	if reply.Cause() == "OOM" {
		isFull := c.run.usualMemory() != ampleMemory
		return isFull && c.db != carefulDB && !strings.Contains(reply.Text, "of database")
	}
	return slices.Contains(refusals, reply.Cause())
}

// attempt sends commands to one server. Its only error is errNoReply.
func (c *client) attempt(commands ...[]string) ([]testkit.Reply, error) {
	for began := time.Now(); !c.connect(); time.Sleep(thinkTime) {
		c.expect(time.Since(began) < callTimeout, "got no connection, want one within %v", callTimeout)
	}
	c.sent = time.Now().UnixMilli()
	replies, err := c.conn.TryPipeline(commands...)
	c.answered = time.Now().UnixMilli()
	if err != nil {
		c.expect(!os.IsTimeout(err), "got no reply to %.80q, want one within %v", commands[len(replies)], callTimeout)
		c.disconnect()
		return nil, errNoReply
	}
	return replies, nil
}

// connect tries one server if the client has no connection, and reports whether it has one now.
func (c *client) connect() bool {
	harness.Must(c.run.t.Context().Err())
	if c.conn != nil {
		return true
	}
	c.conn = dial(oneOf(c.random, c.run.addrs...), c.run.tls)
	if c.conn == nil {
		return false
	}
	hello := command("HELLO", 3)
	if c.run.has("users") {
		as := cmp.Or(c.login, &appLogin)
		hello = append(hello, "AUTH", as.user, as.password)
	}
	// With this capability a replica refuses reads, which would be stale.
	replies, err := c.conn.TryPipeline(hello, command("CLIENT", "CAPA", "redirect"), command("SELECT", c.db))
	if err != nil || slices.ContainsFunc(replies, testkit.Reply.IsError) {
		c.disconnect()
	}
	return c.conn != nil
}

func (c *client) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// dial returns nil if the server is down. It uses TLS unless config is nil.
func dial(addr string, config *tls.Config) *testkit.Client {
	conn, err := testkit.TryDial(addr, callTimeout)
	if err != nil || config == nil {
		return conn
	}
	secure := tls.Client(conn.Conn(), config)
	_ = secure.SetDeadline(time.Now().Add(callTimeout)) // the first write also reads, for the handshake
	conn = testkit.NewClient(nil, secure)
	conn.Timeout = callTimeout
	return conn
}
