package netio

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/net/netio/outq"
	"sigrun/internal/sys/sockets"
)

// Sizes of the net driver, in bytes. A reader starts with a small buffer, which most
// idle connections never outgrow.
const (
	netReadStart = 2 << 10
	netReadMost  = 32 << 10
	// netBacklog is how far a writer may fall behind before the handler gets Backlog. Some output
	// is always in flight.
	netBacklog = 16 << 10
)

// netLoop drives a Loop without a thread of its own. Any goroutine with work for the loop locks it,
// runs a turn, and unlocks it.
type netLoop struct {
	l    *Loop
	mu   sync.Mutex   // held while the loop runs
	bell event.Wakeup // wakes run
	ran  atomic.Int64 // nanoseconds between enter and leave
	in   clock.Mono   // time of the last enter
	// runner is the generation of the goroutine that executes run; handOver increments it when it starts a replacement.
	// inRun is set while that goroutine holds mu.
	runner int
	inRun  bool
}

func newNetLoop(l *Loop) *netLoop {
	n := &netLoop{l: l, bell: event.NewWakeup()}
	l.drv = n
	l.inbox.ring = n.ring
	return n
}

func (n *netLoop) ring() {
	n.bell.Raise()
}

func (n *netLoop) enter() {
	n.mu.Lock()
	n.in = n.l.srv.opts.Clock.Mono()
}

// leave runs a turn and unlocks the loop. Connections that ask for another Tick are left to the loop's own
// goroutine. The caller serves one connection, which must not wait for the commands of another.
func (n *netLoop) leave() {
	n.l.turn()
	if len(n.l.again) > 0 {
		n.ring()
	}
	n.unlock()
}

func (n *netLoop) unlock() {
	n.ran.Add(int64(n.l.srv.opts.Clock.Mono().Sub(n.in)))
	n.inRun = false
	n.mu.Unlock()
}

// run serves the inbox, Cron and the connections that ask for another Tick.
func (n *netLoop) run() {
	l := n.l
	period := time.Duration(l.srv.cronNs.Load())
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	for {
		due := false
		if l.inbox.prepareToSleep() {
			ticks := ticker.C
			if l.Index > 0 && l.NumConns() == 0 {
				ticks = nil // no Cron needed; the first connection wakes the loop
			}
			select {
			case <-n.bell:
			case <-ticks:
				due = true
			}
			l.inbox.wakeUp()
		}
		if !n.serve(due) {
			return
		}
		if now := time.Duration(l.srv.cronNs.Load()); now != period {
			period = now
			ticker.Reset(period)
		}
	}
}

// serve runs one turn on behalf of run, and reports whether run should continue.
func (n *netLoop) serve(cronDue bool) bool {
	l := n.l
	n.enter()
	defer n.leave()
	n.inRun = true
	self := n.runner
	l.receive()
	if l.stopped && l.closeAll() {
		l.inbox.retire(runtime.Gosched)
		return false
	}
	if cronDue && (l.Index == 0 || l.NumConns() > 0) {
		l.epoch++
		l.cron()
	}
	l.gatherAgain()
	l.turn()
	return n.runner == self
}

// handOver implements driver. If the slow Tick is on the run goroutine, it starts a replacement.
func (n *netLoop) handOver(*Detached) {
	if n.inRun {
		n.runner++
		n.l.srv.wg.Go(n.run)
	}
	n.l.srv.wg.Go(n.leave) // sends the output that the Tick has produced so far
}

// rejoin implements driver.
func (n *netLoop) rejoin(*Detached) {
	n.enter()
	n.ring() // a loop that has to stop may be waiting for this Tick
}

// cpu implements driver.
func (n *netLoop) cpu() time.Duration { return time.Duration(n.ran.Load()) }

// thread implements driver.
func (n *netLoop) thread() int { return 0 }

// netLink is the net driver's part of a Conn: its goroutines and what they share.
type netLink struct {
	c  *Conn
	n  *netLoop
	nc net.Conn

	resumed *sync.Cond // wakes the reader to continue or exit; uses n.mu

	mu            sync.Mutex // guards what follows
	work          *sync.Cond // signalled when output is queued or c is closed; uses mu
	queue         outq.Queue // output waiting for the writer goroutine
	gone          bool       // hangUp has been called
	gracefulClose bool       // close gracefully: all output has been sent
	unsent        atomic.Int64
}

// attach starts serving nc, whose remote end is p, on a loop of the net driver.
func (s *Server) attach(nc net.Conn, p peer) error {
	if err := s.addTasks(2); err != nil {
		_ = nc.Close() // the first error matters
		return err
	}
	loops := s.loops[len(s.loops)-len(s.nets):]
	if s.opts.Driver == DriverNet {
		loops = loops[:s.active.Load()]
	}
	c := s.newConn(p, -1)
	l := choose(loops, &s.lastLoop, true)
	n := l.drv.(*netLoop)
	k := &netLink{c: c, n: n, nc: nc, resumed: sync.NewCond(&n.mu)}
	k.work = sync.NewCond(&k.mu)
	c.net = k
	c.loop.Store(l)

	n.enter()
	l.insert(c)
	if l.NumConns() == 1 {
		n.ring() // run has to start calling Cron
	}
	c.generation = s.barriers.generation.Load()
	l.srv.handler.Open(c)
	if l.stopped {
		c.Close(ErrServerClosed)
	}
	n.leave()
	go k.read()
	go k.write()
	return nil
}

