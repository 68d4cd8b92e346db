package exec

import (
	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// newWorker returns a worker for the loop with the given index, or a background worker for session.NoWorker.
func newWorker(e *Engine, index int, workerLock *keyspace.WorkerLock) *Worker {
	w := &Worker{engine: e, workerLock: workerLock, Evictor: keyspace.NewEvictor()}
	w.Tx = e.Keyspace.NewTxn(workerLock, expiryNotifier{&w.effects, &w.Messages.Events})
	w.Tx.Cold().SetDetach(w.waitDetached)
	w.world = World{Tx: w.Tx, worker: w}
	w.Turn = turn{LoopIndex: index, Tx: w.Tx, Command: &w.frame.Ctx, Clock: e.Clock}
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
		Keyspace: e.Keyspace, SlotPrefetcher: keyspace.NewSlotPrefetcher(e.Keyspace), Table: e.Table, Guard: &w.limits,
	}
	w.Admission = admission.NewChecker(w, &w.frame.Ctx, &e.admission, e.State, e.Config)
	w.Access = aclChecker{w: w}
	w.limits = clientLimits{w: w}
	w.effects = effectWriter{w: w}
	w.output = output{w: w, writer: resp.Writer{Large: w.output.SendLarge}}
	w.Messages.Init(w)
	e.Stats.Init(&w.Stats, index, w.Tx, w.Turn.KeyStats)

	w.initFrame(&w.frame, &w.output.writer, 0)
	w.multi = multiExecutor{w: w, Frame: w.initFrame(new(frame), &w.output.writer, command.FromTransaction)}
	w.Scripts = ScriptHost{w: w, Frame: w.initFrame(new(frame), new(resp.Writer), command.FromScript)}
	w.Blocking = blockedClients{w: w, Frame: w.initFrame(new(frame), new(resp.Writer), 0)}
	// A blocked command is served within another client's command, and so is never preempted.
	w.frame.Turn, w.multi.Frame.Turn, w.Scripts.Frame.Turn = &w.Turn, &w.Turn, &w.Turn
	return w
}

// joinLoop makes w a worker that can serve l, and leave it during a slow command.
func (w *Worker) joinLoop(l *loop) {
	slow := &w.engine.Slow
	w.loop, w.Turn.Monitor, w.Turn.WorkerLock = l, &slow.monitor, w.workerLock
	w.workerLock.Preempted = w.handOver
	w.workerLock.Waiting = w.longRead.End
	slow.monitor.Watch(w.workerLock)
	w.longRead = longRead{w: w}
	w.settings.EndSlice = func(c *command.Ctx) error {
		if c != &w.frame.Ctx {
			return nil // a blocked command that runs again is in no tick of its own
		}
		return w.longRead.EndSlice(w.frame.Session)
	}
}

func (w *Worker) initFrame(f *frame, out *resp.Writer, origin command.Origin) *frame {
	f.Ctx = command.Ctx{Tx: w.Tx, W: out, Settings: &w.settings, Config: w.engine.Config, Caller: &caller{w, f},
		Origin: origin}
	f.Ctx.Batch = &w.batch
	f.Ctx.Outcome.Effects.Space = w.engine.Keyspace.Space()
	return f
}

// MakeRoom implements admission.Worker. Clients hear of evicted keys before the reply.
func (w *Worker) MakeRoom() (enough bool, wait *command.Wait) {
	enough, wait = w.engine.Evictor.Evict(&w.frame.Ctx, w.Evictor)
	w.Messages.Mailbox.Deliver()
	return enough, wait
}

// Authorize implements admission.Worker.
func (w *Worker) Authorize(r *admission.Request, db int, in acl.Context) (acl.Denial, bool) {
	return w.Access.Authorize(r.Session, r.Spec, r.Argv, db, in)
}

// TierFails implements admission.Worker.
func (w *Worker) TierFails() bool { return w.engine.Host.Tier.State() == stats.TierFailing }

// DiskError implements admission.Worker.
func (w *Worker) DiskError() error { return w.engine.Persistence.DiskError() }

// ScriptAccess implements admission.Worker.
func (w *Worker) ScriptAccess(spec *command.Spec, argv [][]byte) command.Flag {
	if w.engine.Scripts == nil {
		return 0
	}
	return w.engine.Scripts.ScriptAccess(spec, argv)
}

// logDamagedPayload logs why RESTORE could not decode a payload, without showing data.
func (w *Worker) logDamagedPayload(reason *rdb.Error) {
	if w.verbose() {
		w.engine.Logf(logs.Verbose, "%s", reason.Internal())
	}
}

// expiryNotifier implements keyspace.Observer. It reports what expires or is evicted to the
// feed and to subscribers.
type expiryNotifier struct {
	feed   *effectWriter
	events *keyspaceEvents
}

func (v expiryNotifier) ExpiredOrEvicted(t *keyspace.Txn, key []byte, why keyspace.Reason) {
	v.feed.KeyExpiredOrEvicted(t.DB(), key, why)
	if why == keyspace.Expired {
		v.events.KeyEvent(command.EventExpired, "expired", key, t.DB())
	} else {
		v.events.KeyEvent(command.EventEvicted, "evicted", key, t.DB())
	}
}

func (v expiryNotifier) FieldsExpired(t *keyspace.Txn, key []byte, parts [][]byte, gone bool) {
	v.feed.FieldsExpired(t.DB(), key, parts)
	v.events.KeyEvent(command.EventExpired|command.EventHash, "hexpired", key, t.DB())
	v.events.FieldEvent("hexpired", key, parts, t.DB())
	if gone {
		v.events.KeyEvent(command.EventGeneric, "del", key, t.DB())
	}
}
