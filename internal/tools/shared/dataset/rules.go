package dataset

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// copyRules copies the compaction rules that start or end at the series restored so far. DUMP leaves those out.
func (c *Copier) copyRules(ctx context.Context) error {
	defer clear(c.series)
	for db, keys := range c.series {
		if err := c.Select(ctx, db); err != nil {
			return err
		}
		origins, err := c.ruleOrigins(ctx, keys)
		if err != nil {
			return err
		}
		for _, key := range origins {
			if err := c.copyRulesOf(ctx, key); err != nil {
				return err
			}
		}
	}
	return nil
}

// ruleOrigins returns the series whose rules start or end at one of the keys.
func (c *Copier) ruleOrigins(ctx context.Context, keys []string) (origins []string, err error) {
	for batch := range slices.Chunk(keys, BatchSize) {
		infos, err := c.Source.Pipeline(ctx, remote.ForKeys("TS.INFO", batch)...)
		if err != nil {
			return nil, err
		}
		for i, info := range infos {
			if len(info.Field("rules").Elems) > 0 {
				origins = append(origins, batch[i])
			}
			if origin := info.Field("sourceKey"); !origin.Nil {
				origins = append(origins, origin.Text)
			}
		}
	}
	slices.Sort(origins)
	return slices.Compact(origins), nil
}

// copyRulesOf replaces the rules of a series on the target. A refusal may only mean that a client has changed the keys,
// so the next pass decides.
func (c *Copier) copyRulesOf(ctx context.Context, key string) error {
	source, err := c.Source.Pipeline(ctx, remote.Command{"TS.INFO", key})
	if err != nil {
		return err
	}
	target, err := c.Target.Pipeline(ctx, remote.Command{"TS.INFO", key}, remote.Command{"TS.GET", key})
	if err != nil {
		return err
	}
	oldRules, newestSample := target[0].Field("rules"), target[1]

	var remove, create []remote.Command
	for _, rule := range oldRules.Elems {
		remove = append(remove, remote.Command{"TS.DELETERULE", key, rule.At(0).Text})
	}
	for _, rule := range source[0].Field("rules").Elems {
		create = append(create, CreateRule(key, rule))
	}
	create = withOpenBuckets(key, newestSample, create)

	_, err = c.Target.DoAll(ctx, append(remove, create...)...)
	if remote.Refused(err) {
		c.RuleRefusal = fmt.Errorf("cannot copy the compaction rules of %q: %w", key, err)
		return nil
	}
	return err
}

// withOpenBuckets surrounds the commands that create rules with those that fill the rules' open
// buckets. A new rule sees only later samples, so its first bucket would lack the earlier ones.
// Adding the newest sample again opens that bucket, and correcting its value has it recomputed.
func withOpenBuckets(key string, newest client.Reply, create []remote.Command) []remote.Command {
	if len(newest.Elems) == 0 {
		return create
	}
	at, value := newest.At(0).Text, newest.At(1).Text
	policy := "MIN" // under LAST, a series may ignore the sample
	if v, _ := strconv.ParseFloat(value, 64); math.IsNaN(v) || math.IsInf(v, 1) {
		policy = "LAST"
	}
	highest := strconv.FormatFloat(math.MaxFloat64, 'g', -1, 64)
	return slices.Concat([]remote.Command{{"TS.DEL", key, at, at}}, create, []remote.Command{
		{"TS.ADD", key, at, highest, "ON_DUPLICATE", "MIN"},
		{"TS.ADD", key, at, value, "ON_DUPLICATE", policy},
	})
}

// SeriesType is what TYPE answers for a time series.
const SeriesType = "TSDB-TYPE"

// CreateRule returns the command for a compaction rule of the series under key, as TS.INFO shows it.
func CreateRule(key string, rule client.Reply) remote.Command {
	destination, bucket, aggregator := rule.At(0).Text, rule.At(1).Text, rule.At(2).Text
	command := remote.Command{"TS.CREATERULE", key, destination, "AGGREGATION", aggregator, bucket}
	if align := rule.At(3); align.Int() != 0 { // old versions have none
		command = append(command, align.Text)
	}
	return command
}
