package report

import (
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
)

func TestMeter(t *testing.T) {
	var got strings.Builder
	now := clock.NewManual(0)
	m := Printer{Err: &got, Clock: now}.Meter("Copying", Keys, 3000)
	for range 5 {
		now.Advance(time.Second)
		m.Add(1000)
	}
	if want := "Copying: 2,000 keys (66%)\nCopying: 4,000 keys (100%)\n"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}
