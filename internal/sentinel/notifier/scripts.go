// Package notifier runs a Sentinel's notification and reconfiguration scripts, with Valkey's
// limits and retries.
package notifier

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
)

const (
	maxRunning = 16
	maxQueued  = 256
	maxTries   = 10

	statusRetry    = 1 // the exit status with which a script asks for another try
	statusNotFound = 2 // stands for a program that could not be started
)

// Start starts a program, which is killed when ctx ends. wait returns the signal that ended
// it, or else 0 and its exit status.
type Start func(ctx context.Context, argv []string) (pid int, wait func() (signal, status int), err error)

// Limits are how long a script may run, and the pause before its second try. Each further
// pause is twice as long.
type Limits struct{ Runtime, RetryDelay time.Duration }

// Job describes a script that runs or waits.
type Job struct {
	Argv    []string
	Running bool
	PID     int
	Tries   int
	Start   time.Duration // when the script started or may next start, on the monotonic clock

	limits Limits
	stop   func() // cancels the job's timeout or retry timer
}

// Queue starts scripts in the order of their arrival. It is safe for concurrent use.
type Queue struct {
	clock  clock.Clock
	start  Start
	report func(event, text string)

	ctx     context.Context
	cancel  context.CancelFunc
	wakeup  event.Wakeup
	running sync.WaitGroup

	mu   sync.Mutex
	jobs []*Job
}

// New returns an empty queue. report gets the events about failed scripts, on any goroutine.
func New(c clock.Clock, start Start, report func(event, text string)) *Queue {
	q := &Queue{clock: c, start: start, report: report, wakeup: event.NewWakeup()}
	q.ctx, q.cancel = context.WithCancel(context.Background())
	q.running.Go(q.dispatch)
	return q
}

// Close kills the running scripts and drops the others.
func (q *Queue) Close() {
	q.cancel()
	q.running.Wait()
	for _, j := range q.Jobs() {
		j.stop()
	}
}

// Add queues a script without blocking. A full queue drops the oldest one that waits.
func (q *Queue) Add(argv []string, l Limits) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.jobs) == maxQueued {
		oldest := slices.IndexFunc(q.jobs, func(j *Job) bool { return !j.Running })
		q.remove(q.jobs[oldest])
	}
	q.jobs = append(q.jobs, &Job{Argv: argv, limits: l, stop: func() {}})
	q.wakeup.Raise()
}

// Jobs returns a copy of the queue.
func (q *Queue) Jobs() (all []Job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range q.jobs {
		all = append(all, *j)
	}
	return all
}

// remove drops a job. REQUIRES: q.mu.
func (q *Queue) remove(j *Job) {
	j.stop()
	q.jobs = slices.DeleteFunc(q.jobs, func(other *Job) bool { return other == j })
}

// dispatch starts the jobs that are due, until Close.
func (q *Queue) dispatch() {
	for q.wakeup.Wait(q.ctx) {
		for j := q.next(); j != nil; j = q.next() {
			q.launch(j)
		}
	}
}

// next marks the first job that may start as running, and returns it or nil.
func (q *Queue) next() (due *Job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Duration(q.clock.Mono())
	running := 0
	for _, j := range q.jobs {
		if j.Running {
			running++
		} else if due == nil && j.Start <= now {
			due = j
		}
	}
	if due == nil || running == maxRunning || q.ctx.Err() != nil {
		return nil
	}
	due.Running = true
	due.Start = now
	due.Tries++
	return due
}

// launch starts a job, and waits for it on another goroutine.
func (q *Queue) launch(j *Job) {
	ctx, kill := context.WithCancel(q.ctx)
	pid, wait, err := q.start(ctx, j.Argv)
	if err != nil {
		wait = func() (int, int) { return 0, statusNotFound }
	}

	q.mu.Lock()
	j.PID = pid
	j.stop = clock.AfterFunc(q.clock, j.limits.Runtime, kill)
	q.mu.Unlock()

	q.running.Go(func() {
		defer kill()
		signal, status := wait()
		if q.ctx.Err() != nil {
			return
		}
		if ctx.Err() != nil {
			q.report("-script-timeout", fmt.Sprint(j.Argv[0], " ", pid))
		}
		failed := signal != 0 || status != 0
		again := q.finish(j, signal != 0 || status == statusRetry)
		if failed && !again {
			q.report("-script-error", fmt.Sprint(j.Argv[0], " ", signal, status))
		}
	})
}

// finish removes a job that has ended, or schedules its next try. It reports whether the job will run again.
func (q *Queue) finish(j *Job, retry bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.wakeup.Raise()
	if !retry || j.Tries == maxTries {
		q.remove(j)
		return false
	}
	j.stop()
	pause := j.limits.RetryDelay << (j.Tries - 1)
	j.Running = false
	j.PID = 0
	j.Start = time.Duration(q.clock.Mono()) + pause
	j.stop = clock.AfterFunc(q.clock, pause, q.wakeup.Raise)
	return true
}
