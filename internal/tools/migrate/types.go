package migrate

import (
	"context"
	"slices"

	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// typeSample is the least number of keys that the checks look at.
const typeSample = 1000

// countTypes looks at the keys of the source, because a single one may hold what the target cannot.
func countTypes(ctx context.Context, j *job, src *survey, gaps verify.Gaps) (map[string]int, error) {
	dropsProducers, err := dropsProducers(ctx, j.Pair)
	if err != nil {
		return nil, err
	}
	sample := 0
	if j.options.Sample > 0 && !dropsProducers { // a copy fails on an unknown type, but not on these
		sample = max(j.options.Sample, typeSample)
	}
	types := map[string]int{}
	seen, total, show := int64(0), src.info.Keys(), j.meter(Checking)
	err = verify.Scan(ctx, j.Source, sample, func(_ int, keys []string) error {
		kinds, err := j.Source.All(ctx, remote.ForKeys("TYPE", keys)...)
		var streams []string
		for i, kind := range kinds {
			types[kind.Text]++
			if dropsProducers && kind.Text == "stream" {
				streams = append(streams, keys[i])
			}
		}
		seen += int64(len(keys))
		show(Progress{Keys: seen, TotalKeys: max(seen, total)}, seen, total)
		if err != nil {
			return err
		}
		return findProducers(ctx, j.Source, streams, gaps)
	})
	delete(types, "none")
	for kind := range types {
		if !verify.Comparable(kind) {
			gaps.AddUnknownType(kind)
		}
	}
	return types, err
}

// dropsProducers reports whether only the source has idempotent streams.
func dropsProducers(ctx context.Context, p verify.Pair) (bool, error) {
	const name = "xidmprecord"
	src, err := describeCommands(ctx, p.Source, []string{name})
	if err != nil {
		return false, err
	}
	dst, err := describeCommands(ctx, p.Target, []string{name})
	return !src.lacks(name) && !dst.has(name), err
}

func findProducers(ctx context.Context, source *remote.Conn, streams []string, gaps verify.Gaps) error {
	var commands []remote.Command
	for _, key := range streams {
		commands = append(commands, remote.Command{"XINFO", "STREAM", key})
	}
	infos, err := source.Pipeline(ctx, commands...)
	if slices.ContainsFunc(infos, verify.HasProducers) {
		gaps.AddDetails("stream")
	}
	return err
}
