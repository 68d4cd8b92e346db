package copier

import (
	"context"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

// target is a worker's connection to one primary of the target, with the writes that wait for it.
type target struct {
	*remote.Conn
	worker    *worker
	slots     *hashslot.SlotSet // the slots that the target shares with the worker's source
	isCluster bool
	values    *dataset.Copier

	unconfirmed []*effect // the effects to replay, until the target has answered
}

func newTarget(w *worker, primary *deployment.Primary) *target {
	conn := primary.Clone()
	conn.Name = connectionName(w.options.Selection)
	conn.BeforeSend = func(commands []remote.Command) { w.countSent(conn.Addr, commands) }
	pair := dataset.Pair{Source: w.conn, Target: conn, Selection: w.options.Selection}
	return &target{
		Conn:      conn,
		worker:    w,
		slots:     primary.Slots.Intersect(w.source.Slots),
		isCluster: primary.Info.InCluster(),
		values:    dataset.New(pair, primary.Info),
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
	t.worker.bytes.Add(int64(len(v.Payload)))
	return t.values.Add(ctx, db, v)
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
