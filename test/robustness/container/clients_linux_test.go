package container

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// isClosed reports whether the server has closed a connection, perhaps in the middle of a reply.
func isClosed(err error) bool { return testkit.IsClosed(err) || errors.Is(err, io.ErrUnexpectedEOF) }

// endpoint is a port of a server.
type endpoint struct {
	addr string      // or the path of a Unix socket
	tls  *tls.Config // nil for plain TCP
}

func (s *server) plain() endpoint { return endpoint{addr: s.Addr} }

// startWithTLS starts a server that also has a TLS port.
func (tr *trial) startWithTLS() (*server, endpoint) {
	files, port := harness.NewTLSFiles(tr), harness.FreePort(tr)
	s := tr.start(append(files.Settings(), "tls-port "+port, "tls-auth-clients no")...)
	return s, endpoint{net.JoinHostPort(harness.Host, port), files.Authority.Client(nil)}
}

// smallBuffers keeps the client's socket from taking what the server should have to hold.
func smallBuffers(_, _ string, socket syscall.RawConn) (err error) {
	const size = 128 << 10
	failed := socket.Control(func(fd uintptr) {
		err = errors.Join(
			unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, size),
			unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, size),
		)
	})
	return errors.Join(failed, err)
}

// dial returns a connection with small buffers, which closes as soon as the cell ends. A TLS handshake is left to the
// first request.
func (tr *trial) dial(to endpoint) *testkit.Client {
	dialer := net.Dialer{Timeout: waitLimit, Control: smallBuffers}
	network := "tcp"
	if filepath.IsAbs(to.addr) {
		network = "unix"
	}
	conn, err := dialer.Dial(network, to.addr)
	testkit.NoError(tr, err)
	if to.tls != nil {
		conn = tls.Client(conn, to.tls)
	}
	c := testkit.NewClient(tr, conn)
	c.Timeout = waitLimit
	context.AfterFunc(tr.over, c.Close)
	return c
}

// reader is a client that asks for 12 MB in one pipeline, and takes its time to read them.
type reader struct {
	*testkit.Client
	s    *server
	owed int // replies
}

// newReaders connects 20 readers, which have not asked yet.
func (s *server) newReaders() []*reader {
	return repeat(20, func() *reader {
		c := s.tr.dial(s.plain())
		c.MustDo("PING")
		return &reader{Client: c, s: s}
	})
}

// ask lets the readers send their pipelines, one after the other.
func (s *server) ask(readers []*reader) {
	for _, r := range readers {
		r.owed = 12 * mb / valueSize
		if err := r.TrySend(repeat(r.owed, func() []string { return []string{"GET", s.anyKey()} })...); err != nil {
			r.lose(err)
		}
		s.overwrite(mb)
	}
}

// read takes up to n replies.
func (r *reader) read(n int) {
	for ; n > 0 && r.owed > 0; n-- {
		reply, err := r.Receive()
		if err != nil {
			r.lose(err)
			return
		}
		if len(reply.Text) != valueSize {
			r.s.tr.Fatalf("a slow reader got %.100q", reply.Raw)
		}
		r.owed--
	}
}

func (r *reader) lose(err error) {
	r.s.noteClosed("readers", err)
	r.owed = 0
}

// drain checks that each reader gets the rest of its replies, unless it has been dropped.
func drain(readers []*reader) {
	for _, r := range readers {
		r.read(r.owed)
	}
}

// slowReaders has readers that take 1 MB/s each.
func slowReaders(tr *trial) {
	s := tr.start().fill()
	expectKeys, readers := s.keepsKeys(), s.newReaders()
	s.ask(readers)
	for _, r := range slices.Repeat(readers, 2) {
		s.overwrite(mb)
		r.read(mb / valueSize)
	}
	expectKeys()
	drain(readers)
}

// audience is subscribers that never read.
type audience struct {
	s        *server
	size     int
	channels []string
}

// newAudience spreads subscribers evenly over channels.
func (s *server) newAudience(size, channels int) audience {
	a := audience{s: s, size: size}
	for i := range channels {
		a.channels = append(a.channels, strconv.Itoa(i))
	}
	for i := range size {
		s.tr.dial(s.plain()).MustDo("SUBSCRIBE", a.channels[i%channels])
	}
	return a
}

// publish has the ordinary client send total bytes, in messages of size bytes.
func (a audience) publish(total, size int) {
	a.s.send(total, size, rate, func() []string {
		return []string{"PUBLISH", a.channels[a.s.random.Uint64n(uint64(len(a.channels)))], noise(size)}
	})
}

// noteDrops asks the server, because a client that does not read cannot see that its connection has been closed.
func (a audience) noteDrops() { a.s.noteDrops("subscribers", a.size-a.s.Number("pubsub_clients")) }

