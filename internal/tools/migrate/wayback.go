package migrate

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Sigrun can hold far more than Valkey or Redis with the same maxmemory, because it compresses values and moves them to
// its tier. To keep the way back open, the target does neither, and gets the source's maxmemory.

// uncompressedSize is the field of INFO that estimates the size of the data in another server.
const uncompressedSize = "sigrun_uncompressed_bytes"

// plainSettings returns the settings with which the Sigrun with that INFO keeps all values plain and in memory.
func plainSettings(info client.Info) []setting {
	settings := []setting{{"value-compression", "no"}}
	if info["tier_state"] != "" {
		settings = append(settings, setting{"tier-max-size", "0"})
	}
	return settings
}

// wayBackSlack returns by how many bytes the old server with that INFO may exceed its maxmemory on the way back. It
// needs more than Sigrun for the same data, and the migration itself may have filled its backlog.
func wayBackSlack(old client.Info) int64 {
	if old.Int("maxmemory") == 0 {
		return 0
	}
	return old.Int("maxmemory")/4 + old.Int("repl_backlog_histlen")
}

func (j *job) promisesWayBack() bool { return !j.options.NoWayBack && j.options.Selection.IsAll() }

// limitsTarget reports whether a way back is promised from a Sigrun to another server with a maxmemory.
func (j *job) limitsTarget() bool {
	hasNoLimit := func(s *serverFacts) bool { return s.isSigrun() || s.info.Int("maxmemory") == 0 }
	return j.promisesWayBack() && !j.source.any(hasNoLimit) && j.target.primaries[0].isSigrun()
}

// isGoingBack reports whether the source looks as keepWayBack leaves it, and the target is another server.
func (j *job) isGoingBack() bool {
	isLimited := func(s *serverFacts) bool {
		return s.setting("value-compression") == "no" && s.info.Int("maxmemory") > 0
	}
	return j.source.any(isLimited) && !j.target.primaries[0].isSigrun()
}

// countedMemory returns the bytes that a server compares with its maxmemory.
func countedMemory(info client.Info) int64 {
	return info.Int("used_memory") - info.Int("mem_not_counted_for_evict")
}

// prepareTarget sets the limits of the target for the time of the copy.
func (j *job) prepareTarget(ctx context.Context) error {
	for _, p := range j.target.primaries {
		var wanted []setting
		switch {
		case p.noConfig != nil:
		case j.limitsTarget(): // what the copy compressed or offloaded would leave room for more than the source holds
			wanted = plainSettings(p.info)
		case j.isGoingBack() && !p.info.IsReplica(): // a replica ignores its maxmemory
			wanted = []setting{maxMemory(p.info.Int("maxmemory") + wayBackSlack(p.info))}
		}
		if err := p.changes.set(ctx, wanted...); err != nil {
			return err
		}
	}
	return nil
}

func maxMemory(bytes int64) setting { return setting{"maxmemory", strconv.FormatInt(bytes, 10)} }

// keepWayBack limits a target that has taken over. It returns lines for the user, with a newline in front, or "".
func (j *job) keepWayBack(ctx context.Context) string {
	if !j.limitsTarget() {
		return ""
	}
	ctx = context.WithoutCancel(ctx)
	const failure = "\nwarning: The data may outgrow the source. Give the target the source's maxmemory, " +
		"value-compression no and tier-max-size 0 (%v)."
	limit, err := j.wayBackLimit(ctx)
	if err != nil {
		return fmt.Sprintf(failure, err)
	}
	var undo string
	for _, endpoint := range j.target.endpoints() {
		conn := j.target.To(endpoint)
		before, err := limitServer(ctx, conn, limit)
		conn.Close()
		if err != nil {
			return fmt.Sprintf(failure, err)
		}
		undo = cmp.Or(undo, before) // the others may share the settings of the first, and so have changed already
	}
	return fmt.Sprintf("\nSo that the data still fits the source, the target neither compresses nor offloads values, "+
		"and each of its primaries holds at most %s.\n"+
		"When you no longer need to roll back, send each of its servers CONFIG SET%s.", megabytes(limit), undo)
}

// limitServer turns off compression and the tier, and lowers maxmemory to limit. It returns the names and the values
// that the settings had, each with a space in front.
func limitServer(ctx context.Context, conn *remote.Conn, limit int64) (before string, err error) {
	info, err := conn.Info(ctx, "all")
	if err != nil {
		return "", err
	}
	command := []string{"CONFIG", "SET"}
	for _, s := range append(plainSettings(info), maxMemory(limit)) {
		reply, err := conn.Do(ctx, "CONFIG", "GET", s.name)
		if err != nil {
			return "", err
		}
		was := reply.At(1)
		before += " " + s.name + " " + was.Text
		if isLower := s.name == "maxmemory" && 0 < was.Int() && was.Int() <= limit; !isLower {
			command = append(command, s.name, s.value)
		}
	}
	_, err = conn.Do(ctx, command...)
	return before, err
}

// wayBackLimit returns the maxmemory for the target's servers. They all get the same, because the shards of a cluster
// of groups share their settings. It is never so low that a server has to evict what it has just received.
func (j *job) wayBackLimit(ctx context.Context) (int64, error) {
	var total, free, largest int64
	for _, p := range j.source.primaries {
		info, err := p.Info(ctx, "default")
		if err != nil {
			return 0, err
		}
		total += info.Int("maxmemory")
		free += max(info.Int("maxmemory")-countedMemory(info), 0)
	}
	for _, p := range j.target.primaries {
		info, err := p.Info(ctx, "memory")
		if err != nil {
			return 0, err
		}
		largest = max(largest, countedMemory(info))
	}
	shards := int64(len(j.target.primaries))
	if len(j.source.primaries) != len(j.target.primaries) { // one of the new shards may have most of the data
		largest += free / shards
	}
	return max(total/shards, largest), nil
}
