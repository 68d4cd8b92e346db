package preempt

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func TestOnlyOverdueSectionsArePreempted(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	testkit.NoError(t, err)
	defer func() { testkit.NoError(t, ks.Close()) }()
	gate := ks.NewGate()
	locks := &ks.NewTxn(gate, nil).Locks
	gate.Lock()
	defer gate.Unlock()
	manual := clock.NewManual(1)
	manual.Advance(time.Second)
	m := Monitor{Clock: manual}
	m.Watch(gate)

	locks.AllowPreemption(manual.Mono())
	manual.Advance(Limit - time.Microsecond)
	want := sight{open: true, oldest: Limit - time.Microsecond, next: time.Microsecond}
	if seen := m.look(); seen != want || locks.Aside() {
		t.Errorf("just before the limit: it sees %+v, aside %v", seen, locks.Aside())
	}
	m.Began()
	manual.Advance(time.Microsecond)
	testkit.Eventually(t, "the preemption", locks.Aside)
	locks.Resume()
	testkit.Eventually(t, "the monitor's end", func() bool { return m.state.Load() == stopped })
}

func TestMonitorBacksOffOnlyWhileCommandsAreQuick(t *testing.T) {
	var pace backOff
	want := func(seen sight, pause time.Duration) {
		t.Helper()
		if got := pace.pause(seen); got != pause {
			t.Fatalf("after %+v it sleeps for %v, want %v", seen, got, pause)
		}
	}
	quick := sight{open: true, oldest: Limit / 4, next: Limit * 3 / 4}
	nearlyDue := sight{open: true, oldest: Limit * 3 / 4, next: Limit / 4}
	preempted := sight{open: true, oldest: 2 * Limit, next: Limit}
	for _, slow := range []sight{nearlyDue, preempted, nearlyDue} { // each starts the count again
		for range calmLooks {
			want(quick, quick.next)
		}
		want(quick, calmPeriod)
		want(slow, slow.next)
	}
}
