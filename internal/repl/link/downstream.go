package link

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"sigrun/internal/exec/session"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
)

// downstream carries out the node's actions about its replicas.
type downstream struct {
	d          *driver
	sent       atomic.Uint64
	borrowed   atomic.Int64 // bytes; see replicaConn.borrow
	catchingUp atomic.Int64 // bytes; see replicaConn.awaitTurnToCatchUp
	// streams lets notify run without a lock. It is replaced under driver.mu.
	streams atomic.Pointer[[]*stream]

	peers map[repl.PeerID]*replicaConn
	taken *transfer // the snapshot between TakeSnapshot and SendSnapshot
}

// peerOf returns the replication state of a session, and creates it if needed.
func (ds *downstream) peerOf(s *session.Session) *replicaConn {
	if s.Link == nil {
		s.Link = newReplicaConn(ds.d, s, &ds.sent)
	}
	return s.Link.(*replicaConn)
}

// perform carries out an action if it is about peers. REQUIRES: driver.mu.
func (ds *downstream) perform(a repl.Action) bool {
	switch a := a.(type) {
	case repl.Reply:
		ds.peers[a.Peer].sendText(a.Text)
	case repl.Identify:
		p := ds.peers[a.Peer]
		ds.d.running.Go(func() { ds.identify(p, a) })
	case repl.SendLog:
		p := ds.peers[a.Peer]
		ds.d.running.Go(func() { p.sendLog(a) })
	case repl.TakeSnapshot:
		ds.takeSnapshot(a.Format)
	case repl.SendSnapshot:
		for _, id := range a.Peers {
			ds.taken.peers = append(ds.taken.peers, ds.peers[id])
		}
		ds.d.running.Go(ds.taken.run)
		ds.taken = nil
	case repl.Retain:
		ds.retain(ds.peers[a.Peer], a)
	case repl.SendStream:
		if s := ds.streamOf(a.Peer); s != nil { // or else retain has failed, and Drop follows
			close(s.start)
		}
	case repl.Release:
		ds.release(a.Peer)
	case repl.Drop:
		ds.release(a.Peer)
		ds.peers[a.Peer].drop(a.Flush)
		delete(ds.peers, a.Peer)
	default:
		return false
	}
	return true
}

// identifyTimeout is less than the default of repl-diskless-sync-delay, so a firewall in front of
// a replica usually costs it no time.
const identifyTimeout = 3 * time.Second

// identify probes a replica's version by sending commands to its listening port, and reports the error replies to the
// node. It runs on a goroutine of its own.
func (ds *downstream) identify(p *replicaConn, a repl.Identify) {
	var commands [][]string
	for _, name := range a.Commands {
		commands = append(commands, []string{name})
	}
	ctx, cancel := context.WithTimeout(p.ctx, identifyTimeout)
	defer cancel()
	var refusals []string
	for _, reply := range ds.d.ask(ctx, a.Addr, commands) {
		if reply.Err != nil {
			refusals = append(refusals, reply.Err.Error())
		}
	}
	ds.d.lockAndStep(func(n *repl.Node) { n.Primary.Identified(a.Peer, refusals) })
}

// takeSnapshot starts the snapshot for a full sync. While another snapshot or an AOF rewrite is running, it reports
// nothing, and the node retries.
func (ds *downstream) takeSnapshot(format repl.Format) {
	d := ds.d
	export, err := d.Persist.Replication.Export(d.stepWorld.Tx, persist.ExportOptions(format))
	var impossible persist.VersionError
	switch {
	case err == nil:
		ds.taken = &transfer{d: d, export: export, toDisk: format.ToDisk}
		d.node.At(d.moment()) // a group appends pings and timestamps even while all partitions are locked
		d.stepper.SnapshotTaken(format, d.Feed.SnapshotPos(nil).DB)
	case errors.As(err, &impossible):
		d.node.Primary.SnapshotImpossible(format, impossible.Error())
	}
}

func (ds *downstream) retain(p *replicaConn, a repl.Retain) {
	reader, err := ds.d.Feed.NewReader(uint64(a.From - ds.d.shift.Load()))
	if err != nil { // the feed has just freed that offset, as another replica advanced
		ds.d.node.Primary.Failed(p.id, err.Error())
		return
	}
	s := newStream(p, reader)
	all := append(slices.Clone(ds.allStreams()), s)
	ds.streams.Store(&all)
	if !a.Pin {
		s.startCatchUp()
	}
}

func (ds *downstream) release(id repl.PeerID) {
	if s := ds.streamOf(id); s != nil {
		s.close()
		rest := slices.DeleteFunc(slices.Clone(ds.allStreams()), func(o *stream) bool { return o == s })
		ds.streams.Store(&rest)
	}
}

func (ds *downstream) allStreams() []*stream {
	if all := ds.streams.Load(); all != nil {
		return *all
	}
	return nil
}

func (ds *downstream) streamOf(id repl.PeerID) *stream {
	for _, s := range ds.allStreams() {
		if s.peer.id == id {
			return s
		}
	}
	return nil
}

// notify tells all streams that the feed has grown to offset end. Any goroutine may call it; it never blocks.
func (ds *downstream) notify(end uint64) {
	for _, s := range ds.allStreams() {
		s.notify(end)
	}
}

// observe tells the node about all peers. REQUIRES: all partitions, driver.mu.
func (ds *downstream) observe(n *repl.Node) {
	for id, p := range ds.peers {
		if p.session.Is(session.Closing) { // CLIENT KILL must take effect at once
			n.Primary.Closed(id)
			continue
		}
		seen := repl.Progress{
			Received: p.session.Usage.NetIn,
			Sent:     p.session.Usage.NetOut,
			Stalled:  p.session.Backlog.Present,
		}
		if s := ds.streamOf(id); s != nil {
			seen.Retained = s.lag()
			seen.Spilling = s.spilling.Load()
		}
		p.unsent = int(seen.Retained)
		n.Primary.Observe(id, seen)
	}
}

// close closes the feed readers of all replicas. REQUIRES: driver.mu.
func (ds *downstream) close() {
	for id := range ds.peers {
		ds.release(id)
	}
}
