package transport

import (
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
)

const (
	// acksPerTimeout is how many acknowledgements or keepalives a busy receiver sends per Options.Timeout.
	acksPerTimeout = 4
	// staleTimeouts is how long a receiver keeps a silent connection, in multiples of Options.Timeout. A live sender
	// closes an idle connection sooner.
	staleTimeouts = idleTimeouts + 10
)

var errMisdirected = errors.New("its messages are meant for another member")

// hookedConn wraps the socket under TLS. It calls beforeRead whenever TLS has consumed its buffered input and needs
// more.
type hookedConn struct {
	net.Conn
	beforeRead func() error // may be nil; Read returns its error
}

// Read implements net.Conn.
func (c *hookedConn) Read(b []byte) (int, error) {
	if c.beforeRead != nil {
		if err := c.beforeRead(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Read(b)
}

// receiver is the accepting end of a connection for messages. One goroutine reads. Another acknowledges, so that a slow
// handler does not look like a broken network.
type receiver struct {
	conn    *tls.Conn
	handler Handler
	timeout time.Duration
	batch   []quorum.Message

	received   atomic.Uint64 // bytes after decryption
	delivering atomic.Bool
	ackDue     atomic.Bool // ackTimer is running
	ackTimer   *time.Timer
}

// receiveMessages serves conn, which runs over socket, until it ends.
func (t *Transport) receiveMessages(conn *tls.Conn, socket *hookedConn) error {
	r := &receiver{conn: conn, handler: t.opts.Handler, timeout: t.opts.Timeout}
	r.ackDue.Store(true)
	r.ackTimer = clock.NewTimer(r.timeout / acksPerTimeout)
	defer r.ackTimer.Stop()
	socket.beforeRead = r.deliver

	var acknowledger sync.WaitGroup
	ended := make(chan struct{})
	acknowledger.Go(func() { r.acknowledgeUntil(ended) })
	err := r.readAll(func(from quorum.Addr) { t.noteAddress(t.lastCaller, from, socket.RemoteAddr()) })
	close(ended)
	_ = socket.Close() // interrupts a blocked write of an acknowledgement
	acknowledger.Wait()
	if err == io.EOF {
		return nil
	}
	return err
}

// readAll reads messages until the connection ends. It calls noteSender when it learns the sender's address.
func (r *receiver) readAll(noteSender func(quorum.Addr)) error {
	frames := newFrameReader(r, maxMessageFrame)
	var sender quorum.Addr
	for {
		m, err := frames.readMessage()
		if err != nil {
			return cmp.Or(r.deliver(), err)
		}
		if m.FromAddr != sender {
			sender = m.FromAddr
			noteSender(sender)
		}
		r.batch = append(r.batch, m)
	}
}

// Read reads decrypted bytes, and schedules their acknowledgement.
func (r *receiver) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	r.received.Add(uint64(n))
	r.scheduleAck()
	return n, err
}

// deliver passes the batched messages to the handler. After an error, the connection must be closed.
func (r *receiver) deliver() error {
	if len(r.batch) == 0 {
		return nil
	}
	r.delivering.Store(true)
	r.scheduleAck()
	misdirected := r.handler.Receive(r.batch)
	r.delivering.Store(false)
	clear(r.batch)
	r.batch = r.batch[:0]
	if misdirected {
		return errMisdirected
	}
	return nil
}

func (r *receiver) scheduleAck() {
	if r.ackDue.CompareAndSwap(false, true) {
		r.ackTimer.Reset(r.timeout / acksPerTimeout)
	}
}

// acknowledgeUntil sends the acknowledgements. Each also puts off the time at which the connection counts as stale.
func (r *receiver) acknowledgeUntil(ended <-chan struct{}) {
	var ack [ackSize]byte
	for {
		select {
		case <-ended:
			return
		case <-r.ackTimer.C:
		}
		r.ackDue.Store(false) // before the loads below, so that later activity schedules another ack
		if r.delivering.Load() {
			r.scheduleAck()
		}
		binary.BigEndian.PutUint64(ack[:], r.received.Load())
		_ = r.conn.SetDeadline(clock.Deadline(staleTimeouts * r.timeout)) // the reader reports a broken connection
		_, _ = r.conn.Write(ack[:])                                       // the reader reports a broken connection
	}
}
