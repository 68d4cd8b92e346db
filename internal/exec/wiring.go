package exec

import (
	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// newWorker returns a worker for the loop with the given index, or a background worker for session.NoWorker.
func newWorker(e *Engine, index int, workerLock *keyspace.WorkerLock) *worker {
	w := &worker{engine: e, sampler: keyspace.NewEvictor()}
	w.tx = e.Keyspace.NewTxn(workerLock, w)
	w.tx.Cold().SetDetach(w.waitDetached)
	w.settings.Unpin = w.engine.Feed.Unpin
	w.world = World{Tx: w.tx, worker: w}
	w.turn = turn{workerLock: workerLock, loopIndex: index, tx: w.tx, command: &w.frame.ctx, clock: e.Clock}
	if index != session.NoWorker {
		w.joinLoop(e.loops[index])
	}
	w.settings.Dump.Damaged = w.logDamagedPayload
	if e.Persistence != nil {
		w.settings.DropsEmptyJSON = e.Persistence.DropsEmptyJSON
	}
	if e.Evictor != nil {
		w.settings.EvictFirst = e.Evictor.EvictFirst
	}

	w.window = window{
		keyspace: e.Keyspace, slotPrefetcher: keyspace.NewSlotPrefetcher(e.Keyspace), table: e.Table, limits: &w.limits,
	}
	w.admission = admission.NewChecker(w, &w.frame.ctx, &e.admission, e.State, e.Config)
	w.acl = aclChecker{w: w}
	w.limits = clientLimits{w: w}
	w.users = userLimits{w: w}
	w.effects = effectWriter{w: w, unit: feed.Unit{Loop: index}}
	w.output = output{w: w, writer: resp.Writer{Large: w.output.sendLarge, MayGrow: w.output.mayGrow}}
	w.messages.init(w)
	e.Stats.Init(&w.stats, index, w.tx, w.turn.keyStats)

	w.initFrame(&w.frame, &w.output.writer, 0)
	w.multi = multiExecutor{w: w, frame: w.initFrame(new(frame), &w.output.writer, command.FromTransaction)}
	w.script = Script{frame: w.initFrame(new(frame), &resp.Writer{MayGrow: w.script.mayGrow}, command.FromScript)}
	w.blocked = blockedClients{w: w, frame: w.initFrame(new(frame), new(resp.Writer), 0)}
	w.blocked.frame.ctx.W.MayGrow = w.blocked.frame.mayGrowOnHeap
	w.multi.frame.ctx.Batch, w.script.frame.ctx.Batch = &w.batch, &w.batch
	// w.blocked.frame gets no turn: a blocked command is served within another client's command, and so is never
	// preempted.
	w.frame.turn, w.multi.frame.turn, w.script.frame.turn = &w.turn, &w.turn, &w.turn
	return w
}

// joinLoop makes w a worker that can serve l, and leave it during a slow command.
func (w *worker) joinLoop(l *loop) {
	slow := &w.engine.Slow
	w.loop, w.turn.monitor = l, &slow.monitor
	w.turn.workerLock.Preempted = w.handOver
	w.turn.workerLock.Waiting = w.longRead.end
	slow.monitor.Watch(w.turn.workerLock)
	w.longRead = longRead{w: w}
	w.settings.EndSlice = w.longRead.endSlice
}

func (w *worker) initFrame(f *frame, out *resp.Writer, origin command.Origin) *frame {
	f.ctx = command.Ctx{
		Tx: w.tx, W: out, Caller: &caller{w, f}, Origin: origin,
		Settings: &w.settings, Config: w.engine.Config, Logf: w.engine.Logf,
	}
	f.ctx.Outcome.Effects.Space = w.engine.Keyspace.Space()
	return f
}

// Authorize implements admission.Worker.
func (w *worker) Authorize(r *admission.Request, db int, in acl.Context) (acl.Denial, bool) {
	return w.acl.authorize(r.Session, r.Spec, r.Argv, db, in)
}

// TierFails implements admission.Worker.
func (w *worker) TierFails() bool { return w.engine.Host.Tier.State() == stats.TierFailing }

// NoRoom implements admission.Worker.
func (w *worker) NoRoom() bool { return w.engine.Limiter.NoRoom(w.engine.Host.Meter.Limited) }

// Strained implements admission.Worker.
func (w *worker) Strained() bool {
	usage := w.tx.Share().Room.Usage()
	return usage.Strained() && w.engine.Keyspace.Compression.Codec.Stats.Frames.Load() > 0
}

// DiskError implements admission.Worker.
func (w *worker) DiskError() error { return w.engine.Persistence.DiskError() }

// ScriptAccess implements admission.Worker.
func (w *worker) ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag {
	if w.engine.Scripts == nil {
		return 0
	}
	return w.engine.Scripts.ScriptAccess(spec, argv)
}

// logDamagedPayload logs why RESTORE could not decode a payload, without showing data.
func (w *worker) logDamagedPayload(reason *rdb.Error) {
	if w.verbose() {
		w.engine.Logf(logs.Verbose, "%s", reason.Internal())
	}
}

// ExpiredOrEvicted implements keyspace.Observer. It tells the feed and the subscribers.
func (w *worker) ExpiredOrEvicted(t *keyspace.Txn, key []byte, why keyspace.Reason) {
	w.effects.keyExpiredOrEvicted(t.DB(), key, why)
	if why == keyspace.Expired {
		w.messages.events.KeyEvent(command.EventExpired, "expired", key, t.DB())
	} else {
		w.messages.events.KeyEvent(command.EventEvicted, "evicted", key, t.DB())
	}
}

// FieldsExpired implements keyspace.Observer.
func (w *worker) FieldsExpired(t *keyspace.Txn, key []byte, parts [][]byte, gone bool) {
	w.effects.fieldsExpired(t.DB(), key, parts)
	w.messages.events.KeyEvent(command.EventExpired|command.EventHash, "hexpired", key, t.DB())
	w.messages.events.FieldEvent("hexpired", key, parts, t.DB())
	if gone {
		w.messages.events.KeyEvent(command.EventGeneric, "del", key, t.DB())
	}
}
