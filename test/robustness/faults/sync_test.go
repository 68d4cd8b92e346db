package faults

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
	"sigrun/test/robustness/ledger"
	"sigrun/test/robustness/variants"
)

// TestFailingSyncAlways is P7 with appendfsync always: the server ends, and has
// acknowledged nothing that was not synced.
func TestFailingSyncAlways(t *testing.T) {
	mayFail(t)
	random := source(t)
	for range harness.Repeats(5, 5, 200) {
		if err := failingSyncAlways(t, int(1+random.Uint64n(50))); err != nil {
			t.Fatal(err)
		}
	}
}

// failingSyncAlways has the nth sync fail, while one client writes: each write
// takes one.
func failingSyncAlways(t *testing.T, nth int) error {
	inject(t, fault{kind: "fdatasync", place: variants.SyncAOF, nth: nth, errno: syscall.EIO})
	defer noInjection()
	l := &life{t: t, dir: disks.QuickDir(t, lifeBytes), args: mode("always")}
	if err := l.start(); err != nil {
		return err
	}
	l.logged = true
	for !l.p.Exited() && l.written < 10*nth {
		if err := steps(l.setting(1)); err != nil {
			return err
		}
	}
	if len(l.acked) >= nth {
		return fmt.Errorf("sync %d has failed, and %d writes were acknowledged", nth, len(l.acked))
	}
	if err := l.p.await(); err != nil {
		return err
	}
	if code := l.p.State().ExitCode(); code != 1 {
		return fmt.Errorf("exit code %d", code)
	}
	noInjection()
	return l.judge()
}

// TestFailingSyncEverySecond is P7 with everysec: writes are refused, and what
// was written is not said to be durable, until a rewrite has replaced the file.
func TestFailingSyncEverySecond(t *testing.T) {
	mayFail(t)
	for range harness.Repeats(1, 1, 20) {
		testkit.NoError(t, failingSyncEverySecond(t))
	}
}

func failingSyncEverySecond(t *testing.T) error {
	const rewriteWaits = time.Second
	inject(t, fault{kind: "fdatasync", place: variants.SyncAOF, nth: 1, errno: syscall.EIO},
		fault{kind: "open", place: variants.OpenRewrite, delay: rewriteWaits})
	defer noInjection()
	l := &life{t: t, dir: disks.QuickDir(t, lifeBytes), args: mode("everysec")}
	if err := l.start(); err != nil {
		return err
	}
	var saw struct{ refused, undurable, durable bool }
	for began := time.Now(); !saw.durable && time.Since(began) < maxHeal; {
		reply, err := l.p.do("SET", "probe", "x")
		if err != nil {
			return err
		}
		if strings.HasPrefix(reply.Text, "MISCONF") {
			saw.refused = true
		}
		if reply, err = l.p.do("WAITAOF", "1", "0", "20"); err != nil {
			return err
		}
		durable := len(reply.Elems) == 2 && reply.Elems[0].Int() == 1
		switch {
		case durable && !saw.refused:
			return fmt.Errorf("what a failed sync may have lost is said to be durable: %s", reply)
		case durable:
			saw.durable = true
		default:
			saw.undurable = true
		}
		if err := l.set(1); err != nil {
			return err
		}
	}
	if !saw.refused || !saw.undurable || !saw.durable {
		return fmt.Errorf("writes refused, then not durable, then durable: %v", saw)
	}
	if err := l.heal(); err != nil {
		return err
	}
	l.p.kill()
	noInjection()
	return l.judge()
}

// slowSync is how long each sync takes; in a sample it is shorter.
func slowSync() time.Duration { return time.Duration(harness.Repeats(2, 2, 5)) * time.Second }

// TestSlowSync is P8, and P2 with it: slow syncs delay nobody, are counted, and
// a kill during one loses nothing.
func TestSlowSync(t *testing.T) {
	mayFail(t)
	testkit.BestTime(t, "the slowest reply", slowSync()/2, 3, func() time.Duration {
		longest, v := slowSyncs(t)
		mustHold(t, v)
		return longest
	})
}

// slowSyncs makes every sync slow, and kills the server during one. It returns the longest reply time of one client.
func slowSyncs(t *testing.T) (longest time.Duration, v *ledger.Verdict) {
	in := inject(t, fault{kind: "fdatasync", place: variants.SyncAOF, delay: slowSync()})
	defer noInjection()
	s := testkit.StartSigrun(t, mode("everysec")...)
	l := newLoad(s.Addr, 0)
	ended := make(chan error, 1)
	l.pause = slowWriter
	random := source(t)
	go func() {
		ended <- l.run(random, ending{after: never, rewrite: never, kill: s.Kill9, dump: func() { dump(t, s) }})
	}()
	c := s.Dial(t)
	defer c.Close()
	var waits []time.Duration
	delayed := func() string { return c.Info("aof_delayed_fsync") }
	for began := time.Now(); len(lines(in.hits)) < 2 || delayed() == "0"; {
		for _, args := range [][]string{{"SET", "probe", "x"}, {"GET", "probe"}} {
			sent := time.Now()
			c.MustDo(args...)
			waits = append(waits, time.Since(sent))
		}
		time.Sleep(time.Millisecond)
		if time.Since(began) > ioTimeout/2 {
			t.Fatalf("timed out with only %d slow syncs and %s delayed", len(lines(in.hits)), delayed())
		}
	}
	l.over.Store(true)
	testkit.NoError(t, <-ended)
	noInjection()
	s.Restart()
	v = &ledger.Verdict{Kills: 1}
	l.judge(t, v)
	slices.Sort(waits)
	longest = waits[len(waits)-1]
	t.Logf("replies took %v at most, 99 of 100 at most %v", longest, waits[len(waits)*99/100])
	return longest, v
}
