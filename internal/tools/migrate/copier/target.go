package copier

import (
	"context"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// A pipeline of values ends at either limit. It is long, because a quorum group syncs its disks for each.
const (
	pipelineValues = 4096
	pipelineBytes  = 1 << 20
)

// target is a worker's connection to one primary of the target, with the writes that wait for it.
type target struct {
	*remote.Conn
	worker    *worker
	slots     *hashslot.SlotSet // the slots that the target shares with the worker's source
	version   int               // the RDB version that the target reads
	isCluster bool
	rules     dataset.Rules

	values      []dataset.Value // the values to restore, all from the source's database valuesDB
	valuesDB    int
	valuesBytes int

	unconfirmed []*effect // the effects to replay, until the target has answered
}

func newTarget(w *worker, primary *deployment.Primary) *target {
	conn := primary.Clone()
	conn.Name = connectionName(w.options.Selection)
	conn.BeforeSend = func(commands []remote.Command) { w.countSent(conn.Addr, commands) }
	return &target{
		Conn:      conn,
		worker:    w,
		slots:     primary.Slots.Intersect(w.source.Slots),
		version:   dataset.DumpVersion(primary.Info),
		isCluster: primary.Info.InCluster(),
		rules:     dataset.Rules{Pair: dataset.Pair{Source: w.conn, Target: conn, Selection: w.options.Selection}},
	}
}

// open connects. The connection must not be used after a failure, because a new one would lack this state.
func (t *target) open(ctx context.Context) error {
	if t.worker.options.Replay { // effects must find the keys that have expired by the target's clock
		if _, err := t.Do(ctx, "CLIENT", "IMPORT-SOURCE", "ON"); err != nil {
			return err
		}
	}
	return t.LiftLimits(ctx)
}

// restore queues a value from a database of the source. flushValues must follow.
func (t *target) restore(ctx context.Context, db int, v dataset.Value) error {
	isFull := len(t.values) >= pipelineValues || t.valuesBytes >= pipelineBytes
	if isFull || db != t.valuesDB {
		if err := t.flushValues(ctx); err != nil {
			return err
		}
	}
	t.values, t.valuesDB = append(t.values, v), db
	t.valuesBytes += len(v.Payload)
	return nil
}

func (t *target) flushValues(ctx context.Context) error {
	if len(t.values) == 0 {
		return nil
	}
	if err := t.Select(ctx, t.worker.options.Selection.TargetOf(t.valuesDB)); err != nil {
		return err
	}
	if err := dataset.Restore(ctx, t.Conn, t.version, t.values, false); err != nil {
		return err
	}
	t.rules.Note(t.valuesDB, t.values)
	t.worker.bytes.Add(int64(t.valuesBytes))
	clear(t.values)
	t.values, t.valuesBytes = t.values[:0], 0
	return nil
}

// replay sends the unconfirmed effects. It marks the keys of those that the target refuses as stale, and also the keys
// of later effects that may have used their values.
func (t *target) replay(ctx context.Context) error {
	byDB := map[int][]*effect{} // no replayed effect has keys in two databases
	for _, e := range t.unconfirmed {
		byDB[e.db] = append(byDB[e.db], e)
	}
	for db, effects := range byDB {
		if err := t.Select(ctx, t.worker.options.Selection.TargetOf(db)); err != nil {
			return err
		}
		commands := make([]remote.Command, len(effects))
		for i, e := range effects {
			commands[i] = e.command
		}
		replies, err := t.Pipeline(ctx, commands...)
		if err != nil {
			return err
		}
		for i, e := range effects {
			if replies[i].Err != nil || t.worker.isStale(e) {
				t.worker.markStale(e)
			}
		}
	}
	t.unconfirmed = nil
	return nil
}
