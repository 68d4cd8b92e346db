package pipe

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/netio"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	long      = time.Hour              // a timeout that no test reaches
	short     = 100 * time.Millisecond // a timeout that tests wait for
	ioTimeout = time.Minute
)

// group is a few members that share a certificate authority.
type group struct {
	t         testing.TB
	timeout   time.Duration
	authority *testkit.Authority
	config    *tls.Config // used by both ends of every pipe
	patient   bool        // a socket that is being closed waits for its silent peer without a limit
}

func newGroup(t testing.TB, timeout time.Duration) *group {
	g := &group{t: t, timeout: timeout, authority: testkit.NewAuthority(t, testkit.Cert{Name: "authority"})}
	g.config = g.authority.Client(&testkit.Cert{Name: "member"})
	g.config.ClientCAs, g.config.ClientAuth = g.config.RootCAs, tls.VerifyClientCertIfGiven
	return g
}

// newPatientGroup returns a group to which a stalled test does not look like a peer that has fallen silent.
func newPatientGroup(t testing.TB) *group {
	g := newGroup(t, long)
	g.patient = true
	return g
}

// member is a Router with a server that answers each line with the member's ID and that line.
type member struct {
	*Router
	g             *group
	self          quorum.Member
	plain, secure string // the addresses for plain and TLS clients
	maxClients    atomic.Int64
	dialed        atomic.Int64
}

func (g *group) start(id quorum.ID) *member {
	m := &member{g: g}
	m.maxClients.Store(10000)
	options, linger := netio.Options{Handler: echo{id}, Loops: 1}, lingerTime
	if g.patient {
		options.Clock, linger = clock.NewManual(0), long
	}
	server, err := netio.New(options)
	testkit.NoError(g.t, err)
	m.Router = New(Options{
		Net: server, Dial: m.dial, Timeout: g.timeout,
		MaxClients: func() int { return int(m.maxClients.Load()) },
		Logf:       func(logs.Level, string, ...any) {},
	})
	m.lingerTime = linger
	m.SetRoute(Route{Self: id, Group: "g"})
	plain, err := server.Listen("tcp4", "127.0.0.1:0", netio.ListenOptions{Divert: m.Divert})
	testkit.NoError(g.t, err)
	config := func() *tls.Config { return g.config }
	secure, err := server.Listen("tcp4", "127.0.0.1:0", netio.ListenOptions{Divert: m.Divert, TLS: config})
	testkit.NoError(g.t, err)
	m.plain, m.secure = plain.Addr(), secure.Addr()
	server.Start()
	m.self = g.listen(id, func(nc net.Conn) { m.Accept(nc, g.config) })
	g.t.Cleanup(func() {
		m.Close()
		server.Close()
	})
	return m
}

// listen returns a member whose pipes go to accept.
func (g *group) listen(id quorum.ID, accept func(net.Conn)) quorum.Member {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(g.t, err)
	g.t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			go accept(nc)
		}
	}()
	return memberAt(id, ln)
}

func memberAt(id quorum.ID, ln net.Listener) quorum.Member {
	return quorum.Member{ID: id, Addr: quorum.Addr{Host: "127.0.0.1", LinkPort: ln.Addr().(*net.TCPAddr).Port}}
}

// scripted returns a client of a new follower, and the leader's end of its pipe for the test to play.
func (g *group) scripted(dial func(*member) *conn) (follower *member, client, leader *conn) {
	pipes := make(chan net.Conn, 1)
	follower = g.start(1)
	follower.follow(g.listen(2, func(nc net.Conn) { pipes <- nc }))
	client = dial(follower)
	leader = wrap(g.t, tls.Server(<-pipes, g.config))
	_, err := readPreamble(leader)
	testkit.NoError(g.t, err)
	leader.send(string(goAhead))
	follower.awaitCount(0, 1)
	return follower, client, leader
}

func (m *member) dial(ctx context.Context, to quorum.Addr) (*tls.Conn, error) {
	m.dialed.Add(1)
	nc, err := new(net.Dialer).DialContext(ctx, "tcp", to.Link())
	if err != nil {
		return nil, err
	}
	config := m.g.config.Clone()
	config.ServerName = to.Host
	conn := tls.Client(netio.Forwardable(nc), config)
	if err := conn.HandshakeContext(ctx); err != nil {
		closeSocket(nc)
		return nil, err
	}
	return conn, nil
}

