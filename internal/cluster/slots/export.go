package slots

import (
	"bufio"
	"context"
	"net"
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
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/sys/logs"
)

// exporter is the connection to a target. One goroutine reads it, one writes it, and one copies the
// slots' writes from the feed to the queue, so that the feed keeps nothing for a slow target. It
// implements migration.Link.
type exporter struct {
	s      *Service
	job    *migration.Job
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex // guards what follows
	queued  sync.Cond
	queue   []queueItem
	backlog int64   // bytes in the queue
	stream  *Stream // nil before the snapshot and after Close
	failure string  // why this side has ended the connection
	ended   bool    // Close has been called
}

// queueItem is either commands or a snapshot.
type queueItem struct {
	commands []byte
	snapshot *persist.Export
}

// newExporter begins to connect to the target of j.
func newExporter(s *Service, j *migration.Job) *exporter {
	x := &exporter{s: s, job: j}
	x.queued.L = &x.mu
	x.ctx, x.cancel = context.WithCancel(s.ctx)

	addr := s.view.Nodes[j.Target].DialAddr(s.Config.Bool(config.TLSReplication))
	s.running.Go(func() { x.run(addr) })
	return x
}

// run connects, and then reads until the connection ends.
func (x *exporter) run(addr string) {
	s, j := x.s, x.job
	conn, err := s.Dialer.Open(x.ctx, addr)
	if err != nil {
		s.event(func(m *migration.Machine) { m.Fail(j, "Unable to connect to target node: "+err.Error()) })
		return
	}
	s.running.Go(func() { x.write(countedConn{conn, &s.exported}) })
	s.event(func(m *migration.Machine) { m.Connected(j) })

	x.read(bufio.NewReader(conn))
	x.Close()
	s.event(func(m *migration.Machine) { m.Disconnected(j) })
}

// read reports the target's replies and messages until the connection ends.
func (x *exporter) read(in *bufio.Reader) {
	for {
		line, err := readLine(in)
		if err != nil {
			return
		}
		length, isMessage := strings.CutPrefix(line, "*")
		if !isMessage {
			x.s.event(func(m *migration.Machine) { m.Replied(x.job, line) })
			continue
		}

		words, _ := num.ParseInt([]byte(length))
		word, err := readMessage(in, words)
		if err != nil {
			return
		}
		x.s.event(func(m *migration.Machine) { m.Received(x.job, word) })
	}
}

// readMessage reads the words of a message, and returns the one after CLUSTER SYNCSLOTS. No word holds
// a line break, so each is a line with its length and a line with its text. Unlike a general parser,
// this needs no more memory than the buffer of in, whatever the target sends.
func readMessage(in *bufio.Reader, words int64) (subcommand string, err error) {
	const subcommandAt = 2
	for i := range words {
		if _, err := readLine(in); err != nil {
			return "", err
		}
		word, err := readLine(in)
		if err != nil {
			return "", err
		}
		if i == subcommandAt {
			subcommand = word
		}
	}
	return subcommand, nil
}

func readLine(in *bufio.Reader) (string, error) {
	b, err := in.ReadSlice('\n')
	return strings.TrimRight(string(b), "\r\n"), err
}

// write sends the queued items. It keeps draining the queue after an error, because a queued snapshot ends only when
// StreamSlots is called.
func (x *exporter) write(conn net.Conn) {
	for item, ok := x.take(); ok; item, ok = x.take() {
		if err := x.writeItem(conn, item); err != nil {
			_ = conn.Close() // close now, so that no later item is sent after the failed one
		}
	}
}

func (x *exporter) writeItem(conn net.Conn, item queueItem) error {
	if item.snapshot == nil {
		_, err := conn.Write(item.commands)
		return err
	}
	if err := item.snapshot.StreamSlots(conn); err != nil {
		return err
	}
	x.s.event(func(m *migration.Machine) { m.SnapshotSent(x.job) })
	return nil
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

// take waits for the next item.
func (x *exporter) take() (item queueItem, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.queue) == 0 {
		if x.ended {
			return item, false
		}
		x.queued.Wait()
	}
	item = x.queue[0]
	x.queue[0] = queueItem{}
	x.queue = x.queue[1:]
	x.backlog -= int64(len(item.commands))
	return item, true
}

// put adds an item to the queue. REQUIRES: x.mu.
func (x *exporter) put(item queueItem) {
	x.queue = append(x.queue, item)
	x.backlog += int64(len(item.commands))
	x.queued.Signal()
}

// Send implements migration.Link.
func (x *exporter) Send(command []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.pump() // queue earlier writes ahead of the command
	if x.failure == "" && !x.ended {
		x.put(queueItem{commands: resp.AppendCommand(nil, command...)})
	}
}

// snapshot starts and queues the snapshot of the job's slots, unless another snapshot is in progress.
func (x *exporter) snapshot(w *exec.World) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ended || x.job.State != migration.WaitingToSnapshot || x.s.State.Any(state.Loading) {
		return
	}
	stream, err := NewStream(w, StreamOptions{Persist: x.s.Persist, Table: x.s.Table, Slots: x.job.Slots})
	if err != nil {
		return // the next tick tries again
	}

	x.stream = stream
	x.put(queueItem{snapshot: stream.Snapshot})
	x.s.stepper.Machine.SnapshotBegan(x.job)
	x.s.running.Go(func() { x.keepPumping(stream.Snapshot) })
}

// pumpPeriod is how long writes accumulate in the feed before an export reads them as one batch. Waking the export for
// each write would slow down all writers. The final handover of the slots is not delayed by this period.
const pumpPeriod = 2 * time.Millisecond

func (x *exporter) keepPumping(snapshot *persist.Export) {
	defer snapshot.Cancel()
	for x.ctx.Err() == nil {
		x.mu.Lock()
		x.pump()
		if snapshot.Cancelled() {
			x.fail("Failed to perform snapshot")
		}
		x.mu.Unlock()
		clock.Sleep(pumpPeriod)
	}
}

// pump copies new writes to the exported slots from the feed to the send queue. REQUIRES: x.mu.
func (x *exporter) pump() {
	if x.stream == nil || x.failure != "" {
		return
	}
	switch effects, err := x.stream.Effects(x.backlog); {
	case err == ErrOutputLimit:
		x.fail("The writes for the target exceed the client-output-buffer-limit of replicas")
	case err != nil:
		x.s.Logf(logs.Warning, "Slot migration %s cannot send a write: %v", x.job, err)
		x.fail(migration.CommandFailed)
	case len(effects) > 0:
		x.put(queueItem{commands: effects})
	}
}

// fail records a local failure and closes the connection. REQUIRES: x.mu.
func (x *exporter) fail(why string) {
	x.failure = why
	x.cancel()
}

// Observe implements migration.Link.
func (x *exporter) Observe(m *migration.Machine) {
	x.mu.Lock()
	defer x.mu.Unlock()
	m.SetBacklog(x.job, x.backlog)
	if x.failure != "" {
		m.Fail(x.job, x.failure)
	}
}

// Close closes the connection and releases the feed. It is idempotent.
func (x *exporter) Close() {
	x.cancel()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.stream.Close()
	x.stream = nil
	x.ended = true
	x.queued.Signal()
}
