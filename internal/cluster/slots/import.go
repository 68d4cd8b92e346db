package slots

import (
	"bytes"
	"context"

	"sigrun/internal/base/event"
	"sigrun/internal/cluster/migration"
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
// writes reach the AOF and the replicas like any others. It implements session.Import,
// route.Import and migration.Link.
type importer struct {
	s        *Service
	job      *migration.Job
	session  *session.Session
	received uint64 // bytes received as of the last Observe

	// The session's event loop writes failure and hungUp while it holds its worker lock.
	failure string
	hungUp  bool

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
}

// Import starts a job that imports ranges from the node source over the session from, and replies OK.
func (s *Service) Import(w *exec.World, from *session.Session, name, source string, ranges migration.Ranges) {
	im := &importer{s: s, session: from}
	im.ctx, im.cancel = context.WithCancel(s.ctx)
	s.Step(w, func(*migration.Machine) {
		im.job = s.stepper.Import(host{s, w}, name, source, ranges, im)
		from.Link = im
		from.Set(session.SlotImport|session.ReplyOff|session.NoEvict|session.Unlimited, true)
		from.Leave()
		im.write([]byte("+OK\r\n"))
	})
}

// Received passes word, an upper-case CLUSTER SYNCSLOTS subcommand, to the import job of from. The session must have
// the flag SlotImport.
func (s *Service) Received(w *exec.World, from *session.Session, word string) {
	if word == migration.MsgSnapshotEOF {
		from.DB = 0 // Valkey assumes database 0 here: findings/valkey-slot-migration-changes-database.sh
	}
	s.Step(w, func(m *migration.Machine) { m.Received(from.Link.(*importer).job, word) })
}

const errNotImported = command.ReplyError("ERR The command is not part of this slot migration")

// Admit implements route.Import. A source may only write to the slots of its job.
func (im *importer) Admit(r *admission.Request, slot int) error {
	switch name := r.Spec.Name; {
	case im.s.State.Any(state.Busy):
		return r.Pause()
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
	text := bytes.TrimSpace(reply[len("-"):])
	im.s.Logf(logs.Warning, "A command of slot migration %s failed: %.200s", im.job, text)
	im.failure = migration.CommandFailed
	if bytes.HasPrefix(reply, []byte("-OOM")) {
		im.failure = "Ran out of memory (OOM) during slot import"
	}
	im.session.Quit()
	im.s.wakeup.Raise()
}

// Closed implements session.Link.
func (im *importer) Closed() {
	im.hungUp = true
	im.s.wakeup.Raise()
}

// Drained implements session.Link.
func (*importer) Drained() {}

// Unsent implements session.Link.
func (*importer) Unsent() int { return 0 }

// Buffers implements session.Link.
func (*importer) Buffers() int { return 0 }

// Observe implements migration.Link.
func (im *importer) Observe(m *migration.Machine) {
	received := im.session.Usage.NetIn + uint64(im.session.Usage.Unread)
	switch {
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

// Send implements migration.Link.
func (im *importer) Send(command []string) { im.write(resp.AppendCommand(nil, command...)) }

// write sends bytes to the source. Only the session's own loop may write to its connection.
func (im *importer) write(b []byte) {
	conn := im.session.Conn
	conn.Post(func() { conn.Write(b) })
}

// Close implements migration.Link.
func (im *importer) Close() {
	im.cancel()
	if !im.session.Is(session.Closing) {
		im.session.Kill(nil)
	}
}

// awaitReplicas arranges for Machine.Replicated to be called once wait is over. It has the AOF fsynced even under
// everysec: the new slot ownership is saved at once, so a power failure could otherwise leave this node with the slots
// but without their keys.
func (im *importer) awaitReplicas(w *exec.World, wait migration.ReplicaWait) {
	s := im.s
	online := 0
	for _, p := range s.Replication.Info(w).Peers {
		if p.State == repl.Online {
			online++
		}
	}
	end := s.Feed.End()
	aof := s.Persist.AOF

	synced := aof.RequestSync(end)
	if online > 0 {
		s.Replication.RequestAcks(end)
	} else if wait.Over(migration.Progress{Synced: synced}) {
		s.stepper.Machine.Replicated(im.job)
		return
	}

	s.running.Go(func() {
		for im.ctx.Err() == nil {
			progress, written, changed := s.Durability.Progress.Next(), aof.NextWrite(), s.bus.NextChange()
			acked, _ := s.Replication.Acked(end)
			synced := aof.RequestSync(end)
			if wait.Over(migration.Progress{Online: online, Acked: acked, Synced: synced}) {
				s.event(func(m *migration.Machine) { m.Replicated(im.job) })
				return
			}
			event.Wait(im.ctx, progress, written, changed)
		}
	})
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
	for _, j := range s.stepper.Machine.Jobs() {
		if !j.Export && !j.Finished() {
			imports = append(imports, rdb.SlotImport{Name: j.Name, Ranges: j.Ranges})
		}
	}
	return imports
}

// Loaded implements persist.SlotImports.
func (s *Service) Loaded(imports []rdb.SlotImport) {
	s.loaded.Store(&imports)
	s.wakeup.Raise()
}

// trackLoaded replaces the migration jobs with the imports recorded in a newly loaded data set, if there is one.
func (s *Service) trackLoaded() {
	loaded := s.loaded.Swap(nil)
	if loaded == nil {
		return
	}
	m := &s.stepper.Machine
	m.DataReplaced()
	for _, job := range *loaded {
		m.Track(job.Name, job.Ranges)
	}
}
