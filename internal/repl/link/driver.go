package link

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/peer"
	"sigrun/internal/repl"
	"sigrun/internal/repl/role"
	"sigrun/internal/repl/spool"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
)

// driver owns the node and makes its steps.
type driver struct {
	Options
	role    *role.Role
	disk    spool.Disk
	perform func(w *exec.Worker, a repl.Action) // called with mu held; w is nil in a note
	shift   atomic.Int64                        // replication offset minus feed offset

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // all goroutines
	ready   chan struct{}  // closed by Start
	wakeup  peer.Signal    // asks for a tick

	workerMu sync.Mutex // guards worker
	worker   *exec.Worker

	mu         sync.Mutex // guards what follows, and the maps of both sides
	node       *repl.Node
	conditions repl.Conditions // as clients see them
	tenure     tenure
	backlog    bool
	asleep     bool // no tick is scheduled
	closed     bool
}

func newDriver(o Options) *driver {
	cfg := o.Engine.Config
	d := &driver{
		Options: o, role: role.New(o.Engine), worker: o.Engine.NewBackground(), ready: make(chan struct{}), wakeup: peer.NewSignal(),
		node: repl.New(func() string { return rng.Hex(repl.IDLength) }, rng.NewRandom()),
		disk: spool.Disk{FS: o.FS, Dir: func() string { return cfg.String(config.Dir) },
			Limit: func() int64 { return cfg.Int(config.ReplSpillLimit) }},
	}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	return d
}

// offset turns an offset of the feed into a replication offset.
func (d *driver) offset(inFeed uint64) int64 { return max(int64(inFeed)+d.shift.Load(), 0) }

// durable is repl.Moment.Durable.
func (d *driver) durable() int64 {
	if w := d.Persist.AOF; w.State() == aof.On {
		return d.offset(min(w.Durable(), d.Engine.Feed.End()))
	}
	return -1
}

// step makes a step while w has entered all shards, and applies the new conditions.
func (d *driver) step(w *exec.Worker, event func(n *repl.Node)) {
	d.mu.Lock()
	d.node.Configure(settingsOf(d.Engine.Config, d.Port()))
	d.advance(w, event)
	before, now := d.conditions, d.node.Conditions()
	d.conditions = now
	d.mu.Unlock()
	if now != before {
		d.apply(w, before, now)
	}
}

// note makes a step for an event during which writes may go on. It leaves any change of the
// conditions to a tick, which follows at once.
func (d *driver) note(event func(n *repl.Node)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.advance(nil, event)
	if d.node.Conditions() != d.conditions {
		d.wakeup.Raise()
	}
}

// advance runs an event and its actions. REQUIRES: d.mu.
func (d *driver) advance(w *exec.Worker, event func(n *repl.Node)) {
	f := d.Engine.Feed
	d.node.At(repl.Moment{Now: time.Duration(clock.Real.Mono()), Start: d.offset(f.Start()), End: d.offset(f.End()),
		Durable: d.durable(), LocalWrites: d.Engine.Local.Changed()})
	event(d.node)
	for actions := d.node.Actions(); len(actions) > 0 && !d.closed; actions = d.node.Actions() {
		for _, a := range actions {
			d.perform(w, a)
		}
	}
	if invariant.Enabled && !d.closed {
		if err := d.node.Check(); err != nil {
			invariant.Failf("replication: %v", err)
		}
	}
	if d.node.WantsFastTick() || d.asleep && !d.node.Idle() {
		d.wakeup.Raise()
	}
}

// exclusively calls f with a worker that has entered all shards. The caller holds no gate.
func (d *driver) exclusively(f func(w *exec.Worker)) {
	d.workerMu.Lock()
	defer d.workerMu.Unlock()
	d.worker.Do(func() {
		d.worker.Tx.LockAll()
		defer d.worker.Tx.Unlock()
		f(d.worker)
	})
}

// stopPoll is how often a goroutine looks whether the server is still stopped.
const stopPoll = 10 * time.Millisecond

// whenRunning is exclusively, but waits while the server makes its last save or reloads its
// data. Neither may see the data change.
func (d *driver) whenRunning(f func(w *exec.Worker)) {
	for {
		ran := false
		d.exclusively(func(w *exec.Worker) {
			ran = !d.Engine.State.Any(state.Stopping) || d.ctx.Err() != nil
			if ran {
				f(w)
			}
		})
		if ran {
			return
		}
		clock.Sleep(stopPoll)
	}
}

// event is step for a goroutine that holds no gate. After Close it does nothing.
func (d *driver) event(event func(n *repl.Node)) {
	d.whenRunning(func(w *exec.Worker) {
		if d.ctx.Err() == nil {
			d.step(w, event)
		}
	})
}

// apply makes clients and the setting replicaof follow the node.
func (d *driver) apply(w *exec.Worker, before, now repl.Conditions) {
	c := role.Conditions{LinkDown: now.LinkDown, FailingOver: now.FailingOver, TooFewReplicas: now.TooFewReplicas, HoldWrites: now.HoldWrites}
	c.Replaced = now.Replaced
	if now.Replaced && !before.Replaced {
		d.Engine.Logf(logs.Warning, "Sentinels have promoted a replica in place of this server. It refuses writes until they reconfigure it.")
	}
	words := []string{"no", "one"}
	if now.Replica {
		c.Primary, words = now.Primary.String(), []string{now.Primary.Host, strconv.Itoa(now.Primary.Port)}
	}
	d.role.Set(w, c)
	if now.Primary != before.Primary {
		if err := d.Engine.Config.Assign(config.ReplicaOf, words...); err != nil {
			d.Engine.Logf(logs.Warning, "CONFIG REWRITE will not record the primary %s: %v", now.Primary, err)
		}
	}
	if !before.Replica || now.Replica {
		return
	}
	d.Persist.Replication.AcceptEmptiness()
	// What clients wrote to a replica never went through the feed.
	if d.role.TakeLocalWrites() && d.Persist.AOF.State() != aof.Off {
		d.Persist.Rewriter.Schedule()
	}
}

// performOwn carries out an action if it is about the node itself.
func (d *driver) performOwn(a repl.Action) bool {
	f := d.Engine.Feed
	switch a := a.(type) {
	case repl.Log:
		d.Engine.Logf(a.Level, "%s", a.Text)
	case repl.Append:
		f.AppendControl([]byte(a.RESP))
	case repl.Rebase:
		d.shift.Store(a.Offset - int64(f.Relay(a.DB, nil)))
	case repl.SetHistory:
		d.backlog = a.ID != ""
		d.resizeBacklog()
		d.reselect()
		d.newTenure()
		d.Persist.Replication.SetHistory(a.ID, d.shift.Load())
	default:
		return false
	}
	return true
}

// reselect makes a primary name the database of its next write, for a reader that cannot
// know which one is selected. REQUIRES: d.mu.
func (d *driver) reselect() {
	if !d.node.IsReplica() {
		d.Engine.Feed.Reselect()
	}
}

// resizeBacklog applies repl-backlog-size. REQUIRES: d.mu.
func (d *driver) resizeBacklog() {
	size := int64(0)
	if d.backlog {
		size = d.Engine.Config.Int(config.ReplBacklogSize)
	}
	d.Engine.Feed.SetBacklog(uint64(size))
}
