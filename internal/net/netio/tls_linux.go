//go:build linux && !portable

package netio

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/invariant"
	"sigrun/internal/net/netio/handshake"
	"sigrun/internal/sys/sockets"
)

// Sizes of TLS on an epoll loop, in bytes.
const (
	recordMost  = 16 << 10 // maximum plaintext in one record
	answersRoom = 4 << 10  // spare capacity after unsent records, for alerts and key updates
)

// A batch is the plain text that is encrypted for one write, in bytes. The kernel's cost goes by
// packets of almost 64 KB, and these sizes fill one and four of them. With their overhead and
// answersRoom they also fit buffers of 64 and 256 KB.
const (
	smallBatch = 60_000
	largeBatch = 15 * recordMost // used only if the socket's send buffer has enough space
)

// secure is TLS over a connection of an epoll loop. The handshake is made on a
// goroutine, over the socket itself. Then the loop owns it, and a tls.Conn that
// knows of no loops works on buffers:
//
//	socket → input arena → in → tls.Conn → input arena, or the carry buffer
//	output arena, queue → tls.Conn → out → socket
//
// When in holds only part of a record, the read ends with errLater. tls.Conn treats
// that error as temporary, and keeps the part in its own buffer. It treats any write
// error as permanent, so writes do not fail: out takes everything, and the loop encrypts
// more only once the socket has taken that. out has a little spare room for the alerts
// and key updates that tls.Conn writes meanwhile.
type secure struct {
	tc    *tls.Conn
	shake *handshake.Conn // nil after the handshake
	in    []byte          // read from the socket, not yet by tc
	end   error           // error to report once in is consumed; nil if more may come
	out   []byte          // records that the socket has not taken
	owned bool            // out is a buffer from the pool, not tlsScratch.records
}

// tlsScratch is the buffers that the TLS connections of a loop share. They hold nothing between two calls.
type tlsScratch struct {
	plain   []byte // joins short pieces of plaintext into one record
	records []byte
	inputs  []bytes.Buffer // empty buffers to lend to a tls.Conn; see tlsbuffers_linux.go
	ending  []*Conn        // connections to close once the handler has seen their last input
}

func (e *epollLoop) scratchTLS() *tlsScratch {
	if e.tls == nil {
		e.tls = &tlsScratch{plain: make([]byte, 0, recordMost)}
	}
	return e.tls
}

// later is the error of a read that has no more input for now.
type later struct{}

func (later) Error() string   { return "netio: no more input for now" }
func (later) Timeout() bool   { return true }
func (later) Temporary() bool { return true }

var errLater net.Error = later{}

// Read gives tc what has been read from the socket.
func (t *secure) Read(b []byte) (int, error) {
	switch {
	case t.shake != nil:
		return t.shake.Read(b)
	case len(t.in) > 0:
		n := copy(b, t.in)
		t.in = t.in[n:]
		return n, nil
	case t.end != nil:
		return 0, t.end
	}
	return 0, errLater
}

// Write takes records from tc.
func (t *secure) Write(b []byte) (int, error) {
	if t.shake != nil {
		return t.shake.Write(b)
	}
	if t.owned && len(b) > cap(t.out)-len(t.out) {
		return 0, errNotReading
	}
	t.out = append(t.out, b...)
	return len(b), nil
}

// errNotReading ends a connection whose peer keeps requesting key updates, but reads nothing.
var errNotReading = errors.New("the peer is not reading its replies")

// The other methods of net.Conn do nothing, because the loop owns the socket.

func (t *secure) Close() error                     { return nil }
func (t *secure) LocalAddr() net.Addr              { return nil }
func (t *secure) RemoteAddr() net.Addr             { return nil }
func (t *secure) SetDeadline(time.Time) error      { return nil }
func (t *secure) SetReadDeadline(time.Time) error  { return nil }
func (t *secure) SetWriteDeadline(time.Time) error { return nil }

// conn is the tls.Conn, nil without TLS.
func (t *secure) conn() *tls.Conn {
	if t == nil {
		return nil
	}
	return t.tc
}

// unsent is how many encrypted bytes wait for the socket.
func (t *secure) unsent() int {
	if t == nil {
		return 0
	}
	return len(t.out)
}

