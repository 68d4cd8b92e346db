//go:build linux && !portable

package netio

import (
	"io"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/sockets"
	"sigrun/internal/sys/thread"
)

const defaultDriver = DriverEpoll

// Sizes of an epoll loop. A read offers readRoom bytes of the input arena. The next read begins
// where the last one ended, so the arena stays dense. When less than readRoom is left, the turn
// runs with the input so far.
const (
	arenaSize = 256 << 10
	readRoom  = 32 << 10
	// carryDirect is the size of carried input from which reads go straight into the carry buffer.
	carryDirect = 64 << 10
	// readMost bounds a read into a carry buffer, and writeMost a write, because the garbage
	// collector cannot stop a thread inside a raw system call. turnMost bounds one connection's
	// output per turn.
	readMost  = 512 << 10
	writeMost = 4 << 20
	turnMost  = 4 << 20
	// turnMostTLS is lower, because encrypting takes about as long as sending.
	turnMostTLS = turnMost / 2
	// drainMost limits the bytes read from one connection per turn. Once the ready connections have carriedMost bytes
	// in their carry buffers, the loop runs a turn to free them before reading more.
	drainMost   = 2 << 20
	carriedMost = 1 << 20
	iovMax      = 64
)

// epollLoop drives a Loop over epoll.
type epollLoop struct {
	l    *Loop
	set  epollSet
	tid  atomic.Int32 // 0 while the loop has no thread
	ran0 int64        // the thread's CPU time in nanoseconds when the loop started

	in        []byte // input arena
	inAt      int    // used bytes of in
	iov       [iovMax]unix.Iovec
	sleeper   sleeper
	moderator moderator
	lowWaters lowWaters
	lingering lingering
	cronAt    clock.Mono // when Cron is next due
	received  bool       // the inbox has been emptied since the last Cron
	sleepTo   clock.Mono // when an idle loop must wake up
	bal       *balancer  // set on loop 0 only
	relay     relay
	moves     []func()    // connection moves to run after this turn, when none is in use
	accepts   acceptor    // set on loop 0 only
	tls       *tlsScratch // nil before the first connection with TLS
}

func (s *Server) addEpollLoops(n int) error {
	for range n {
		l := newLoop(s, len(s.loops))
		e := &epollLoop{l: l, in: make([]byte, arenaSize)}
		if err := e.set.open(); err != nil {
			for _, e := range s.epolls {
				e.set.release()
			}
			return err
		}
		l.drv = e
		l.inbox.ring = e.set.wake
		s.epolls = append(s.epolls, e)
		s.loops = append(s.loops, l)
	}
	if n > 1 {
		s.epolls[0].bal = newBalancer(s)
	}
	return nil
}

// run is the loop's original goroutine. It locks its thread, which saves Go's scheduler from moving it between
// threads, and makes the thread's scheduling statistics those of the loop.
func (e *epollLoop) run() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread.UseShortTimeSlices() // let the loop preempt the server's background threads
	tid := int32(unix.Gettid())
	e.ran0 = threadTime(tid)
	e.tid.Store(tid)
	e.drive(true)
}

// drive runs turns until the loop stops. If original is false, the caller is a substitute goroutine, and drive also
// returns when another goroutine wants the loop.
func (e *epollLoop) drive(original bool) {
	l := e.l
	n := 0 // events of the last turn
	for e.relay.pass(original) {
		if l.stopped && l.closeAll() {
			e.shutdown()
			return
		}
		if n > 0 && !l.inbox.empty() {
			// Requests often post to their own loop, as a write does for a replica. That needs no new poll.
			n = 0
		} else {
			n = e.wait()
		}
		l.receive()
		e.received = true
		e.collect(n)
		if ready := len(l.ready); ready > 0 {
			l.Requests = 0
			l.turn()
			e.moderator.turn(ready, l.Requests)
		} else {
			l.turn()
		}
		e.inAt = 0
		e.endings()
		e.betweenTurns()
	}
}

// wait returns how many events there are, and sleeps for them if the loop has
// nothing else to do.
func (e *epollLoop) wait() int {
	l := e.l
	if len(l.again) > 0 || len(e.moves) > 0 {
		return e.set.pollNow()
	}
	if e.moderator.watches() {
		if n := e.pollOrPause(); n > 0 {
			return n
		}
	}
	now, until := l.srv.opts.Clock.Mono(), clock.Mono(never)
	if e.needsCron() {
		until = e.sleepTo
	}
	if until <= now || !l.inbox.prepareToSleep() {
		return e.set.pollNow()
	}
	n := e.sleeper.sleep(&e.set, now, until)
	l.inbox.wakeUp()
	return n
}

// needsCron reports whether the loop must run Cron periodically: it is loop 0, or has open sockets.
func (e *epollLoop) needsCron() bool {
	return e.l.Index == 0 || e.l.counts.conns.Load() > 0 || len(e.lingering.sockets) > 0
}

