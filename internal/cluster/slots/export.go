package slots

import (
	"bufio"
	"context"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/storage/feed"
	"sigrun/internal/sys/logs"
)

// export is the connection to a target. One goroutine reads it, one writes it, and one copies the
// slots' writes from the feed to the queue, so that the feed keeps nothing for a slow target.
type export struct {
	s      *Service
	job    *migration.Job
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex // guards what follows
	queued  sync.Cond
	queue   []parcel
	backlog int64        // bytes in the queue
	reader  *feed.Reader // from the cut on
	filter  filter
	failure string
	ended   bool // nobody takes from the queue any more
}

// parcel is commands or a snapshot.
type parcel struct {
	commands []byte
	snapshot *persist.Export
}

func newExport(s *Service, j *migration.Job) *export {
	x := &export{s: s, job: j}
	x.queued.L = &x.mu
	x.ctx, x.cancel = context.WithCancel(s.ctx)
	target := s.view.Nodes[j.Target]
	port := target.NodePort(s.Engine.Config.Bool(config.TLSReplication))
	s.running.Go(func() {
		conn, err := s.Dialer.Open(x.ctx, net.JoinHostPort(target.IP, strconv.Itoa(port)))
		if err != nil {
			s.event(func(m *migration.Machine) { m.Fail(j, "Unable to connect to target node: "+err.Error()) })
			return
		}
		s.running.Go(func() { x.write(countedConn{conn, &s.exported}) })
		s.event(func(m *migration.Machine) { m.Connected(j) })
		x.read(bufio.NewReader(conn))
		x.end()
		s.event(func(m *migration.Machine) { m.Disconnected(j) })
	})
	return x
}

// read reports the target's replies and messages until the connection ends. No word of a message
// holds a line break, so each takes two lines.
func (x *export) read(r *bufio.Reader) {
	var err error
	line := func() string {
		var b []byte
		if err == nil {
			b, err = r.ReadSlice('\n')
		}
		return strings.TrimRight(string(b), "\r\n")
	}
	for {
		head, word := line(), ""
		count, isMessage := strings.CutPrefix(head, "*")
		n, _ := num.ParseInt([]byte(count))
		for i := int64(0); isMessage && i < n && err == nil; i++ {
			if _, arg := line(), line(); i == 2 { // after CLUSTER SYNCSLOTS
				word = arg
			}
		}
		switch {
		case err != nil:
			return
		case isMessage:
			x.s.event(func(m *migration.Machine) { m.Received(x.job, word) })
		default:
			x.s.event(func(m *migration.Machine) { m.Replied(x.job, head) })
		}
	}
}

// write sends the queue. It goes on after an error, because a queued cut must be walked.
func (x *export) write(conn net.Conn) {
	for p, ok := x.take(); ok; p, ok = x.take() {
		var err error
		if p.snapshot == nil {
			_, err = conn.Write(p.commands)
		} else if err = p.snapshot.StreamSlots(conn); err == nil {
			x.s.event(func(m *migration.Machine) { m.SnapshotSent(x.job) })
		}
		if err != nil {
			_ = conn.Close() // at once, so that nothing follows the gap
		}
	}
}

// countedConn counts the bytes that are written to it.
type countedConn struct {
	net.Conn
	total *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.total.Add(int64(n))
	return n, err
}

// take waits for the next parcel.
func (x *export) take() (p parcel, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.queue) == 0 {
		if x.ended {
			return p, false
		}
		x.queued.Wait()
	}
	p, x.queue[0], x.queue = x.queue[0], parcel{}, x.queue[1:]
	x.backlog -= int64(len(p.commands))
	return p, true
}

// put adds a parcel to the queue. REQUIRES: x.mu.
func (x *export) put(p parcel) {
	x.queue = append(x.queue, p)
	x.backlog += int64(len(p.commands))
	x.queued.Signal()
}

func (x *export) send(command []byte) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pump()
	if x.failure == "" && !x.ended {
		x.put(parcel{commands: command})
	}
}

// snapshot makes the cut, unless the server is busy with another.
func (x *export) snapshot(w *exec.Worker) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.s.Engine
	if x.ended || x.job.State != migration.WaitingToSnapshot || e.State.Any(state.Loading) {
		return
	}
	snapshot, err := x.s.Persist.Replication.ExportSlots(w.Tx, x.job.Slots)
	if err != nil {
		return
	}
	reader, at := e.Feed.Tail()
	x.reader, x.filter = reader, filter{table: e.Table, slots: x.job.Slots, db: at.DB, sentDB: -1}
	x.put(parcel{snapshot: snapshot})
	x.s.machine.SnapshotBegan(x.job)
	x.s.running.Go(func() { x.keepPumping(snapshot) })
}

// pumpPeriod is how often an export looks at the feed. The handover does not wait for it.
const pumpPeriod = 2 * time.Millisecond

func (x *export) keepPumping(snapshot *persist.Export) {
	defer snapshot.Cancel()
	for ; x.ctx.Err() == nil; clock.Sleep(pumpPeriod) {
		x.mu.Lock()
		x.pump()
		if snapshot.Cancelled() {
			x.fail("Failed to perform snapshot")
		}
		x.mu.Unlock()
	}
}

// pump queues the writes that the feed has for the slots. REQUIRES: x.mu.
func (x *export) pump() {
	if x.reader == nil {
		return
	}
	e := x.s.Engine
	for end := e.Feed.End(); x.reader.Offset() < end && x.failure == ""; {
		view := x.reader.View(end)
		commands, err := x.filter.pass(view)
		x.reader.Advance(len(view))
		if len(commands) > 0 {
			x.put(parcel{commands: commands})
		}
		if err != nil {
			e.Logf(logs.Warning, "Slot migration %s cannot send a write: %v", x.job, err)
			x.fail(migration.CommandFailed)
		}
		if limit := int64(e.Config.OutputLimit(config.ReplicaClient).Hard); limit > 0 && x.backlog > limit {
			x.fail("The writes for the target exceed the client-output-buffer-limit of replicas")
		}
	}
}

// fail ends the connection for a reason of this side. REQUIRES: x.mu.
func (x *export) fail(why string) {
	x.failure = why
	x.cancel()
}

func (x *export) observe(m *migration.Machine) {
	x.mu.Lock()
	defer x.mu.Unlock()
	m.SetBacklog(x.job, x.backlog)
	if x.failure != "" {
		m.Fail(x.job, x.failure)
	}
}

// end lets go of the connection and the feed.
func (x *export) end() {
	x.cancel()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.reader != nil {
		x.reader.Close()
	}
	x.reader, x.ended = nil, true
	x.queued.Signal()
}

func (x *export) close() { x.end() }
