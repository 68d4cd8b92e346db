package logs

import (
	"fmt"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

const (
	queueBytes = 256 << 10              // limit on the bytes of undelivered lines
	queueGrace = 200 * time.Millisecond // how long a full queue waits, once, before it drops lines
)

// queue decouples the server from a destination that may block, such as a pipe. A goroutine
// delivers the lines in order and exists only while there are any.
type queue struct {
	deliver func(level Level, text string)
	report  func(message string) // delivers a warning about dropped lines

	mu      sync.Mutex
	lines   []queuedLine
	bytes   int
	dropped int           // once it is above 0, all lines are dropped until the reader has caught up
	drained chan struct{} // closed when the goroutine ends; nil while there is none
}

type queuedLine struct {
	level Level
	text  string
}

func (q *queue) put(level Level, text string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.dropped == 0 && q.bytes >= queueBytes {
		q.mu.Unlock()
		caughtUp := q.flush(queueGrace)
		q.mu.Lock()
		if !caughtUp && q.drained != nil {
			q.dropped++
			return
		}
	}
	if q.dropped > 0 {
		q.dropped++
		return
	}
	q.lines = append(q.lines, queuedLine{level, text})
	q.bytes += len(text) + 1 // empty lines count too
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
}

func (q *queue) drain() {
	for {
		lines, dropped := q.take()
		for _, l := range lines {
			q.deliver(l.level, l.text)
		}
		if dropped > 0 {
			q.report(fmt.Sprintf("Dropped %d log lines because the log destination was too slow.", dropped))
		} else if len(lines) == 0 {
			return
		}
	}
}

// take empties the queue. If it returns nothing, the goroutine must end.
func (q *queue) take() (lines []queuedLine, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, dropped = q.lines, q.dropped
	q.lines, q.bytes, q.dropped = nil, 0, 0
	if len(lines) == 0 && dropped == 0 {
		close(q.drained)
		q.drained = nil
	}
	return lines, dropped
}

// flush waits at most d and reports whether all lines have been delivered.
func (q *queue) flush(d time.Duration) bool {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return true
	}
	late := clock.NewTimer(d)
	defer late.Stop()
	select {
	case <-drained:
		return true
	case <-late.C:
		return false
	}
}
