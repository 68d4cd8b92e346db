package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// ownReads are the commands that this tool runs on every server that has them.
var ownReads = []string{"hpexpiretime", "pexpiretime", "ft._list", "ft.config", "ft._definitions", "liftlimits"}

// missingCommands finds the commands that the source has run and that the target lacks. It returns those that only
// read. The others are gaps: the target would skip them, and refuse them later.
func (j *job) missingCommands(ctx context.Context, gaps verify.Gaps) (reads []string, err error) {
	for _, p := range j.pairs() {
		stats, statsErr := p.Source.Info(ctx, "commandstats")
		used := slices.Sorted(maps.Keys(remote.Calls(stats)))
		dst, err := settings.Describe(ctx, p.Target, used...)
		if err = cmp.Or(statsErr, err); remote.Refused(err) {
			gaps["commands"] = fmt.Sprintf("Cannot check the commands that clients have used (%v).", err)
			continue
		} else if err != nil {
			return nil, err
		}

		isFine := func(name string) bool { return dst.Has(name) || slices.Contains(ownReads, name) }
		missing := slices.DeleteFunc(used, isFine)
		src, err := settings.Describe(ctx, p.Source, missing...)
		if err != nil && !remote.Refused(err) {
			return nil, err
		}
		for _, name := range missing {
			shown := strings.ToUpper(name)
			if !src.OnlyReads(name) {
				gaps["command:"+shown] = "Clients have written with " + shown + ", which the target lacks."
			} else if !strings.Contains(name, "|") {
				reads = appendOnce(reads, shown)
			}
		}
	}
	return reads, nil
}
