package follow

import (
	"context"
	"fmt"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
)

const (
	// queueLimit is how many bytes of compressed segments may wait for the store before the archiver disconnects.
	queueLimit = 64 << 20
	// uploadOverhead is about how many bytes a segment takes beside its file.
	uploadOverhead = 512
	retryDelay     = time.Second
)

// upload is a segment on its way to the store.
type upload struct {
	stream  *archive.Stream
	segment *archive.Segment
	file    []byte
}

func (u upload) size() int { return len(u.file) + uploadOverhead }

// queue stores segments in their order, so that a crash leaves no hole. It repeats each until the store has it.
type queue struct {
	out    report.Printer
	added  peer.Signal
	cancel context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex
	waiting []upload
	bytes   int
	closed  bool
}

func startQueue(out report.Printer) *queue {
	ctx, cancel := context.WithCancel(context.Background())
	q := &queue{out: out, added: peer.NewSignal(), cancel: cancel, done: make(chan struct{})}
	go q.run(ctx)
	return q
}

func (q *queue) add(u upload) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, u)
	q.bytes += u.size()
	q.added.Raise()
}

// size returns how many bytes wait.
func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}

// close waits until all segments are stored, for at most timeout.
func (q *queue) close(timeout time.Duration) error {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.added.Raise()
	defer q.cancel()
	defer clock.AfterFunc(clock.Real, timeout, q.cancel)()
	<-q.done
	if len(q.waiting) > 0 {
		return fmt.Errorf("could not store the writes from %v on", q.waiting[0].segment.Start)
	}
	return nil
}

func (q *queue) run(ctx context.Context) {
	defer close(q.done)
	for {
		u, closed := q.first()
		if u.segment == nil {
			if closed || !q.added.Wait(ctx) {
				return
			}
			continue
		}
		if !q.store(ctx, u) {
			return
		}
		q.removeFirst()
	}
}

// first returns the oldest upload, which is zero if there is none.
func (q *queue) first() (u upload, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		u = q.waiting[0]
	}
	return u, q.closed
}

func (q *queue) removeFirst() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= q.waiting[0].size()
	q.waiting[0] = upload{}
	q.waiting = q.waiting[1:]
}

// store reports whether the store has taken u before the end of ctx.
func (q *queue) store(ctx context.Context, u upload) bool {
	for failures := 0; ; failures++ {
		err := u.stream.Put(ctx, u.segment, u.file)
		switch {
		case err == nil && failures > 0:
			q.out.Say("The store takes segments again.")
		case err != nil && failures == 0:
			q.out.Warn("cannot store a segment, trying again until it works: %v", err)
		}
		if err == nil || !clock.SleepContext(ctx, retryDelay) {
			return err == nil
		}
	}
}
