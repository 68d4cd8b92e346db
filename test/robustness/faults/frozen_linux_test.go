package faults

import (
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
	"sigrun/test/robustness/ledger"
)

const (
	maxThaw   = 500 * time.Millisecond // from the thaw until all clients go on
	frozenFor = 2 * time.Second
)

// TestFrozenDisk is P8: nothing is lost of a server whose disk stood still for a
// while, and all clients go on as soon as it works again.
func TestFrozenDisk(t *testing.T) {
	for _, policy := range []string{"everysec", "always"} {
		t.Run(policy, func(t *testing.T) {
			d := disks.New(t, diskSize)
			s := testkit.StartSigrun(t, append(mode(policy), "--dir", d.Path)...)
			v := &ledger.Verdict{}
			for range harness.Repeats(1, 1, 10) {
				testkit.BestTime(t, "going on after the thaw", maxThaw, 4, func() time.Duration {
					return frozenRound(t, d, s, v)
				})
			}
			mustHold(t, v)
		})
	}
}

// frozenRound returns how long after the thaw the last client went on.
func frozenRound(t *testing.T, d *disks.Disk, s *testkit.Server, v *ledger.Verdict) time.Duration {
	l := newLoad(s.Addr, v.Kills)
	l.pause = fullWriters
	ended := make(chan error, 1)
	random := source(t)
	go func() {
		ended <- l.run(random, ending{after: never, rewrite: never, kill: s.Kill9, dump: func() { dump(t, s) }})
	}()
	testkit.Eventually(t, "2000 writes", func() bool { return l.acked.Load() > 2000 })
	d.Freeze()
	time.Sleep(frozenFor)
	before := l.answered()
	d.Thaw()
	thawed := time.Now()
	testkit.Eventually(t, "all writers go on", func() bool {
		for i, n := range l.answered() {
			if n <= before[i] {
				return false
			}
		}
		return true
	})
	took := time.Since(thawed)
	l.over.Store(true)
	testkit.NoError(t, <-ended)
	s.Restart()
	v.Kills++
	l.judge(t, v)
	return took
}
