package member

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/pipe"
	"sigrun/internal/quorum/transport"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/proc"
)

// driver feeds events to the quorum.Node state machine, and carries out the actions that it returns.
type driver struct {
	*Options
	log       *wal.Log
	freeSpace atomic.Int64 // free bytes on the log's disk; up to a second old
	tasks     tasks
	changed   event.Signal // fires when closed or seen.conditions has changed

	links     *transport.Transport
	router    *pipe.Router
	barrier   *barrier
	jobs      *jobs
	clients   *clients
	sharing   *sharing
	forwarder *forwarder
	proposer  *proposer // guarded by mu

	mu     sync.Mutex // guards what follows
	node   *quorum.Node
	closed bool
	seen   observed
}

// tasks tracks a driver's goroutines, and holds the queues and signals that they wait on.
type tasks struct {
	ctx           context.Context // ends when the driver closes
	cancel        context.CancelFunc
	halted        chan struct{} // closed once the driver makes no more steps
	running       sync.WaitGroup
	writes        chan quorum.Write
	logLines      *callQueue   // writes to the server's log
	notifications *callQueue   // notifies replication and subscribers of group changes
	wakeup        event.Wakeup // tells runTimer that the node has an earlier deadline
	upkeep        event.Wakeup // wal.Log.Upkeep has work
	upkeepDue     atomic.Bool  // upkeep has already been signaled for the latest writes
	// keptWrite, if not nil, receives the current step's log write instead of the writes channel. It is guarded by
	// driver.mu.
	keptWrite *func() error

	timeout  time.Duration  // quorum-timeout
	deadline time.Duration  // when runTimer's timer fires; guarded by driver.mu
	sockets  []net.Listener // listeners on the quorum port, until serveLinks takes them

	downloaded atomic.Int64 // byte count that shows the progress of incoming snapshots
}

// step reports an event to the node, and carries out the actions. event may be nil. After close it does nothing.
func (d *driver) step(event func(n *quorum.Node)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stepLocked(event)
}

// tryStep steps the node without an event, which proposes pending effects. It does nothing if d.mu is held.
func (d *driver) tryStep() {
	if d.mu.TryLock() {
		defer d.mu.Unlock()
		d.stepLocked(nil)
	}
}

// stepAndWrite is like step, but performs the resulting log writes on the calling goroutine, which saves waking the
// writer. It may block on the disk.
func (d *driver) stepAndWrite(event func(n *quorum.Node)) {
	for {
		run := d.stepKeepingWrite(event)
		if run == nil {
			break
		}
		err := run()
		event = func(n *quorum.Node) { n.Written(err) }
		d.requestUpkeep()
	}
}

// stepKeepingWrite is like step, but returns the resulting log write, or nil, instead of queuing it for the writer.
func (d *driver) stepKeepingWrite(event func(n *quorum.Node)) (run func() error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tasks.keptWrite = &run
	d.stepLocked(event)
	d.tasks.keptWrite = nil
	return run
}

// stepLocked reports an event, which may be nil, to the node and carries out the actions. REQUIRES: d.mu.
func (d *driver) stepLocked(event func(n *quorum.Node)) {
	if d.closed {
		return
	}
	d.node.At(proc.Uptime())
	if event != nil {
		event(d.node)
	}
	d.proposer.propose(d.node)
	for more := true; more; more = d.proposer.propose(d.node) { // a commit may allow more proposals
		for _, a := range d.node.Actions() {
			d.perform(a)
		}
	}
	d.links.Flush()
	d.observe()
	if d.node.Deadline() < d.tasks.deadline {
		d.tasks.deadline = 0
		d.tasks.wakeup.Raise()
	}
}

// perform carries out an action without waiting. REQUIRES: d.mu.
func (d *driver) perform(action quorum.Action) {
	switch a := action.(type) {
	case quorum.Send:
		d.links.Send(a.To, a.Message)
	case quorum.Write:
		d.startWrite(a)
	case quorum.Release:
		d.proposer.released(a.Offset)
	case quorum.SetLease:
		d.barrier.lease.Store(int64(a.Until))
	case quorum.Job:
		d.jobs.start(a)
	case quorum.Fence:
		d.barrier.fence()
	case quorum.Answer:
		a.Done(a.Err)
	case quorum.ClosePipes:
		d.clients.closePipes(a.Via)
	case quorum.Probe:
		d.tasks.running.Go(func() { d.probe(a.To) })
	case quorum.TakeSnapshot:
		d.tasks.running.Go(func() { d.snapshots().take(a) })
	case quorum.SendSnapshot:
		d.tasks.running.Go(func() { d.snapshots().send(a) })
	case quorum.CheckSample:
		d.jobs.samples.receive(a.Sample)
	case quorum.Discard:
		d.tasks.running.Go(a.Staged.Discard)
	case quorum.Log:
		d.tasks.logLines.add(func() { d.Logf(a.Level, "%s", a.Text) })
	case quorum.Fail:
		go d.fail(a.Err)
	default:
		panic(fmt.Sprintf("BUG: nobody performs a %T", a))
	}
}

// startWrite passes a write on to the goroutine that makes it. REQUIRES: d.mu.
func (d *driver) startWrite(w quorum.Write) {
	invariant.Assert(len(d.tasks.writes) == 0, "member: a second write would block the step")
	if d.tasks.keptWrite != nil {
		*d.tasks.keptWrite = w.Run
	} else {
		d.tasks.writes <- w
	}
}

