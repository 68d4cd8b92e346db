package scripttest

import (
	"fmt"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
)

const (
	// nowPrefix begins a time that is relative to its step, such as now+500.
	nowPrefix = "now"
	// horizon is how far from now a number may be to count as a time, in milliseconds: about four months.
	horizon = 10_000_000_000
	// realSlack is by how many milliseconds the times of a server with a running clock may be off.
	realSlack = 1000
)

// relative returns a number that looks like a Unix time in milliseconds relative to now, and other text as it is.
func relative(text string, now int64) string {
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms <= now-horizon || ms >= now+horizon {
		return text
	}
	return fmt.Sprintf("%s%+d", nowPrefix, ms-now)
}

func withRelativeTimes(r testkit.Reply, now int64) testkit.Reply {
	return mapLeaves(r, func(leaf testkit.Reply) testkit.Reply {
		if leaf.Kind == testkit.Integer {
			leaf.Text = relative(leaf.Text, now)
		}
		return leaf
	})
}

// closeTimes reports whether a and b are two relative times, or two durations, at most slack apart. Negative
// durations are codes, such as "no expiry", and so are never close.
func closeTimes(a, b string, slack int64) bool {
	a, relativeA := strings.CutPrefix(a, nowPrefix)
	b, relativeB := strings.CutPrefix(b, nowPrefix)
	x, errA := strconv.ParseInt(a, 10, 64)
	y, errB := strconv.ParseInt(b, 10, 64)
	if errA != nil || errB != nil || relativeA != relativeB {
		return false
	}
	if !relativeA && min(x, y) < 0 {
		return false
	}
	return max(x, y)-min(x, y) <= slack
}
