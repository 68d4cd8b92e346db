// Package link drives the state machine of package repl in a real server. It turns commands,
// socket events and ticks into steps, and carries out the actions that they return. It makes
// no decision about the protocol.
//
// A connection from a replica stays on its event loop, so CLIENT LIST, CLIENT KILL and TLS
// treat it like any other (peer.go). Goroutines feed it the snapshot (transfer.go) and the
// stream until it has caught up; from then on its loop does (stream.go). A connection to
// the primary has a goroutine of its own (uplink.go).
//
// The offsets of the feed never go back, but a replica takes over those of its primary. A
// replication offset is therefore a feed offset plus a shift, which each full sync sets.
//
// Locks are taken in this order: driver.workerMu, the keyspace's gates, driver.mu, stream.mu.
package link

import (
	"fmt"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/effects"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/peer"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/sys/vfs"
)

// Options are what a Service needs.
type Options struct {
	Engine  *exec.Engine
	Persist *persist.Manager
	FS      vfs.FS
	CPUs    int
	// Port returns the port on which this server accepts replicas.
	Port func() int
	// Dialer connects to primaries and replicas.
	Dialer peer.Dialer
	// Exit ends the server, for propagation-error-behavior.
	Exit func(code int)
}

// Service is the replication of one server. It is safe for concurrent use. A method that
// takes a worker needs that worker to have entered all shards.
type Service struct {
	d         *driver
	down      *downstream
	up        *upstream
	restored  atomic.Bool
	drainEnds atomic.Int64 // monotonic nanoseconds; 0 outside of Drain
}

// New returns the replication of a server that serves no clients yet.
func New(o Options) *Service {
	d := newDriver(o)
	s := &Service{d: d, down: &downstream{d: d, peers: map[repl.PeerID]*replicaConn{}},
		up: &upstream{d: d, applier: o.Engine.NewApplier(o.CPUs), links: map[repl.LinkID]*uplink{}}}
	s.up.applier.Failed = o.Persist.Replication.ForgetPosition
	d.perform = func(w *exec.Worker, a repl.Action) {
		if !d.performOwn(a) && !s.down.perform(w, a) && !s.up.perform(a) {
			panic(fmt.Sprintf("BUG: nobody performs a %T", a))
		}
	}
	return s
}

// Restore takes up the role that the settings and the loaded data describe. It must precede
// the first write. The caller holds no gate.
func (s *Service) Restore() {
	var restored *repl.Position
	if p, ok := s.d.Persist.Replication.Restored(); ok {
		restored = (*repl.Position)(&p)
	}
	s.d.Engine.Durability.SetStore(notifyingStore{s.d.Persist.AOF, s.down})
	s.d.exclusively(func(w *exec.Worker) {
		s.d.step(w, func(n *repl.Node) { n.Start(restored, configuredPrimary(s.d.Engine.Config)) })
		s.restored.Store(true)
	})
}

// ReplicaHealth says how far the data of a replica can be trusted. Both are false on a primary.
type ReplicaHealth struct {
	Unsynced bool // it has no copy of a primary's data
	LinkDown bool // its copy may be stale
}

// ReplicaHealth returns the present health. It needs no gate.
func (s *Service) ReplicaHealth() ReplicaHealth {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	emptied := s.d.node.IsReplica() && s.d.Persist.Replication.Emptied()
	return ReplicaHealth{Unsynced: s.d.node.AwaitsFirstSync() || emptied, LinkDown: s.d.conditions.LinkDown}
}

// OnOpenSlots sets persist.ImportOptions.OpenSlots for all full syncs. It must precede Restore.
func (s *Service) OnOpenSlots(f func(list string)) { s.up.openSlots = f }

// Start lets the node connect and tick. The server has finished loading.
func (s *Service) Start() {
	close(s.d.ready)
	s.d.running.Go(s.run)
}

// notifyingStore passes new effects on to the replicas right after the AOF has them.
type notifyingStore struct {
	effects.Store
	down *downstream
}

func (n notifyingStore) Flush(upTo uint64) bool {
	done := n.Store.Flush(upTo)
	n.down.notify(upTo)
	return done
}

const tickPeriod = 100 * time.Millisecond