// read is the goroutine that takes input in.
func (k *netLink) read() {
	defer k.n.l.srv.wg.Done()
	buf := make([]byte, netReadStart)
	for {
		got, err := k.nc.Read(buf)
		k.n.enter()
		goOn := k.input(buf[:got], err)
		k.n.leave()
		if !goOn || !k.mayRead() {
			k.linger(buf, err)
			return
		}
		if got == len(buf) && got < netReadMost {
			buf = make([]byte, 2*got)
		}
	}
}

// linger discards what the peer still sends during a graceful close. Closing a socket with
// unread input resets the connection, and the peer might lose the last replies.
func (k *netLink) linger(buf []byte, err error) {
	k.mu.Lock()
	for !k.gone {
		k.work.Wait()
	}
	bye := k.gracefulClose
	k.mu.Unlock()
	if bye && err == nil {
		k.discard(buf)
	}
	_ = k.nc.Close() // unblocks the writer, if it is still running
}

// discard reads until the peer closes, falls silent, or has taken too long.
func (k *netLink) discard(buf []byte) {
	s := k.n.l.srv
	clk := s.opts.Clock
	began := clk.Mono()
	for heard := began; clk.Mono().Sub(heard) < lingerTime && clk.Mono().Sub(began) < closeTimeout; {
		closing := s.isClosing()
		if !closing {
			_ = k.nc.SetReadDeadline(clock.Deadline(lingerTime)) // the read reports a broken connection
		}
		switch _, err := k.nc.Read(buf); {
		case err == nil:
			heard = clk.Mono()
		case closing || !errors.Is(err, os.ErrDeadlineExceeded):
			return
		}
	}
}

// input hands b to the handler. It reports whether to read on.
func (k *netLink) input(b []byte, err error) bool {
	c, l := k.c, k.n.l
	k.awaitResume(err)
	if c.is(isClosing) {
		return false
	}
	if len(b) > 0 && !c.is(isFlushing) {
		l.counts.bytesIn.Add(uint64(len(b)))
		c.seen = l.epoch
		ready := true
		switch {
		case c.carry == nil && c.want == 0 && !c.is(isPaused):
			c.In = b
		default:
			for rest := b; len(rest) > 0; {
				got := copy(l.reserve(c, len(rest)), rest)
				c.received(got)
				rest = rest[got:]
			}
			ready = c.offer()
		}
		if ready {
			c.state |= isReady
			l.ready = append(l.ready, c)
			l.turn()
		}
	}
	for err != nil && c.is(isAgain|isSuspended) && !c.is(isClosing) { // run pending input before closing
		k.awaitResume(err)
		l.gatherAgain()
		l.turn()
	}
	if err != nil && !c.is(isClosing) {
		l.hungUp(c, causeOf(err))
		return false
	}
	return !c.is(isClosing)
}

// awaitResume waits while the connection is suspended. err is the error of the last read.
func (k *netLink) awaitResume(err error) {
	c := k.c
	for c.is(isSuspended) && !c.is(isClosing) {
		if err != nil {
			c.gone.Store(true)
		}
		c.state |= isReadOff
		k.resumed.Wait()
		k.n.in = k.n.l.srv.opts.Clock.Mono()
	}
}

// causeOf turns the errors that mean an orderly close by the peer into io.EOF.
func causeOf(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) {
		return io.EOF
	}
	return err
}

// mayRead waits while c is paused and its buffer is full. It returns false once c is closed.
func (k *netLink) mayRead() bool {
	k.n.mu.Lock()
	defer k.n.mu.Unlock()
	c := k.c
	for c.is(isPaused) && !c.Closing() && c.InputBytes() >= int(c.pausedInputLimit) {
		c.state |= isReadOff
		k.resumed.Wait()
	}
	return !c.is(isClosing)
}

// write is the goroutine that sends output, and closes the connection in the end.
func (k *netLink) write() {
	defer k.n.l.srv.wg.Done()
	var batch outq.Queue
	var gone, bye bool
	for {
		k.mu.Lock()
		for k.queue.Len() == 0 && !k.gone {
			k.work.Wait()
		}
		batch, k.queue = k.queue, batch
		gone, bye = k.gone, k.gracefulClose
		k.mu.Unlock()
		if gone && !bye {
			break
		}
		err := k.send(&batch)
		if err == nil && !gone {
			continue
		}
		k.n.enter()
		closes := gone || !k.c.outlives(err)
		if closes {
			k.c.Close(causeOf(err))
		}
		k.n.leave()
		if closes {
			break
		}
		batch.Reset()
	}
	batch.Reset()
	if bye {
		k.closeWrite()
	}
}

