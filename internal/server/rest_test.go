package server

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestRest checks that the housekeeper slows down on an idle server until a command arrives, but not while a key is
// about to expire.
func TestRest(t *testing.T) {
	t.Parallel()
	s := startOn(t, vfs.NewMem(), clock.Real, "appendonly", "yes")
	c := client(t, s)
	c.MustDo("SET", "lasting", "v", "EX", "10000")
	testkit.Eventually(t, "the housekeeper to see a command", func() bool { return s.engine.Stats.RecentCalls() > 0 })
	testkit.Eventually(t, "rest", s.housekeeper.resting.Load)
	c.MustDo("SET", "k", "v", "PX", "300")
	testkit.Eventually(t, "an end of the rest", func() bool { return !s.housekeeper.resting.Load() })
	testkit.Eventually(t, "the key's end", func() bool { return expired(s) == 1 })
}

func TestRestingServerSpacesLongPassesOfUpkeep(t *testing.T) {
	passes := func(resting bool) (n int) {
		u := upkeep{took: 10 * time.Millisecond}
		for now := clock.Mono(0); now.Sub(0) <= time.Minute; now = now.Add(restPeriod) {
			if u.isDue(now, resting) {
				u.ended = now
				n++
			}
		}
		return n
	}
	if busy, resting := passes(false), passes(true); busy != 60 || resting != 6 {
		t.Errorf("%d passes in a busy minute and %d in a resting one, want 60 and 6", busy, resting)
	}
}

func TestWaitForTheWorldIsNoWorkOfUpkeep(t *testing.T) {
	t.Parallel()
	s := startOn(t, vfs.NewMem(), clock.Real)
	k := housekeeper{s: s.core, background: s.engine.NewBackground()}
	var released clock.Mono
	var pass sync.WaitGroup
	s.engine.NewBackground().StopTheWorld(func(*exec.World) {
		k.upkeep.ended = clock.Real.Mono().Add(-upkeepPause)
		pass.Go(k.maintain)
		clock.Sleep(10 * time.Millisecond) // only the fault needs time to show
		released = clock.Real.Mono()
	})
	pass.Wait()
	if since := clock.Real.Mono().Sub(released); k.upkeep.took > since {
		t.Errorf("the pass claims to have worked for %v, but could run for only %v", k.upkeep.took, since)
	}
}

// expired is how many keys have expired.
func expired(s *Server) (n uint64) {
	g := s.ks.NewWorkerLock()
	defer s.ks.DropWorkerLock(g)
	g.Lock()
	defer g.Unlock()
	tx := s.ks.NewTxn(g, nil)
	tx.LockAll()
	defer tx.Unlock()
	return s.engine.Stats.Totals().Keys.Expired
}

// TestResetWhileKeysExpire resets the statistics while the housekeeper updates them. It relies on the race detector.
func TestResetWhileKeysExpire(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "hz", "500")
	c := client(t, s)
	for range 200 {
		c.MustDo("SET", "k", "v", "PX", "1")
		c.MustDo("CONFIG", "RESETSTAT")
	}
}

// TestTicksWhileTheHousekeeperWaits: a timer stays pending although the housekeeper waits for a lock. Without one, a
// race in Go's runtime can freeze the server for minutes; see ticker.
func TestTicksWhileTheHousekeeperWaits(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "hz", "100")
	g := s.ks.NewWorkerLock()
	defer s.ks.DropWorkerLock(g)
	g.Lock()
	defer g.Unlock()
	tx := s.ks.NewTxn(g, nil)
	tx.LockAll()
	defer tx.Unlock()

	for range 3 {
		awaitUnusedTick(t, s)
	}
}

// TestTicksDuringTheLoad checks that the ticker already runs during the load, before the housekeeper starts.
func TestTicksDuringTheLoad(t *testing.T) {
	t.Parallel()
	fsys := vfs.NewMem()
	cfg := config.New(config.Options{FS: config.Files(fsys), WorkDir: "/"})
	testkit.NoError(t, cfg.Assign(config.Port, "0"))
	ticked := false
	s, err := Start(Options{Config: cfg, FS: fsys, Loading: func(s *Server) {
		awaitUnusedTick(t, s)
		ticked = true
	}})
	testkit.NoError(t, err)
	testkit.NoError(t, s.Close())
	if !ticked {
		t.Error("the server did not announce its load")
	}
}

// If wake blocked, the ticker would wait for the housekeeper instead of for its timer.
func TestWakingTheHousekeeperNeverBlocks(t *testing.T) {
	k := newHousekeeper(nil, nil)
	var done atomic.Bool
	go func() {
		for range cap(k.woken) + 1 {
			k.wake()
		}
		done.Store(true)
	}()
	testkit.Eventually(t, "the calls to return", done.Load)
}

// awaitUnusedTick waits for a tick that the housekeeper has not taken, and takes it.
func awaitUnusedTick(t *testing.T, s *Server) {
	t.Helper()
	testkit.Eventually(t, "a tick that waits for the housekeeper", func() bool {
		select {
		case <-s.housekeeper.woken:
			return true
		default:
			return false
		}
	})
}
