package restore

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// checkMemory compares the bytes that a target would get with the limit and the tier that apply to them.
func (r *run) checkMemory(ctx context.Context, t *target, added int64) error {
	pool := r.Keys.Pool(t.Conn.Addr, t.Info)
	switch { // any other keys stay, and must not be evicted
	case r.isWhole():
		pool.Used = t.Info.Int("used_memory_startup")
	case r.deletes() && !pool.IsShared:
		pool.Used = 0
	}
	needed, limit, onDisk := pool.Used+added, pool.Limit, pool.Tier
	if limit == 0 || added == 0 || needed <= limit+onDisk {
		return nil
	}
	tooLarge := fmt.Errorf("the data needs about %s on %s, and %s allows %s",
		report.Bytes(needed), pool.Name, pool.Setting, report.Bytes(limit))
	if onDisk > 0 {
		return fmt.Errorf("%w; its tier holds another %s", tooLarge, report.Bytes(onDisk))
	}
	if !r.isWhole() || !t.compresses(ctx) {
		return tooLarge
	}
	err := r.tryCompression(ctx, t, limit)
	if remote.Refused(err, "OOM") {
		return fmt.Errorf("%w; compression does not save enough", tooLarge)
	}
	return err
}

// compresses reports whether the target compresses values when its memory is short. That is Sigrun's default.
func (t *target) compresses(ctx context.Context) bool {
	defer t.Conn.Close() // the server might close an idle connection
	setting, _ := t.Conn.Do(ctx, "CONFIG", "GET", "value-compression")
	return t.Info.IsSigrun() && setting.At(1).Text != "no"
}

// tryCompression copies a target's part of the backup into a scratch server with the same maxmemory. Nothing else tells
// how much compression saves, because the server trains its dictionaries on the data as it arrives.
func (r *run) tryCompression(ctx context.Context, t *target, maxMemory int64) error {
	s, err := startScratch(inMemory(), clock.Real, nil)
	if err != nil {
		return err
	}
	defer s.close()
	standIn, err := s.asTarget(ctx, t.Slots)
	if err != nil {
		return err
	}
	info := standIn.Info
	// The scratch server counts a part of this tool's memory as its own.
	surplus := info.Int("used_memory") - info.Int("mem_not_counted_for_evict") - t.Info.Int("used_memory_startup")
	limit := strconv.FormatInt(maxMemory+max(surplus, 0), 10)
	if _, err := s.Do(ctx, "CONFIG", "SET", "maxmemory", limit); err != nil {
		return err
	}

	meter := r.Out.Meter("Trying compression", report.Keys, 0)
	for _, p := range r.source.Parts {
		if !t.Slots.Overlaps(&p.Slots) {
			continue
		}
		source, err := r.loadPart(ctx, p)
		if err != nil {
			return err
		}
		if err := cmp.Or(standIn.copySearch(ctx, source, false), standIn.copyKeys(ctx, source, meter.Add)); err != nil {
			return err
		}
	}
	return nil
}