// fail ends the server. Fatal may close the driver, so no goroutine that close waits for may call it.
func (d *driver) fail(err error) {
	d.Logf(logs.Warning, "This member cannot continue safely and is exiting: %v", err)
	d.Fatal(err)
}

// runTimer makes a step at each of the node's deadlines.
func (d *driver) runTimer() {
	timer := clock.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-d.tasks.ctx.Done():
			return
		case <-d.tasks.wakeup:
		case <-timer.C:
			d.step(nil)
		}
		d.mu.Lock()
		d.observeMembers()
		d.tasks.deadline = d.node.Deadline()
		timer.Reset(d.tasks.deadline - proc.Uptime())
		d.mu.Unlock()
	}
}

// propose makes a step whenever the feed has grown, or a commit delay is over.
func (d *driver) propose() {
	for {
		select {
		case <-d.tasks.ctx.Done():
			return
		case <-d.barrier.grown:
		case <-d.proposer.delay.C:
		}
		d.step(nil)
	}
}

// write makes the node's writes to the log.
func (d *driver) write() {
	for {
		select {
		case <-d.tasks.ctx.Done():
			return
		case w := <-d.tasks.writes:
			err := w.Run()
			d.requestUpkeep()
			d.stepAndWrite(func(n *quorum.Node) { n.Written(err) })
		}
	}
}

// requestUpkeep schedules the log's background maintenance. It is called after each write to the log.
func (d *driver) requestUpkeep() {
	if !d.tasks.upkeepDue.Swap(true) || d.log.NeedsSpare() {
		d.tasks.upkeep.Raise()
	}
}

const (
	// upkeepPeriod is how long the log's mark file, which records how much of the log is durable, may stay unsynced.
	upkeepPeriod = 500 * time.Millisecond
	// idleUpkeepPeriod is how long an idle member may take to notice that its folder is gone.
	idleUpkeepPeriod = time.Second
)

// runUpkeep runs the log's maintenance: soon after a write, at once if the spare segment is used up, and rarely
// otherwise.
func (d *driver) runUpkeep() {
	timer := clock.NewTimer(0)
	defer timer.Stop()
	for soon := true; ; {
		select {
		case <-d.tasks.ctx.Done():
			return
		case <-timer.C:
			soon = false
			timer.Reset(idleUpkeepPeriod)
			d.tasks.upkeepDue.Store(false)
		case <-d.tasks.upkeep:
			if !soon {
				soon = true
				timer.Reset(upkeepPeriod)
			}
			if !d.log.NeedsSpare() {
				continue
			}
		}
		if err := d.log.Upkeep(); err != nil {
			go d.fail(fmt.Errorf("writing the group's log: %w", err))
			return
		}
		if d.log.NeedsUpkeep() { // the disk is full, or writes go on
			d.requestUpkeep()
		}
	}
}

// everySecond calls f until the driver closes.
func (t *tasks) everySecond(f func()) {
	ticker := clock.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-t.ctx.Done():
			return
		case <-ticker.C:
			f()
		}
	}
}

// startDeletion runs work, which deletes obsolete log files, on a new goroutine and logs any error.
func (t *tasks) startDeletion(work func() error, logf func(logs.Level, string, ...any)) {
	t.running.Go(func() {
		if err := work(); err != nil {
			logf(logs.Warning, "Can't delete files that the group's log no longer needs: %v", err)
		}
	})
}

func (d *driver) probe(addr quorum.Addr) {
	hello, err := d.links.Probe(d.tasks.ctx, addr)
	d.step(func(n *quorum.Node) { n.Probed(addr, hello, err) })
}

// linkHandler implements transport.Handler.
type linkHandler struct{ d *driver }

func (h linkHandler) Receive(batch []quorum.Message) (misdirected bool) {
	step := h.d.step
	if batch[0].Bulk() { // heartbeats and votes come on a connection of their own, which never waits for the disk
		step = h.d.stepAndWrite
	}
	step(func(n *quorum.Node) {
		self := n.Conditions().Self
		for _, m := range batch {
			misdirected = misdirected || m.To != self
			n.Receive(m)
		}
	})
	h.d.Durability.Progress.Fire() // wake clients that are blocked in WAIT
	return misdirected
}

func (h linkHandler) Unreachable(to quorum.Addr) {
	h.d.step(func(n *quorum.Node) { n.Unreachable(to) })
}

func (h linkHandler) Hello() quorum.Hello {
	h.d.mu.Lock()
	defer h.d.mu.Unlock()
	hello := h.d.node.Hello()
	if hello.Leads { // the users in a follower's files are not in effect, and may be outdated
		hello.FileUsers = h.d.sharing.fileUsers
	}
	return hello
}

func (h linkHandler) ReceiveSnapshot(t quorum.Transfer, size int64, open func() io.Reader) error {
	return h.d.snapshots().receive(t, size, open)
}

func (h linkHandler) Pipe(nc net.Conn, config *tls.Config) { h.d.router.Accept(nc, config) }

// scrubRate is how many bytes of its files a member checks in a second. That is little for a disk, and 84 GB a day.
const scrubRate = 1 << 20

// scrubbing finds corrupt files while they can still be rewritten from the data in memory.
type scrubbing struct {
	d     *driver
	files wal.Scrubber
}

// checkSome verifies the next scrubRate bytes, and reports damage to the node. It is called once a second.
func (s *scrubbing) checkSome() {
	if err := s.files.Scrub(scrubRate); err != nil {
		s.d.step(func(n *quorum.Node) { n.FileDamaged(err) })
	}
}
