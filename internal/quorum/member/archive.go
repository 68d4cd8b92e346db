package member

import (
	"io"
	"math"

	"sigrun/internal/config"
	"sigrun/internal/quorum"
)

// With repl-timestamps, each member retains the tail of its log for a disconnected archiver, because any member may be
// the leader when the archiver returns. Retention does not depend on the archiver's position, so it also works after a
// restart.
const (
	minArchiveLog = 256 << 20 // bytes
	// archiveLogFactor is the retained size as a multiple of auto-aof-rewrite-min-size. The log may grow that far for a
	// lagging follower too.
	archiveLogFactor = 4
)

// keptLog returns how many bytes at the end of the log to retain after a snapshot. REQUIRES: d.mu.
func (d *driver) keptLog() int64 {
	cfg := d.Config
	settingsKnown := d.seen.conditions.Loaded // until then, the log may have a CONFIG SET that is not in effect yet
	if settingsKnown && !cfg.Bool(config.ReplTimestamps) {
		return 0
	}
	return archiveLogSize(cfg.Int(config.AutoAOFRewriteMinSize), d.freeSpace.Load(), d.log.Snapshot().Size)
}

// archiveLogSize returns how many bytes of log to retain for an archiver. The result never exceeds the disk space that
// would be free after the next snapshot.
func archiveLogSize(rewriteMinSize, freeSpace, snapshotSize int64) int64 {
	wanted := max(minArchiveLog, min(rewriteMinSize, math.MaxInt64/archiveLogFactor)*archiveLogFactor)
	return max(min(wanted, freeSpace-snapshotSize), 0)
}

// measureFreeSpace refreshes d.freeSpace. It may block on the disk, so it must not run in a step of the node.
func (d *driver) measureFreeSpace() { d.freeSpace.Store(d.FS.Available(d.logOptions().Dir)) }

func (r asReplicas) OpenLog(id string, offset uint64) (io.Reader, error) {
	return quorum.OpenStream(r.d.log, id, offset)
}
