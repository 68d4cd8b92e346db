package persist

import (
	"context"
	"errors"
	"sync"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// Errors that the commands answer with.
const (
	ErrSaving = command.ReplyError("ERR Background save already in progress")
	ErrBusy   = command.ReplyError(
		"ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule a BGSAVE whenever possible.")
	ErrRewriting = command.ReplyError("ERR Background append only file rewriting already in progress")
	ErrNoRewrite = command.ReplyError(
		"ERR Can't execute an AOF background rewriting. Please check the server logs for more information.")
	ErrLoading = command.ReplyError("LOADING Valkey is loading the dataset in memory")
	ErrNoSave  = command.ReplyError("ERR Background saving is currently not in progress or scheduled")
)

// errStopped refuses a save while the server stops.
const errStopped = command.ReplyError("ERR The server is shutting down")

// job is a kind of persistence work. Jobs exclude each other, because the keyspace supports only one snapshot at a
// time, and none may be taken during a load.
type job uint8

const (
	idle   job = iota
	saving     // foreground save for a client or the shutdown; can't be cancelled
	backgroundSaving
	rewriting
	loading
)

// saves reports whether j writes a snapshot.
func (j job) saves() bool { return j == saving || j == backgroundSaving }

// jobState says which job runs and which ones wait.
type jobState struct {
	running   job
	snap      *keyspace.Snapshot // the running job's snapshot; nil until it is taken
	cancelled bool               // the running job has to end without a result
	loadWaits bool               // a load takes over when the running job ends
	urgent    int                // how many loads and foreground saves want to run next
	stopped   bool               // the server shuts down
	scheduled [loading]bool      // jobs to start as soon as possible, indexed by job
}

// jobs lets one job run at a time. It knows nothing of what the jobs do. It is ready
// for use when zero, and safe for concurrent use.
type jobs struct {
	mu        sync.Mutex
	now       jobState
	ctx       context.Context // ends if the latest save or rewrite is cancelled
	cancelCtx context.CancelFunc

	changed event.Signal    // fires after each change that a job or a caller in the queue may be waiting for
	queue   event.WaitQueue // the callers of RetryWhileBusy
	pending sync.WaitGroup  // saves and rewrites that the shutdown waits for
}

// state returns a copy of the present state.
func (j *jobs) state() jobState {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.now
}

// begin makes next, a save or a rewrite, the running job; the caller has to call end.
// The error says what prevents that. Only a final job begins after stop.
func (j *jobs) begin(next job, final bool) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.now.running.saves():
		return ErrSaving
	case j.now.running == loading:
		return ErrLoading
	case j.now.stopped && !final:
		return errStopped
	case j.now.running == rewriting:
		return ErrBusy
	}
	j.now.running = next
	j.ctx, j.cancelCtx = context.WithCancel(context.Background())
	if next.saves() {
		next = backgroundSaving // any save satisfies a scheduled BGSAVE
	}
	j.now.scheduled[next] = false
	j.pending.Add(1)
	return nil
}

// beginLoad waits for the running job, whose snapshot needs the current data, and then makes a load the running job, so
// that half-loaded data cannot be saved. The caller must call end.
func (j *jobs) beginLoad() {
	defer j.overtakeQueue()()
	for !j.tryBeginLoad() {
		j.awaitIdle()
	}
}

func (j *jobs) tryBeginLoad() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now.running != idle {
		return false
	}
	j.now.running = loading
	return true
}

// loadNext is like beginLoad, but does not block. The load becomes the running job as soon as the current job ends,
// with no other job in between. The current job must not be a load.
func (j *jobs) loadNext() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now.running == idle {
		j.now.running = loading
	} else {
		j.now.loadWaits = true
	}
}

// attach records the snapshot of the running job, so that cancel can abort it.
func (j *jobs) attach(c *keyspace.Snapshot) {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.snap = c
	if j.now.cancelled {
		c.Abort()
	}
}

