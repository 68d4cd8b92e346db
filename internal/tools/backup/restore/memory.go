package restore

import (
	"context"
	"fmt"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// shardSize is how large one shard of the backup is.
type shardSize struct {
	memory   int64             // the bytes that its data takes in a scratch server
	payloads map[*target]int64 // DUMP payload bytes per target, used to apportion memory
}

// memoryFor estimates how many bytes a target needs for its part of the shards. Other servers than Sigrun usually need
// more.
func memoryFor(t *target, sizes []shardSize) (needed int64) {
	for _, s := range sizes {
		var total int64
		for _, bytes := range s.payloads {
			total += bytes
		}
		needed += int64(float64(s.memory) * float64(s.payloads[t]) / float64(max(total, 1)))
	}
	return needed
}

// checkMemory compares what each target would get with its maxmemory and its tier.
func (r *run) checkMemory(ctx context.Context, sizes []shardSize) error {
	for _, t := range r.targets {
		used := t.Info.Int("used_memory_startup")
		if r.selectsKeys() { // the other keys stay, and must not be evicted
			used = t.Info.Int("used_memory") - t.Info.Int("mem_not_counted_for_evict") + t.Info.ColdBytes()
		}
		added := memoryFor(t, sizes)
		needed, limit := used+added, t.Info.Int("maxmemory")
		onDisk := t.Info.TierCapacity()
		if limit == 0 || added == 0 || needed <= limit+onDisk {
			continue
		}
		tooLarge := fmt.Errorf("the data needs about %s on %s, and maxmemory allows %s",
			report.Bytes(needed), t.Conn.Addr, report.Bytes(limit))
		if onDisk > 0 {
			return fmt.Errorf("%w; its tier holds another %s", tooLarge, report.Bytes(onDisk))
		}
		if r.selectsKeys() || !t.compresses(ctx) {
			return tooLarge
		}
		if err := r.dryRun(ctx, t, limit); remote.Refused(err, "OOM") {
			return fmt.Errorf("%w; compression does not save enough", tooLarge)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// compresses reports whether the target compresses values when its memory is short. That is Sigrun's default.
func (t *target) compresses(ctx context.Context) bool {
	defer t.Conn.Close() // the server might close an idle connection
	setting, _ := t.Conn.Do(ctx, "CONFIG", "GET", "value-compression")
	return t.Info.IsSigrun() && setting.At(1).Text != "no"
}

// dryRun copies a target's part of the backup into a scratch server with the same maxmemory. Nothing else tells how
// much compression saves, because the server trains its dictionaries on the data as it arrives.
func (r *run) dryRun(ctx context.Context, t *target, maxMemory int64) error {
	s, err := startScratch(inMemory(), r.source.Total().Databases, clock.Real, nil)
	if err != nil {
		return err
	}
	defer s.close()
	info, err := s.Info(ctx, "memory")
	if err != nil {
		return err
	}
	// The scratch server counts a part of this tool's memory as its own.
	surplus := info.Int("used_memory") - info.Int("mem_not_counted_for_evict") - t.Info.Int("used_memory_startup")
	limit := strconv.FormatInt(maxMemory+max(surplus, 0), 10)
	if _, err := s.Do(ctx, "CONFIG", "SET", "maxmemory", limit); err != nil {
		return err
	}

	standIn := newTarget(&deployment.Primary{Conn: s.Conn, Info: t.Info, Slots: t.Slots})
	meter := r.Out.Meter("Trying compression", report.Keys, 0)
	for i, shard := range r.source.Shards {
		if !t.takesKeysOf(shard) {
			continue
		}
		source, err := r.loadShard(ctx, i)
		if err != nil {
			return err
		}
		err = standIn.copySearch(ctx, source, false)
		if err == nil {
			err = standIn.copyKeys(ctx, source, meter.Add)
		}
		source.close()
		if err != nil {
			return err
		}
	}
	return nil
}
