package bus

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"sigrun/internal/base/event"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/config"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/peer"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/sys/logs"
)

const (
	// untrustedLimit is the maximum size in bytes of a packet from an unknown node, and of the send queue for such a
	// node. A heartbeat with gossip about 2,000 nodes fits.
	untrustedLimit = 256 << 10
	// untrustedTimeout is how long an unknown node may stay connected. A node that is joining just dials again.
	untrustedTimeout = time.Minute
	// readChunk is the most bytes allocated for a packet up front. Longer packets are read in chunks of this size.
	readChunk = 64 << 10
)

// conn is the socket of a link. One goroutine reads it, and one writes.
type conn struct {
	link  *cluster.Link
	addr  string // remote host:port
	ctx   context.Context
	close context.CancelFunc

	queue  net.Buffers // guarded by driver.mu
	ready  event.Wakeup
	unsent atomic.Int64 // bytes encoded but not yet written

	trusted   bool              // the reader's copy of link.Trusted
	admit     func() bool       // takes an inbound connection out of driver.unidentified; nil for an outbound one
	publisher *pubsub.Publisher // used only by the reader; nil until the first message
}

func connOf(l *cluster.Link) *conn { return l.Conn.(*conn) }

// Unsent returns how many bytes wait to be sent over a link of a Service.
func Unsent(l *cluster.Link) int64 { return connOf(l).unsent.Load() }

// sockets opens and serves the connections. As the cluster.Transport, it is called with driver.mu held.
type sockets struct {
	d           *driver
	awaitEngine func()
}

// attach creates a conn and stores it in l.Conn. REQUIRES: d.mu.
func (s sockets) attach(l *cluster.Link, addr string) *conn {
	c := &conn{link: l, addr: addr, ready: event.NewWakeup()}
	c.ctx, c.close = context.WithCancel(s.d.ctx)
	l.Conn = c
	return c
}

// Dial implements cluster.Transport.
func (s sockets) Dial(a cluster.Dial) {
	c := s.attach(a.Link, net.JoinHostPort(a.Host, strconv.Itoa(a.Port)))
	if c.ctx.Err() != nil {
		return
	}
	s.d.running.Go(func() {
		nc, err := s.d.Dialer.Open(c.ctx, c.addr)
		if err == nil {
			s.d.step(func(m *cluster.Machine) { m.Connected(c.link) })
			err = s.serve(c, nc)
		}
		s.end(c, err)
	})
}

// Log implements cluster.Transport.
func (s sockets) Log(a cluster.Log) { s.d.Logf(a.Level, "%s", a.Text) }

// Hangup implements cluster.Transport.
func (sockets) Hangup(a cluster.Hangup) { connOf(a.Link).close() }

// encodedPacket lets a broadcast encode its packet only once.
type encodedPacket struct {
	packet *wire.Packet
	bytes  []byte
}

// Encode implements cluster.Transport.
func (s sockets) Encode(a cluster.Send) []byte {
	last := &s.d.lastEncoded
	if a.Packet != last.packet {
		*last = encodedPacket{a.Packet, wire.Append(nil, a.Packet)}
	}
	s.d.stats.sent.count(a.Packet.Type, len(last.bytes))
	connOf(a.Link).unsent.Add(int64(len(last.bytes)))
	return last.bytes
}

// Transmit implements cluster.Transport. It closes a link whose other end does not read.
func (s sockets) Transmit(out cluster.Outgoing) {
	c := connOf(out.Link)
	if c.ctx.Err() != nil {
		return
	}

	unsent := uint64(c.unsent.Load())
	limit := s.d.Config.Uint(config.ClusterLinkSendBufLimit)
	overflows := limit > 0 && unsent > limit || !c.link.Trusted() && unsent > untrustedLimit
	if overflows {
		s.d.Logf(logs.Warning,
			"Freeing cluster link (%s, used memory: %d) due to exceeding send buffer memory limit.", c.addr, unsent)
		s.d.stats.overflows++
		c.close()
		return
	}
	c.queue = append(c.queue, out.Bytes)
	c.ready.Raise()
}

// accept serves ln until it is closed.
func (s sockets) accept(ln net.Listener) {
	for {
		nc, err := peer.Accept(ln, func(err error) { s.d.Logf(logs.Verbose, "Error accepting cluster node: %v", err) })
		if err != nil {
			return
		}
		admit := s.d.unidentified.Add(nc)
		s.d.running.Go(func() { s.serveInbound(nc, admit) })
	}
}

func ipOf(a net.Addr) string { return a.(*net.TCPAddr).IP.String() }

