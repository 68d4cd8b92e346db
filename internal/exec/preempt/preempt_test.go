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
	if next, open := m.look(); next != time.Microsecond || !open || locks.Aside() {
		t.Errorf("just before the limit: next look in %v, open %v, aside %v", next, open, locks.Aside())
	}
	m.Began()
	manual.Advance(time.Microsecond)
	testkit.Eventually(t, "the preemption", locks.Aside)
	locks.Resume()
	testkit.Eventually(t, "the monitor's end", func() bool { return m.state.Load() == stopped })
}

func TestMonitorBacksOffOnlyWhileCommandsAreQuick(t *testing.T) {
	var pace backOff
	want := func(next, pause time.Duration) {
		t.Helper()
		if got := pace.pause(next); got != pause {
			t.Fatalf("with the next section due in %v, it sleeps for %v, want %v", next, got, pause)
		}
	}
	for range 2 { // a slow command starts the count again
		for range calmLooks {
			want(Limit, Limit)
		}
		want(Limit, calmPeriod)
		want(Limit/2, calmPeriod)
		want(Limit/4, Limit/4)
	}
}
