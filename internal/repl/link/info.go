package link

import (
	"time"

	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/repl"
)

// Info is what INFO and ROLE show. All sizes are in bytes.
type Info struct {
	repl.View
	Unapplied int64 // bytes received from the primary but not applied yet
	// SyncSize and SyncReceived are the total and the received bytes of the snapshot being loaded. SyncSize is 0 if
	// unknown.
	SyncSize, SyncReceived int64
	Buffered, BufferedPeak int64 // stream bytes buffered during a dual-channel sync
	Spilled                int64 // bytes in temporary files
	Memory                 int64 // memory for the backlog and what replicas have yet to read
	BacklogMemory          int64 // the part of Memory that is needed even without replicas
	ReplicaMemory          int64 // the part of Memory that is held only for replicas
	Failures               int64 // commands of the stream that failed

	DrainLeft time.Duration // how much longer a shutdown waits for the replicas; 0 if none does
}

// Info returns the present state. The caller has an exec.Inspection; w is its World, and may be nil.
func (s *Service) Info(w *exec.World) Info {
	u := s.d.up
	f := s.d.Feed
	i := Info{
		Unapplied:    max(u.readEnd.Load()-int64(f.End()), 0),
		SyncSize:     u.syncSize.Load(),
		SyncReceived: u.syncReceived.Load(),
		Buffered:     u.buffered.Load(),
		BufferedPeak: u.bufferedPeak.Load(),
		Spilled:      s.d.disk.Used(),
		Failures:     u.failures.Load(),
		DrainLeft:    s.drainLeft(),
	}
	view := func(n *repl.Node) {
		s.d.down.observe(n)
		i.View = n.View()
	}
	if w != nil {
		s.d.step(w, view)
	} else {
		s.d.concurrentStep(view)
	}

	if i.History.Shared {
		i.Memory = int64(f.End()-f.Start()) + s.d.disk.Memory()
	}
	i.BacklogMemory = min(i.Memory, s.d.Config.Int(config.ReplBacklogSize))
	if len(i.Peers)+i.Archivers > 0 {
		i.ReplicaMemory = i.Memory - i.BacklogMemory
	}
	if g := s.d.group.Load(); g != nil {
		i.Peers = append((*g).Followers(), i.Peers...)
	}
	// A replica must not pass for a primary while it loads its files.
	if primary := configuredPrimary(s.d.Config); primary != nil && !s.restored.Load() {
		i.Link.State = repl.Retrying
		i.Link.Primary = *primary
	}
	return i
}

// Traffic returns the bytes received from primaries and sent to replicas.
func (s *Service) Traffic() (in, out uint64) { return s.d.up.received.Load(), s.d.down.sent.Load() }

// ResetStats clears what CONFIG RESETSTAT clears.
func (s *Service) ResetStats() {
	s.d.concurrentStep(func(n *repl.Node) { n.Primary.ResetStats() })
	s.d.up.received.Store(0)
	s.d.up.failures.Store(0)
	s.d.down.sent.Store(0)
}
