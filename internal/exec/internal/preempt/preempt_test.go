package preempt

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/internal/sys/thread"
	"sigrun/internal/testkit"
)

// fakeTimer records what it is told, and never expires.
type fakeTimer struct {
	thread.Timer
	clock    clock.Clock
	deadline clock.Mono // 0 if stopped
	calls    int
}

func (f *fakeTimer) Set(d time.Duration) { f.deadline, f.calls = f.clock.Mono().Add(d), f.calls+1 }
func (f *fakeTimer) Stop()               { f.deadline, f.calls = 0, f.calls+1 }

// rig is a monitor that has not been started, and two workers that hold their worker locks.
type rig struct {
	Monitor
	manual *clock.Manual
	fake   fakeTimer
	a, b   worker
}

type worker struct {
	*locking.Locks
	workerLock *keyspace.WorkerLock
}

func newRig(t *testing.T) *rig {
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, ks.Close()) })
	r := &rig{manual: clock.NewManual(1)}
	r.manual.Advance(time.Second)
	r.Clock, r.fake.clock, r.timer = r.manual, r.manual, &r.fake
	r.a.workerLock, r.b.workerLock = ks.NewWorkerLock(), ks.NewWorkerLock()
	for _, w := range []*worker{&r.a, &r.b} {
		w.Locks = &ks.NewTxn(w.workerLock, nil).Locks
		w.workerLock.Lock()
		t.Cleanup(w.workerLock.Unlock)
		t.Cleanup(w.Reattach)
		r.Watch(w.workerLock)
	}
	return r
}

func (r *rig) begin(w worker) {
	w.AllowPreemption(r.manual.Mono())
	r.Began(w.workerLock, r.manual.Mono())
}

// quickTicks runs n ticks of one quick command each, and checks that the timer would catch a slow one in time.
func (r *rig) quickTicks(t *testing.T, w worker, n int, pause time.Duration) {
	t.Helper()
	for range n {
		r.manual.Advance(pause)
		r.begin(w)
		if left := r.fake.deadline.Sub(r.manual.Mono()); left < Limit || left > latest {
			t.Fatalf("the timer expires %v after a command begins, want %v to %v", left, Limit, latest)
		}
		w.Reattach()
		r.Idle(w.workerLock)
	}
}

func TestOnlyOverdueSectionsArePreempted(t *testing.T) {
	r := newRig(t)
	r.Start(thread.NewTimer())
	defer r.Close()
	for range 2 { // the second time after the monitor has gone back to its timer
		r.begin(r.a)
		r.manual.Advance(Limit - time.Microsecond)
		want := scanResult{oldest: Limit - time.Microsecond, next: time.Microsecond}
		if seen := r.scan(); seen != want || r.a.Detached() {
			t.Errorf("just before the limit: scan = %+v, detached = %v; want %+v, false", seen, r.a.Detached(), want)
		}
		r.manual.Advance(time.Microsecond)
		testkit.Eventually(t, "the preemption", r.a.Detached)
		r.a.Reattach()
		testkit.Eventually(t, "the end of the polling", func() bool { return r.watched.Load() == nil })
	}
}

func TestTimerRunsBetweenTicksOnlyUnderSteadyLoad(t *testing.T) {
	r := newRig(t)
	r.quickTicks(t, r.a, 2*steadyTicks, 10*Limit)
	if r.fake.deadline != 0 {
		t.Error("the timer would expire between occasional commands")
	}
	r.quickTicks(t, r.a, steadyTicks, Limit/100)
	r.fake.calls = 0
	r.quickTicks(t, r.a, 1000, Limit/100)
	if r.fake.calls > 20 {
		t.Errorf("%d timer calls in 20 ms, want at most 20", r.fake.calls)
	}
	r.quickTicks(t, r.b, 1, Limit) // another worker takes the running timer over
}

func TestQuickCommandsDoNotHideAnotherWorkersSlowOne(t *testing.T) {
	r := newRig(t)
	r.begin(r.a)
	due := r.fake.deadline
	r.manual.Advance(Limit)
	r.begin(r.b)
	r.b.Reattach()
	r.Idle(r.b.workerLock)
	if r.fake.deadline == 0 || r.fake.deadline > due {
		t.Errorf("deadline = %d, want nonzero and at most %d", r.fake.deadline, due)
	}
	if r.prepareToWait() {
		t.Error("the monitor stops polling during a section")
	}
}

func TestMonitorPollsRarelyUntilACommandIsNearlySlow(t *testing.T) {
	r := newRig(t)
	var pauses []time.Duration
	r.poll(func(d time.Duration) {
		pauses = append(pauses, d)
		r.a.Reattach()
		if len(pauses) == 1 {
			r.begin(r.a)
			r.manual.Advance(Limit * 3 / 4)
		}
	})
	if len(pauses) != 1+calmScans || [3]time.Duration(pauses) != [...]time.Duration{calmPeriod, Limit / 4, Limit} {
		t.Errorf("pauses = %v, want %d starting with %v, %v, %v", pauses, 1+calmScans, calmPeriod, Limit/4, Limit)
	}
}
