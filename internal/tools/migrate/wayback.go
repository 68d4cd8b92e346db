package migrate

import (
	"context"
	"fmt"
	"strconv"

	"sigrun/internal/net/client"
)

// Sigrun can hold far more than Valkey or Redis with the same maxmemory, because it compresses values and moves them to
// its tier. To keep the way back open, the cutover lets the target's data grow only as much as the source's could have.

const (
	uncompressedSize = "sigrun_uncompressed_bytes" // the field of INFO that estimates the size in another server
	wayBackSetting   = "maxmemory-uncompressed"    // the limit on that size
)

// wayBackSlack returns by how many bytes the old server with that INFO may exceed its maxmemory on the way back. Sigrun
// can only estimate the size of its data there, and the migration itself may have filled the old server's backlog.
func wayBackSlack(old client.Info) int64 {
	if old.Int("maxmemory") == 0 {
		return 0
	}
	return old.Int("maxmemory")/10 + old.Int("repl_backlog_histlen")
}

func (s *serverFacts) keepsWayBack() bool { return s.settings.Field(wayBackSetting).Int() > 0 }

// isGoingBack reports whether the source has limited its data for the sake of a rollback.
func (j *job) isGoingBack() bool { return j.source.any((*serverFacts).keepsWayBack) }

// countedMemory returns the bytes that a server compares with its maxmemory.
func countedMemory(info client.Info) int64 {
	return info.Int("used_memory") - info.Int("mem_not_counted_for_evict")
}

// prepareTarget removes the limits that would stand in the way of the copy.
func (j *job) prepareTarget(ctx context.Context) error {
	for _, p := range j.target.primaries {
		if p.keepsWayBack() { // for a source that it no longer holds the data of
			if _, err := p.Do(ctx, "CONFIG", "SET", wayBackSetting, "0"); err != nil {
				return err
			}
		}
		if j.isGoingBack() && p.noConfig == nil && !p.info.IsReplica() { // a replica ignores its maxmemory
			raised := strconv.FormatInt(p.info.Int("maxmemory")+wayBackSlack(p.info), 10)
			if err := p.changes.set(ctx, setting{"maxmemory", raised}); err != nil {
				return err
			}
		}
	}
	return nil
}

// needsWayBackLimit reports whether the target is a Sigrun, and the source another server with a maxmemory.
func (j *job) needsWayBackLimit() bool {
	hasNoLimit := func(s *serverFacts) bool { return s.isSigrun() || s.info.Int("maxmemory") == 0 }
	return !j.source.any(hasNoLimit) && j.target.primaries[0].isSigrun()
}

// keepWayBack limits a target that has taken over, if the source has less room. It returns a line for the user, with a
// newline in front, or "".
func (j *job) keepWayBack(ctx context.Context) string {
	if !j.needsWayBackLimit() {
		return ""
	}
	limit, err := j.limitTarget(context.WithoutCancel(ctx))
	if err != nil {
		return fmt.Sprintf("\nwarning: The data may outgrow the source. Cannot set %s: %v", wayBackSetting, err)
	}
	return fmt.Sprintf("\nSo that the data still fits the source, each primary of the target holds at most %s, "+
		"counted uncompressed.\nWhen you no longer need to roll back, send each CONFIG SET %s 0.",
		megabytes(limit), wayBackSetting)
}

// limitTarget divides the source's free memory among the target's primaries. They all get the same limit, because the
// shards of a cluster of groups share their settings.
func (j *job) limitTarget(ctx context.Context) (limit int64, err error) {
	var free, largest int64
	for _, p := range j.source.primaries {
		info, err := p.Info(ctx, "default")
		if err != nil {
			return 0, err
		}
		free += freeMemory(info)
	}
	for _, p := range j.target.primaries {
		info, err := p.Info(ctx, "sigrun")
		if err != nil {
			return 0, err
		}
		largest = max(largest, info.Int(uncompressedSize))
	}

	limit = largest + free/int64(len(j.target.primaries))
	for _, endpoint := range j.target.endpoints() {
		conn := j.target.connect(endpoint)
		_, err := conn.Do(ctx, "CONFIG", "SET", wayBackSetting, strconv.FormatInt(limit, 10))
		conn.Close()
		if err != nil {
			return 0, err
		}
	}
	return limit, nil
}

// freeMemory returns by how many bytes the data of the server with that INFO can grow. A replica also fills a backlog.
func freeMemory(info client.Info) int64 {
	free := info.Int("maxmemory") - countedMemory(info)
	if info.IsReplica() {
		free -= max(info.Int("repl_backlog_size")-info.Int("repl_backlog_histlen"), 0)
	}
	return max(free, 0)
}
