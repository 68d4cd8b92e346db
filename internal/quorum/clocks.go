package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Keys expire by the leader's wall clock, so a leader whose clock is ahead deletes them early. The group's time is
// what a majority of the clocks say. A member whose clock differs from that does not serve while another one can.
//
// A clock can also jump while its member serves. Each step looks for that before it proposes anything. So whatever has
// run by the new time stays uncommitted until the leader has compared the clocks again.

// maxClockSkew is the largest difference between two wall clocks that counts as agreement, in milliseconds.
const maxClockSkew = 1000

// ClockRecord says how a member's clock compared with the group's time, when a majority last agreed on that.
type ClockRecord int8

// The records of a clock, from the best to the worst.
const (
	ClockWasRight ClockRecord = iota - 1
	ClockUntested
	ClockWasWrong
)

func clocksAgree(a, b int64) bool { return max(a-b, b-a) < maxClockSkew }

// ownClock is what a member knows about its own wall clock.
type ownClock struct {
	n      *Node
	record ClockRecord
	// These are in Unix milliseconds.
	origin   int64 // when Node.now was 0, by the wall clock of the last step
	jumpedTo int64 // the time after the last jump, or 0
}

// watch begins each step, and forgets what was known about a clock that has jumped.
func (c *ownClock) watch() {
	n := c.n
	wall, before := n.cfg.Facts().Wall, c.origin
	c.origin = wall - n.now.Milliseconds()
	if before == 0 || clocksAgree(before, c.origin) {
		return
	}
	c.record, c.jumpedTo = ClockUntested, wall
	if n.leadership != nil {
		n.leadership.clocks.unconfirmed = true
	}
}

// isSinceJump reports whether this clock has shown a time after its last jump.
func (c *ownClock) isSinceJump(wall int64) bool {
	return c.jumpedTo <= wall && wall <= c.n.cfg.Facts().Wall
}

// compare takes ClockReport.GroupTime.
func (c *ownClock) compare(groupTime int64) {
	switch {
	case groupTime == 0:
	case clocksAgree(groupTime, c.n.cfg.Facts().Wall):
		c.record = ClockWasRight
	default:
		c.record = ClockWasWrong
	}
}

// skewOf returns how far the clock of a follower is ahead of the leader's, in milliseconds. The follower has read its
// clock between the echo and now, by the leader's. Of the possible differences this is the smallest, so that a slow
// answer does not look like a wrong clock.
func skewOf(r *Report, now int64) int64 {
	least, most := r.Wall-max(now, r.Clock.Echo), r.Wall-min(now, r.Clock.Echo)
	return min(max(least, 0), most)
}

// clocks is a leader's view of the wall clocks.
type clocks struct {
	t *leadership
	// reference is how far the group's time is ahead of the leader's clock, in milliseconds.
	reference int64
	agreed    bool // a majority of the voters has that time
	// unconfirmed says that the leader's clock has jumped, and has yet to be compared. No effect is proposed meanwhile.
	unconfirmed bool
}

// reading is one member's clock.
type reading struct {
	skew   int64
	record ClockRecord
}

// read returns false for a member that is down, or has not told its time since the leader's clock has jumped.
func (c *clocks) read(m Member) (reading, bool) {
	fs := &c.t.followers
	f := fs.of(m.ID)
	if f == nil {
		return reading{record: c.t.n.clock.record}, m.ID == c.t.n.id
	}
	echo := f.report.Clock.Echo
	return reading{f.skew, f.report.Clock.Record}, fs.up(m) && echo != 0 && c.t.n.clock.isSinceJump(echo)
}

// update finds the group's time. Without a majority it takes the clock with the best record, and of those the earliest,
// which deletes nothing too soon. Each member would choose the same, so the lead does not go back and forth.
func (c *clocks) update() {
	meta := c.t.n.committed.meta
	readings := []reading{{record: c.t.n.clock.record}} // the leader's own has the first try
	for _, m := range meta.Members {
		if r, known := c.read(m); known && m.Voter && m.ID != c.t.n.id {
			readings = append(readings, r)
		}
	}
	for _, candidate := range readings {
		c.reference = candidate.skew
		c.agreed = meta.majority(func(m Member) bool {
			r, known := c.read(m)
			return known && clocksAgree(r.skew, candidate.skew)
		})
		if c.agreed {
			c.t.n.clock.compare(c.groupTime())
			return
		}
	}
	c.reference = slices.MinFunc(readings, func(a, b reading) int {
		return cmp.Or(cmp.Compare(a.record, b.record), cmp.Compare(a.skew, b.skew))
	}).skew
}

// judgeJump lets the leader go on after a jump of its clock, or ends its leadership. A handover would commit what the
// leader has run by the wrong time.
func (c *clocks) judgeJump() {
	if !c.unconfirmed {
		return
	}
	n := c.t.n
	hasAnswered := func(m Member) bool {
		_, known := c.read(m)
		f := c.t.followers.of(m.ID)
		return known || f != nil && c.t.followers.up(m) && f.report.Clock.Echo == 0 // an older build never tells
	}
	c.update()
	switch {
	case !n.committed.meta.majority(hasAnswered):
	case c.awaitsSuccessor():
		n.warnf("This member's clock has jumped away from the group's, so it steps down. Synchronize the clocks.")
		n.raft.stepDown()
		n.election.letOthersGoFirst()
	default:
		c.unconfirmed = false
	}
}

// groupTime returns ClockReport.GroupTime.
func (c *clocks) groupTime() int64 {
	if !c.agreed {
		return 0
	}
	return c.t.n.cfg.Facts().Wall + c.reference
}

// errorOf returns MemberStatus.ClockError.
func (c *clocks) errorOf(m Member) time.Duration {
	r, known := c.read(m)
	if !known || clocksAgree(r.skew, c.reference) {
		return 0
	}
	return time.Duration(r.skew-c.reference) * time.Millisecond
}

func (c *clocks) leaderIsWrong() bool { return !clocksAgree(0, c.reference) }

// awaitsSuccessor reports whether the leader should not begin to serve, because its clock is wrong and a member with a
// better one may become fit to take over.
func (c *clocks) awaitsSuccessor() bool {
	if !c.leaderIsWrong() {
		return false
	}
	n, fs := c.t.n, &c.t.followers
	better, _ := n.committed.meta.voters(func(m Member) bool {
		f := fs.of(m.ID)
		if f == nil || !fs.up(m) || c.errorOf(m) != 0 {
			return false
		}
		advances := !f.report.Loaded || n.now-max(f.movedAt, f.downloadedAt) < stuckTimeouts*n.cfg.Timeout
		return advances && fs.hasRoom(m) && !f.report.Stopping
	})
	return better > 0
}

// clockProblem names a member whose clock is wrong, or returns "". The text must not change with each measurement.
func clockProblem(members []MemberStatus) string {
	for _, m := range members {
		direction := "ahead of"
		if m.ClockError < 0 {
			direction = "behind"
		}
		if m.ClockError != 0 {
			return fmt.Sprintf("The clock of %s is %s the group's by more than a second. Synchronize the clocks. "+
				"Until then other members are preferred as leader because the leader's clock decides when keys expire.",
				m.Addr, direction)
		}
	}
	return ""
}
