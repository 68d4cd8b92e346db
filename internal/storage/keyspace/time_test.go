package keyspace

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
)

// delayedClock calls meanwhile once, between a reading of the wall clock and its return.
type delayedClock struct {
	*clock.Manual
	meanwhile func()
}

func (c *delayedClock) Wall() clock.UnixMicro {
	reading := c.Manual.Wall()
	if f := c.meanwhile; f != nil {
		c.meanwhile = nil
		f()
	}
	return reading
}

func TestDelayedReadingDoesNotSetTheTimeBack(t *testing.T) {
	source := &delayedClock{Manual: clock.NewManual(1e6)}
	shared := Time{source: source}
	source.meanwhile = func() {
		source.Advance(time.Second)
		shared.Millis(source.Mono())
	}
	if got := shared.Millis(source.Mono()); got != 2000 {
		t.Errorf("got %d ms, want 2000", got)
	}
}

func TestSharedTimeNeverLags(t *testing.T) {
	source := clock.NewManual(1e6)
	shared := Time{source: source}
	for range 10_000 {
		source.Advance(7 * time.Microsecond)
		if got, want := shared.Millis(source.Mono()), clock.Millis(source); got != want {
			t.Fatalf("got %d ms, want %d", got, want)
		}
	}
}

func TestReadSetFailsIfAnotherWorkerHasUsedALaterTime(t *testing.T) {
	source := clock.NewManual(1e6)
	ks, err := New(Options{Databases: 1, Clock: source})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	defer workerLock.Unlock()
	tx := ks.NewTxn(workerLock, nil)
	for _, step := range []time.Duration{0, time.Millisecond} {
		valid := new(ReadSet).Read(tx, []Key{KeyOf([]byte("a")), KeyOf([]byte("b"))}, func(Key) bool {
			source.Advance(step)
			ks.Time.Read()
			return true
		})
		if want := step == 0; valid != want {
			t.Errorf("with %v between the keys: got %v, want %v", step, valid, want)
		}
	}
}
