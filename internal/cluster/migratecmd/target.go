package migratecmd

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// This file adapts to what a target can take: older versions of RDB, and limits on the size of requests.

// olderVersion is an RDB version to fall back to if a target rejects ours. Values that it cannot represent are not
// migrated. The only data lost is metadata that servers of that version don't keep.
type olderVersion struct {
	version int
	lacks   string // the stream metadata that is lost, for the log
}

// olderVersions are tried from the newest on.
var olderVersions = []olderVersion{
	{rdb.VersionRedis88, ""},
	{rdb.VersionRedis86, ""},
	{rdb.VersionRedis74, ""},
	{rdb.VersionRedis72, ""},
	{rdb.VersionRedis70, "the times at which consumers were last active"},
	{rdb.VersionRedis5, "the times at which consumers were last active, and the counters behind a group's lag"},
}

// refusesVersion reports whether the reply to a RESTORE complains of the payload's version.
func refusesVersion(refusal error) bool {
	return strings.Contains(refusal.Error(), "DUMP payload version")
}

// convert appends the payload in version v to dst.
func (v olderVersion) convert(dst, payload []byte, compress bool) ([]byte, error) {
	compressor := rdb.TakeCompressor(compress)
	defer compressor.Release()
	return rdb.AppendDowngraded(dst, payload, v.version, compressor)
}

func (v olderVersion) logLoss(r *request) {
	if v.lacks != "" {
		r.logf(logs.Warning, "MIGRATE: %s:%d reads only RDB version %d, so streams arrive there without %s",
			r.host, r.port, v.version, v.lacks)
	}
}

// mayExceedLimits reports whether a target could find a payload too large. The size of a module's
// value in memory counts too, and its payload does not show that.
func mayExceedLimits(payload []byte) bool {
	const lowestLimit = 1 << 20 // of proto-max-bulk-len and client-query-buffer-limit
	return len(payload) > lowestLimit/2 || payload[0] == rdb.TypeModule2
}

// liftLimits implements LIFTLIMITS, a Sigrun-only command that removes the connection's request size limits. A value
// can grow far beyond those limits, but must be sent as a single RESTORE.
func liftLimits(c *command.Ctx) error {
	exec.SessionOf(c).Set(session.Unlimited, true)
	c.W.OK()
	return nil
}
