package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if !DetectBubble() || !InBubble() {
			t.Error("the bubble went unnoticed")
		}
		const century = 100 * 365 * 24 * time.Hour
		before := Real.Mono()
		time.Sleep(century)
		if after := Real.Mono(); before <= 0 || after.Sub(before) != century {
			t.Errorf("Mono went from %d to %d, want a positive start and a century more", before, after)
		}
	})
	if DetectBubble() || InBubble() {
		t.Error("real time counts as a bubble")
	}
}
