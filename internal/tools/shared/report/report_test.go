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
	want := "Copying: 2,000 of 3,000 keys, 1,000 keys/s, 1s left\n" +
		"Copying: 4,000 of 4,000 keys, 1,000 keys/s\n"
	if got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}

func TestMeterRepeatsItselfRarely(t *testing.T) {
	var got strings.Builder
	now := clock.NewManual(0)
	m := Printer{Out: &got, Clock: now, JSON: true}.At("copy").Meter("", Keys, 0)
	for range 40 {
		now.Advance(time.Second)
		m.Set(Progress{WaitingFor: "x"})
	}
	const line = `{"progress":{"keys":0,"total_keys":0,"bytes":0,"total_bytes":0,"lag_bytes":0,"seconds_left":0,` +
		`"waiting_for":"x"},"step":"copy"}` + "\n"
	if got.String() != line+line {
		t.Errorf("got %s, want this line after 2 and 32 seconds: %s", &got, line)
	}
}
