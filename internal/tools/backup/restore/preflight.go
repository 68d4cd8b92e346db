package restore

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"sigrun/internal/tools/backup/report"
	"sigrun/internal/tools/migrate/keycopy"
	"sigrun/internal/tools/migrate/remote"
)

// foreseen describes an obstacle that was found before the targets were emptied.
func foreseen(err error) error {
	return fmt.Errorf("%w\nNothing has changed. To try anyway, empty the target and leave out --replace", err)
}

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
	// Two unlike names, because one could happen to fit the user's key patterns.
	{command: remote.Command{"RESTORE", "sigrun-restore", "0", "invalid"}},
	{command: remote.Command{"RESTORE", "?", "0", "invalid"}},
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

// checkValues tries all values of the backup against the formats and limits of the targets that are not Sigrun.
func (r *run) checkValues(ctx context.Context) error {
	others := slices.DeleteFunc(slices.Clone(r.targets), (*target).IsSigrun)
	if len(others) == 0 {
		return nil
	}
	meter := r.Out.Meter("Trying the format of the target", report.Keys, r.backup.Total().Keys)
	for i := range r.backup.Shards {
		source, err := load(ctx, r.backup, i, r.Out)
		if err != nil {
			return err
		}
		for _, t := range others {
			if err == nil && t.takesKeysOf(r.backup.Shards[i]) {
				err = t.checkValues(ctx, source, meter.Add)
			}
		}
		source.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// checkValues makes the payloads that copyKeys would send, and tells count the size of each batch.
func (t *target) checkValues(ctx context.Context, source *scratch, count func(int)) error {
	limit, err := t.longestArgument(ctx)
	if err != nil {
		return err
	}
	return t.scan(ctx, source, func(_ int, keys []string) error {
		count(len(keys))
		for batch := range slices.Chunk(keys, keycopy.DumpBatch) {
			payloads, err := source.Pipeline(ctx, remote.ForKeys("DUMP", batch)...)
			if err != nil {
				return err
			}
			for i, payload := range payloads {
				if err := cmp.Or(payload.Err, checkLength(payload.Text, limit)); err != nil {
					return foreseen(fmt.Errorf("%s cannot take the key %.100q: %w", t.Conn.Addr, batch[i], err))
				}
			}
		}
		return nil
	})
}

func checkLength(payload string, limit int64) error {
	if size := int64(len(payload)); size > limit {
		return fmt.Errorf("it has %s; raise proto-max-bulk-len and client-query-buffer-limit", report.Bytes(size))
	}
	return nil
}

// longestArgument returns how many bytes the target takes in one argument. Without the right to ask, there is no limit.
func (t *target) longestArgument(ctx context.Context) (int64, error) {
	defer t.Conn.Close() // the server might close it before its next use
	replies, err := t.Conn.Pipeline(ctx,
		remote.Command{"CONFIG", "GET", "proto-max-bulk-len"},
		remote.Command{"CONFIG", "GET", "client-query-buffer-limit"})
	longest := int64(math.MaxInt64)
	for _, setting := range replies {
		if limit := setting.At(1).Int(); limit > 0 {
			longest = min(longest, limit)
		}
	}
	return longest, err
}