// stalledSubscribers gives each subscriber messages of its own, and fanOut gives the same ones to many.
func stalledSubscribers(tr *trial) { publishToStalled(tr, 20, 20, 300*mb, valueSize) }
func fanOut(tr *trial)             { publishToStalled(tr, 500, 1, 64*mb, 200_000) }

func publishToStalled(tr *trial, subscribers, channels, total, size int) {
	s := tr.start().fill()
	expectKeys, a := s.keepsKeys(), s.newAudience(subscribers, channels)
	a.publish(total, size)
	a.noteDrops()
	expectKeys()
}

// crowd is clients that each write and read 20 KB once, and then stay connected.
type crowd struct {
	s      *server
	to     endpoint
	value  string
	served atomic.Int64
}

const crowdKey = "crowd"

// newCrowd writes the crowd's key in advance, so that the crowd adds no data.
func (s *server) newCrowd(to endpoint) *crowd {
	c := &crowd{s: s, to: to, value: noise(20_000)}
	s.write([]string{"SET", crowdKey, c.value})
	return c
}

// grow connects 50 more clients at once.
func (c *crowd) grow() {
	var visits sync.WaitGroup
	for _, client := range repeat(50, func() *testkit.Client { return c.s.tr.dial(c.to) }) {
		visits.Go(func() { c.visit(client) })
	}
	visits.Wait()
}

func (c *crowd) visit(client *testkit.Client) {
	reply, err := client.TryDo("SET", crowdKey, c.value)
	if reply.IsOK() {
		reply, err = client.TryDo("GET", crowdKey)
	}
	switch {
	case err != nil:
		c.s.noteClosed("connections", err)
	case reply.IsError(): // a server may say why before it closes a new connection
		c.s.noteDrops("connections with "+reply.Cause(), 1)
	case reply.Text != c.value:
		c.s.tr.Errorf("a new client got %.100q", reply.Raw)
	default:
		c.served.Add(1)
	}
}

func plainConnections(tr *trial) {
	s := tr.start()
	manyConnections(s, s.plain())
}

func tlsConnections(tr *trial) { manyConnections(tr.startWithTLS()) }

// manyConnections connects 5,000 clients. The server may refuse the later ones.
func manyConnections(s *server, to endpoint) {
	c := s.fill().newCrowd(to)
	expectKeys := s.keepsKeys()
	for range 100 {
		c.grow()
		s.send(mb, valueSize, rate/3, s.overwriteAny)
	}
	s.overwrite(2 * rate)
	expectKeys()
	if served := c.served.Load(); served < 1000 {
		s.tr.Errorf("only %d clients were served", served)
	}
}

// wholePipelines has clients that send a whole pipeline before they read, as many libraries do. They would wait forever
// for a server that stops reading from a client with unsent replies.
func wholePipelines(tr *trial) {
	s, secure := tr.startWithTLS()
	s.fill()
	clients := []*testkit.Client{tr.dial(s.plain()), tr.dial(secure)}
	clients[1].MustDo("PING") // the time limit of the handshake may pass before this client has its turn
	expectKeys, readers := s.keepsKeys(), s.newReaders()
	sendAll := func(when string) {
		for i, c := range clients {
			name := []string{"plain", "TLS"}[i] + " pipeline " + when
			s.overwriteUntil("the "+name, tr.beside(func() {
				if err := sendWhole(tr, name, c); err != nil {
					tr.Errorf("the %s has %v", name, err)
				}
			}))
		}
	}

	sendAll("alone")
	s.ask(readers)
	sendAll("beside stalled readers")
	expectKeys()
	drain(readers)
}

// manyPipelines has more such clients at once than fit. Each must get its replies or be closed, and none may hang.
func manyPipelines(tr *trial) {
	s := tr.start().fill()
	expectKeys := s.keepsKeys()
	senders := repeat(32, func() func() {
		c := tr.dial(s.plain())
		return func() {
			if err := sendWhole(tr, "pipeline", c); err != nil {
				s.noteClosed("pipelines", err)
			}
		}
	})
	s.overwriteUntil("the pipelines", tr.beside(senders...))
	expectKeys()
}

// sendWhole sends 20 MB, and then reads 20 MB. Each reply is as long as its request, so the server holds the same
// amount whether it runs the commands or lets them wait. It returns the error of the connection.
func sendWhole(tr *trial, name string, c *testkit.Client) error {
	requests := repeat(20*mb/valueSize, func() []string { return []string{"ECHO", noise(valueSize)} })
	replies, err := c.TryPipeline(requests...)
	for i, reply := range replies {
		if reply.Text != requests[i][1] {
			tr.Errorf("reply %d of the %s is %.100q", i, name, reply.Raw)
			break
		}
	}
	if err != nil {
		return fmt.Errorf("ended after %d of %d replies: %w", len(replies), len(requests), err)
	}
	return nil
}
