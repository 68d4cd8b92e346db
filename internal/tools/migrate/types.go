package migrate

import (
	"context"
	"slices"

	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// typeSample is the least number of keys that the checks look at.
const typeSample = 1000

// countTypes counts the source's keys by type, and adds gaps for what the target cannot hold.
func countTypes(ctx context.Context, j *job, src *serverFacts, gaps verify.Gaps) (map[string]int, error) {
	checkStreams, err := dropsProducers(ctx, j.Pair)
	if err != nil {
		return nil, err
	}
	// A sample may miss an unknown type, but then the copy fails. Lost producers would go unnoticed.
	sample := 0
	if j.options.Sample > 0 && !checkStreams {
		sample = max(j.options.Sample, typeSample)
	}

	types := map[string]int{}
	var seen int64
	total := src.info.Keys()
	show := j.progressMeter(Checking)
	err = verify.Scan(ctx, j.Source, j.Slots, sample, func(_ int, keys []string) error {
		kinds, err := j.Source.DoAll(ctx, remote.ForKeys("TYPE", keys)...)
		if err != nil {
			return err
		}
		var streams []string
		for i, kind := range kinds {
			types[kind.Text]++
			if checkStreams && kind.Text == "stream" {
				streams = append(streams, keys[i])
			}
		}
		seen += int64(len(keys))
		show(Progress{Keys: seen, TotalKeys: max(seen, total)}, seen, total)
		return findProducers(ctx, j.Source, streams, gaps)
	})

	delete(types, "none") // keys that were deleted meanwhile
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

// findProducers adds a gap if one of the streams remembers its producers.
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
