package quota

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/config"
	"sigrun/internal/testkit"
)

func limited(t *testing.T, c clock.Clock, id config.ID, rate string) *Accounts {
	cfg := config.New(config.Options{})
	testkit.NoError(t, cfg.Assign(id, "shop "+rate))
	return New(cfg, c)
}

// flood plays a connection that always has more requests of one cost, and returns how many it has run.
func flood(ctx context.Context, l *Lane, each Cost) (requests int64) {
	for waited := false; ctx.Err() == nil; {
		allowance, ok := l.Allow(clock.Real.Mono(), waited)
		waited = !ok
		if waited {
			turn, end := l.Wait()
			event.Wait(ctx, turn)
			end()
			continue
		}
		var spent Cost
		for first := true; first || spent.Within(allowance.Cost); first = false {
			spent = Cost{spent.Commands + each.Commands, spent.Bytes + each.Bytes}
			requests++
		}
		l.Charge(clock.Real.Mono(), spent)
		time.Sleep(time.Microsecond)
	}
	return requests
}

func TestFloodGetsItsRateAndNobodyStarves(t *testing.T) {
	for _, test := range []struct {
		id          config.ID
		rate        string
		each        Cost
		connections int
		span        time.Duration
		want        float64 // requests
	}{
		{config.UserMaxCommandsPerSecond, "20000", Cost{1, 50}, 1, 5 * time.Second, 100_000},
		{config.UserMaxCommandsPerSecond, "20000", Cost{1, 50}, 500, 5 * time.Second, 100_000},
		{config.UserMaxCommandsPerSecond, "2", Cost{1, 50}, 20, 500 * time.Second, 1000},
		{config.UserMaxBytesPerSecond, "10mb", Cost{1, 1 << 20}, 100, 100 * time.Second, 1000},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock.DetectBubble()
			all := limited(t, clock.Real, test.id, test.rate)
			ctx, cancel := context.WithTimeout(t.Context(), test.span)
			defer cancel()
			done := make([]int64, test.connections)
			var running sync.WaitGroup
			for i := range done {
				running.Go(func() { done[i] = flood(ctx, all.Connect("shop", i%4, false), test.each) })
			}
			running.Wait()
			var sum float64
			for _, n := range done {
				sum += float64(n)
			}
			if sum < 0.99*test.want || sum > 1.03*test.want || slices.Min(done) == 0 {
				t.Errorf("%+v: %v requests ran, and %d on the slowest connection", test, sum, slices.Min(done))
			}
		})
	}
}

func TestWaitersAreWokenOneAtATime(t *testing.T) {
	manual := clock.NewManual(1)
	l := limited(t, manual, config.UserMaxCommandsPerSecond, "1000000").Connect("shop", 0, false)
	l.Charge(manual.Mono(), Cost{Commands: 150_000})
	var turns []event.Event
	var ends []func()
	for range 10 {
		turn, end := l.Wait()
		turns, ends = append(turns, turn), append(ends, end)
	}
	manual.Advance(60 * time.Millisecond) // enough for all of them
	for i, turn := range turns {
		turn.Await()
		if slices.ContainsFunc(turns[i+1:], event.Event.Fired) {
			t.Fatalf("a later waiter is woken during turn %d", i)
		}
		if _, ok := l.Allow(manual.Mono(), false); ok {
			t.Fatal("a new request overtakes the queue")
		}
		if allowance, _ := l.Allow(manual.Mono(), true); allowance != (Allowance{longestTurn, true}) {
			t.Fatalf("a turn allows %v, want %v", allowance, longestTurn)
		}
		ends[i]()
	}
}
