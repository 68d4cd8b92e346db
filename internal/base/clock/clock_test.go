package clock

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestManual(t *testing.T) {
	m := NewManual(5_000_000)
	began := m.Mono()
	if began <= 0 {
		t.Errorf("the monotonic clock starts at %d, but its users take 0 for no time", began)
	}

	for _, step := range []struct {
		advance            time.Duration
		wall, millis, mono int64 // mono counts from the start
	}{
		{0, 5_000_000, 5000, 0},
		{999 * time.Microsecond, 5_000_999, 5000, 999_000},
		{time.Microsecond, 5_001_000, 5001, 1_000_000},
		{-2 * time.Second, 3_001_000, 3001, 1_000_000},
		{time.Second, 4_001_000, 4001, 1_001_000_000},
	} {
		m.Advance(step.advance)
		got := [3]int64{int64(m.Wall()), int64(Millis(m)), int64(m.Mono().Sub(began))}
		if want := [3]int64{step.wall, step.millis, step.mono}; got != want {
			t.Errorf("after %v: Wall, Millis and Mono are %d, want %d", step.advance, got, want)
		}
	}
}

// In a synctest bubble the machine's clock is exact, and sleeping takes no real time.
func TestReal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := Real.Mono()
		deadline := Deadline(time.Minute)
		Sleep(time.Minute)

		if got := Real.Mono().Sub(began); got != 60e9 {
			t.Errorf("Mono advanced by %d ns, want 60e9", got)
		}
		if got, want := Real.Wall(), UnixMicro(time.Now().UnixNano()/1000); got != want {
			t.Errorf("Wall = %d, want %d", got, want)
		}
		if left := time.Until(deadline); left != 0 {
			t.Errorf("time until the deadline = %v, want 0", left)
		}
	})
}

func TestAfterFunc(t *testing.T) {
	t.Run("real", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { checkAfterFunc(t, Real, Sleep) })
	})
	t.Run("manual", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := NewManual(0)
			checkAfterFunc(t, m, m.Advance)
		})
	})
}

func TestAtFuncAfterAnAdvance(t *testing.T) {
	for _, advanced := range []time.Duration{0, 400 * time.Millisecond, time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			m := NewManual(0)
			now := Millis(m)
			m.Advance(advanced)
			var fired atomic.Bool
			AtFunc(m, now.AddMillis(1000), now, func() { fired.Store(true) })

			for range 10 {
				synctest.Wait()
				if got, want := fired.Load(), Millis(m) >= 1000; got != want {
					t.Fatalf("timer set at %v: fired at %d ms = %t, want %t", advanced, Millis(m), got, want)
				}
				m.Advance(200 * time.Millisecond)
			}
		})
	}
}

func checkAfterFunc(t *testing.T, c Clock, advance func(time.Duration)) {
	advance(time.Hour) // a delay counts from the call, not from the clock's start
	var early, stopped, late atomic.Int32
	stopEarly := AfterFunc(c, time.Second, func() { early.Add(1) })
	stop := AfterFunc(c, time.Second, func() { stopped.Add(1) })
	AfterFunc(c, 2*time.Second, func() { late.Add(1) })
	stop()

	expectAfter := func(d time.Duration, want [3]int32) {
		t.Helper()
		advance(d)
		synctest.Wait()
		if got := [3]int32{early.Load(), stopped.Load(), late.Load()}; got != want {
			t.Errorf("the early, stopped and late functions ran %d times, want %d", got, want)
		}
	}
	expectAfter(time.Second-1, [3]int32{0, 0, 0})
	expectAfter(1, [3]int32{1, 0, 0})
	stopEarly() // too late, and it must not stop another function
	expectAfter(time.Hour, [3]int32{1, 0, 1})
	expectAfter(time.Hour, [3]int32{1, 0, 1})
}

func TestAlarmIgnoresWallClockJumps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewManual(1e12)
		rang := make(chan struct{})
		AfterFunc(m, time.Second, func() { close(rang) })
		m.Advance(-time.Hour)
		m.Advance(time.Second)
		<-rang // the bubble fails the test if this blocks for good
	})
}