// run ticks the node until Close. It sleeps while the node is idle.
func (s *Service) run() {
	timer := clock.NewTimer(tickPeriod)
	defer timer.Stop()
	for {
		select {
		case <-s.d.ctx.Done():
			return
		case <-s.d.wakeup:
		case <-timer.C:
		}
		idle := false
		s.d.event(func(n *repl.Node) {
			s.down.observe(n)
			s.up.observe(n)
			n.Tick()
			idle = n.Idle()
			s.d.asleep = idle
		})
		s.d.Engine.Durability.Flush()
		if !idle {
			timer.Reset(tickPeriod)
		}
	}
}

// Close ends all links and transfers, and waits for them. The caller holds no gate.
func (s *Service) Close() {
	s.d.cancel()
	if s.restored.Load() {
		s.d.exclusively(func(*exec.Worker) {
			s.d.mu.Lock()
			defer s.d.mu.Unlock()
			s.d.closed = true
			s.up.close()
			s.down.close()
			s.d.Engine.Feed.SetBacklog(0)
		})
	}
	s.d.running.Wait()
}

// Step reports an event to the node and carries out its actions.
func (s *Service) Step(w *exec.Worker, event func(n *repl.Node)) {
	s.d.step(w, func(n *repl.Node) {
		s.down.observe(n)
		event(n)
	})
}

// Configure applies changed settings.
func (s *Service) Configure(w *exec.Worker) {
	s.d.step(w, func(*repl.Node) { s.d.resizeBacklog() })
}

// Sync serves PSYNC or SYNC. Unless there is an error, the reply follows in a later turn.
func (s *Service) Sync(w *exec.Worker, from *session.Session, req repl.Request) (err error) {
	p := s.down.peerOf(from)
	req.Peer, req.Options = p.id, p.options
	accepted := false
	s.d.step(w, func(n *repl.Node) {
		s.down.peers[p.id] = p
		s.down.observe(n)
		accepted, err = n.Sync(req)
	})
	if accepted {
		p.becomeReplica(w)
		if req.Legacy { // it will never acknowledge
			p.markLoaded()
		}
	} else {
		s.d.note(func(*repl.Node) { delete(s.down.peers, p.id) })
	}
	return err
}

// OptionsOf returns what a session has said with REPLCONF. It runs on the session's loop.
func (s *Service) OptionsOf(from *session.Session) *repl.Options { return &s.down.peerOf(from).options }

// Pinned is repl.Primary.Pinned.
func (s *Service) Pinned(id repl.PeerID) (pinned bool) {
	s.d.note(func(n *repl.Node) { pinned = n.Primary.Pinned(id) })
	return pinned
}

// caughtUpLag is how many bytes a replica may lag when its sync counts as over. After a
// dual-channel sync it first works through its own buffer, and may read nothing meanwhile.
const caughtUpLag = 8 << 20

// Ack serves REPLCONF ACK. durable is -1 without FACK.
func (s *Service) Ack(from *session.Session, applied, durable int64) {
	if s.d.offset(s.d.Engine.Feed.End())-applied <= caughtUpLag {
		s.down.peerOf(from).markLoaded()
	}
	s.d.note(func(n *repl.Node) { n.Primary.Ack(repl.PeerID(from.ID), applied, durable) })
	s.d.Engine.PollBlocked()
}

// Acknowledge serves REPLCONF GETACK from a client.
func (s *Service) Acknowledge() {
	s.d.note(func(n *repl.Node) {
		for _, l := range s.up.links {
			if len(l.outbox) > 0 { // a burst of requests must not fill it, which would end the link
				return
			}
		}
		n.Replica.Acknowledge()
	})
}

// Acked is repl.Primary.Acked for an offset of the feed.
func (s *Service) Acked(wrote uint64) (applied, durable int) {
	s.d.note(func(n *repl.Node) { applied, durable = n.Primary.Acked(s.d.offset(wrote)) })
	return applied, durable
}

// Copies counts how often the server has dropped its data for a primary's snapshot.
func (s *Service) Copies() uint64 { return s.up.copies.Load() }

// Listeners is repl.Node.Listeners.
func (s *Service) Listeners(version int) (count int) {
	s.d.note(func(n *repl.Node) { count = n.Listeners(version) })
	return count
}

