//go:build linux && !portable

package netio

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/invariant"
)

// Sizes of TLS on an epoll loop, in bytes. What is read from a socket at once, and
// the rest of a record that came before, need tlsRoom in the input arena when they
// are decrypted.
const (
	rawRoom     = 32 << 10
	recordMost  = 16 << 10 // of plain text in one record
	tlsRoom     = rawRoom + recordMost + 1<<10
	recordsMost = 64 << 10 // of plain text that is encrypted ahead of the socket
	answersRoom = 4 << 10  // behind records that wait for the socket, for alerts and new keys
	tlsMemory   = 4 << 10  // of a connection, beside its buffers
)

// secure is TLS over a connection of an epoll loop. The handshake is made on a
// goroutine, over the socket itself. Then the loop owns it, and a tls.Conn that
// knows of no loops works on buffers:
//
//	socket → tlsScratch.raw → in → tls.Conn → input arena, or the carry buffer
//	output arena, queue → tls.Conn → out → socket
//
// A read that finds no more in than half a record ends with errLater, which tls.Conn
// takes for an accident that passes, as it must: the half stays in its own buffer.
// Any error of a write it would keep for good, so writes do not fail: out takes all,
// and the loop encrypts more only when the socket has taken that. What tls.Conn says by
// itself meanwhile has a little room behind it.
type secure struct {
	tc    *tls.Conn
	shake *handshake // nil once it is done
	in    []byte     // read from the socket, not yet by tc
	end   error      // what comes after in; nil if more may come
	out   []byte     // records that the socket has not taken
	owned bool       // out is a buffer from the pool, not tlsScratch.records
}

// tlsScratch is what the TLS connections of a loop share: nothing lies in it between
// two calls.
type tlsScratch struct {
	raw     []byte
	plain   []byte // what becomes one record
	records []byte
	ending  []*Conn // have ended, but their last input came with the end
}

func (e *epollLoop) scratchTLS() *tlsScratch {
	if e.tls == nil {
		e.tls = &tlsScratch{raw: make([]byte, rawRoom), plain: make([]byte, 0, recordMost)}
	}
	return e.tls
}

// later is the error that a read of a socket ends with that has no more for now.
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
		return 0, errDeaf
	}
	t.out = append(t.out, b...)
	return len(b), nil
}

// errDeaf ends a connection whose peer asks for new keys again and again, but reads
// nothing.
var errDeaf = errors.New("the peer is not reading its replies")

// What else a net.Conn has is of no use to a tls.Conn whose connection is the loop's.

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

// memory is about how many bytes t occupies.
func (t *secure) memory() int {
	switch {
	case t == nil:
		return 0
	case t.owned:
		return tlsMemory + cap(t.out)
	}
	return tlsMemory
}

// greet has the handshake of a new connection made, which then goes to a loop.
func (e *epollLoop) greet(ln *Listener, fd int, sa unix.Sockaddr) {
	s := ln.srv
	s.wg.Go(func() {
		remote, local := addrPort(sa).String(), localAddr(&Conn{fd: int32(fd)})
		t, fd, err := s.greetSocket(ln, fd)
		if err != nil {
			s.handshakeFailed(err, remote, local)
			return
		}
		c := s.newConn(ln, fd)
		c.remote = addrPort(sa)
		c.tls = t
		to := s.chooseActive()
		c.loop.Store(to)
		to.postCall(func(l *Loop) { l.drv.(*epollLoop).adopt(c, nil) })
	})
}

// greetSocket makes the handshake over fd, which it owns, and returns the descriptor
// that the connection has then: Go's poller waits for the first one.
func (s *Server) greetSocket(ln *Listener, fd int) (t *secure, now int, err error) {
	f := os.NewFile(uintptr(fd), "tls")
	defer f.Close()
	t = &secure{shake: &handshake{socket: f}}
	t.tc = tls.Server(t, ln.opts.TLS())
	if err := s.shake(t.shake, t.tc); err != nil {
		return nil, -1, err
	}
	t.shake = nil
	raw, err := f.SyscallConn()
	if err != nil {
		return nil, -1, err
	}
	now = -1
	if ctl := raw.Control(func(old uintptr) {
		now, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0)
	}); ctl != nil {
		err = ctl
	}
	return t, now, os.NewSyscallError("fcntl", err)
}

