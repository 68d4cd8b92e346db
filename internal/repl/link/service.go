// Package link drives the state machine of package repl in a real server. It has the sockets, files, goroutines and
// locks. When to step and to tick, and what to ask a primary before a sync, is in package repl/drive, which the
// simulation runs too.
//
// A connection from a replica stays on its event loop, so CLIENT LIST, CLIENT KILL and TLS
// treat it like any other (replicaconn.go). Goroutines feed it the snapshot (transfer.go) and the
// stream until it has caught up; from then on its loop does (stream.go). A connection to
// the primary has a goroutine of its own (uplink.go).
//
// The offsets of the feed never go back, but a replica takes over those of its primary. A
// replication offset is therefore a feed offset plus a shift, which each full sync sets.
//
// Locks are taken in this order: the mutex of exec.Background, the keyspace's worker locks, driver.mu, stream.mu.
package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/memory"
	"sigrun/internal/net/peer"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/telemetry/history"
	"sigrun/internal/telemetry/stats"
)

// Options are what a Service needs.
type Options struct {
	Background  *exec.Background
	Applier     *exec.Applier
	Config      *config.Store
	Clock       clock.Clock
	Logf        logs.Func
	Feed        *feed.Feed
	State       *state.State
	Durability  *exec.Durability
	Local       *exec.LocalChanges
	Keyspace    *keyspace.Keyspace
	Host        *stats.Host
	Limiter     *memory.Limiter
	Event       func(kind history.Kind, detail string) // adds an event to HISTORY
	RoleChanged func(replica bool)                     // called with the world stopped, after a promotion or demotion

	Persist *persist.Manager
	FS      vfs.FS
	// Port returns the port on which this server accepts replicas.
	Port func() int
	// Dialer connects to primaries and replicas.
	Dialer peer.Dialer
	// Fatal ends the server, for propagation-error-behavior.
	Fatal func(cause error)
}

// Service is the replication of one server. It is safe for concurrent use. A method that takes an exec.World runs with
// all partitions locked.
type Service struct {
	d         *driver
	restored  atomic.Bool
	drainEnds clock.Atomic[clock.Mono] // the deadline of a running Drain, or 0
}

// New returns the replication of a server that serves no clients yet.
func New(o Options) *Service { return &Service{d: newDriver(o)} }

// Restore takes up the role that the settings and the loaded data describe. It must precede
// the first write. The caller holds no worker lock.
func (s *Service) Restore() {
	var restored *repl.Position
	if p, ok := s.d.Persist.Replication.Restored(); ok {
		restored = (*repl.Position)(&p)
	}
	s.d.Durability.SetStore(notifyingStore{s.d.Persist.AOF, s.d.down})
	s.d.Background.StopTheWorld(func(w *exec.World) {
		s.d.step(w, func(n *repl.Node) { n.Start(restored, configuredPrimary(s.d.Config)) })
		s.restored.Store(true)
	})
}

// ReplicaHealth says how far the data of a replica can be trusted. Both are false on a primary.
type ReplicaHealth struct {
	Unsynced bool // the replica has no copy of a primary's data
	LinkDown bool // the replica is disconnected, so its data may be stale
}

// ReplicaHealth returns the present health. It needs no worker lock.
func (s *Service) ReplicaHealth() ReplicaHealth {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	emptied := s.d.node.IsReplica() && s.d.Persist.Replication.Emptied()
	return ReplicaHealth{Unsynced: s.d.node.AwaitsFirstSync() || emptied, LinkDown: s.d.stepper.Conditions().LinkDown}
}

// OnOpenSlots registers f to receive the list of migrating and importing slots from the snapshot of each full sync; see
// persist.ImportOptions.OpenSlots. It must be called before Restore.
func (s *Service) OnOpenSlots(f func(list string)) { s.d.up.openSlots = f }

// Start lets the node connect and tick. The server has finished loading.
func (s *Service) Start() {
	s.d.reportOldFiles()
	close(s.d.ready)
	s.d.running.Go(s.run)
}

// notifyingStore passes new effects on to the replicas right after the AOF has them.
type notifyingStore struct {
	exec.DurableStore
	down *downstream
}

