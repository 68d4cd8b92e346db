package event

import (
	"context"
	"testing"
)

func TestWakeupsCoalesce(t *testing.T) {
	w := NewWakeup()
	w.Raise()
	w.Raise()
	if !w.Wait(t.Context()) || len(w) != 0 {
		t.Error("two wake-ups did not end exactly one Wait")
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	w.Raise()
	for range 2 { // with the wake-up raised, and without
		if w.Wait(ended) {
			t.Error("Wait missed the end of its context")
		}
	}
}
