//go:build linux && !portable

package netio

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// flush implements driver. In the usual case c has one range of the arena and no older output, and a single write sends
// it without copying.
func (e *epollLoop) flush(c *Conn) {
	l := e.l
	e.spare(c)
	if c.tls != nil {
		e.flushTLS(c)
		return
	}
	if l.holdBack(c) || c.out != nil || c.first < 0 || l.segs[c.first].next >= 0 {
		e.flushQueue(c)
		return
	}
	b := l.Out[l.segs[c.first].from:l.segs[c.first].to]
	k, full, err := writeRaw(int(c.fd), b)
	e.sent(c, k)
	if err != nil {
		if !c.outlives(err) {
			c.Close(err)
		}
		return
	}
	if k < len(b) {
		l.spill(c, k)
		e.watchWritable(c, full)
	}
}

// send implements driver.
func (e *epollLoop) send(c *Conn, b []byte, end string) (done int) {
	if c.tls != nil {
		return 0 // encrypting this much must wait until the partition is unlocked
	}
	e.spare(c)
	for done < len(b) && done < turnMost {
		iovs, before := e.gather(c, writeMost)
		if iovs > iovMax-2 || before == writeMost {
			return done
		}
		piece := b[done:min(len(b), done+writeMost-before)]
		total := before + len(piece)
		e.iov[iovs].Base = unsafe.SliceData(piece)
		e.iov[iovs].SetLen(len(piece))
		iovs++
		if done+len(piece) == len(b) && end != "" {
			e.iov[iovs].Base = unsafe.StringData(end)
			e.iov[iovs].SetLen(len(end))
			iovs++
			total += len(end)
		}
		k, full, err := e.writev(c, iovs)
		if err != nil || full {
			return done // the flush at the end of the turn handles the error or full socket
		}
		e.sent(c, k)
		e.advance(c, min(k, before))
		done += max(k-before, 0)
		if k < total {
			return done
		}
	}
	return done
}

// flushQueue sends the queue and then the arena ranges of c, as far as barriers and
// the socket let it.
func (e *epollLoop) flushQueue(c *Conn) {
	l := e.l
	if c.is(isWaiting) && !c.is(isWritable) {
		l.spill(c, 0)
		return
	}
	for budget := turnMost; budget > 0; {
		iovs, total := e.gather(c, budget)
		if total == 0 {
			break
		}
		k, full, err := e.writev(c, iovs)
		e.sent(c, k)
		if err != nil {
			if !c.outlives(err) {
				c.Close(err)
				return
			}
			k = total
		}
		e.advance(c, k)
		if full || k < total {
			l.spill(c, 0)
			e.watchWritable(c, true)
			return
		}
		budget -= k
	}
	l.spill(c, 0)
	e.watchWritable(c, c.out != nil && c.out.Sendable(l.srv.barriers.passedFor(c)) > 0)
}

// gather collects up to limit bytes that c may send now.
func (e *epollLoop) gather(c *Conn, limit int) (iovs, total int) {
	l := e.l
	limit = min(limit, writeMost)
	add := func(b []byte) bool {
		b = b[:min(len(b), limit-total)]
		e.iov[iovs].Base = unsafe.SliceData(b)
		e.iov[iovs].SetLen(len(b))
		iovs++
		total += len(b)
		return iovs < iovMax && total < limit
	}
	if c.out != nil && c.out.Len() > 0 {
		may := c.out.Sendable(l.srv.barriers.passedFor(c))
		more := may > 0
		c.out.Each(may, func(b []byte) bool {
			more = add(b)
			return more
		})
		if !more || total < c.out.Len() {
			return iovs, total
		}
	}
	for i := c.first; i >= 0; i = l.segs[i].next {
		if !add(l.Out[l.segs[i].from:l.segs[i].to]) {
			break
		}
	}
	return iovs, total
}

// advance drops k sent bytes of c's queue and arena ranges.
func (e *epollLoop) advance(c *Conn, k int) {
	if c.out != nil {
		q := min(k, c.out.Len())
		c.out.Consume(q)
		k -= q
	}
	l := e.l
	for c.first >= 0 && k > 0 {
		s := &l.segs[c.first]
		n := min(k, s.to-s.from)
		s.from += n
		k -= n
		if s.from < s.to {
			return
		}
		c.first = s.next
	}
}

// watchWritable turns epoll's reports that c's socket is writable on or off.
func (e *epollLoop) watchWritable(c *Conn, wait bool) {
	c.state &^= isWritable
	if wait == c.is(isWaiting) {
		return
	}
	c.state ^= isWaiting
	e.poll(c)
}

func (e *epollLoop) sent(c *Conn, k int) {
	if srv := e.l.srv; c.Socket().Unix() && srv.opts.Limiter.Limit() > 0 {
		srv.unix.wrote(c.fd, k)
	}
	out := &e.l.counts.bytesOut
	total := out.Load() + uint64(k)
	out.Store(total)
	e.l.srv.wrote(total, k)
}

// writeRaw writes without blocking, in pieces of writeMost. full reports that the socket took less
// than it was offered.
func writeRaw(fd int, b []byte) (done int, full bool, err error) {
	for done < len(b) && done < turnMost {
		piece := b[done:min(len(b), done+writeMost)]
		n, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(piece))),
			uintptr(len(piece)), unix.MSG_NOSIGNAL, 0, 0)
		switch {
		case errno == unix.EINTR:
			continue
		case errno == unix.EAGAIN:
			return done, true, nil
		case errno != 0:
			return done, false, errno
		}
		done += int(n)
		if int(n) < len(piece) {
			return done, true, nil
		}
	}
	return done, done < len(b), nil
}

// writev writes the first iovs entries of e.iov without blocking. full reports that the socket took nothing.
func (e *epollLoop) writev(c *Conn, iovs int) (n int, full bool, err error) {
	if iovs == 1 { // a plain write saves the kernel from copying the iovec array
		n, full, err = writeRaw(int(c.fd), unsafe.Slice(e.iov[0].Base, e.iov[0].Len))
		return n, full && n == 0, err
	}
	// sendmsg(2) does the same as writev(2), on a shorter path through the kernel.
	msg := unix.Msghdr{Iov: &e.iov[0]}
	msg.SetIovlen(iovs)
	for {
		k, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(c.fd), uintptr(unsafe.Pointer(&msg)),
			unix.MSG_NOSIGNAL)
		switch {
		case errno == unix.EINTR:
		case errno == unix.EAGAIN:
			return 0, true, nil
		case errno != 0:
			return 0, false, errno
		default:
			return int(k), false, nil
		}
	}
}