// buffered is the capacity of the buffers that hold t's unsent records and an incomplete received one, in bytes.
func (t *secure) buffered() int {
	switch {
	case t == nil:
		return 0
	case t.owned:
		return recordsField(t.tc).Cap() + cap(t.out)
	}
	return recordsField(t.tc).Cap()
}

// firstInput decrypts the requests that arrived with the end of the handshake. tls.Conn has already read them from the
// socket, so epoll will not report them.
func (e *epollLoop) firstInput(c *Conn) {
	l := e.l
	for !c.is(isClosing | isFlushing) {
		room := l.reserve(c, recordMost)
		n, err := c.tls.tc.Read(room)
		c.received(n)
		count(&l.counts.bytesIn, n)
		if err == errLater {
			e.scratchTLS().takeBack(c.tls.tc)
		}
		if err == errLater || n == 0 && err == nil {
			break
		}
		if err != nil {
			e.endLater(c, err)
			break
		}
	}
	switch {
	case c.InputBytes() == 0:
		l.dropCarry(c)
	case !c.is(isAgain):
		c.state |= isAgain
		l.again = append(l.again, c)
	}
	if c.tls.unsent() > 0 {
		l.touch(c)
	}
}

// readTLS takes what c's socket has and decrypts it, into the arena or into c's
// carry buffer. It reports whether the socket may have more that the handler waits for.
//
// The records go to the free part of the arena, after a gap of recordMost. The plain text is at most
// that much longer than they are, because tls.Conn may hold the start of the first one. So plain text
// that is written from the start of the gap never reaches a record that tls.Conn has yet to take.
func (e *epollLoop) readTLS(c *Conn) (more bool) {
	l, t := e.l, c.tls
	room := e.in[e.inAt:]
	raw := room[recordMost:]
	surelyWanted := c.want - c.InputBytes() - recordMost
	direct := surelyWanted >= readRoom
	if direct {
		raw = raw[:min(len(raw), surelyWanted)]
	} else {
		raw = raw[:c.readSize()]
	}
	k, end := readRaw(int(c.fd), raw)
	if k == 0 && end == nil {
		return false
	}
	t.in, t.end = raw[:k], end
	if direct {
		room = l.reserve(c, k+recordMost)
	}
	n, err := t.decrypt(room, e.scratchTLS())
	invariant.Assert(len(t.in) == 0 || err != nil, "netio: encrypted input was left over")
	t.in = nil
	if t.unsent() > 0 {
		l.touch(c) // flush the alert or key update that the read produced
	}
	count(&l.counts.bytesIn, n)
	switch {
	case n == 0 && err != nil:
		l.hungUp(c, err)
		return false
	case n == 0:
		return false
	case c.want > 0 || c.carry != nil || c.is(isPaused):
		if !direct {
			copy(l.reserve(c, n), room[:n])
		}
		c.received(n)
		e.offer(c)
	default:
		c.In = room[:n:n]
		e.inAt += n
		e.makeReady(c)
	}
	if err != nil {
		e.endLater(c, err)
	}
	return err == nil && k == len(raw) && c.want > c.InputBytes()
}

