package link

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/internal/repl/role"
	"sigrun/internal/repl/spool"
	"sigrun/internal/storage/aof"
	"sigrun/internal/sys/logs"
)

// driver makes the node's steps under the right locks, and carries out the actions about the node itself. It implements
// drive.Host.
type driver struct {
	Options
	role  *role.Role
	disk  spool.Disk
	down  *downstream
	up    *upstream
	shift atomic.Int64          // replication offset minus feed offset
	group atomic.Pointer[Group] // nil outside of a quorum group

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // all goroutines
	ready   chan struct{}  // closed by Start
	wakeup  event.Wakeup   // asks for a tick

	mu        sync.Mutex // guards the fields below, down.peers and up.links
	node      *repl.Node
	stepper   *drive.Stepper
	stepWorld *exec.World // the current step's World; nil in a concurrent step
	term      primaryTerm
	backlog   bool // the feed keeps a replication backlog
}

func newDriver(o Options) *driver {
	cfg := o.Config
	newID := func() string { return rng.Hex(repl.IDLength) }
	d := &driver{
		Options: o,
		role:    &role.Role{Config: cfg, State: o.State, Local: o.Local, Changed: o.RoleChanged},
		disk: spool.Disk{
			FS: o.FS,
			Short: func() bool {
				o.Limiter.Poll()
				return o.Limiter.Short()
			},
			Dir:   func() string { return cfg.String(config.Dir) },
			Limit: func() int64 { return cfg.Int(config.ReplSpillLimit) },
		},
		ready:  make(chan struct{}),
		wakeup: event.NewWakeup(),
		node:   repl.New(newID, rng.NewRandom()),
	}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.down = &downstream{d: d, peers: map[repl.PeerID]*replicaConn{}}
	d.up = &upstream{d: d, applier: o.Applier, links: map[repl.LinkID]*uplink{}}
	d.up.applier.Failed = o.Persist.Replication.ForgetPosition

	d.stepper = drive.NewStepper(d.node, d)
	if invariant.Enabled {
		d.stepper.OnViolation = func(err error) { invariant.Failf("replication: %v", err) }
	}
	return d
}

// offset turns an offset of the feed into a replication offset.
func (d *driver) offset(inFeed uint64) int64 { return max(int64(inFeed)+d.shift.Load(), 0) }

// durable returns the replication offset up to which the AOF is synced, or -1 without a complete AOF.
func (d *driver) durable() int64 {
	if w := d.Persist.AOF; w.State() == aof.On {
		return d.offset(min(w.Durable(), d.Feed.End()))
	}
	return -1
}

func (d *driver) moment() repl.Moment {
	f := d.Feed
	return repl.Moment{
		Now:         time.Duration(clock.Real.Mono()),
		Wall:        int64(clock.Millis(d.Clock)),
		Start:       d.offset(f.Start()),
		End:         d.offset(f.End()),
		Durable:     d.durable(),
		LocalWrites: d.Local.Changed(),
	}
}

// step reports an event to the node with all partitions locked, and puts the resulting repl.Conditions into effect.
func (d *driver) step(w *exec.World, event func(n *repl.Node)) {
	d.mu.Lock()
	d.stepWorld = w
	settings := settingsOf(d.Config, d.Port(), d.Limiter.Room())
	settings.Primary.FileVersion, settings.Primary.FileAuto = d.Persist.PreferredVersion()
	before, now := d.stepper.Step(d.moment(), settings, event)
	d.stepWorld = nil
	d.mu.Unlock()
	if now != before {
		d.apply(w, before, now)
	}
	d.Durability.Progress.Fire()
}

// concurrentStep makes a step for an event during which writes may go on. It needs no worker lock.
func (d *driver) concurrentStep(event func(n *repl.Node)) {
	d.quietStep(event)
	d.Durability.Progress.Fire() // a replica may have acknowledged, come online or left
}

