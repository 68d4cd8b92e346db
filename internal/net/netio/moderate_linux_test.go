//go:build linux && !portable

package netio

import "testing"

// busyTurns records enough turns for the moderator to consider the loop busy.
func busyTurns(m *moderator, ready, requests int) {
	for range pauseTurns {
		m.turn(ready, requests)
	}
}

func TestModeratorPauses(t *testing.T) {
	for _, c := range []struct {
		name                           string
		turns, ready, requests, active int
		want                           bool
	}{
		{"pipelines of many clients", pauseTurns, 2, 32, 50, true},
		{"a loop that mostly sleeps", pauseTurns - 1, 2, 32, 50, false},
		{"single requests", pauseTurns, 2, 2, 50, false},
		{"few clients", pauseTurns, 2, 32, pauseActive - 1, false},
		{"long turns", pauseTurns, pauseReady + 1, 16 * (pauseReady + 1), 50, false},
	} {
		var m moderator
		for range c.active {
			m.sent()
		}
		m.epoch()
		for range c.turns {
			m.turn(c.ready, c.requests)
		}
		if got := m.watches() && m.pause(); got != c.want {
			t.Errorf("%s: pauses = %t, want %t", c.name, got, c.want)
		}
	}
}

// Useless pauses become rare, and pausing resumes after a useful one.
func TestModeratorBacksOff(t *testing.T) {
	m := moderator{active: 20}
	pauses := func(rounds, gathered int) (n int) {
		for range rounds {
			busyTurns(&m, 1, 16)
			if m.pause() {
				n++
				m.gathered(gathered)
			}
		}
		return n
	}
	for _, useless := range []int{0, 2, 11} {
		m = moderator{active: 20}
		if n := pauses(1000, useless); n > 12 {
			t.Errorf("%d pauses in 1000 rounds with %d ready afterwards, want at most 12", n, useless)
		}
	}
	if n := pauses(penaltyMost+1, 5); n == 0 {
		t.Error("no pause is tried again")
	}
	if n := pauses(100, 5); n != 100 {
		t.Errorf("%d pauses in 100 rounds in which they help, want 100", n)
	}
}
