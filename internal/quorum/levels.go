package quorum

import (
	"errors"
	"fmt"
)

// Level is the format level of this release. A release raises it when it adds a kind of entry, an effect or a part of
// a snapshot that the release before cannot read. A group runs at the lowest level of its members.
//
// Level 2 has the records of package shards, and Shared.From. Level 3 has those records in a PING, and
// Shared.Roles.
const Level = 3

// OldestLevel is the lowest Level of a release that can run beside this one. So a leader may write all that this level
// has. Files of a lower level still open.
const OldestLevel = 3

// ErrTooOld is the cause of TooOld's result.
var ErrTooOld = errors.New("runs a release of Sigrun that is too old to work with this one")

// TooOld returns the error for the server at addr, whose format level is below OldestLevel.
func TooOld(addr Addr, level int) error {
	return fmt.Errorf("%s %w (format level %d). Stop all members, upgrade them, and start them again",
		addr, ErrTooOld, level)
}

// noteLevel records the format level that another server has announced. 0 says nothing, as in a candidate's report.
func (d *discovery) noteLevel(id ID, level int) {
	switch {
	case level >= d.n.cfg.OldestLevel:
		delete(d.tooOld, id)
	case level != 0:
		d.tooOld[id] = true
	}
}

// raiseLevel moves to the highest format level that all members have announced in this term. It goes to the oldest
// level without waiting for any, so that an older release refuses the files instead of skipping a part of them.
func (c *changes) raiseLevel(meta *Metadata) *change {
	n := c.t.n
	level := n.cfg.Level
	for _, m := range meta.Members {
		switch f := c.t.followers.of(m.ID); {
		case !c.t.followers.up(m):
			level = 0
		case f != nil:
			level = min(level, f.report.Level)
		}
	}
	level = max(level, n.cfg.OldestLevel)
	if level <= meta.Level {
		return nil
	}
	n.noticef("Upgrading the group to format level %d.", level)
	return &change{Level: level}
}
