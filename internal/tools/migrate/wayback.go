package migrate

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"sigrun/internal/net/client"
)

// Sigrun can hold far more than Valkey or Redis with the same maxmemory, because it compresses values and moves them to
// its tier. To keep the way back open, the target does neither, and gets the source's maxmemory.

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

// isGoingBack reports whether all data leaves a source that looks as keepWayBack leaves it, for another server.
func (j *job) isGoingBack() bool {
	isLimited := func(s *serverFacts) bool {
		return s.setting("value-compression") == "no" && s.info.Int("maxmemory") > 0
	}
	return j.options.Selection.IsAll() && j.source.any(isLimited) && !j.target.primaries[0].isSigrun()
}

// prepareTarget sets the limits of both sides for the time of the copy.
func (j *job) prepareTarget(ctx context.Context) error {
	for _, p := range j.source.primaries { // the backlog that the copy begins must not fill the source
		fitting := (p.info.Int("maxmemory") - dataMemory(p.info)) / 2
		getsBacklog := !p.isSigrun() && p.noConfig == nil && p.info["repl_backlog_active"] == "0"
		if getsBacklog && p.info["maxmemory_policy"] == "noeviction" && 0 < fitting &&
			fitting < p.info.Int("repl_backlog_size") {
			if err := p.changes.set(ctx, setting{"repl-backlog-size", fmt.Sprint(max(fitting, 1<<20))}); err != nil {
				return err
			}
		}
	}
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
	limit, undo, err := j.limitTarget(ctx)
	if err != nil {
		return fmt.Sprintf("\nwarning: The data may outgrow the source. Give the target the source's maxmemory, "+
			"value-compression no and tier-max-size 0 (%v).", err)
	}
	text := fmt.Sprintf("\nSo that the data still fits the source, the target neither compresses nor offloads values, "+
		"and each of its primaries holds at most %s.\n"+
		"When you no longer need to roll back, send each of its servers CONFIG SET%s", megabytes(limit), undo)
	if j.target.primaries[0].info.InGroup() {
		return text + "."
	}
	err = inParallel(j.target.endpoints(), func(endpoint client.Endpoint) error {
		conn := j.target.To(endpoint)
		defer conn.Close()
		_, err := doWithRetry(ctx, conn, "CONFIG", "REWRITE")
		return err
	})
	if err != nil {
		return fmt.Sprintf("%s.\nwarning: The target cannot save these limits, so set them again after a restart (%v).",
			text, err)
	}
	return text + " and CONFIG REWRITE."
}

// limitTarget turns off compression and the tier, and lowers maxmemory. It returns the new limit, and the arguments of
// CONFIG SET that undo it all, each with a space in front.
//
// All servers get the same limit, because the shards of a cluster of groups share their settings. It leaves room to go
// on even where most of the data has ended up in one shard.
func (j *job) limitTarget(ctx context.Context) (limit int64, undo string, err error) {
	first := j.target.primaries[0]
	room, err := j.roomToGoOn(ctx)
	limit = j.source.sum(func(info client.Info) int64 { return info.Int("maxmemory") }) / int64(len(j.target.primaries))
	for _, p := range j.target.primaries {
		info, infoErr := p.Info(ctx, "memory")
		limit, err = max(limit, countedMemory(info)+room), cmp.Or(err, infoErr)
	}
	plain := plainSettings(first.info)
	for _, s := range append(plain, maxMemory(limit)) {
		was, getErr := first.Do(ctx, "CONFIG", "GET", s.name)
		undo, err = undo+" "+s.name+" "+was.At(1).Text, cmp.Or(err, getErr)
	}
	if err != nil {
		return 0, "", err
	}
	return limit, undo, inParallel(j.target.endpoints(), func(endpoint client.Endpoint) error {
		conn := j.target.To(endpoint)
		defer conn.Close()
		info, err := conn.Info(ctx, "memory")
		if err != nil {
			return err
		}
		lowered := maxMemory(min(limit, cmp.Or(info.Int("maxmemory"), limit)))
		return newSettingChanges(conn, stateFile{}).set(ctx, append(plainSettings(first.info), lowered)...)
	})
}
