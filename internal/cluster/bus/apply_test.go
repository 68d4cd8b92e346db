package bus

import (
	"sync"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
)

func TestHangIsTimedFromTheFirstWaiter(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	testkit.NoError(t, err)
	table, err := command.NewTable(nil, nil)
	testkit.NoError(t, err)
	engine := exec.NewEngine(exec.Options{
		Keyspace: ks, Table: table, Config: config.New(config.Options{}), Clock: clock.Real, Feed: feed.New(0),
	})
	t.Cleanup(engine.Close)
	options := Options{Background: engine.NewBackground(), State: engine.State, Keyspace: ks}
	a := &applier{d: &driver{Options: options}}
	stopTheWorld := func() { a.stopTheWorld(func(*exec.World) {}) }

	var waiters sync.WaitGroup
	engine.NewBackground().StopTheWorld(func(*exec.World) {
		waiters.Go(stopTheWorld)
		testkit.Eventually(t, "the first waiter", func() bool { return a.waitingSince.Load() != 0 })
		want := a.waitingSince.Load()

		waiters.Go(stopTheWorld)
		testkit.Eventually(t, "the hang to be detected", a.engineHangs)
		if got := a.waitingSince.Load(); got != want {
			t.Errorf("waitingSince = %v with a second waiter, want %v", got, want)
		}
	})
	waiters.Wait()
	if a.engineHangs() {
		t.Error("engineHangs = true after both waiters were served, want false")
	}
}
