package slots

import (
	"bytes"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// importer is the connection from a source. It stays an ordinary session on its loop, so its
// writes reach the AOF and the replicas like any others. It implements session.Import.
type importer struct {
	s        *Service
	job      *migration.Job
	session  *session.Session
	received uint64 // bytes at the last look

	// Its loop writes these while it holds its gate.
	failure string
	hungUp  bool

	ended atomic.Bool
}

// Import makes a session the connection over which the node source sends slots, and replies.
func (s *Service) Import(w *exec.Worker, from *session.Session, name, source string, ranges migration.Ranges) {
	s.dirty.doom(ranges.Set())
	s.dirty.purge(w, ranges.Set())
	s.Step(w, func(m *migration.Machine) {
		im := &importer{s: s, job: m.Import(name, source, ranges), session: from}
		s.links[im.job], from.Link = im, im
		from.Set(session.SlotImport|session.ReplyOff|session.NoEvict|session.Unlimited, true)
		im.send([]byte("+OK\r\n"))
	})
}

// Received passes on a message, in upper case, from a session that has the flag SlotImport.
func (s *Service) Received(w *exec.Worker, from *session.Session, word string) {
	if word == "SNAPSHOT-EOF" {
		from.DB = 0 // Valkey assumes that: findings/valkey-slot-migration-changes-database.sh
	}
	s.Step(w, func(m *migration.Machine) { m.Received(from.Link.(*importer).job, word) })
}

const errNotImported = command.ReplyError("ERR The command is not part of this slot migration")

// Admit implements route.Import.
func (im *importer) Admit(r *admission.Request, slot int) error {
	switch name := r.Spec.Name; {
	case im.s.Engine.State.Any(state.Busy):
		return admission.ErrPostponed
	case !im.job.Running():
	case name == "cluster|syncslots", name == "select", name == "ping":
		return nil
	case r.Spec.Replayed() && (slot == admission.NoSlot || im.job.Slots.Has(slot)):
		return nil
	}
	return errNotImported
}

// Failed implements session.Import.
func (im *importer) Failed(reply []byte) {
	im.s.Engine.Logf(logs.Warning, "A command of slot migration %s failed: %.200s", im.job, bytes.TrimSpace(reply[1:]))
	im.failure = migration.CommandFailed
	if bytes.HasPrefix(reply, []byte("-OOM")) {
		im.failure = "Ran out of memory (OOM) during slot import"
	}
	im.session.Quit()
	im.s.wake()
}

// Closed implements session.Link.
func (im *importer) Closed() {
	im.hungUp = true
	im.s.wake()
}

// Drained implements session.Link.
func (*importer) Drained() {}

// Unsent implements session.Link.
func (*importer) Unsent() int { return 0 }

func (im *importer) observe(m *migration.Machine) {
	switch received := im.session.Usage.NetIn + uint64(im.session.Usage.Unread); {
	case im.failure != "":
		m.Fail(im.job, im.failure)
	case im.hungUp:
		m.Disconnected(im.job)
	case received > im.received:
		im.s.imported.Add(int64(received - im.received))
		im.received = received
		m.Heard(im.job)
	}
}

func (im *importer) send(command []byte) {
	conn := im.session.Conn
	conn.Post(func() { conn.Write(command) })
}

func (im *importer) close() {
	im.ended.Store(true)
	if !im.session.Is(session.Closing) {
		im.session.Kill(nil)
	}
}

// ackPoll is how often the handover looks whether the replicas have caught up.
const ackPoll = time.Millisecond

// awaitReplicas also waits for the AOF. The claim goes to disk at once, so under everysec a power
// cut could otherwise leave this node with the slots but without their keys, however old these are.
func (im *importer) awaitReplicas(w *exec.Worker) {
	s, online := im.s, 0
	for _, p := range s.Replication.Info(w).Peers {
		if p.State == repl.Online {
			online++
		}
	}
	end, view, file := s.Engine.Feed.End(), s.view, s.Persist.AOF
	prepared := func() bool { return file.Hasten(end) && !s.bus.Reserving(im.job.Slots) }
	if prepared() && online == 0 {
		s.machine.Replicated(im.job)
		return
	}
	if online > 0 {
		s.Replication.RequestAcks(end)
	}
	s.running.Go(func() {
		for ; !im.ended.Load() && s.ctx.Err() == nil; clock.Sleep(ackPoll) {
			if applied, _ := s.Replication.Acked(end); applied >= min(online, s.reachableReplicas(view)) && prepared() {
				s.event(func(m *migration.Machine) { m.Replicated(im.job) })
				return
			}
		}
	})
}

// reachableReplicas counts the replicas of this node that the bus takes to be alive.
func (s *Service) reachableReplicas(v *topology.View) (n int) {
	for _, node := range v.Nodes {
		if node.Primary == v.Myself && s.bus.Reachable(node.ID) {
			n++
		}
	}
	return n
}

// AppendCommands implements persist.SlotImports.
func (s *Service) AppendCommands(dst []byte, imports []rdb.SlotImport) []byte {
	for _, im := range imports {
		job := migration.Job{Name: im.Name, Ranges: im.Ranges}
		dst = resp.AppendCommand(dst, job.Establish()...)
	}
	return dst
}

// Unfinished implements persist.SlotImports.
func (s *Service) Unfinished() (imports []rdb.SlotImport) {
	if loaded := s.loaded.Load(); loaded != nil {
		return *loaded
	}
	for _, j := range s.machine.Jobs() {
		if !j.Export && !j.Finished() {
			imports = append(imports, rdb.SlotImport{Name: j.Name, Ranges: j.Ranges})
		}
	}
	return imports
}

// Loaded implements persist.SlotImports.
func (s *Service) Loaded(imports []rdb.SlotImport) {
	s.loaded.Store(&imports)
	s.wake()
}

// trackLoaded replaces the jobs of the old data set by those of a new one.
func (s *Service) trackLoaded() {
	if loaded := s.loaded.Swap(nil); loaded != nil {
		s.machine.Flushed(nil)
		s.machine.Untrack("", migration.Failed, "Full resynchronization occurred")
		for _, job := range *loaded {
			s.machine.Track(job.Name, job.Ranges)
		}
	}
}
