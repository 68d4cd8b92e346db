package migratecmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// olderVersions are those to try if a target refuses ours. A value that a version cannot hold
// stays here. What a version lacks is bookkeeping that its servers do not have at all.
var olderVersions = []struct {
	version int
	lacks   string
}{
	{rdb.VersionRedis74, ""},
	{rdb.VersionRedis72, ""},
	{rdb.VersionRedis70, "the times at which consumers were last active"},
	{rdb.VersionRedis5, "the times at which consumers were last active, and the counters behind a group's lag"},
}

// downgrades returns a conversion for each of the olderVersions.
func downgrades(compress bool) (all []func([]byte) ([]byte, error)) {
	for _, older := range olderVersions {
		all = append(all, func(payload []byte) ([]byte, error) {
			var pack *rdb.Packer
			if compress {
				pack = new(rdb.Packer)
			}
			return rdb.DowngradeDump(payload, older.version, pack)
		})
	}
	return all
}

func (j *job) logDowngrade(i int) {
	if older := olderVersions[i]; older.lacks != "" {
		j.options.Logf(logs.Warning, "MIGRATE: %s:%d reads only RDB version %d, so streams arrive there without %s",
			j.request.Host, j.request.Port, older.version, older.lacks)
	}
}

// mayExceedLimits reports whether a target could find a payload too large. The size of a module's
// value in memory counts too, and its payload does not show that.
func mayExceedLimits(payload []byte) bool {
	const lowestLimit = 1 << 20 // of proto-max-bulk-len and client-query-buffer-limit
	return len(payload) > lowestLimit/2 || payload[0] == rdb.TypeModule2
}

// liftLimits answers LIFTLIMITS. A value can grow far beyond the size of one request, but it has
// to travel as one RESTORE.
func liftLimits(c *command.Ctx) error {
	exec.SessionOf(c).Set(session.Unlimited, true)
	c.W.OK()
	return nil
}