func (m *member) lead() *member {
	m.SetRoute(Route{Serving: true, Leader: m.self, Elected: true, Self: m.self.ID, Group: "g"})
	return m
}

func (m *member) follow(leader quorum.Member) *member {
	m.SetRoute(Route{Leader: leader, Elected: leader.ID != 0, Self: m.self.ID, Group: "g"})
	return m
}

func (m *member) awaitCount(waiting, relayed int) {
	m.g.t.Helper()
	testkit.Eventually(m.g.t, fmt.Sprintf("%d wait and %d are relayed", waiting, relayed), func() bool {
		w, r := m.Count()
		return w == waiting && r == relayed
	})
}

func (m *member) dialPlain() *conn { return dialTCP(m.g.t, m.plain) }

// dialSecure makes the handshake in the background, because the router may put it off.
func (m *member) dialSecure() *conn {
	secure := tls.Client(dialTCP(m.g.t, m.secure).Conn, m.g.authority.Client(&testkit.Cert{Name: "alice"}))
	c := wrap(m.g.t, secure)
	go secure.Handshake()
	return c
}

// bothListeners runs a test with plain clients, and with clients that use TLS.
func bothListeners(t *testing.T, test func(t *testing.T, dial func(*member) *conn)) {
	t.Run("plain", func(t *testing.T) { test(t, (*member).dialPlain) })
	t.Run("tls", func(t *testing.T) { test(t, (*member).dialSecure) })
}

// echo answers a line with its ID and that line. To "who" it adds the client's origin.
type echo struct{ id quorum.ID }

func (e echo) Tick(_ *netio.Loop, ready []*netio.Conn) {
	for _, c := range ready {
		whole := bytes.LastIndexByte(c.In, '\n') + 1
		for line := range bytes.Lines(c.In[:whole]) {
			if o := c.Socket().Origin(); o != nil && string(line) == "who\n" {
				line = fmt.Appendf(nil, "%s %s via %d as %s\n", o.Remote, o.Local, o.Via, nameIn(o.Certificate))
			}
			c.Write(fmt.Appendf(nil, "%d %s", e.id, line))
		}
		c.Discard(whole)
	}
}

func nameIn(der []byte) string {
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return "nobody"
	}
	return cert.Subject.CommonName
}

func (echo) Open(*netio.Conn)                 {}
func (echo) Backlog(*netio.Conn)              {}
func (echo) Drained(*netio.Conn)              {}
func (echo) Moved([]*netio.Conn, *netio.Loop) {}
func (echo) Closed(*netio.Conn, error)        {}
func (echo) Cron(*netio.Loop)                 {}
func (echo) Message(*netio.Loop, any)         {}

// conn is a connection that a test drives.
type conn struct {
	net.Conn
	t  testing.TB
	in *bufio.Reader
}

func dialTCP(t testing.TB, addr string) *conn {
	nc, err := net.Dial("tcp", addr)
	testkit.NoError(t, err)
	return wrap(t, nc)
}

func wrap(t testing.TB, nc net.Conn) *conn {
	t.Cleanup(func() { closeSocket(nc) })
	testkit.NoError(t, nc.SetDeadline(clock.Deadline(ioTimeout)))
	return &conn{nc, t, bufio.NewReader(nc)}
}

func (c *conn) send(text string) {
	c.t.Helper()
	_, err := io.WriteString(c, text)
	testkit.NoError(c.t, err)
}

func (c *conn) expect(line string) {
	c.t.Helper()
	if got, err := c.in.ReadString('\n'); got != line {
		c.t.Fatalf("got %.100q, %v; want %.100q", got, err, line)
	}
}

// rest returns an error unless text and a graceful end follow.
func (c *conn) rest(text string) error {
	got, err := io.ReadAll(c.in)
	if string(got) != text {
		err = errors.Join(err, fmt.Errorf("got %d bytes, %.100q; want %d, %.100q", len(got), got, len(text), text))
	}
	return err
}

func (c *conn) expectRest(text string) {
	c.t.Helper()
	testkit.NoError(c.t, c.rest(text))
}

// reset closes c as a dying process with unread input does.
func (c *conn) reset() {
	testkit.NoError(c.t, beneath(c.Conn).(*net.TCPConn).SetLinger(0))
	closeSocket(c.Conn)
}

// flood writes requests until a write fails.
func (c *conn) flood() {
	requests := []byte(strings.Repeat("late\n", 1000))
	for write(c, requests) {
		clock.Sleep(time.Millisecond)
	}
}