// decrypt decrypts the complete records of t.in into room. Running out of input is no error.
func (t *secure) decrypt(room []byte, scratch *tlsScratch) (n int, err error) {
	scratch.lend(t.tc)
	for n < len(room) {
		k, err := t.tc.Read(room[n:])
		n += k
		if err == errLater {
			scratch.takeBack(t.tc)
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// endLater closes c with the error why, once the handler has seen its last input.
func (e *epollLoop) endLater(c *Conn, why error) {
	c.tls.end = why
	s := e.scratchTLS()
	s.ending = append(s.ending, c)
}

// endings ends the connections whose last input the handler has seen.
func (e *epollLoop) endings() {
	if e.tls == nil || len(e.tls.ending) == 0 {
		return
	}
	wait := e.tls.ending[:0]
	for _, c := range e.tls.ending {
		switch {
		case c.is(isClosing):
		case c.is(isReady | isAgain | isSuspended): // run pending input before closing
			c.gone.Store(c.is(isSuspended))
			wait = append(wait, c)
		default:
			e.l.hungUp(c, c.tls.end)
		}
	}
	clear(e.tls.ending[len(wait):])
	e.tls.ending = wait
	e.l.turn()
}

// flushTLS encrypts and sends c's output. It encrypts little more than the socket accepts, because only plaintext can
// still be counted, held back or dropped.
func (e *epollLoop) flushTLS(c *Conn) {
	l, t := e.l, c.tls
	l.holdBack(c)
	if c.is(isWaiting) && !c.is(isWritable) {
		l.spill(c, 0)
		return
	}
	full := false
	for budget := turnMostTLS; !full; {
		if len(t.out) == 0 {
			n, err := e.encrypt(c, budget)
			if err != nil {
				e.dropRecords(c)
				c.Close(err)
				return
			}
			if n == 0 {
				break
			}
			budget -= n
		}
		var err error
		full, err = e.sendRecords(c)
		if c.outlives(err) {
			e.dropRecords(c)
		} else if err != nil {
			c.Close(err)
			return
		}
	}
	l.spill(c, 0)
	e.watchWritable(c, full || c.out != nil && c.out.Sendable(l.srv.barriers.passedFor(c)) > 0)
}

// encrypt turns one batch of what c may send now into records, but no more than limit bytes.
func (e *epollLoop) encrypt(c *Conn, limit int) (int, error) {
	if limit <= 0 {
		return 0, nil
	}
	iovs, total := e.gather(c, min(limit, largeBatch))
	if total > smallBatch && !sockets.HasSendRoom(int(c.fd), total) {
		iovs, total = e.gather(c, smallBatch)
	}
	if total == 0 {
		return 0, nil
	}
	t, s := c.tls, e.scratchTLS()
	t.out, t.owned = s.records[:0], false
	if total > smallBatch { // the scratch buffer is never freed, so keep it small
		t.out, t.owned = e.l.bufs.get(largeBatch+recordMost), true
	}
	err := t.writeRecords(e.iov[:iovs], s.plain[:0])
	if !t.owned {
		s.records = t.out[:0]
	}
	e.advance(c, total)
	e.sent(c, total)
	return total, err
}

// writeRecords encrypts pieces into t.out. It joins short ones in plain, an empty buffer for one record.
func (t *secure) writeRecords(pieces []unix.Iovec, plain []byte) (err error) {
	for i, piece := range pieces {
		b, last := unsafe.Slice(piece.Base, piece.Len), i == len(pieces)-1
		for len(b) > 0 && err == nil {
			if len(plain) == 0 && (last || len(b) >= recordMost) {
				_, err = t.tc.Write(b)
				break
			}
			k := min(len(b), cap(plain)-len(plain))
			plain, b = append(plain, b[:k]...), b[k:]
			if len(plain) == cap(plain) || last && len(b) == 0 {
				_, err = t.tc.Write(plain)
				plain = plain[:0]
			}
		}
	}
	return err
}

// sendRecords sends the encrypted output of c. full reports that the socket did not take all of it.
func (e *epollLoop) sendRecords(c *Conn) (full bool, err error) {
	t := c.tls
	k, full, err := writeRaw(int(c.fd), t.out)
	switch rest := t.out[k:]; {
	case len(rest) == 0:
		e.dropRecords(c)
	case t.owned:
		t.out = t.out[:copy(t.out, rest)]
	default:
		t.out, t.owned = append(e.l.bufs.get(len(rest)+answersRoom), rest...), true
	}
	return full, err
}

// dropRecords discards c's encrypted output, and returns its buffer to the pool.
func (e *epollLoop) dropRecords(c *Conn) {
	if t := c.tls; t.owned {
		e.l.bufs.put(t.out)
		t.owned = false
	}
	c.tls.out = nil
}

// sendCloseNotify tries to send the TLS close_notify alert without blocking, and reports whether it was sent.
func (e *epollLoop) sendCloseNotify(c *Conn) (sent bool) {
	defer e.dropRecords(c)
	// CloseWrite fails after an error, for which the peer has had an alert.
	queued := len(c.tls.out) == 0 && c.tls.tc.CloseWrite() == nil
	written, _, _ := writeRaw(int(c.fd), c.tls.out)
	return queued && written == len(c.tls.out)
}
