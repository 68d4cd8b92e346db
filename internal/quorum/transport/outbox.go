package transport

import (
	"errors"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// redialPause is the least time between two dials for one destination.
const redialPause = 50 * time.Millisecond

// Sizes in bytes, as sizeOf estimates them.
const (
	// An outbox that holds this much drops further messages. The batch that is being written does not count. Raft
	// keeps at most half as much in flight to a follower.
	maxQueue = 16 << 20
	// maxDirectWrite is the most that Flush encrypts itself. More would take longer than waking a goroutine.
	maxDirectWrite = 32 << 10
)

// destination names one of the two links to an address.
type destination struct {
	addr quorum.Addr
	bulk bool
}

// sizeOf estimates the memory that m holds, in bytes.
func sizeOf(m quorum.Message) int {
	const perMessage, perEntry, perReport = 256, 64, 1024
	if m.Raft == nil {
		return perReport
	}
	size := perMessage + len(m.Raft.GetContext()) + len(m.Raft.GetSnapshot().GetData())
	for _, entry := range m.Raft.GetEntries() {
		size += perEntry + len(entry.GetData())
	}
	return size
}

// outbox is the queue of one destination. Its goroutine dials, and makes the writes that may block. The outbox exists
// for as long as it has a connection or messages.
type outbox struct {
	t *Transport
	destination
	wake      event.Wakeup
	unflushed bool   // the outbox is in t.unflushed; guarded by t.mu
	remote    string // the connection's remote ip:port, or ""; guarded by t.mu

	mu    sync.Mutex
	queue []quorum.Message
	size  int
	// ready is the connection that flush may write to directly. It is nil while the outbox's goroutine uses the
	// connection, or earlier bytes are still unwritten.
	ready *sender
}

// add queues m, and reports whether there was room.
func (o *outbox) add(m quorum.Message) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.size >= maxQueue {
		return false
	}
	o.queue = append(o.queue, m)
	o.size += sizeOf(m)
	return true
}

func (o *outbox) empty() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.queue) == 0
}

// flush writes the queue if that is quick, and leaves the rest to the goroutine.
func (o *outbox) flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ready == nil || o.size > maxDirectWrite {
		o.wake.Raise()
		return
	}
	if !o.ready.trySend(o.queue) {
		o.ready = nil
		o.wake.Raise()
	}
	clear(o.queue)
	o.queue, o.size = o.queue[:0], 0
}

// take returns the queue, and puts the empty slice spare in its place. From then on, flush leaves the connection alone.
func (o *outbox) take(spare []quorum.Message) []quorum.Message {
	o.mu.Lock()
	defer o.mu.Unlock()
	batch := o.queue
	o.queue, o.size, o.ready = spare, 0, nil
	return batch
}

// setReady lets flush write to s, which may be nil.
func (o *outbox) setReady(s *sender) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ready = s
}

// run makes one connection after another, while there is something to send.
func (o *outbox) run() {
	pause := clock.NewTimer(redialPause)
	defer pause.Stop()
	for {
		if err := o.connect(); err != nil && err != errIdle {
			o.t.lose(o)
			o.logFailure(err)
		}
		select {
		case <-pause.C:
		case <-o.t.closing:
		}
		if o.t.retire(o) {
			return
		}
		pause.Reset(redialPause)
	}
}

func (o *outbox) logFailure(err error) {
	level := logs.Debug // quorum.Node already logs an unreachable member, once
	if errors.Is(err, errMalformed) {
		level = logs.Warning
	}
	o.t.opts.Logf(level, "The link to quorum member %s has failed: %v", o.addr, err)
}

// connect dials, and sends until the connection ends. It returns nil if that is because the transport closes.
func (o *outbox) connect() error {
	epoch := o.t.presentEpoch()
	conn, err := o.t.dial(epoch, o.addr, kindMessages)
	if err != nil {
		return err
	}
	defer closeWith(epoch, conn.NetConn())()
	o.setRemote(conn.RemoteAddr().String())
	defer o.setRemote("")
	s := startSender(conn, o.t.opts.Timeout)

	var batch []quorum.Message
	for {
		batch = o.take(batch[:0])
		s.send(batch)
		clear(batch)
		o.setReady(s)
		select {
		case <-o.wake:
		case <-s.ended:
			o.setReady(nil)
			return s.cause()
		case <-o.t.closing:
			s.send(o.take(nil))
			s.finish()
			return nil
		}
	}
}
