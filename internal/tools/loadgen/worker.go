package loadgen

import (
	"errors"
	"time"
)

const (
	maxWait = 50 * time.Millisecond

	// An open loop holds back its batches while a connection has this many unsent bytes or
	// unanswered batches. That bounds its memory. The batches stay due, so the delay still counts.
	maxUnsent     = 1 << 20
	maxUnanswered = 1 << 16

	// maxIssue keeps a thread that is behind its schedule from neglecting the replies.
	maxIssue = 64
)

// ErrClosed means that the server closed a connection.
var ErrClosed = errors.New("the server closed the connection")

// conn is one connection of the load.
type conn struct {
	id      int
	socket  *socket
	tls     *secureConn // nil without TLS
	spent   bool        // must reconnect before the next batch
	source  Source
	counter Counter
	waiting queue[sentBatch]
}

// backedUp reports whether an open loop must hold back the connection's next batch.
func (c *conn) backedUp() bool {
	unanswered := c.waiting.len()
	return unanswered >= maxUnanswered || (unanswered > 0 && c.socket.unsent() >= maxUnsent)
}

// sentBatch is a batch that is not fully answered.
type sentBatch struct {
	due  time.Duration
	left int // replies to come
}

// worker drives the connections of one thread.
type worker struct {
	g      *Generator
	plan   *Plan
	poller *poller
	plain  []byte // for decrypted input

	schedule   schedule
	ready      queue[*conn] // connections that may send next; all of them in an open loop
	unanswered int          // number of batches awaiting replies
	result     Result
}

func newWorker(g *Generator) (w *worker, err error) {
	w = &worker{g: g, plan: &g.plan, plain: make([]byte, maxRecord)}
	w.poller, err = newPoller(w.receive)
	return w, err
}

// add opens the connection with the given number.
func (w *worker) add(id int) error {
	c := &conn{id: id, source: w.plan.Source(id)}
	if w.plan.Refused != nil {
		c.counter.Refused = func(reply ReplyError) error { return w.plan.Refused(id, reply) }
	}
	w.ready.push(c)
	return w.connect(c)
}

// connect gives c a new socket.
func (w *worker) connect(c *conn) error {
	opened, err := w.plan.Connect(c.id)
	if err != nil {
		return err
	}
	c.spent = false
	c.counter = Counter{Refused: c.counter.Refused}
	c.tls, _ = opened.(*secureConn)
	if c.tls != nil {
		opened = c.tls.detach()
	}
	c.socket, err = w.poller.add(opened, c)
	return err
}

// run sends and receives until the schedule is over and all batches are answered, or some thread fails.
func (w *worker) run(s schedule) error {
	w.schedule = s
	w.result = Result{}
	for !w.g.failed.Load() {
		if w.plan.Check != nil {
			if err := w.plan.Check(); err != nil {
				return err
			}
		}
		wait, more, err := w.issue()
		finished := !more && w.unanswered == 0
		if err != nil || finished {
			return err
		}
		if w.plan.Open {
			wait -= timerSlack // or the latencies would include how late the timer was
		}
		if w.plan.OwnCore {
			wait = 0
		}
		events, err := w.poller.poll(min(max(wait, 0), maxWait))
		if err != nil {
			return err
		}
		if events == 0 && wait <= 0 && !w.plan.OwnCore {
			yield() // the server may need this core
		}
	}
	return nil
}

// issue sends the batches that are due. It returns how long there is nothing to send unless a
// reply arrives, and whether the run has any more to send.
func (w *worker) issue() (wait time.Duration, more bool, err error) {
	for range maxIssue {
		if w.ready.len() == 0 {
			return maxWait, true, nil
		}
		c := *w.ready.first()
		now := w.plan.Clock()
		due := w.schedule.due(now)
		size := int64(w.plan.Batch)
		switch {
		case due > w.schedule.end || w.g.left.Load() <= 0:
			return maxWait, false, nil
		case due > now:
			return due - now, true, nil
		case c.backedUp():
			return maxWait, true, nil
		case w.g.left.Add(-size) <= -size: // another thread took the last batch
			return maxWait, false, nil
		}
		w.schedule.advance(now)
		if err := w.send(c, due); err != nil {
			return 0, false, err
		}
	}
	return 0, true, nil
}

// send sends a batch on the first of the ready connections.
func (w *worker) send(c *conn, due time.Duration) (err error) {
	w.ready.pop()
	if w.plan.Open {
		w.ready.push(c)
	}
	if c.spent {
		if err := w.connect(c); err != nil {
			return err
		}
	}

	c.waiting.push(sentBatch{due, w.plan.Batch})
	w.unanswered++
	batch := c.source()
	if c.tls != nil {
		if batch, err = c.tls.encrypt(batch); err != nil {
			return err
		}
	}
	return w.poller.send(c.socket, batch)
}

// receive takes what a socket has read.
func (w *worker) receive(c *conn, input []byte) (err error) {
	now := w.plan.Clock()
	if c.tls != nil {
		err = c.tls.decrypt(input, w.plain, &c.counter)
	} else {
		err = c.counter.Add(input)
	}
	if err != nil {
		return err
	}
	replies := int(c.counter.Replies)
	w.result.Nils += c.counter.Nils
	c.counter.Replies, c.counter.Nils = 0, 0
	for replies > 0 && c.waiting.len() > 0 { // any others are messages that no request asked for
		replies -= w.match(c, replies, now)
	}
	return nil
}

// match gives replies to the oldest batch of c, and returns how many it took.
func (w *worker) match(c *conn, replies int, now time.Duration) int {
	batch := c.waiting.first()
	n := min(replies, batch.left)
	w.result.Replies += int64(n)
	w.result.Elapsed = now - w.schedule.begin
	if w.plan.Replied != nil {
		w.plan.Replied(c.id, n, batch.due, now)
	}

	batch.left -= n
	if batch.left > 0 {
		return n
	}
	c.waiting.pop()
	w.unanswered--
	if !w.plan.Open {
		w.ready.push(c)
	}

	if w.plan.Reconnect {
		w.poller.remove(c.socket)
		c.spent = true
	}
	return n
}

// queue is a first-in, first-out list that reuses its memory.
type queue[T any] struct {
	items []T
	head  int
}

func (q *queue[T]) len() int { return len(q.items) - q.head }

func (q *queue[T]) first() *T { return &q.items[q.head] }

func (q *queue[T]) push(item T) { q.items = append(q.items, item) }

func (q *queue[T]) pop() {
	q.head++
	if q.head >= q.len() { // half is unused, so moving the rest to the front costs O(1) per pop
		kept := copy(q.items, q.items[q.head:])
		q.items = q.items[:kept]
		q.head = 0
	}
}
