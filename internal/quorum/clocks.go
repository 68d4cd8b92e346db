package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sigrun/internal/base/clock"
)

// Keys expire by the leader's wall clock, so a leader whose clock is ahead deletes them early. The group's time is
// what a majority of the clocks say. A member whose clock differs from that does not serve while another one can.
//
// A clock can also jump while its member is serving. Each step checks for a jump before it proposes anything, so
// commands that ran with the new time stay uncommitted until the leader has compared the clocks again.

// maxClockSkew is the largest difference between two wall clocks that counts as agreement, in milliseconds.
const maxClockSkew = 1000

// ClockRecord says whether a member's wall clock was right the last time that a majority agreed on the time.
type ClockRecord int8

// The values of ClockRecord, from best to worst.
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
	origin   int64           // the wall clock minus Node.now, as of the last step
	jumpedTo clock.UnixMilli // the time after the last jump, or 0
}

// watch runs at the start of each step. If the wall clock has jumped, it marks the clock as untested.
func (c *ownClock) watch() {
	n := c.n
	wall, before := n.cfg.Facts().Wall, c.origin
	c.origin = int64(wall) - n.now.Milliseconds()
	if before == 0 || clocksAgree(before, c.origin) {
		return
	}
	c.record, c.jumpedTo = ClockUntested, wall
	if n.leadership != nil {
		n.leadership.clocks.unconfirmed = true
	}
}

// isSinceJump reports whether the timestamp wall lies between this clock's last jump and now.
func (c *ownClock) isSinceJump(wall clock.UnixMilli) bool {
	return c.jumpedTo <= wall && wall <= c.n.cfg.Facts().Wall
}

// compare records whether this clock agrees with groupTime, which is 0 if unknown.
func (c *ownClock) compare(groupTime clock.UnixMilli) {
	switch {
	case groupTime == 0:
	case clocksAgree(int64(groupTime), int64(c.n.cfg.Facts().Wall)):
		c.record = ClockWasRight
	default:
		c.record = ClockWasWrong
	}
}

// skewOf returns how far a follower's clock is ahead of the leader's, in milliseconds. The follower read its clock at
// some point between r.Clock.Echo and now, both on the leader's clock. skewOf picks the possible skew closest to zero,
// so that a slow response does not look like a wrong clock.
func skewOf(r *Report, now clock.UnixMilli) int64 {
	least, most := r.Wall.MillisSince(max(now, r.Clock.Echo)), r.Wall.MillisSince(min(now, r.Clock.Echo))
	return min(max(least, 0), most)
}

// clocks is a leader's view of the wall clocks.
type clocks struct {
	t *leadership
	// reference is how far the group's time is ahead of the leader's clock, in milliseconds.
	reference int64
	agreed    bool // a majority of the voters agree on the group's time
	// unconfirmed says that the leader's clock has jumped, and has yet to be compared. No effect is proposed meanwhile.
	unconfirmed bool
}

// reading is one member's clock.
type reading struct {
	skew   int64
	record ClockRecord
}

// read returns a member's clock reading. It returns false if the member is down, or has not reported its time since the
// leader's clock last jumped.
func (c *clocks) read(m Member) (reading, bool) {
	fs := &c.t.followers
	f := fs.of(m.ID)
	if f == nil {
		return reading{record: c.t.n.clock.record}, m.ID == c.t.n.id
	}
	echo := f.report.Clock.Echo
	return reading{f.skew, f.report.Clock.Record}, fs.up(m) && echo != 0 && c.t.n.clock.isSinceJump(echo)
}

// update determines the group's time, on which a majority of the clocks agree. Without a majority it picks the clock
// with the best ClockRecord, and on a tie the earliest, which expires no key too soon. Every member would pick the same
// clock, so leadership does not flap.
func (c *clocks) update() {
	meta := c.t.n.committed.meta
	readings := []reading{{record: c.t.n.clock.record}} // try the leader's clock first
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

// judgeJump decides, after the leader's clock has jumped, whether the leader continues or steps down. It does not
// transfer leadership, because that would commit the commands that ran with the wrong time.
func (c *clocks) judgeJump() {
	if !c.unconfirmed {
		return
	}
	n := c.t.n
	hasAnswered := func(m Member) bool {
		_, known := c.read(m)
		return known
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

// groupTime returns the time on which a majority of the clocks agree, or 0 if there is none.
func (c *clocks) groupTime() clock.UnixMilli {
	if !c.agreed {
		return 0
	}
	return c.t.n.cfg.Facts().Wall.AddMillis(c.reference)
}

// errorOf returns how far a member's clock is ahead of the group's time, or 0 if the two agree or the skew is unknown.
func (c *clocks) errorOf(m Member) time.Duration {
	r, known := c.read(m)
	if !known || clocksAgree(r.skew, c.reference) {
		return 0
	}
	return time.Duration(r.skew-c.reference) * time.Millisecond
}

func (c *clocks) leaderIsWrong() bool { return !clocksAgree(0, c.reference) }

// awaitsSuccessor reports whether the leader should hold off serving, because its clock is wrong and a member with a
// better clock may soon be able to take over.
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
