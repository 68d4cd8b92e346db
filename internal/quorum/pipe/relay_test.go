package pipe

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/transport"
	"sigrun/internal/testkit"
)

// follower returns a member that relays to the member 1.
func follower(t testing.TB) *member {
	g := newGroup(t, long)
	return g.start(2).follow(g.start(1).lead().self)
}

func TestEachReplyCarriesItsRequestsNumber(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		m := follower(t)
		var clients sync.WaitGroup
		for client := range maxDials + 10 {
			var requests, replies strings.Builder
			for i := range 200 {
				line := fmt.Sprintf("%d/%d %s\n", client, i, strings.Repeat("x", i*client%1500))
				requests.WriteString(line)
				replies.WriteString("1 " + line)
			}
			c := dial(m)
			clients.Go(func() {
				for line := range strings.Lines(requests.String()) {
					_, _ = io.WriteString(c, line) // the reader sees what is missing
				}
			})
			clients.Go(func() {
				got := make([]byte, replies.Len())
				_, err := io.ReadFull(c, got)
				if string(got) != replies.String() {
					t.Errorf("client %d: the replies do not match its requests (read error: %v)", client, err)
				}
				c.Close()
			})
		}
		clients.Wait()
		m.awaitCount(0, 0)
	})
}

func TestLeaderLearnsTheOrigin(t *testing.T) {
	m := follower(t)
	for name, c := range map[string]*conn{"nobody": m.dialPlain(), "alice": m.dialSecure()} {
		c.send("who\n")
		c.expect(fmt.Sprintf("1 %s %s via 2 as %s\n", c.LocalAddr(), c.RemoteAddr(), name))
	}
}

func TestUnverifiedCertificateIsNotPassedOn(t *testing.T) {
	g := newGroup(t, long)
	g.config.ClientAuth = tls.RequestClientCert
	c := g.start(2).follow(g.start(1).lead().self).dialSecure()
	c.send("who\n")
	c.expect(fmt.Sprintf("1 %s %s via 2 as nobody\n", c.LocalAddr(), c.RemoteAddr()))
}

func TestHalfClose(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		m, client, leader := newGroup(t, long).scripted(dial)
		client.send("last\n")
		closeWrite(client.Conn)
		leader.expectRest("last\n")
		clock.Sleep(2 * silenceTime) // silence does not end a half-closed pipe
		leader.send("reply\n")
		leader.Close()
		client.expectRest("reply\n")
		m.awaitCount(0, 0)

		client = dial(follower(t))
		client.send("last\n")
		closeWrite(client.Conn)
		client.expectRest("1 last\n")
	})
}

func TestHalfClosedClientThatReadsLateGetsAllReplies(t *testing.T) {
	const lines = 5000
	line := strings.Repeat("x", 1000) + "\n"
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		c := dial(follower(t))
		c.send(strings.Repeat(line, lines))
		closeWrite(c.Conn)
		c.expectRest(strings.Repeat("1 "+line, lines))
	})
}

func TestLeaderChangeDeliversRepliesToPipeliningClient(t *testing.T) {
	replies := strings.Repeat("reply\n", 100_000)
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		m, client, leader := newPatientGroup(t).scripted(dial)
		client.send("early\n")
		leader.expect("early\n")
		leadership := m.view.Load().leadership
		leadership.drainTimeout.Store(int64(long)) // a busy machine must not make the leader seem silent
		m.follow(quorum.Member{})
		go write(leader, []byte(replies))
		client.send(strings.Repeat("late\n", 2<<20)) // more than the sockets hold
		go client.flood()
		for line := range strings.Lines(replies) {
			client.expect(line)
		}

		// From here on, silence ends the pipe. A follower that is in the long wait needs a byte to notice that.
		leadership.drainTimeout.Store(0)
		write(leader, []byte("\n"))
		late, leaderErr := io.ReadAll(leader.in)
		last, err := io.ReadAll(client.in)
		if err != nil || len(last) > 1 {
			t.Errorf("after the replies the client got %.100q, %v; want a graceful end", last, err)
		}
		if len(late) > 0 || leaderErr != nil && len(last) > 0 { // a byte that comes too late resets the pipe
			t.Errorf("the old leader got %.100q, %v; want a graceful end", late, leaderErr)
		}
		client.Close()
		m.awaitCount(0, 0)
	})
}

