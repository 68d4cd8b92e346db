package bus

import (
	"context"
	"fmt"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/peer"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// driver makes the cluster.Stepper safe for concurrent use, supplies it with the real time, and saves nodes.conf.
type driver struct {
	Options

	ctx          context.Context // cancelled by Close
	cancel       context.CancelFunc
	running      sync.WaitGroup // all goroutines
	mustSave     event.Wakeup
	mustApply    event.Wakeup
	stepped      event.Signal // fires after each call of step
	unidentified peer.Pending // inbound connections not yet identified as cluster members

	saveMu     sync.Mutex // guards what follows, and is held during a save
	file       configFile
	saveFailed bool

	mu          sync.Mutex // guards what follows, and the queues of all connections
	stepper     *cluster.Stepper
	lastEncoded encodedPacket
	stats       stats
}

// step calls event on the state machine, carries out the resulting actions, and fires stepped. It never waits for I/O.
func (d *driver) step(event func(m *cluster.Machine)) {
	d.quietStep(event)
	d.stepped.Fire()
}

// quietStep makes a step without firing stepped, so that a waiter does not wake itself by testing its condition.
func (d *driver) quietStep(event func(m *cluster.Machine)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Duration(clock.Real.Mono())
	wall := time.Duration(clock.Real.Wall()) * time.Microsecond
	pending := d.stepper.Step(now, wall, event)
	d.lastEncoded = encodedPacket{} // do not retain a possibly large packet

	if pending.Save {
		d.mustSave.Raise()
	}
	d.publishLease()
	if pending.Update {
		d.mustApply.Raise()
	}
}

// nextUpdate returns the state to apply to routing and replication, and publishes the write lease. With forceView, the
// update includes the view even if it is unchanged. The caller has stopped the world.
func (d *driver) nextUpdate(forceView bool) cluster.Update {
	d.mu.Lock()
	defer d.mu.Unlock()
	update := d.stepper.NextUpdate(forceView)
	d.publishLease()
	return update
}

// publishLease tells the loops until when they may acknowledge writes. REQUIRES: d.mu.
func (d *driver) publishLease() {
	lease := d.stepper.Lease()
	var until clock.Mono // end of the lease, measured on d.Clock
	switch lease.Until {
	case cluster.Expired:
		until = 0
	case cluster.Forever:
		until = netio.NoLease
	default:
		now := d.Clock.Mono() // read first, so that a stall between the two clock reads can only shorten the lease
		until = now.Add(clock.Mono(lease.Until).Sub(clock.Real.Mono()))
	}
	if d.Net.SetLease(lease.Term, until) {
		d.State.Changed()
	}
}

// saveChanges writes nodes.conf if it has changed. It returns an error only if the failure is fatal to the server.
func (d *driver) saveChanges() error { return d.save(false) }

// save writes nodes.conf. If forced, it does so even without a change, and returns any error.
func (d *driver) save(forced bool) error {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	content, revision := d.contentToSave(forced || d.saveFailed)
	if content == nil {
		return nil
	}

	err := d.file.save(content)
	if err != nil && (forced || !d.tolerate(content, err)) {
		return err
	}
	d.saveFailed = err != nil

	d.mu.Lock()
	defer d.mu.Unlock()
	d.stepper.Saved(revision)
	return nil
}

// contentToSave returns the content for nodes.conf and its revision. Unless forced is set, the content is nil if this
// revision is already saved.
func (d *driver) contentToSave(forced bool) (*nodesconf.File, uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	revision, unsaved := d.stepper.Unsaved()
	if !unsaved && !forced {
		return nil, revision
	}
	return d.stepper.Machine.File(), revision
}

// needsNoSave reports whether the server may go on if it cannot write content. REQUIRES: d.saveMu.
func (d *driver) needsNoSave(content *nodesconf.File) bool {
	return d.Config.Text(config.ClusterConfigSaveBehavior) == "best-effort" || d.file.holds(content)
}

// mayStartUnsaved reports whether the server may start although it could not write its current state to nodes.conf.
func (d *driver) mayStartUnsaved() bool {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	content, _ := d.contentToSave(true)
	return d.needsNoSave(content)
}

// tolerate reports whether the server can continue after a failed save. If not, it calls Fatal. REQUIRES: d.saveMu.
func (d *driver) tolerate(content *nodesconf.File, err error) bool {
	if !d.saveFailed {
		d.Logf(logs.Warning, "Could not save the cluster config file %s: %s", d.file.path, vfs.Reason(err))
	}
	if d.needsNoSave(content) || d.ctx.Err() != nil {
		return true
	}
	d.Logf(logs.Warning, "Fatal: can't update cluster config file.")
	d.Fatal(fmt.Errorf("saving the cluster config file: %w", err))
	return false
}

// keepSaving makes each save that a step or a tick asks for, until Close.
func (d *driver) keepSaving() {
	for d.mustSave.Wait(d.ctx) {
		if err := d.saveChanges(); err != nil {
			return
		}
	}
}
