package restore

import (
	"context"
	"fmt"

	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/migrate/remote"
)

// preflight looks for what would stop the restore after it has deleted the data of the targets.
func (r *run) preflight(ctx context.Context, firstShard *scratch) error {
	for _, t := range r.targets {
		if err := t.checkRights(ctx); err != nil {
			return err
		}
	}
	return r.checkMemory(ctx, firstShard)
}

// probes are the commands that follow the flush. Their arguments are invalid, which a server notices after the rights.
var probes = []struct {
	command  remote.Command
	optional bool // old servers lack it
}{
	{command: remote.Command{"RESTORE", "sigrun-restore", "0", "invalid"}},
	{command: remote.Command{"FUNCTION", "FLUSH", "invalid"}, optional: true},
	{command: remote.Command{"FUNCTION", "LOAD", "invalid"}, optional: true},
}

func (t *target) checkRights(ctx context.Context) error {
	for _, probe := range probes {
		_, err := t.Conn.Do(ctx, probe.command...)
		isMissing := remote.Unknown(err) && !probe.optional
		if isMissing || remote.Refused(err, "NOPERM", "MISCONF", "NOREPLICAS") {
			return err
		}
	}
	return nil
}

// checkMemory compares the targets' maxmemory with an estimate from the first shard. Other servers than Sigrun
// usually need more.
func (r *run) checkMemory(ctx context.Context, firstShard *scratch) error {
	var room int64
	for _, t := range r.targets {
		limit := t.Info.Int("maxmemory")
		if limit == 0 {
			return nil
		}
		room += limit
	}
	info, err := firstShard.Info(ctx, "memory")
	if err != nil {
		return err
	}
	share := float64(r.backup.Shards[0].RDBSize) / float64(r.backup.Total().RDBSize)
	scale := min(1/share, float64(len(r.backup.Shards))) // a nearly empty shard is mostly overhead
	if needed := int64(scale * float64(info.Int("used_memory_dataset"))); needed > room {
		return fmt.Errorf("the backup needs about %s, and maxmemory allows %s",
			report.Bytes(needed), report.Bytes(room))
	}
	return nil
}
