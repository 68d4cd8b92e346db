package repl

import (
	"slices"
	"time"
)

// drain is a shutdown that waits for the replicas.
type drain struct {
	active bool
	fence  int64 // a replica that acknowledges this offset has caught up
}

// BeginDrain holds writes back so that the replicas can catch up before a shutdown. It
// lasts until EndDrain.
func (n *Node) BeginDrain() {
	n.drain = drain{active: true, fence: n.core.at.End}
	switch {
	case n.Drained():
		return
	case n.failover.state == WaitingForSync: // the failover has already paused writes
		n.drain.fence = n.failover.fence
	default:
		n.drain.fence = n.fence()
	}
	n.core.noticef("Waiting for replicas before shutting down.")
}

// Drained reports whether all replicas that follow the stream have caught up.
func (n *Node) Drained() bool { return !slices.ContainsFunc(n.Primary.peers, n.drain.waitsFor) }

func (d drain) waitsFor(r *peer) bool {
	return !r.options.Archiver && r.acknowledges() && r.acked < d.fence
}

// ReportDrain logs which replicas have not caught up. A shutdown that does not wait calls it
// without BeginDrain.
func (n *Node) ReportDrain() {
	peers := slices.Collect(n.Primary.replicas)
	d := n.drain
	if !d.active {
		d.fence = n.core.at.End
	}

	inSync := 0
	for _, r := range peers {
		if r.state == Online && !d.waitsFor(r) {
			inSync++
			continue
		}
		n.core.noticef("Lagging replica %s reported offset %d behind master, lag=%d, state=%s.",
			r.name(), n.core.at.End-r.acked, n.core.since(r.lastAlive)/time.Second, r.state)
	}
	if len(peers) > 0 {
		n.core.noticef("%d of %d replicas are in sync when shutting down.", inSync, len(peers))
	}
}

// EndDrain lets writes continue, because the server does not shut down after all.
func (n *Node) EndDrain() { n.drain = drain{} }