// RequestAcks is repl.Node.RequestAcks for an offset of the feed. The caller runs in a tick.
func (s *Service) RequestAcks(wrote uint64) {
	s.d.note(func(n *repl.Node) { n.RequestAcks(s.d.offset(wrote)) })
}

// LoadingInPlace reports whether a full sync has dropped the old data and is loading the new.
func (s *Service) LoadingInPlace() bool { return s.up.inPlace.Load() }

// drainPoll is how often a shutdown looks at the replicas.
const drainPoll = 2 * time.Millisecond

// Drain holds writes back and waits until the replicas have caught up, for at most timeout or
// until giveUp returns true. Writes continue after EndDrain. The caller holds no gate.
func (s *Service) Drain(timeout time.Duration, giveUp func() bool) {
	idle := false
	s.d.note(func(n *repl.Node) { idle = n.Idle() })
	if idle {
		return
	}
	defer s.d.note((*repl.Node).ReportDrain)
	if timeout == 0 {
		// BeginDrain lengthens the stream. A replica that missed those bytes would need a
		// full sync after the restart.
		return
	}
	s.drainEnds.Store(clock.Real.Mono() + int64(timeout))
	defer s.drainEnds.Store(0)
	s.d.event((*repl.Node).BeginDrain)
	s.d.Engine.Durability.Flush()
	drained := func() (done bool) {
		s.d.note(func(n *repl.Node) { done = n.Drained() })
		return done
	}
	for !drained() && !giveUp() && s.drainLeft() > 0 {
		clock.Sleep(drainPoll)
	}
}

// drainLeft returns how much longer Drain may wait, or 0 if it is not running.
func (s *Service) drainLeft() time.Duration {
	return time.Duration(max(s.drainEnds.Load()-clock.Real.Mono(), 0))
}

// EndDrain follows Drain if the server does not stop. The caller holds no gate.
func (s *Service) EndDrain() { s.d.event((*repl.Node).EndDrain) }

// Info is what INFO and ROLE show. All sizes are in bytes.
type Info struct {
	repl.View
	Unapplied              int64 // received from the primary
	SyncSize, SyncReceived int64 // of the snapshot that is being loaded; the size is 0 if unknown
	Buffered, BufferedPeak int64 // stream that waits for the end of a dual-channel sync
	Spilled                int64 // in temporary files
	Memory                 int64 // of the backlog and what replicas have yet to read
	BacklogMemory          int64 // of that, what the feed would keep without replicas
	ReplicaMemory          int64 // and the rest
	Failures               int64 // commands of the stream that failed

	DrainLeft time.Duration // how much longer a shutdown waits for the replicas; 0 if none does
}

// Info returns the present state.
func (s *Service) Info(w *exec.Worker) Info {
	u := s.up
	i := Info{SyncSize: u.syncSize.Load(), SyncReceived: u.syncReceived.Load(), DrainLeft: s.drainLeft(),
		Buffered: u.buffered.Load(), BufferedPeak: u.bufferedPeak.Load(), Spilled: s.d.disk.Used(), Failures: u.failures.Load()}
	i.Unapplied = max(u.readEnd.Load()-int64(s.d.Engine.Feed.End()), 0)
	s.d.step(w, func(n *repl.Node) {
		s.down.observe(n)
		i.View = n.View()
	})
	if f := s.d.Engine.Feed; i.History.Shared {
		i.Memory = int64(f.End()-f.Start()) + s.d.disk.Memory()
	}
	i.BacklogMemory = min(i.Memory, s.d.Engine.Config.Int(config.ReplBacklogSize))
	if len(i.Peers) > 0 {
		i.ReplicaMemory = i.Memory - i.BacklogMemory
	}
	// A replica must not pass for a primary while it loads its files.
	if primary := configuredPrimary(s.d.Engine.Config); primary != nil && !s.restored.Load() {
		i.Link.State, i.Link.Primary = repl.Retrying, *primary
	}
	return i
}

// Traffic returns the bytes received from primaries and sent to replicas.
func (s *Service) Traffic() (in, out uint64) { return s.up.received.Load(), s.down.sent.Load() }

// ResetStats clears what CONFIG RESETSTAT clears.
func (s *Service) ResetStats() {
	s.d.note((*repl.Node).ResetStats)
	s.up.received.Store(0)
	s.up.failures.Store(0)
	s.down.sent.Store(0)
}