// quietStep is like concurrentStep, but does not wake the clients that wait for replicas. Those clients use it for
// their own checks, or they would wake each other forever.
func (d *driver) quietStep(event func(n *repl.Node)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stepper.ConcurrentStep(d.moment(), event)
}

// whenRunning calls f with the world stopped. It first waits while the server makes its final save or reloads its data,
// because the data must not change during either.
func (d *driver) whenRunning(f func(w *exec.World)) {
	for {
		ran := false
		d.Background.StopTheWorld(func(w *exec.World) {
			ran = !d.State.Any(state.Stopping) || d.ctx.Err() != nil
			if ran {
				f(w)
			}
		})
		if ran {
			return
		}
		d.State.WaitFor(d.ctx, func() bool { return !d.State.Any(state.Stopping) })
	}
}

// lockAndStep stops the world and reports an event to the node. The caller holds no worker lock. After Close it does
// nothing.
func (d *driver) lockAndStep(event func(n *repl.Node)) {
	d.whenRunning(func(w *exec.World) {
		if d.ctx.Err() == nil {
			d.step(w, event)
		}
	})
}

// apply updates the server's role and the replicaof setting to match the node's new conditions.
func (d *driver) apply(w *exec.World, before, now repl.Conditions) {
	if now.Replaced && !before.Replaced {
		d.Logf(logs.Warning, "Sentinels have promoted a replica in place of this server. "+
			"It refuses writes until they reconfigure it.")
	}
	c := role.Conditions{
		LinkDown:       now.LinkDown,
		FailingOver:    now.FailingOver,
		TooFewReplicas: now.TooFewReplicas,
		HoldWrites:     now.HoldWrites,
		Replaced:       now.Replaced,
	}
	words := []string{"no", "one"}
	if now.Replica {
		c.Primary = now.Primary.String()
		words = []string{now.Primary.Host, strconv.Itoa(now.Primary.Port)}
	}
	d.role.Set(w, c)
	if d.Config.InGroup() {
		return
	}

	if now.Primary != before.Primary {
		if err := d.Config.Assign(config.ReplicaOf, words...); err != nil {
			d.Logf(logs.Warning, "CONFIG REWRITE will not record the primary %s: %v", now.Primary, err)
		}
	}
	if before.Replica && !now.Replica {
		d.onPromotion()
	}
}

func (d *driver) onPromotion() {
	d.Persist.Replication.ClearEmptied()
	// What clients wrote to a replica never went through the feed.
	if d.role.TakeLocalWrites() && d.Persist.AOF.State() != aof.Off {
		d.Persist.Rewriter.Schedule()
	}
}

// Perform implements drive.Host.
func (d *driver) Perform(a repl.Action) {
	performed := d.performOwn(a) || d.down.perform(a) || d.up.perform(a)
	if !performed {
		panic(fmt.Sprintf("BUG: nobody performs a %T", a))
	}
}

// Reselect implements drive.Host.
func (d *driver) Reselect() { d.Feed.Reselect() }

// RequestTick implements drive.Host.
func (d *driver) RequestTick() { d.wakeup.Raise() }

// performOwn carries out an action if it is about the node itself.
func (d *driver) performOwn(a repl.Action) bool {
	f := d.Feed
	switch a := a.(type) {
	case repl.Log:
		d.Logf(a.Level, "%s", a.Text)
	case repl.Append:
		f.AppendControl([]byte(a.RESP))
	case repl.Rebase:
		end := f.Relay(a.DB, nil)
		d.shift.Store(a.Offset - int64(end))
	case repl.SetHistory:
		d.backlog = a.ID != ""
		d.resizeBacklog()
		d.newTerm()
		d.Persist.Replication.SetHistory(a.ID, d.shift.Load())
	default:
		return false
	}
	return true
}

// resizeBacklog applies repl-backlog-size. REQUIRES: d.mu.
func (d *driver) resizeBacklog() {
	size := int64(0)
	if d.backlog {
		size = d.Config.Int(config.ReplBacklogSize)
	}
	d.Feed.SetBacklog(uint64(size))
}