// send writes all of q, and tells the loop when nothing is unsent any more.
func (k *netLink) send(q *outq.Queue) (err error) {
	for q.Len() > 0 && err == nil {
		q.Each(q.Len(), func(b []byte) bool {
			var sent int
			sent, err = k.nc.Write(b)
			q.Consume(sent)
			k.unsent.Add(-int64(sent))
			k.n.l.counts.bytesOut.Add(uint64(sent))
			return false
		})
	}
	if err != nil || k.unsent.Load() > 0 {
		return err
	}
	k.n.enter()
	if c := k.c; !c.is(isClosing) && c.Pending() == 0 && c.is(isBacklogged|isFlushing) {
		k.n.l.flushed(c)
	}
	k.n.leave()
	return nil
}

// closeWrite tells the peer that nothing more comes. The reader closes the transport.
func (k *netLink) closeWrite() {
	if half, ok := k.nc.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		_ = k.nc.Close() // half-closing is unsupported or failed
		return
	}
	_ = k.nc.SetReadDeadline(clock.Deadline(lingerTime))
}

// send implements driver. It sends nothing, because only a connection's writer goroutine may block on it.
func (n *netLoop) send(*Conn, []byte, string) int { return 0 }

// flush implements driver: what may be sent goes to the writer.
func (n *netLoop) flush(c *Conn) {
	l, k := n.l, c.net
	l.holdBack(c)
	may := 0
	if c.out != nil {
		may = c.out.Sendable(l.srv.barriers.passedFor(c))
		if may < c.out.Len() {
			l.spill(c, 0) // new output must queue behind the held output
		}
	}
	if may == 0 && c.first < 0 {
		return
	}
	k.mu.Lock()
	before := k.queue.Len()
	if may > 0 {
		c.out.MoveTo(&k.queue, may)
	}
	for i := c.first; i >= 0; i = l.segs[i].next {
		k.queue.Take(l.Out[l.segs[i].from:l.segs[i].to], 0, &l.arena)
	}
	c.first = -1
	k.unsent.Add(int64(k.queue.Len() - before))
	k.mu.Unlock()
	k.work.Broadcast()
}

// poll implements driver.
func (n *netLoop) poll(c *Conn) { c.net.resumed.Broadcast() }

// hangUp implements driver.
func (n *netLoop) hangUp(c *Conn) {
	k := c.net
	k.mu.Lock()
	k.gone = true
	k.gracefulClose = c.is(isFlushing) && k.unsent.Load() == 0
	bye := k.gracefulClose
	k.queue.Reset() // the writer may have ended already
	k.mu.Unlock()
	k.work.Broadcast()
	k.resumed.Broadcast()
	if bye {
		return // the writer and reader goroutines close the socket
	}
	// There is no output to deliver, so close at once.
	_ = beneath(k.nc).Close() // unblocks both goroutines
}

// keepAlive implements driver.
func (n *netLoop) keepAlive(c *Conn, interval time.Duration) error {
	t, ok := beneath(c.net.nc).(*net.TCPConn)
	if !ok {
		return nil
	}
	return t.SetKeepAliveConfig(sockets.KeepAliveConfig(interval))
}

// coalesce implements driver.
func (n *netLoop) coalesce(c *Conn) error {
	if t, ok := beneath(c.net.nc).(*net.TCPConn); ok {
		return t.SetNoDelay(false)
	}
	return nil
}

// serveNet takes care of a connection that acceptNet has accepted.
func (ln *Listener) serveNet(nc net.Conn) {
	s := ln.srv
	switch take := ln.diversion(); {
	case take != nil:
		ln.tune(nc)
		go take(nc, ln)
	case ln.usesTLS():
		s.wg.Go(func() {
			if err := (adoption{s, AdoptOptions{Listener: ln}}).toNetLoop(nc); err != nil {
				s.handshakeFailed(err, nc.RemoteAddr().String(), nc.LocalAddr().String())
			}
		})
	default:
		_ = s.attach(nc, peerOf(ln, remoteOf(nc), nil)) // fails only when the server closes
	}
}

// acceptNet accepts from a net.Listener until it is closed.
func (ln *Listener) acceptNet() {
	s := ln.srv
	for {
		nc, err := ln.sock.Net.Accept()
		if err == nil {
			ln.serveNet(nc)
			continue
		}
		if ln.stopped.Load() || errors.Is(err, net.ErrClosed) {
			return
		}
		s.shakes.MakeRoom(1)
		s.acceptFailed(err)
		pause := time.NewTimer(100 * time.Millisecond)
		select {
		case <-pause.C:
		case <-s.done:
			pause.Stop()
			return
		}
	}
}
