package defrag

import (
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/testkit"
)

const mb = 1 << 20

var usual = settings{enabled: true, ignoreBytes: mb, lower: 10, upper: 100, minPercent: 1, maxPercent: 25}

func wantEffort(t *testing.T, p *slackPolicy, u usage, want int64) {
	t.Helper()
	if got := p.effort(u, usual); got != want {
		t.Errorf("the effort at %+v is %d, want %d", u, got, want)
	}
}

func TestEffortGrowsWithSlack(t *testing.T) {
	for slack, want := range map[int64]int64{0: 0, 9: 0, 10: 1, 55: 13, 100: 25, 900: 25} {
		wantEffort(t, &slackPolicy{}, usage{used: 100 * mb, slack: slack * mb}, want)
	}
	wantEffort(t, &slackPolicy{}, usage{slack: mb - 1}, 0)
}

func TestDataComesToRest(t *testing.T) {
	var c churn
	for _, used := range []int64{mb, 2 * mb, mb} {
		for check := 1; check <= 2*steadyChecks; check++ {
			if got := c.changing(used); got != (check < steadyChecks) {
				t.Errorf("check %d at %d bytes: changing = %v, want %v", check, used, got, !got)
			}
		}
	}
}

func TestIgnoredWhileChanging(t *testing.T) {
	for _, c := range []struct {
		setting, value string
		want           int64
	}{
		{"maxmemory", "0", 32 * mb}, {"maxmemory", "8gb", 32 * mb}, {"maxmemory", "128mb", 4 * mb},
		{"maxmemory", "8mb", mb}, {"active-defrag-ignore-bytes", "2mb", 2 * mb},
	} {
		cfg := config.New(config.Options{})
		testkit.NoError(t, cfg.Set([]config.Pair{{Name: c.setting, Value: c.value}}, config.Caller{}))
		if got := settingsOf(cfg).ignoreWhileChanging; got != c.want {
			t.Errorf("with %s %s, %d bytes are ignored, want %d", c.setting, c.value, got, c.want)
		}
	}
}

func TestGapsBeyondTheLimitAreUrgent(t *testing.T) {
	off := settings{ignoreBytes: 100 * mb, lower: 50, upper: 100, minPercent: 1, maxPercent: 25}
	for _, c := range []struct {
		name string
		u    usage
		want int64
	}{
		{"full", usage{used: 160 * mb, slack: 10 * mb}, fullSpeed},
		{"few gaps", usage{used: 160 * mb, slack: 9 * mb}, 0},
		{"within the limit", usage{used: 100 * mb, slack: 60 * mb}, 0},
	} {
		c.u.limit = max(160*mb-c.u.used, 0) + max(160*mb, c.u.used)/16
		var p slackPolicy
		if got := p.effort(c.u, off.adjustedFor(c.u)); got != c.want {
			t.Errorf("%s: the effort is %d, want %d", c.name, got, c.want)
		}
		p.passed(c.u, 0, false)
		if got := p.effort(c.u, off.adjustedFor(c.u)); got != 0 {
			t.Errorf("%s: effort after a pass without gain = %d, want 0", c.name, got)
		}
	}
}

func TestUselessPassIsNotRepeated(t *testing.T) {
	var p slackPolicy
	u := usage{used: 100 * mb, slack: 55 * mb}
	p.passed(u, 0, false)
	wantEffort(t, &p, u, 0)
	wantEffort(t, &p, usage{used: 100 * mb, slack: 65 * mb}, 1)
	wantEffort(t, &p, usage{}, 0) // flushed, so the next slack is new
	wantEffort(t, &p, u, 13)
}

func TestFruitfulPassIsFollowedUp(t *testing.T) {
	var p slackPolicy
	u := usage{used: 100 * mb, slack: 900 * mb}
	wantEffort(t, &p, u, 25)
	p.passed(u, 892*mb, false)
	wantEffort(t, &p, usage{used: 100 * mb, slack: 8 * mb}, 25)
}

func TestSkippedValuesWaitForTheSnapshot(t *testing.T) {
	var p slackPolicy
	u := usage{used: 100 * mb, slack: 55 * mb, snapshotting: true}
	p.passed(u, 0, true)
	wantEffort(t, &p, u, 0)
	u.snapshotting = false
	wantEffort(t, &p, u, 13)
}

func TestOnlyUnneededPagesAreReturned(t *testing.T) {
	var p idlePolicy
	for i, step := range []struct{ idle, want int64 }{{50, 0}, {0, 0}, {50, 0}, {30, 0}, {50, 30}, {5, 0}, {5, 0}} {
		if got := p.due(usage{used: 100 * mb, idle: step.idle * mb},
			clock.Mono(time.Duration(i+2)*idleWindow/2)); got != step.want*mb {
			t.Errorf("step %d: %d bytes are due, want %d MB", i, got, step.want)
		}
	}
}