func TestRequestsStopBeforeThePipeIsInterrupted(t *testing.T) {
	m, client, leader := newGroup(t, long).scripted((*member).dialPlain)
	m.view.Load().leadership.over.Store(true) // the only step that SetRoute completes before it returns
	client.send("late\n")
	leader.expectRest("")
	client.Close()
}

func TestLeadersLastWordsReachFloodingClient(t *testing.T) {
	replies := strings.Repeat("reply\n", 100_000)
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		_, client, leader := newPatientGroup(t).scripted(dial)
		go client.flood()
		leader.send(replies)
		closeWrite(leader.Conn)
		clock.Sleep(silenceTime) // a reset would arrive meanwhile
		client.expectRest(replies)
	})
}

func TestPipeOutlivesOtherChangesAndItsLargeBuffers(t *testing.T) {
	t.Parallel()
	m := follower(t)
	c := m.dialPlain()
	line := strings.Repeat("x", 3*smallBuffer) + "\n"
	c.send(line)
	c.expect("1 " + line)
	route := m.view.Load().Route
	route.Elected = false
	m.SetRoute(route)
	clock.Sleep(loanTime + silenceTime)
	c.send(line)
	c.expect("1 " + line)
}

func TestIdleSourceReturnsItsLargeBuffer(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	defer near.Close()
	go write(far, make([]byte, smallBuffer))
	in := newSource(near)
	for _, borrowed := range []bool{true, false} {
		if _, err := in.read(); err != nil || borrowed != (in.large != nil) {
			t.Fatalf("read: error %v, large buffer held = %v, want nil, %v", err, in.large != nil, borrowed)
		}
	}
}

func TestDeadEndFreesThePipe(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		m, client, leader := newGroup(t, long).scripted(dial)
		client.reset()
		leader.expectRest("")
		leader.Close()
		m.awaitCount(0, 0)

		m, client, leader = newGroup(t, long).scripted(dial)
		leader.reset()
		client.expectRest("")
		m.awaitCount(0, 0)
	})
}

// pipesOnly is a transport.Handler for a transport that carries nothing else.
type pipesOnly struct {
	transport.Handler
	router *Router
}

func (h pipesOnly) Pipe(nc net.Conn, config *tls.Config) { h.router.Accept(nc, config) }

func TestOverTransport(t *testing.T) {
	g := newGroup(t, long)
	a, b := g.start(1).lead(), g.start(2)
	transport := transport.New(transport.Options{
		Handler: pipesOnly{router: a.Router}, Timeout: long, Logf: a.opts.Logf,
		Credentials: func() transport.Credentials { return transport.Credentials{Secrets: []string{"secret"}} },
	})
	defer transport.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	transport.Serve(ln)
	var resumed atomic.Bool
	b.opts.Dial = func(ctx context.Context, to quorum.Addr) (*tls.Conn, error) {
		conn, err := transport.DialPipe(ctx, to)
		resumed.Store(err == nil && conn.ConnectionState().DidResume)
		return conn, err
	}
	b.follow(memberAt(1, ln))
	for range 2 {
		c := b.dialPlain()
		c.send("hello\n")
		c.expect("1 hello\n")
	}
	if !resumed.Load() {
		t.Error("the second pipe made a full handshake, want a resumed session")
	}
}

// BenchmarkRequest measures one request and its reply, with the client and the leader.
func BenchmarkRequest(b *testing.B) {
	c := follower(b).dialPlain()
	request, reply := []byte("GET key\n"), make([]byte, 10)
	b.ReportAllocs()
	for b.Loop() {
		write(c, request)
		_, err := io.ReadFull(c, reply)
		testkit.NoError(b, err)
	}
}
