package defrag

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
)

// usage is the memory of the keyspace at one moment, in bytes.
type usage struct {
	used, slack, idle int64
	limit             int64 // the limit for slack plus idle
	snapshotting      bool  // a snapshot runs
}

// settings holds the activedefrag and active-defrag-* settings.
type settings struct {
	enabled                bool
	ignoreBytes            int64
	ignoreWhileChanging    int64 // takes the place of ignoreBytes while the data changes
	lower, upper           int64 // slack thresholds, in percent of the bytes in use
	minPercent, maxPercent int64 // percent of a core at the lower and upper threshold
}

// ignoreBytes is the default amount of slack below which defragmentation does not start.
const ignoreBytes = 1 << 20

// Data that keeps changing, such as a queue, reuses free blocks and frees others faster than a pass can compact them.
// So while data changes, up to ignoreWhileChanging bytes of slack are ignored, but at most maxmemory/ignoredPart.
const ignoreWhileChanging, ignoredPart = 32 << 20, 32

// settingsOf reads the settings. Two of Valkey's defaults, "off" and "ignore 100 MB", count only if
// they are set explicitly.
func settingsOf(cfg *config.Store) settings {
	s := settings{
		enabled:     cfg.Bool(config.ActiveDefrag) || !cfg.IsGiven(config.ActiveDefrag),
		ignoreBytes: ignoreBytes,
		lower:       cfg.Int(config.ActiveDefragThresholdLower),
		upper:       cfg.Int(config.ActiveDefragThresholdUpper),
		minPercent:  cfg.Int(config.ActiveDefragCycleMin),
		maxPercent:  cfg.Int(config.ActiveDefragCycleMax),
	}
	s.ignoreWhileChanging = ignoreWhileChanging
	if maxMemory := cfg.Int(config.MaxMemory); maxMemory > 0 {
		s.ignoreWhileChanging = min(max(maxMemory/ignoredPart, ignoreBytes), ignoreWhileChanging)
	}
	if cfg.IsGiven(config.ActiveDefragIgnoreBytes) {
		s.ignoreBytes = cfg.Int(config.ActiveDefragIgnoreBytes)
		s.ignoreWhileChanging = s.ignoreBytes
	}
	return s
}

// adjustedFor returns the settings that apply at u. Slack beyond u.limit is defragmented at full speed, whatever the
// settings say, because the container was sized by that limit.
func (s settings) adjustedFor(u usage) settings {
	if u.slack < u.limit {
		return s
	}
	s.enabled, s.lower = true, 0
	s.ignoreBytes, s.ignoreWhileChanging = u.limit, u.limit
	s.minPercent, s.maxPercent = fullSpeed, fullSpeed
	return s
}

// churn tells from the size of the data whether it is changing.
type churn struct {
	used   int64
	steady int // consecutive checks at which used was unchanged
}

// steadyChecks is how many checks must find the same size for the data to be at rest: half a second.
const steadyChecks = 5

// changing records the bytes in use, and reports whether they have changed within the last steadyChecks calls.
func (c *churn) changing(used int64) bool {
	if used != c.used {
		*c = churn{used: used}
	}
	c.steady++
	return c.steady < steadyChecks
}

// slackPolicy decides when to defragment. Some slack cannot be removed, so it learns from each
// pass whether another one can help.
type slackPolicy struct {
	stubborn int64 // bytes of slack that the last pass failed to remove
	skipped  bool  // the last pass skipped values that a snapshot was saving
	followUp int64 // the last pass's CPU percentage if it gained enough, else 0
	last     int64 // the highest CPU percentage computed since the last pass
}

// fruitfulPart sets when another pass follows: if the last one freed more than 1/fruitfulPart of the slack.
const fruitfulPart = 8

// effort is the percentage of a core that defragmentation should take now; 0 for none.
func (p *slackPolicy) effort(u usage, s settings) int64 {
	if p.skipped && !u.snapshotting {
		p.stubborn, p.skipped = 0, false
	}
	p.stubborn = min(p.stubborn, u.slack)
	slack := u.slack - p.stubborn
	percent, threshold := 100*slack/max(u.used, 1), s.lower
	if p.followUp > 0 {
		threshold /= 2 // end well below the threshold, or the next few deletions start it again
	}
	if !s.enabled || slack < s.ignoreBytes || percent < threshold {
		p.followUp = 0
		return 0
	}
	effort := s.minPercent + (s.maxPercent-s.minPercent)*(percent-s.lower)/max(s.upper-s.lower, 1)
	p.last = max(p.last, effort)
	return min(max(effort, p.followUp, s.minPercent), s.maxPercent)
}

// passed records a complete pass that freed gained bytes of slabs. before is the usage at its start.
func (p *slackPolicy) passed(before usage, gained int64, skipped bool) {
	if gained > before.slack/fruitfulPart {
		*p = slackPolicy{followUp: max(p.last, 1)}
	} else {
		*p = slackPolicy{stubborn: before.slack - gained, skipped: skipped}
	}
}

// idlePolicy decides when to return idle pages to the OS. Reusing a returned page costs a page fault, so it returns
// only as many bytes as have stayed idle for a whole idleWindow.
type idlePolicy struct {
	defragmented bool       // a pass has just ended
	since        clock.Mono // when the current idleWindow began
	least        int64      // the fewest idle bytes in the current idleWindow
}

const (
	idleWindow = 900 * time.Millisecond // just below the longest time between two checks
	// Idle pages of up to 1/keptPart of the data size are kept: values of varying sizes always leave some.
	keptPart = 8
)

// due returns how many bytes of idle pages should go back to the OS now.
func (p *idlePolicy) due(u usage, now clock.Mono) (n int64) {
	p.least = min(p.least, u.idle)
	switch {
	case p.defragmented:
		n = u.idle
	case now.Sub(p.since) < idleWindow:
		return 0
	case p.least > u.used/keptPart+ignoreBytes:
		n = p.least
	}
	*p = idlePolicy{since: now, least: u.idle - n}
	return n
}
