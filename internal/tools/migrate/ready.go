package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/scripts"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// prepareCutOver makes the target ready to take over, and checks again what may have changed since the checks.
func (j *job) prepareCutOver(ctx context.Context) error {
	j.copyScripts(ctx)
	gaps := verify.Gaps{}
	if _, err := j.missingCommands(ctx, gaps); err != nil {
		return err
	}
	if err := j.measureRoom(ctx, gaps); err != nil {
		return err
	}
	for _, p := range j.target.primaries {
		if err := persist(ctx, p, gaps); err != nil {
			return err
		}
	}
	return j.recheckSetUp(ctx, CuttingOver, gaps)
}

// persist waits until the files of a primary have the copy, if it keeps any. An AOF is useless until its first rewrite
// has ended, and the next save point may be an hour away.
func persist(ctx context.Context, p *server, gaps verify.Gaps) error {
	if p.info.InGroup() || p.setting("appendonly") == "" { // a server that hides its settings has a gap already
		return nil
	}
	needsSnapshot := p.setting("save") != ""
	err := remote.Poll(ctx, func() (bool, error) {
		info, err := p.Info(ctx, "persistence")
		hasAOF := info["aof_enabled"] == "1"
		hasFailed := hasAOF && (info["aof_last_bgrewrite_status"] != "ok" || info["aof_last_write_status"] != "ok")
		switch {
		case err != nil, info["rdb_bgsave_in_progress"] == "1", info["aof_rewrite_in_progress"] == "1":
			return false, err
		case !hasAOF && needsSnapshot:
			_, err := p.Do(ctx, "BGSAVE")
			if remote.Refused(err, "in progress", "is active") { // another save has just begun
				return false, nil
			}
			needsSnapshot = false
			return false, err
		case hasFailed, !hasAOF && p.setting("save") != "" && info["rdb_last_bgsave_status"] != "ok":
			addTo(gaps, string(settings.Persistence), p.Addr+" cannot write its files. See its log.")
			return true, nil
		}
		return info["aof_rewrite_scheduled"] != "1", nil
	})
	if remote.Refused(err) && !remote.MayBeFailover(err) {
		addTo(gaps, string(settings.Persistence), fmt.Sprintf("The copy may not be on disk (%v).", err))
		return nil
	}
	return err
}

// copyScripts loads the source's cached scripts into the target. A failure is only a warning, because the cache is
// empty after any restart too.
func (j *job) copyScripts(ctx context.Context) {
	var mu sync.Mutex
	all := scripts.Cache{Bodies: map[string]string{}}
	err := inParallel(j.source.primaries, func(p *server) error {
		cache, err := scripts.Collect(ctx, p.Conn, j.options.ScriptWatch)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(all.Bodies, cache.Bodies)
		all.Unknown = max(all.Unknown, cache.Unknown)
		return err
	})
	if len(all.Bodies) > 0 {
		err = cmp.Or(err, inParallel(j.target.endpoints(), func(endpoint client.Endpoint) error {
			conn := j.target.To(endpoint)
			defer conn.Close()
			return all.Load(ctx, conn)
		}))
	}
	copied := len(all.Bodies)
	switch {
	case err != nil:
		j.out(CuttingOver).Warn("Cannot copy the cached scripts: %v", err)
	case all.Unknown > 0:
		j.say(CuttingOver, "Copied %d cached scripts. The source does not reveal the other %d, which no client has "+
			"run just now. Clients have to load those again when they get NOSCRIPT.", copied, all.Unknown)
	case copied > 0:
		j.say(CuttingOver, "Copied all %d cached scripts.", copied)
	}
}
