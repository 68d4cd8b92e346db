package dataset

import (
	"context"
	"slices"

	"sigrun/internal/net/client"
)

// A pipeline of values ends at either limit. It is long, because a quorum group syncs its disks for each.
const (
	pipelineValues = 4096
	pipelineBytes  = 1 << 20
)

// Copier writes values to a target in long pipelines. It is not safe for concurrent use.
type Copier struct {
	Pair
	// KeepsExisting makes the copier leave every key alone that the target has.
	KeepsExisting bool
	Skipped       int64 // keys whose type package dataset does not know
	RuleRefusal   error // why the target last refused a compaction rule

	version     int     // the RDB version that the target reads
	queued      []Value // all from the source's database queuedDB
	queuedDB    int
	queuedBytes int
	series      map[int][]string // database of the source → time series that have lost their rules on the target
}

// New returns a copier for the two connections of p. target is the INFO of its target.
func New(p Pair, target client.Info) *Copier {
	return &Copier{Pair: p, version: DumpVersion(target), series: map[int][]string{}}
}

// CopyKeys reads keys from a Sigrun that no client writes to, and adds their values.
func (c *Copier) CopyKeys(ctx context.Context, db int, keys []string) error {
	if err := c.Source.Select(ctx, db); err != nil {
		return err
	}
	var dumper Dumper
	for batch := range slices.Chunk(keys, DumpBatch) {
		replies, err := c.Source.Pipeline(ctx, dumper.Commands(batch)...)
		if err != nil {
			return err
		}
		values, err := dumper.Parse(c.Source, batch, replies)
		if err != nil {
			return err
		}
		for _, v := range values {
			if !IsKnownType(v.Kind) {
				c.Skipped++
			} else if err := c.Add(ctx, db, v); err != nil {
				return err
			}
		}
	}
	return nil
}

// Add queues a value from a database of the source. One without a payload deletes its key. Flush must follow.
func (c *Copier) Add(ctx context.Context, db int, v Value) error {
	isFull := len(c.queued) >= pipelineValues || c.queuedBytes >= pipelineBytes
	if isFull || db != c.queuedDB {
		if err := c.sendQueued(ctx); err != nil {
			return err
		}
	}
	c.queued, c.queuedDB = append(c.queued, v), db
	c.queuedBytes += len(v.Payload)
	if v.Kind == SeriesType {
		c.series[db] = append(c.series[db], v.Key)
	}
	return nil
}

// Flush sends the queued values, and then copies the compaction rules that the target has lost since the last call.
func (c *Copier) Flush(ctx context.Context) error {
	if err := c.sendQueued(ctx); err != nil {
		return err
	}
	return c.copyRules(ctx)
}

func (c *Copier) sendQueued(ctx context.Context) error {
	if len(c.queued) == 0 {
		return nil
	}
	if err := c.Target.Select(ctx, c.Selection.TargetOf(c.queuedDB)); err != nil {
		return err
	}
	if err := restoreAll(ctx, c.Target, c.version, c.queued, c.KeepsExisting); err != nil {
		return err
	}
	clear(c.queued)
	c.queued, c.queuedBytes = c.queued[:0], 0
	return nil
}
