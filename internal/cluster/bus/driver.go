package bus

import (
	"context"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/peer"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// driver owns the machine, makes its steps, and keeps nodes.conf ahead of the packets.
type driver struct {
	Options
	dial func(a cluster.Dial) // called with mu held

	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	running   sync.WaitGroup // all goroutines
	mustSave  peer.Signal
	mustApply peer.Signal

	saveMu     sync.Mutex // guards what follows, and is held during a save
	file       configFile
	saveFailed bool

	mu      sync.Mutex // guards what follows, and the queues of all connections
	machine *cluster.Machine
	saved   uint64     // the revision on disk
	waiting []outgoing // for a save, in order
	applied applied
	stats   stats
}

// applied is what the rest of the server has been told.
type applied struct {
	view uint64 // its revision
	role cluster.Role
	down bool
	term uint32 // of the lease
}

func toApply(m *cluster.Machine) applied {
	return applied{view: m.Revisions().View, role: m.Role(), down: m.Down(), term: m.Lease().Term}
}

// outgoing is a packet that may leave once a revision of nodes.conf is durable.
type outgoing struct {
	to       *conn
	bytes    []byte
	revision uint64
}

// step runs an event and its actions. It never blocks.
func (d *driver) step(event func(m *cluster.Machine)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.machine
	m.At(time.Duration(clock.Real.Mono()), time.Duration(clock.Real.Wall())*time.Microsecond)
	event(m)
	actions := m.Actions()
	revisions := m.Revisions()
	d.perform(actions, revisions.MustSave)
	if revisions.MustSave > d.saved && len(d.waiting) > 0 { // anything else can wait for the tick
		d.mustSave.Raise()
	}
	d.publishLease()
	if toApply(m) != d.applied || m.WantsFastTick() {
		d.mustApply.Raise()
	}
}

// publishLease tells the loops until when they may acknowledge writes. REQUIRES: d.mu.
func (d *driver) publishLease() {
	lease := d.machine.Lease()
	var until int64
	switch {
	case lease.Term != d.applied.term:
		until = 0 // routing still admits writes, and a slow script can keep it from changing
	case d.applied.down || lease.Until == cluster.Forever:
		until = netio.NoLease
	default:
		now := d.Engine.Clock.Mono() // first, so that a freeze in between shortens the lease
		until = now + int64(lease.Until) - clock.Real.Mono()
	}
	if d.Net.SetLease(d.applied.term, until) {
		d.Engine.WakePostponed()
	}
}

// perform carries out actions. REQUIRES: d.mu.
func (d *driver) perform(actions []cluster.Action, promised uint64) {
	var last *wire.Packet
	var bytes []byte // of last, which a broadcast repeats
	for _, action := range actions {
		switch a := action.(type) {
		case cluster.Log:
			d.Engine.Logf(a.Level, "%s", a.Text)
		case cluster.Dial:
			d.dial(a)
		case cluster.Hangup:
			connOf(a.Link).close()
		case cluster.Send:
			if a.Packet != last {
				last, bytes = a.Packet, wire.Append(nil, a.Packet)
			}
			d.stats.sent.count(last.Type, len(bytes))
			connOf(a.Link).unsent.Add(int64(len(bytes)))
			d.waiting = append(d.waiting, outgoing{connOf(a.Link), bytes, promised})
		}
	}
	d.release()
}

// release hands packets to their connections, as far as the saved file allows. REQUIRES: d.mu.
func (d *driver) release() {
	limit := d.Engine.Config.Uint(config.ClusterLinkSendBufLimit)
	for len(d.waiting) > 0 && d.waiting[0].revision <= d.saved {
		c, bytes := d.waiting[0].to, d.waiting[0].bytes
		d.waiting[0], d.waiting = outgoing{}, d.waiting[1:]
		switch unsent := uint64(c.unsent.Load()); {
		case c.ctx.Err() != nil:
		case limit > 0 && unsent > limit, !c.link.Trusted() && unsent > strangerLimit:
			d.Engine.Logf(logs.Warning, "Freeing cluster link (%s, used memory: %d) due to exceeding send buffer memory limit.", c.peer, unsent)
			d.stats.overflows++
			c.close()
		default:
			c.queue = append(c.queue, bytes)
			c.ready.Raise()
		}
	}
}

// save writes nodes.conf if it has changed, or if an operator has asked.
func (d *driver) save(asked bool) error {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	d.mu.Lock()
	revision := d.machine.Revisions().File
	if revision == d.saved && !asked && !d.saveFailed {
		d.mu.Unlock()
		return nil
	}
	content := d.machine.File()
	d.mu.Unlock()
	err := d.file.save(content)
	if err != nil && (asked || !d.tolerate(content, err)) {
		return err
	}
	d.saveFailed = err != nil
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved = revision
	d.release()
	return nil
}

// needsNoSave reports whether the server may go on if it cannot write content. REQUIRES: d.saveMu.
func (d *driver) needsNoSave(content *nodesconf.File) bool {
	return d.Engine.Config.Text(config.ClusterConfigSaveBehavior) == "best-effort" || d.file.holds(content)
}

// mayStartUnsaved is needsNoSave for the present state.
func (d *driver) mayStartUnsaved() bool {
	d.saveMu.Lock()
	defer d.saveMu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.needsNoSave(d.machine.File())
}

// tolerate reports whether the server goes on after a failed save, and otherwise ends it.
// REQUIRES: d.saveMu.
func (d *driver) tolerate(content *nodesconf.File, err error) bool {
	if !d.saveFailed {
		d.Engine.Logf(logs.Warning, "Could not save the cluster config file %s: %s", d.file.path, vfs.Reason(err))
	}
	if d.needsNoSave(content) || d.ctx.Err() != nil {
		return true
	}
	d.Engine.Logf(logs.Warning, "Fatal: can't update cluster config file.")
	d.Exit(1)
	return false
}

func (d *driver) keepSaving() {
	for d.mustSave.Wait(d.ctx) {
		if d.save(false) != nil {
			return
		}
	}
}
