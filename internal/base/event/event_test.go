package event

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSubscribersAreNotifiedOnceAndInOrder(t *testing.T) {
	var signal Signal
	var got []string
	note := func(name string) func() { return func() { got = append(got, name) } }
	first := signal.Next()
	first.Subscribe(func() { signal.Next().Subscribe(note("next firing")) })
	first.Subscribe(note("older"))
	first.Subscribe(note("cancelled")).Cancel()
	younger := first.Subscribe(note("younger"))
	if first.Fired() || younger.Notified() {
		t.Error("the event has fired by itself")
	}

	signal.Fire()
	first.Subscribe(note("late")).Cancel()
	Event{}.Subscribe(note("zero")).Cancel()
	signal.Fire()
	signal.Fire()
	if want := []string{"older", "younger", "late", "zero", "next firing"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Goroutines pass a token around. One lost wake-up would stop them all.
func TestNoWakeUpIsLost(t *testing.T) {
	const players, passes = 4, 20_000
	var signal Signal
	var token atomic.Int64
	var all sync.WaitGroup
	for player := range int64(players) {
		all.Go(func() {
			for mine := player; mine < passes; mine += players {
				for changed := signal.Next(); token.Load() != mine; changed = signal.Next() {
					changed.Await()
				}
				token.Add(1)
				signal.Fire()
			}
		})
	}
	all.Wait()
}

func TestAfterFires(*testing.T) { After(1).Await() }

func TestLine(t *testing.T) {
	var queue WaitQueue
	open := false
	mayGo := func() bool { return open }
	a, b, c := queue.Join(mayGo), queue.Join(mayGo), queue.Join(mayGo)
	expect := func(when string, want ...bool) {
		t.Helper()
		if got := []bool{a.Ready().Fired(), b.Ready().Fired(), c.Ready().Fired()}; !slices.Equal(got, want) {
			t.Errorf("%s: the turns are %v, want %v", when, got, want)
		}
	}
	expect("while nobody may go", false, false, false)
	open = true
	queue.Advance()
	b.Leave()
	b.Leave()
	expect("while the first has its turn", true, false, false)
	a.Leave()
	expect("after the first has left", true, false, true)
	c.Leave()
	if !queue.Empty() || !queue.Join(mayGo).Ready().Fired() {
		t.Error("the queue is not empty, or a new waiter is not ready at once")
	}
}

func TestWaitEndsWithAnyEventOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var silent, firing Signal
		time.AfterFunc(time.Second, firing.Fire)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, want := range []bool{true, false} {
			if got := Wait(ctx, silent.Next(), firing.Next()); got != want {
				t.Errorf("Wait = %v, want %v", got, want)
			}
		}
		if got := silent.subscribers.Load().all.Len(); got != 0 {
			t.Errorf("%d subscriptions are left, want 0", got)
		}
	})
}

func TestWaitForSeesAChangeDuringItsTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var signal Signal
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		tests := 0
		holds := signal.WaitFor(ctx, func() bool {
			tests++
			signal.Fire()
			return tests == 2
		})
		if !holds {
			t.Errorf("WaitFor = false after %d tests, want true after 2", tests)
		}
	})
}
