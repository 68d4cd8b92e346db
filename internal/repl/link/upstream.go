package link

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/repl"
)

// upstream carries out the node's actions about its primary.
type upstream struct {
	d         *driver
	applier   *exec.Applier
	openSlots func(list string) // set by Service.OnOpenSlots; may be nil
	links     map[repl.LinkID]*uplink

	loadMu    sync.Mutex // serializes loads: a closed link's load may still be running
	inPlace   atomic.Bool
	fullSyncs atomic.Uint64 // how often a full sync has dropped the data

	// These statistics are reported by Service.Info and Service.Traffic.
	received               atomic.Uint64
	readEnd                atomic.Int64 // where the feed will end once all that was read is applied
	failures               atomic.Int64
	syncSize, syncReceived atomic.Int64
	buffered, bufferedPeak atomic.Int64
}

// perform carries out an action if it is about links. REQUIRES: all partitions, driver.mu.
func (u *upstream) perform(a repl.Action) bool {
	switch a := a.(type) {
	case repl.Dial:
		l := newUplink(u, a.Link)
		u.links[a.Link] = l
		u.d.running.Go(func() { l.run(a.Addr) })
	case repl.Send:
		u.links[a.Link].send(a.Text)
	case repl.Load:
		l := u.links[a.Link]
		l.jobs <- func() error { return l.load(a) }
	case repl.Buffer:
		l := u.links[a.Link]
		l.jobs <- l.buffer
	case repl.Apply:
		l := u.links[a.Link]
		primary := session.Peer{
			Addr:      l.conn.RemoteAddr().String(),
			LocalAddr: l.conn.LocalAddr().String(),
			Kill:      l.cancel,
		}
		db := max(u.d.Feed.SnapshotPos(nil).DB, 0)
		l.stream = u.applier.Attach(primary, db)
		l.jobs <- l.apply
	case repl.Hangup:
		u.hangUp(a.Link)
	default:
		return false
	}
	return true
}

func (u *upstream) hangUp(id repl.LinkID) {
	l := u.links[id]
	if l.stream != nil {
		l.stream.Stop()
	}
	l.cancel()
	delete(u.links, id)
}

// observe tells the node whether the primary is alive. REQUIRES: driver.mu.
func (u *upstream) observe(n *repl.Node) {
	busy := false
	for _, l := range u.links {
		busy = busy || l.busy.Load()
	}
	// A broken disk may hold the stream up for ever. The link must not look healthy all that time.
	n.Replica.Observe(u.received.Load(), busy && !u.applier.Stuck())
}

// close ends all links. REQUIRES: all partitions, driver.mu.
func (u *upstream) close() {
	for id := range u.links {
		u.hangUp(id)
	}
}
