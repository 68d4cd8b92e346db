package member

import (
	"io"
	"math"

	"sigrun/internal/config"
	"sigrun/internal/quorum"
)

// With repl-timestamps, each member keeps the end of its log for an archiver that is away, because any member may be
// the leader when the archiver returns. The rule needs no news from the archiver, so it also holds after a restart.
const (
	minArchiveLog    = 256 << 20 // bytes
	archiveLogFactor = 4         // times auto-aof-rewrite-min-size, as the log may grow for a follower that lags
)

// keptLog is quorum.Config.KeptLog. REQUIRES: d.mu.
func (d *driver) keptLog() int64 {
	cfg := d.Config
	settingsKnown := d.seen.conditions.Loaded // until then, the log may have a CONFIG SET that is not in effect yet
	if settingsKnown && !cfg.Bool(config.ReplTimestamps) {
		return 0
	}
	return archiveLogSize(cfg.Int(config.AutoAOFRewriteMinSize), d.freeSpace.Load(), d.log.Snapshot().Size)
}

// archiveLogSize returns how many bytes of log to keep for an archiver. They leave room for the next snapshot, and for
// as many bytes again as they take.
func archiveLogSize(rewriteMinSize, freeSpace, snapshotSize int64) int64 {
	wanted := max(minArchiveLog, min(rewriteMinSize, math.MaxInt64/archiveLogFactor)*archiveLogFactor)
	return max(min(wanted, freeSpace-snapshotSize), 0)
}

// measureFreeSpace may wait for the disk, so no step may call it.
func (d *driver) measureFreeSpace() { d.freeSpace.Store(d.FS.Available(d.logOptions().Dir)) }

func (r asReplicas) OpenLog(id string, offset uint64) (io.Reader, error) {
	return quorum.OpenStream(r.d.log, id, offset)
}