// betweenTurns moves connections if the loop was asked to, and runs the periodic work when it is due.
func (e *epollLoop) betweenTurns() {
	e.sleepTo = e.cronAt // any wake-up cancels the delay requested by Loop.Rest
	for _, move := range e.moves {
		move()
	}
	e.moves = nil
	if !e.needsCron() {
		return
	}
	now := e.l.srv.opts.Clock.Mono()
	// A slow Tick that has rejoined gets here without passing the inbox, and may have to leave Cron to the next turn.
	if now < e.cronAt || !e.received {
		return
	}
	e.received = false
	e.cronAt = now.Add(time.Duration(e.l.srv.cronNs.Load()))
	e.l.epoch++
	e.moderator.epoch()
	retried := e.retryAccepts()
	e.l.rest = 0
	e.iov = [iovMax]unix.Iovec{} // old entries would keep sent buffers from being collected
	e.lowWaters.clear(e.l)
	e.lingering.expire(now)
	if e.l.Index == 0 {
		e.l.srv.Unattended.tidy()
		e.l.srv.unix.measure()
	}
	e.l.cron()
	if e.bal != nil {
		e.bal.tick(now)
	}
	leaving := e.l.Index >= e.l.srv.Active() && e.l.NumConns() > 0
	if leaving && e.l.srv.planning.Load() == 0 {
		e.postMove(e.giveRest) // behind the planned moves, which rely on the counts of connections
	}
	e.sleepTo = e.cronAt
	if !retried && !leaving && len(e.lingering.sockets) == 0 {
		e.sleepTo = max(e.cronAt, now.Add(e.l.rest))
	}
	e.l.turn()
}

// collect reads from all sockets that have events, running turns in between when
// the arena is full.
func (e *epollLoop) collect(n int) {
	l := e.l
	if len(l.again) > 0 {
		l.gatherAgain() // waiting input goes before new input
	}
	for i := range n {
		ev := e.set.events[i] // after a hand-over, an event may be stale or a duplicate
		if ev.Fd < 0 {
			e.otherEvent(ev)
			continue
		}
		c := e.connOf(ev)
		if c != nil && e.lacksRoomFor(c) {
			l.turn()
			e.inAt = 0
			c = e.connOf(ev)
		}
		if c == nil {
			continue
		}
		if ev.Events&unix.EPOLLOUT != 0 {
			c.state |= isWritable
			l.touch(c)
		}
		if ev.Events&^unix.EPOLLOUT != 0 {
			e.input(c, ev.Events)
		}
	}
}

// otherEvent handles an event that is not a connection's.
func (e *epollLoop) otherEvent(ev unix.EpollEvent) {
	switch ev.Fd {
	case wakeKey:
	case lingerKey:
		e.lingering.input(e, ev.Pad)
	default:
		e.accept(ev.Fd)
	}
}

// connOf returns the connection of an event, or nil if that has left the loop since.
func (e *epollLoop) connOf(ev unix.EpollEvent) *Conn {
	if int(ev.Fd) >= len(e.l.conns) {
		return nil
	}
	if c := e.l.conns[ev.Fd]; c != nil && int32(c.ID) == ev.Pad {
		return c
	}
	return nil
}

// lacksRoomFor reports whether the input buffers are too full to read from c, so that a turn must run first.
func (e *epollLoop) lacksRoomFor(c *Conn) bool {
	return arenaSize-e.inAt < c.arenaRoom() || e.l.carried >= carriedMost
}

// poll implements driver: it tells epoll which events of c matter now.
func (e *epollLoop) poll(c *Conn) {
	if err := e.set.ctl(unix.EPOLL_CTL_MOD, int(c.fd), eventsOf(c), c.slot, int32(c.ID)); err != nil {
		c.Close(err)
	}
}

func eventsOf(c *Conn) uint32 {
	var events uint32
	if !c.is(isHalf) {
		events |= unix.EPOLLRDHUP
	}
	if !c.is(isReadOff) {
		events |= unix.EPOLLIN
	}
	if c.is(isWaiting) {
		events |= unix.EPOLLOUT
	}
	if c.is(isSuspended) && c.is(isReadOff) {
		events |= unix.EPOLLET // EPOLLHUP cannot be masked, so have it reported only once
	}
	return events
}

// hangUp implements driver.
func (e *epollLoop) hangUp(c *Conn) {
	notified := c.tls != nil && e.sendCloseNotify(c)
	graceful := c.is(isFlushing) && (c.failed == nil || c.failed == io.EOF)
	if e.keepUndelivered(c, graceful || c.failed == io.EOF) {
		return
	}
	awaitsReset := notified && c.peer.origin != nil && c.peer.origin.Resets && (graceful || c.failed == io.EOF)
	if graceful || awaitsReset {
		c.setLowWater(0)
		e.lingering.add(e, c.fd, awaitsReset)
		return
	}
	e.closeSocket(c.fd)
}

func (e *epollLoop) closeSocket(fd int32) {
	if !e.l.srv.unix.keep(e, fd) {
		// Without a time to linger this does not block, so Go's scheduler need not know. An error changes nothing now.
		_, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(fd), 0, 0)
	}
}

// keepAlive implements driver.
func (e *epollLoop) keepAlive(c *Conn, interval time.Duration) error {
	return sockets.SetKeepAlive(int(c.fd), interval)
}

// coalesce implements driver.
func (e *epollLoop) coalesce(c *Conn) error {
	return unix.SetsockoptInt(int(c.fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, 0)
}

// cpu implements driver.
func (e *epollLoop) cpu() time.Duration {
	tid := e.tid.Load()
	if tid == 0 {
		return 0
	}
	return time.Duration(threadTime(tid) - e.ran0)
}

// thread implements driver.
func (e *epollLoop) thread() int { return int(e.tid.Load()) }

// threadTime is how long a thread has run, in nanoseconds. The expression is how Linux encodes a
// thread's CPU clock for clock_gettime(2).
func threadTime(tid int32) int64 {
	var ts unix.Timespec
	if unix.ClockGettime(^tid<<3|6, &ts) != nil {
		return 0
	}
	return ts.Nano()
}

// release frees a loop that never ran.
func (e *epollLoop) release() { e.set.release() }

// shutdown ends a loop that has no connections any more.
func (e *epollLoop) shutdown() {
	e.lingering.end()
	e.tid.Store(0)
	if e.bal != nil {
		e.bal.close()
	}
	e.l.inbox.retire(runtime.Gosched)
	e.set.release()
}
