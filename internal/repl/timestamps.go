package repl

import "time"

// With repl-timestamps, the stream has commands "PING milliseconds", which any replica ignores. Each says that all
// writes before it were made by that time. An archive of the stream can so be replayed up to a time.

// idleTimestampPeriod is the time between two timestamps without writes.
const idleTimestampPeriod = time.Second

// timestamps is what a node knows about the last timestamp that it has appended.
type timestamps struct {
	end  int64 // stream offset just after the last timestamp
	sent time.Duration
}

// Timestamp returns the command that gives a time, in milliseconds since the epoch, to all writes before it.
func Timestamp(unixMilli int64) string { return encode("PING", itoa(unixMilli)) }

// hasListeners reports whether anybody reads the stream now, from this node or from another member of its group.
func (p *Primary) hasListeners() bool { return len(p.peers) > 0 || p.core.group.OthersHaveReplicas }

// timestampIfDue appends a timestamp if the stream has grown since the last one, also for an archiver that is away.
// An idle stream gets them only while it has listeners, because each costs a write to the AOF or to a group's log.
// No write may run meanwhile, or it could precede a timestamp that is older.
func (p *Primary) timestampIfDue() {
	c, last := p.core, &p.timestamps
	if !c.settings.Primary.Timestamps || !c.history.Shared {
		return
	}
	grown := c.at.End != last.end && c.group.role == noGroup // a group adds a timestamp to each proposal
	if grown || p.hasListeners() && c.since(last.sent) >= idleTimestampPeriod {
		c.append(Timestamp(c.at.Wall))
		*last = timestamps{end: c.at.End, sent: c.at.Now}
	}
}
