package migrate

import (
	"cmp"
	"context"
	"errors"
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
	err := cmp.Or(j.measureRoom(ctx, gaps), j.findChangedSetUp(ctx, gaps), j.findTargetWriters(ctx, gaps))
	if err != nil {
		return err
	}
	for _, p := range j.target.primaries {
		if err := p.Persist(ctx); errors.Is(err, remote.ErrNotOnDisk) {
			addTo(gaps, string(settings.Persistence), fmt.Sprintf("The target has the copy, but %v.", err))
		} else if err != nil {
			return err
		}
	}
	return j.recheckSetUp(ctx, CuttingOver, gaps)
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