func (n notifyingStore) Flush(upTo uint64) bool {
	done := n.DurableStore.Flush(upTo)
	n.down.notify(upTo)
	return done
}

// run ticks the node until Close. It sleeps while the node is idle.
func (s *Service) run() {
	timer := clock.NewTimer(drive.TickPeriod)
	defer timer.Stop()
	for {
		select {
		case <-s.d.ctx.Done():
			return
		case <-s.d.wakeup:
		case <-timer.C:
		}
		again := true
		ticked := s.keepLinksAlive()
		s.d.lockAndStep(func(n *repl.Node) {
			s.d.down.observe(n)
			s.d.up.observe(n)
			again = s.d.stepper.Tick()
		})
		ticked()
		s.d.Durability.Flush()
		if again {
			timer.Reset(drive.TickPeriod)
		}
	}
}

// keepLinksAlive sends heartbeats in place of a delayed tick, until stop is called. A tick needs all partitions, and so
// waits for slow commands. No heartbeats are sent if the engine hangs for another reason.
func (s *Service) keepLinksAlive() (stop func()) {
	stopped := make(chan struct{})
	var beating sync.Mutex
	cancel := clock.AfterFunc(clock.Real, drive.TickPeriod, func() {
		beating.Lock()
		defer beating.Unlock()
		s.beatUntil(stopped)
	})
	return func() {
		cancel()
		close(stopped)
		beating.Lock() // wait for the last beat
		defer beating.Unlock()
	}
}

func (s *Service) beatUntil(stopped <-chan struct{}) {
	timer := clock.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-stopped:
			return
		case <-timer.C:
		}
		if s.d.Keyspace.Manager.Slow() {
			s.d.concurrentStep((*repl.Node).KeepAlive)
			s.d.Durability.Flush()
		}
		timer.Reset(drive.TickPeriod)
	}
}

// Close ends all links and transfers, and waits for them. The caller holds no worker lock.
func (s *Service) Close() {
	s.d.cancel()
	if s.restored.Load() {
		s.d.Background.StopTheWorld(func(*exec.World) {
			s.d.mu.Lock()
			defer s.d.mu.Unlock()
			s.d.stepper.Stop()
			s.d.up.close()
			s.d.down.close()
			s.d.Feed.SetBacklog(0)
		})
	}
	s.d.running.Wait()
}

// Step reports an event to the node and carries out its actions.
func (s *Service) Step(w *exec.World, event func(n *repl.Node)) {
	s.d.step(w, func(n *repl.Node) {
		s.d.down.observe(n)
		event(n)
	})
}

// Configure applies changed settings.
func (s *Service) Configure(w *exec.World) {
	s.d.step(w, func(*repl.Node) { s.d.resizeBacklog() })
}

// Sync serves PSYNC or SYNC. Unless there is an error, the reply follows in a later turn.
func (s *Service) Sync(w *exec.World, from *session.Session, req repl.Request) (err error) {
	p := s.d.down.peerOf(from)
	req.Peer, req.Options = p.id, p.options
	accepted := false
	s.d.step(w, func(n *repl.Node) {
		s.d.down.peers[p.id] = p
		s.d.down.observe(n)
		why := n.Primary.ExplainFullSync(req)
		accepted, err = n.Sync(req)
		if why != "" && err == nil {
			s.d.Event(history.FullSync, why)
		}
	})
	if accepted {
		p.becomeReplica(w)
		if req.Legacy { // a replica that uses SYNC never acknowledges
			p.markLoaded()
		}
	} else {
		s.d.concurrentStep(func(*repl.Node) { delete(s.d.down.peers, p.id) })
	}
	return err
}

// SetOption applies a REPLCONF option, other than ACK and GETACK, to a session. It runs on the session's loop.
func (s *Service) SetOption(from *session.Session, name, value string) (err error) {
	options := &s.d.down.peerOf(from).options
	s.d.concurrentStep(func(n *repl.Node) { err = n.Primary.SetOption(options, name, value) })
	return err
}

// SetNodeID records which node of the cluster a session comes from. It runs on the session's loop.
func (s *Service) SetNodeID(from *session.Session, id string) {
	s.d.down.peerOf(from).options.NodeID = id
}