// firstInput takes what came together with the last message of the handshake.
func (e *epollLoop) firstInput(c *Conn) {
	l := e.l
	for !c.is(isClosing | isFlushing) {
		room := l.reserve(c, recordMost)
		n, err := c.tls.tc.Read(room)
		c.received(n)
		count(&l.counts.bytesIn, n)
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
func (e *epollLoop) readTLS(c *Conn) (more bool) {
	l, t, s := e.l, c.tls, e.scratchTLS()
	k, end := readRaw(int(c.fd), s.raw)
	if k == 0 && end == nil {
		return false
	}
	t.in, t.end = s.raw[:k], end
	room := e.in[e.inAt:]
	direct := c.want-c.InputBytes() >= tlsRoom
	if direct {
		room = l.reserve(c, tlsRoom)
	}
	n, err := t.decrypt(room)
	invariant.Assert(len(t.in) == 0 || err != nil, "netio: encrypted input was left over")
	t.in = nil
	if t.unsent() > 0 {
		l.touch(c) // an alert, or new keys
	}
	count(&l.counts.bytesIn, n)
	switch {
	case n == 0 && err != nil:
		l.hungUp(c, err)
		return false
	case n == 0:
		return false
	case c.want > 0 || c.carry != nil:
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
	return err == nil && k == len(s.raw) && c.want > c.InputBytes()
}

// decrypt reads all that there is into room. The error is nil if there may be more
// later.
func (t *secure) decrypt(room []byte) (n int, err error) {
	for n < len(room) {
		k, err := t.tc.Read(room[n:])
		n += k
		if err == errLater {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// endLater ends c for why when the handler has seen its last input.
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
		case c.is(isReady | isAgain): // what it has comes before its end
			wait = append(wait, c)
		default:
			e.l.hungUp(c, c.tls.end)
		}
	}
	clear(e.tls.ending[len(wait):])
	e.tls.ending = wait
	e.l.turn()
}

// flushTLS is flush for a connection with TLS. It encrypts little more than the
// socket takes: what is not encrypted yet can be counted, held back and dropped.
func (e *epollLoop) flushTLS(c *Conn) {
	l, t := e.l, c.tls
	l.holdBack(c)
	if c.is(isWaiting) && !c.is(isWritable) {
		l.spill(c, 0)
		return
	}
	full := false
	for budget := turnMost; !full; {
		if len(t.out) == 0 {
			n, err := e.encrypt(c, min(budget, recordsMost))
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
		if full, err = e.sendRecords(c); err != nil {
			c.Close(err)
			return
		}
	}
	l.spill(c, 0)
	e.waitOrGoOn(c, full || c.out != nil && c.out.Sendable(l.srv.passedFor(c)) > 0)
}

// encrypt turns up to limit bytes that c may send now into records.
func (e *epollLoop) encrypt(c *Conn, limit int) (int, error) {
	if limit <= 0 {
		return 0, nil
	}
	iovs, total := e.gather(c, limit)
	if total == 0 {
		return 0, nil
	}
	t, s := c.tls, e.scratchTLS()
	t.out, t.owned = s.records[:0], false
	var err error
	plain := s.plain[:0]
	for i := range iovs {
		b := unsafe.Slice(e.iov[i].Base, e.iov[i].Len)
		for len(b) > 0 && err == nil {
			if len(plain) == 0 && (i == iovs-1 || len(b) >= recordMost) {
				_, err = t.tc.Write(b)
				break
			}
			k := min(len(b), cap(plain)-len(plain))
			plain, b = append(plain, b[:k]...), b[k:]
			if len(plain) == cap(plain) || i == iovs-1 && len(b) == 0 {
				_, err = t.tc.Write(plain)
				plain = plain[:0]
			}
		}
	}
	s.records = t.out[:0]
	e.advance(c, total)
	e.sent(total)
	return total, err
}

// sendRecords sends what is encrypted, as far as c's socket takes it; full tells that
// it does not take all.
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

// dropRecords gives c's encrypted output back.
func (e *epollLoop) dropRecords(c *Conn) {
	if t := c.tls; t.owned {
		e.l.bufs.put(t.out)
		t.owned = false
	}
	c.tls.out = nil
}

// farewellTLS tells the peer that nothing more comes, if the socket takes that at
// once.
func (e *epollLoop) farewellTLS(c *Conn) {
	if len(c.tls.out) == 0 {
		_ = c.tls.tc.CloseWrite() // fails if there was an error, of which the peer has been told
	}
	_, _, _ = writeRaw(int(c.fd), c.tls.out)
	e.dropRecords(c)
}