// end ends the running job.
func (j *jobs) end() {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now.running != loading {
		j.pending.Done()
	}
	j.now.running, j.now.snap, j.now.cancelled = idle, nil, false
	if j.now.loadWaits {
		j.now.running, j.now.loadWaits = loading, false
	}
}

// awaitIdle speeds up the running job's snapshot and waits until no job runs. Another job may begin right away.
func (j *jobs) awaitIdle() {
	j.changed.WaitFor(context.Background(), func() bool {
		now := j.state()
		if now.snap != nil {
			now.snap.Pacer.UseShortTimeSlices()
		}
		return now.running == idle
	})
}

// overtakeQueue keeps the callers queued in RetryWhileBusy waiting until done is called. Otherwise a load could cancel
// one snapshot, only to wait for the next.
func (j *jobs) overtakeQueue() (done func()) {
	add := func(n int) {
		defer j.changed.Fire()
		j.mu.Lock()
		defer j.mu.Unlock()
		j.now.urgent += n
	}
	add(1)
	return func() { add(-1) }
}

// IsBusy reports whether err says that another save or rewrite is in the way.
func IsBusy(err error) bool { return errors.Is(err, ErrSaving) || errors.Is(err, ErrBusy) }

// RetryWhileBusy calls try, which starts a snapshot. Only one snapshot can run at a time, so if the error IsBusy, the
// caller joins a queue, and tries again once the other job has ended. Queued callers keep their order, but a job that
// finds no snapshot running starts without queueing. RetryWhileBusy returns the last error of try, or the cause of ctx.
// The caller holds no worker lock.
func (m *Manager) RetryWhileBusy(ctx context.Context, try func() error) error {
	err := try()
	if !IsBusy(err) {
		return err
	}
	j := &m.jobs
	waiter := j.queue.Join(func() bool { return true })
	defer waiter.Leave()
	retry := func() (done bool) {
		if now := j.state(); now.running.saves() || now.running == rewriting || now.urgent > 0 {
			return false
		}
		err = try()
		return !IsBusy(err)
	}
	if !event.Wait(ctx, waiter.Ready()) || !j.changed.WaitFor(ctx, retry) {
		return context.Cause(ctx)
	}
	return err
}

// cancel reports whether a job of that kind runs, and makes it end soon without a result.
func (j *jobs) cancel(kind job) bool {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.now.running != kind {
		return false
	}
	j.now.cancelled = true
	j.cancelCtx()
	if j.now.snap != nil { // if nil, attach will abort the snapshot
		j.now.snap.Abort()
	}
	return true
}

// cancelled reports whether the running job has been cancelled.
func (j *jobs) cancelled() bool { return j.state().cancelled }

// context returns a context that ends if the running job, a save or a rewrite, is cancelled.
func (j *jobs) context() context.Context {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.ctx
}

// schedule notes that a background save or a rewrite is wanted.
func (j *jobs) schedule(kind job) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.scheduled[kind] = true
}

// unschedule cancels a scheduled job, and reports whether it was scheduled.
func (j *jobs) unschedule(kind job) (was bool) {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	was, j.now.scheduled[kind] = j.now.scheduled[kind], false
	return was
}

// hold runs f and counts it as pending work, so that the shutdown waits for f even before its job has begun. After stop
// it returns errStopped without calling f.
func (j *jobs) hold(f func() error) error {
	j.mu.Lock()
	if j.now.stopped {
		j.mu.Unlock()
		return errStopped
	}
	j.pending.Add(1)
	j.mu.Unlock()
	defer j.pending.Done()
	return f()
}

// stop forgets the scheduled jobs and refuses new ones until resume.
func (j *jobs) stop() {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.stopped = true
	clear(j.now.scheduled[:])
}

// wait returns when all saves and rewrites have ended. Call stop first.
func (j *jobs) wait() { j.pending.Wait() }

func (j *jobs) resume() {
	defer j.changed.Fire()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now.stopped = false
}
