//go:build linux && !portable

package netio

import (
	"io"
	"unsafe"

	"golang.org/x/sys/unix"

	"sigrun/internal/net/netio/readlimit"
	"sigrun/internal/sys/sockets"
)

// endEvents are the events that report the end of the input.
const endEvents = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR

// input handles an event that reports input or the end of c.
func (e *epollLoop) input(c *Conn, events uint32) {
	switch {
	case c.is(isSuspended):
		e.ignoreInput(c, events)
	case c.is(isClosing | isReady | isAgain): // process c's pending input before reading more
	case c.is(isFlushing) && !c.is(isHalf):
		if err := e.lingering.discard(c.fd); err != nil {
			e.l.hungUp(c, err)
		}
	case !c.is(isPaused | isFlushing), e.readsWhilePaused(c):
		e.read(c)
	case events&endEvents != 0:
		e.l.hungUp(c, sockets.HangUpError(int(c.fd)))
	case !c.is(isReadOff):
		c.state |= isReadOff
		e.poll(c)
	}
}

// ignoreInput keeps epoll from repeating an event of a suspended connection.
func (e *epollLoop) ignoreInput(c *Conn, events uint32) {
	if events&endEvents != 0 {
		c.gone.Store(true)
	}
	if !c.is(isReadOff) {
		c.state |= isReadOff
		e.poll(c)
	}
}

// readsWhilePaused reports whether c is paused, but may buffer more input; see Conn.Pause and Conn.Throttle.
func (e *epollLoop) readsWhilePaused(c *Conn) bool {
	limiter := e.l.srv.opts.Limiter
	mayDeadlock := c.is(isThrottled) && c.Stalled()
	hasMemory := !limiter.Short() || mayDeadlock && !limiter.Exhausted()
	return c.is(isPaused) && !c.is(isFlushing) && hasMemory && c.InputBytes() < int(c.pausedInputLimit)
}

// read takes what c's socket has, into the arena or into c's carry buffer.
func (e *epollLoop) read(c *Conn) {
	l := e.l
	// A read need not lead to a turn, and the reads of many connections can add up to more than the reserve.
	l.srv.opts.Limiter.Poll()
	if l.srv.opts.Halted() {
		return // the next poll reports the input again
	}
	if c.seen != l.epoch {
		c.seen = l.epoch
		e.moderator.sent()
	}
	switch {
	case c.want >= readlimit.Threshold && !l.mayReadLarge(c):
		return
	case c.tls != nil:
		for until := c.InputBytes() + drainMost; c.InputBytes() < until && e.readTLS(c); {
		}
	case c.needsCarryBuffer():
		e.readCarried(c)
	default:
		e.readArena(c)
	}
	if c.large != nil {
		e.lowWaters.adjust(c)
	}
}

// needsCarryBuffer reports whether the next read from c has to go straight into its carry buffer, instead of the arena.
func (c *Conn) needsCarryBuffer() bool {
	return c.want >= mediumMax || c.InputBytes() >= carryDirect || c.expectsValue() || c.is(isPaused)
}

// readSize is how many bytes a read from c asks for, unless the handler wants a large request.
func (c *Conn) readSize() int {
	if c.is(isMedium) {
		return mediumMax
	}
	return readRoom
}

// arenaRoom returns how many free bytes the input arena needs for one read from c.
func (c *Conn) arenaRoom() int {
	if c.tls != nil {
		return c.readSize() + recordMost
	}
	return min(c.InputBytes(), carryDirect) + c.readSize()
}

// readArena reads from c into the input arena, after a gap for the input that c has left over. The shorter of the two
// parts is then copied to the longer one, so the work stays linear however a request is split.
func (e *epollLoop) readArena(c *Conn) {
	left := c.InputBytes()
	room := e.in[e.inAt:][:left+c.readSize()]
	k := e.receive(c, room[left:])
	if k == 0 {
		return
	}
	in := room[: left+k : left+k]
	if k < left || len(in) < c.want {
		copy(e.l.reserve(c, k), in[left:])
		c.received(k)
		e.offer(c)
		return
	}
	if c.carry != nil {
		copy(in, c.carry[c.carryAt:])
		e.l.dropCarry(c)
	}
	c.endWant()
	c.In = in
	e.inAt += len(in)
	e.makeReady(c)
}

// readCarried reads straight into c's carry buffer. It goes on while the socket has more of what
// the handler wants: finishing one large request before starting the next needs the fewest
// buffers.
func (e *epollLoop) readCarried(c *Conn) {
	for got := 0; got < drainMost; {
		need, most := readRoom, readMost
		if missing := c.want - c.InputBytes(); missing > 0 {
			need = min(missing, readRoom)
			if c.want < carryDirect {
				most = readRoom
			}
		}
		room := e.l.reserve(c, need)
		room = room[:min(len(room), most)]
		k, err := readRaw(int(c.fd), room)
		if k == 0 && got > 0 {
			break // the request may be complete, and the next poll reports any hang-up again
		}
		if err != nil {
			e.l.hungUp(c, err)
		}
		if k == 0 {
			return
		}
		count(&e.l.counts.bytesIn, k)
		c.received(k)
		got += k
		// The handler asks for one argument at a time. If the buffer has room for those that follow, reading them now
		// lets the request run while it is still in the cache.
		mayWantMore := c.InputBytes() < c.want || k == readMost && cap(c.carry)-len(c.carry) >= readRoom
		if k < len(room) || !mayWantMore {
			break
		}
	}
	e.offer(c)
}

// receive reads from c's socket into room and returns the number of bytes. On EOF or an error, it starts closing c.
func (e *epollLoop) receive(c *Conn, room []byte) int {
	k, err := readRaw(int(c.fd), room)
	if err != nil {
		e.l.hungUp(c, err)
	}
	count(&e.l.counts.bytesIn, k)
	return k
}

// offer schedules c for the next Tick if its carry buffer has as many bytes as the handler asked for.
func (e *epollLoop) offer(c *Conn) {
	if c.offer() {
		e.makeReady(c)
		e.l.carried += len(c.In)
	}
}

func (e *epollLoop) makeReady(c *Conn) {
	c.state |= isReady
	e.l.ready = append(e.l.ready, c)
}

// readRaw reads without blocking. It returns 0, nil if there is nothing, and
// 0, io.EOF or the system's error at the end.
func readRaw(fd int, b []byte) (int, error) {
	for {
		// recvfrom(2) does the same as read(2), on a shorter path through the kernel.
		n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))),
			uintptr(len(b)), 0, 0, 0)
		switch {
		case errno == unix.EINTR:
		case errno == unix.EAGAIN:
			return 0, nil
		case errno != 0:
			return 0, errno
		case n == 0:
			return 0, io.EOF
		default:
			return int(n), nil
		}
	}
}
