package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/access"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/blocking"
	"sigrun/internal/exec/call"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/limits"
	"sigrun/internal/exec/longread"
	"sigrun/internal/exec/messages"
	"sigrun/internal/exec/multi"
	"sigrun/internal/exec/reply"
	"sigrun/internal/exec/scripting"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/exec/window"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/telemetry/stats"
)

// newWorker builds the parts of a worker and gives each the others that it needs.
func newWorker(e *Engine, index int, workerLock *keyspace.WorkerLock) *Worker {
	w := &Worker{engine: e, workerLock: workerLock, Evictor: keyspace.NewEvictor()}
	w.Tx = e.Keyspace.NewTxn(w.workerLock, expiryNotifier{&w.effects, &w.Messages.Events})
	w.Turn = turn.Turn{Worker: index, Tx: w.Tx, Command: &w.frame.Ctx, Clock: e.Clock}
	w.Tx.Cold().SetDetach(w.waitDetached)
	t := &w.Turn
	if index != session.NoWorker {
		w.joinLoop(e.loops[index])
	}
	w.settings.Dump.Damaged = w.logDamagedPayload
	w.settings.DropsEmptyJSON = e.Hooks.DropsEmptyJSON
	w.settings.EvictFirst = e.Hooks.EvictFirst
	w.Access = access.Checker{Turn: t, Users: e.ACL, Config: e.Config, Tracker: &w.Messages.Tracker}
	w.guard = limits.Guard{Turn: t, Sessions: &e.Sessions, Config: e.Config, Logf: e.ClientLog.Logf}

	w.window = window.Window{
		Keyspace: e.Keyspace, SlotPrefetcher: keyspace.NewSlotPrefetcher(e.Keyspace), Table: e.Table, Guard: &w.guard,
	}
	w.Admission = admission.Checker{
		Turn: t, State: e.State, Services: &e.Admission, Config: e.Config, Access: &w.Access, MakeRoom: w.makeRoom,
		TierFails: func() bool { return e.Host.Tier.State() == stats.TierFailing },
		DiskError: e.Hooks.DiskError, ScriptAccess: e.Hooks.ScriptAccess,
	}
	w.Admission.Slot = admission.NoSlot // replayed commands are never routed
	w.initFrame(&w.frame, &w.output.W, 0)
	w.runner = call.Runner{Effects: &w.effects, Stats: &w.Stats, Observer: &w.Messages.Tracker,
		Output: &w.output, Panics: e.Panics}
	w.effects = effects.Writer{
		Turn: t, Feed: e.Feed, Config: e.Config, State: e.State, Local: &e.Local, Dirty: &e.Dirty,
		Durability: &e.Durability,
	}
	w.output = reply.Output{Turn: t, Guard: &w.guard, Durability: &e.Durability}
	w.output.W.Large = w.output.SendLarge
	w.Messages.Init(&w.output, &e.Sessions)
	e.Stats.Init(&w.Stats, t)

	w.multi = multi.Executor{
		Turn: t, Runner: &w.runner, Frame: w.initFrame(new(call.Frame), &w.output.W, command.FromTransaction),
		Output: &w.output, Access: &w.Access, Monitor: &w.Messages.Monitor,
	}
	w.Scripts = scripting.Host{
		Turn: t, Runner: &w.runner, Frame: w.initFrame(new(call.Frame), new(resp.Writer), command.FromScript),
		Admission: &w.Admission, Messages: &w.Messages, Table: e.Table, Config: e.Config, State: e.State,
		Knobs: &e.Host.Knobs,
	}
	w.frame.Turn, w.multi.Frame.Turn, w.Scripts.Frame.Turn = t, t, t
	w.Blocking = blocking.Clients{Turn: t, Runner: &w.runner, Frame: w.initFrame(new(call.Frame), new(resp.Writer), 0),
		Output: &w.output, Access: &w.Access, Messages: &w.Messages, State: e.State,
		Waits: &e.Sessions.Waits}
	return w
}

// joinLoop makes w a worker that can serve l, and leave it during a slow command.
func (w *Worker) joinLoop(l *loop) {
	slow := &w.engine.Slow
	w.loop, w.Turn.Monitor, w.Turn.WorkerLock = l, &slow.monitor, w.workerLock
	w.workerLock.Preempted = w.handOver
	w.workerLock.Waiting = w.longRead.End
	slow.monitor.Watch(w.workerLock)
	reader := &w.longRead
	*reader = longread.Reader{Turn: &w.Turn, Semaphore: slow.longReads,
		MayHandOver: func() bool { return w.mayHandOver(false) }}
	w.settings.EndSlice = func(c *command.Ctx) error {
		if c != &w.frame.Ctx {
			return nil // a blocked command that runs again is in no tick of its own
		}
		return reader.EndSlice(w.frame.Session)
	}
}

func (w *Worker) initFrame(f *call.Frame, out *resp.Writer, origin command.Origin) *call.Frame {
	f.Ctx = command.Ctx{Tx: w.Tx, W: out, Settings: &w.settings, Caller: &caller{w, f}, Origin: origin}
	f.Ctx.Batch = &w.batch
	f.Ctx.Outcome.Effects.Space = w.engine.Keyspace.Space()
	return f
}

// makeRoom is admission.Checker.MakeRoom. Clients hear of evicted keys before the reply.
func (w *Worker) makeRoom() (enough bool, wait *command.Wait) {
	enough, wait = w.engine.Hooks.Evict(w)
	w.Messages.Mailbox.Deliver()
	return enough, wait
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
	feed   *effects.Writer
	events *messages.Events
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
