package copier

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// refreshAll refreshes the keys that are stale now.
func (w *worker) refreshAll(ctx context.Context) error {
	if w.isHeld {
		return nil
	}
	for db, keys := range w.stale {
		if err := w.refresh(ctx, db, slices.Collect(maps.Keys(keys))); err != nil {
			return err
		}
		delete(w.stale, db) // a map never shrinks
	}
	return nil
}

// refreshIfStale refreshes the stale keys that have one of the names, in any database.
func (w *worker) refreshIfStale(ctx context.Context, names []string) error {
	for db := range w.stale {
		keys := slices.DeleteFunc(slices.Clone(names), func(key string) bool { return !w.stale.has(db, key) })
		if err := w.refresh(ctx, db, keys); err != nil {
			return err
		}
	}
	return nil
}

// refresh gives keys their present values on the targets. The keys stay stale unless it succeeds.
func (w *worker) refresh(ctx context.Context, db int, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if err := w.conn.Select(ctx, db); err != nil {
		return err
	}
	series, err := w.copyValues(ctx, db, keys)
	if err != nil {
		return err
	}
	// A sample also changes the series that its own is compacted into, and no effect names those.
	compactions, err := w.compactionsOf(ctx, db, series)
	if err != nil {
		return err
	}
	if _, err := w.copyValues(ctx, db, compactions); err != nil {
		return err
	}
	if err := w.flushValues(ctx); err != nil {
		return err
	}
	for _, key := range keys {
		delete(w.stale[db], key)
	}
	return nil
}

// copyValues reads keys of the selected database, and queues their values. It returns the time series among them.
func (w *worker) copyValues(ctx context.Context, db int, keys []string) (series []string, err error) {
	// The keys that an effect uses together have one slot. Read at one instant, they are ready for the same effects.
	slices.SortFunc(keys, func(a, b string) int { return cmp.Compare(slotOf(a), slotOf(b)) })
	for some := range slices.Chunk(keys, dataset.DumpBatch) {
		values, err := w.dump(ctx, db, some)
		if err != nil {
			return nil, err
		}
		for _, v := range values {
			if v.Kind == dataset.SeriesType {
				series = append(series, v.Key)
			}
			if err := w.targetOf(slotOf(v.Key)).restore(ctx, db, v); err != nil {
				return nil, err
			}
		}
	}
	return series, nil
}

// dump reads the values of keys, and notes in w.ahead how new they are.
func (w *worker) dump(ctx context.Context, db int, keys []string) ([]dataset.Value, error) {
	dumper := dataset.DumperFor(w.source.Info)
	if w.options.Replay {
		return w.dumpAtOffsets(ctx, dumper, db, keys)
	}
	replies, err := w.conn.Pipeline(ctx, append(dumper.Commands(keys), askOffset)...)
	if err != nil {
		return nil, err
	}
	if err := w.noteAhead(db, keys, replies[len(replies)-1]); err != nil { // without replay, an upper bound will do
		return nil, err
	}
	return dumper.Parse(w.conn, keys, replies)
}

// dumpAtOffsets reads the values in transactions with the replication offset. So the worker knows exactly which effects
// each value has, and replays only the later ones.
func (w *worker) dumpAtOffsets(
	ctx context.Context, dumper dataset.Dumper, db int, keys []string,
) (values []dataset.Value, err error) {
	groups := [][]string{keys}
	if w.source.Info.InCluster() {
		groups = verify.GroupBySlot(keys)
	}
	var commands []remote.Command
	var ends []int // the index of each EXEC
	for _, group := range groups {
		commands = append(commands, remote.Command{"MULTI"})
		commands = append(commands, dumper.Commands(group)...)
		commands = append(commands, askOffset, remote.Command{"EXEC"})
		ends = append(ends, len(commands)-1)
	}
	replies, err := w.conn.DoAll(ctx, commands...)
	if err != nil {
		return nil, err
	}

	for i, group := range groups {
		results := replies[ends[i]].Elems
		if err := w.noteAhead(db, group, results[len(results)-1]); err != nil {
			return nil, err
		}
		parsed, err := dumper.Parse(w.conn, group, results)
		if err != nil {
			return nil, err
		}
		values = append(values, parsed...)
	}
	return values, nil
}

// noteAhead records the offset, from a reply to askOffset, at which keys have been read.
func (w *worker) noteAhead(db int, keys []string, reply client.Reply) error {
	offset, err := parseOffset(reply, w.conn)
	w.hasWritten, w.reached.Offset = true, max(w.reached.Offset, offset)
	if w.options.Events { // a managed service may refuse the question
		return nil
	}
	if err != nil || offset <= w.position.Offset {
		return err
	}
	if w.ahead == nil {
		w.ahead = map[dbKey]int64{}
	}
	for _, key := range keys {
		w.ahead[dbKey{db, key}] = offset
	}
	w.aheadEnd = offset
	return nil
}

// compactionsOf returns the selected destinations of the compaction rules of some time series.
func (w *worker) compactionsOf(ctx context.Context, db int, series []string) (destinations []string, err error) {
	for some := range slices.Chunk(series, dataset.BatchSize) {
		infos, err := w.conn.Pipeline(ctx, remote.ForKeys("TS.INFO", some)...)
		if err != nil {
			return nil, err
		}
		for _, info := range infos {
			for _, rule := range info.Field("rules").Elems {
				if key := rule.At(0).Text; w.options.Selection.Has(db, key) {
					destinations = append(destinations, key)
				}
			}
		}
	}
	return destinations, nil
}

// flushValues sends the queued values, and then copies the compaction rules that their restore has deleted.
func (w *worker) flushValues(ctx context.Context) error {
	for _, t := range w.targets {
		if err := t.values.Flush(ctx); err != nil {
			return err
		}
		if refusal := t.values.RuleRefusal; refusal != nil {
			w.ruleRefusal.Store(&refusal)
		}
	}
	return nil
}