// caughtUpLag is how many bytes a replica may lag when its sync counts as over. After a
// dual-channel sync it first works through its own buffer, and may read nothing meanwhile.
const caughtUpLag = 8 << 20

// Ack serves REPLCONF ACK. durable is -1 without FACK.
func (s *Service) Ack(from *session.Session, applied, durable int64) {
	lag := s.d.offset(s.d.Feed.End()) - applied
	if lag <= caughtUpLag {
		s.d.down.peerOf(from).markLoaded()
	}
	s.d.concurrentStep(func(n *repl.Node) { n.Primary.Ack(repl.PeerID(from.ID), applied, durable) })
}

// AckStored records how much of the stream an archiver has stored.
func (s *Service) AckStored(from *session.Session, stored repl.Stored) {
	s.d.quietStep(func(n *repl.Node) { n.Primary.AckStored(repl.PeerID(from.ID), stored) })
}

// Acknowledge serves REPLCONF GETACK from a client.
func (s *Service) Acknowledge() {
	s.d.concurrentStep(func(n *repl.Node) {
		for _, l := range s.d.up.links {
			if len(l.outbox) > 0 { // a burst of requests must not fill the outbox and end the link
				return
			}
		}
		n.Replica.Acknowledge()
	})
}

// Acked counts the replicas that have applied the feed up to the offset wrote, and those that have it on disk.
// Followers in a quorum group count for both once they have synced it.
func (s *Service) Acked(wrote uint64) (applied, durable int) {
	s.d.quietStep(func(n *repl.Node) { applied, durable = n.Primary.Acked(s.d.offset(wrote)) })
	if g := s.d.group.Load(); g != nil {
		followers := (*g).Synced(uint64(s.d.offset(wrote)))
		applied, durable = applied+followers, durable+followers
	}
	return applied, durable
}

// FullSyncs counts how often the server has dropped its data for a primary's snapshot.
func (s *Service) FullSyncs() uint64 { return s.d.up.fullSyncs.Load() }

// Listeners counts the replicas that acknowledge the stream. It returns 0 if any replica is older than the given major
// version of Valkey.
func (s *Service) Listeners(version int) (count int) {
	s.d.quietStep(func(n *repl.Node) { count = n.Listeners(version) })
	return count
}

// RequestAcks asks the replicas to acknowledge the feed up to the offset wrote. The caller runs in an event loop's
// tick.
func (s *Service) RequestAcks(wrote uint64) {
	s.d.quietStep(func(n *repl.Node) { n.RequestAcks(s.d.offset(wrote)) })
	if g := s.d.group.Load(); g != nil {
		(*g).Hurry()
	}
}

// LoadingInPlace reports whether a full sync has dropped the old data and is loading the new.
func (s *Service) LoadingInPlace() bool { return s.d.up.inPlace.Load() }

// Drain holds writes back and waits until the replicas have caught up, for at most timeout or
// until ctx ends. Writes continue after EndDrain. The caller holds no worker lock.
func (s *Service) Drain(ctx context.Context, timeout time.Duration) {
	idle := false
	s.d.concurrentStep(func(n *repl.Node) { idle = n.Idle() })
	if idle {
		return
	}
	defer s.d.concurrentStep((*repl.Node).ReportDrain)
	if timeout == 0 {
		// BeginDrain lengthens the stream. A replica that missed those bytes would need a
		// full sync after the restart.
		return
	}
	s.drainEnds.Store(clock.Real.Mono().Add(timeout))
	defer s.drainEnds.Store(0)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.d.lockAndStep((*repl.Node).BeginDrain)
	s.d.Durability.Flush()
	s.d.Durability.Progress.WaitFor(ctx, func() (drained bool) {
		s.d.quietStep(func(n *repl.Node) { drained = n.Drained() })
		return drained
	})
}

// drainLeft returns how much longer Drain may wait, or 0 if it is not running.
func (s *Service) drainLeft() time.Duration {
	return max(s.drainEnds.Load().Sub(clock.Real.Mono()), 0)
}

// EndDrain resumes writes after Drain, if the server does not stop after all. The caller holds no worker lock.
func (s *Service) EndDrain() { s.d.lockAndStep((*repl.Node).EndDrain) }