func (s sockets) serveInbound(nc net.Conn, admit func() bool) {
	defer admit()
	var c *conn
	s.d.step(func(m *cluster.Machine) {
		link := m.Accept(ipOf(nc.RemoteAddr()), ipOf(nc.LocalAddr()))
		c = s.attach(link, nc.RemoteAddr().String())
	})
	c.admit = admit
	context.AfterFunc(c.ctx, func() { _ = nc.Close() })

	stream, err := s.secure(nc)
	if err == nil {
		err = s.serve(c, stream)
	}
	s.end(c, err)
}

// secure wraps an inbound connection in TLS, if tls-cluster is set.
func (s sockets) secure(nc net.Conn) (net.Conn, error) {
	if !s.d.Config.Bool(config.TLSCluster) {
		return nc, nil
	}
	settings, err := s.d.AcceptTLS()
	if err != nil {
		return nil, err
	}
	return tls.Server(nc, settings), nil
}

// end tells the machine that c is gone. It logs err unless this side has closed the link.
func (s sockets) end(c *conn, err error) {
	level := logs.Verbose
	if errors.Is(err, wire.ErrFraming) {
		level = logs.Warning
	}
	if c.ctx.Err() == nil {
		s.d.ClientLog.Logf(level, "The cluster bus link with %s has ended: %v", c.addr, err)
	}
	s.d.step(func(m *cluster.Machine) { m.Lost(c.link) })
}

// serve starts the writer of c, and reads and delivers packets until the connection ends. It returns the read error.
func (s sockets) serve(c *conn, nc net.Conn) error {
	s.d.running.Go(func() { s.write(c, nc) })
	in := bufio.NewReader(nc)
	for {
		b, err := s.read(c, in)
		if err != nil {
			return err
		}

		p, err := wire.Parse(b)
		if err != nil {
			s.d.Logf(logs.Verbose, "Dropping a cluster bus packet from %s: %v", c.addr, err)
			continue
		}
		s.deliver(c, p, len(b))
	}
}

var errTooLong = errors.New("an unknown node has sent a long packet")

// read returns the next packet in a newly allocated slice.
func (s sockets) read(c *conn, in *bufio.Reader) ([]byte, error) {
	prefix, err := in.Peek(wire.PrefixLength)
	if err != nil {
		return nil, err
	}
	length, err := wire.Length([wire.PrefixLength]byte(prefix))
	switch {
	case err != nil:
		return nil, err
	case length <= readChunk:
		b := make([]byte, length)
		_, err := io.ReadFull(in, b)
		return b, err
	case length > untrustedLimit && !c.trusted:
		return nil, errTooLong
	}
	return s.readLong(c, in, length)
}

// readLong reads a long packet, allocating memory only as the bytes arrive. Each chunk counts as a sign of life,
// because the sender's heartbeats are queued behind the packet.
func (s sockets) readLong(c *conn, in *bufio.Reader, length int64) (_ []byte, err error) {
	var long bytes.Buffer
	for ; length > 0 && err == nil; length -= readChunk {
		s.d.step(func(m *cluster.Machine) { m.Arriving(c.link) })
		_, err = io.CopyN(&long, in, min(length, readChunk))
	}
	return long.Bytes(), err
}

// deliver gives a packet to the machine, and a published message to the subscribers here.
func (s sockets) deliver(c *conn, p *wire.Packet, length int) {
	s.awaitEngine()
	fromMember, wasTrusted := false, c.trusted
	s.d.step(func(m *cluster.Machine) {
		s.d.stats.received.count(p.Type, length)
		fromMember = m.Receive(c.link, p)
		c.trusted = c.link.Trusted()
	})
	if c.trusted && !wasTrusted && c.admit != nil {
		c.admit()
	}
	if !fromMember || !p.Type.Publishes() {
		return
	}

	if c.publisher == nil {
		c.publisher = s.d.Hub.NewPublisher(session.NoWorker)
	}
	kind := pubsub.Channel
	if p.Type == wire.PublishShard {
		kind = pubsub.Shard
	}
	c.publisher.Publish(kind, p.Channel, p.Message)
}

// write sends the queue of c until the connection ends.
func (s sockets) write(c *conn, nc net.Conn) {
	defer c.close()
	for c.ready.Wait(c.ctx) {
		s.d.mu.Lock()
		batch := c.queue
		c.queue = nil
		s.d.mu.Unlock()
		n, err := batch.WriteTo(nc)
		c.unsent.Add(-n)
		if err != nil {
			return
		}
	}
}
