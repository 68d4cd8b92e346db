package server

import (
	"errors"
	"sync"
	"time"

	"sigrun/internal/admin/savecmd"
	"sigrun/internal/aof"
	"sigrun/internal/clock"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/logs"
	"sigrun/internal/persist"
	"sigrun/internal/vfs"
)

// reloadPoll is how often a shutdown looks whether the data have been loaded again.
const reloadPoll = 5 * time.Millisecond

// Persist is what keeps the data on disk.
func (s *Server) Persist() *persist.Manager { return s.persist }

// shutdowns are the attempts to stop a server. One runs at a time; one that was
// asked for by a signal begins with the next round of the keeper, and may be taken
// back until then.
type shutdowns struct {
	mu      sync.Mutex
	asked   *savecmd.ShutdownOptions // by a signal, and not begun
	signal  bool                     // the attempt that runs was asked for by one
	running bool
}

// ask notes that a signal asked.
func (d *shutdowns) ask(o *savecmd.ShutdownOptions) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked = o
}

// isAsked reports whether a signal has asked and its attempt is not over.
func (d *shutdowns) isAsked() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.asked != nil || d.signal
}

// takeBack forgets what a signal asked for and reports whether it did.
func (d *shutdowns) takeBack() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	asked := d.asked != nil
	d.asked = nil
	return asked
}

// begin begins an attempt, unless one runs.
func (d *shutdowns) begin() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running {
		return false
	}
	d.running = true
	return true
}

// beginAsked begins the attempt that a signal asked for; nil if there is none to
// begin.
func (d *shutdowns) beginAsked() *savecmd.ShutdownOptions {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.running || d.asked == nil {
		return nil
	}
	o := d.asked
	d.running, d.signal, d.asked = true, true, nil
	return o
}

// end ends an attempt.
func (d *shutdowns) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running, d.signal = false, false
}

// ShutdownBySignal has the server shut down soon, as a signal of the name asked.
// A second SIGINT doesn't wait until the data are saved: the process ends at once.
func (s *Server) ShutdownBySignal(name string, o savecmd.ShutdownOptions) {
	if name == "SIGINT" && s.shutdowns.isAsked() {
		s.Logf(logs.Warning, "You insist... exiting now.")
		s.persist.Saver.RemoveTemp()
		s.Exit(1)
		return
	}
	s.shutdowns.ask(&o)
	if !s.loaded.Load() { // there is no keeper yet
		s.Logf(logs.Warning, "Received shutdown signal during loading, scheduling shutdown.")
		s.shutdownAsAsked()
		return
	}
	s.Logf(logs.Warning, "Received %s scheduling shutdown...", name)
	select {
	case s.stirred <- struct{}{}:
	default: // a round is due anyway
	}
}

// shutdownAsAsked shuts the server down if a signal asked for it.
func (s *Server) shutdownAsAsked() {
	if o := s.shutdowns.beginAsked(); o != nil {
		go func() {
			defer s.shutdowns.end()
			_ = s.shutdown(*o) // the log tells
		}()
	}
}

// AbortShutdown implements savecmd.Server: what a signal asked for is forgotten if
// it has not begun. What has begun waits for nobody yet, so it can't be aborted.
func (s *Server) AbortShutdown() bool {
	if !s.shutdowns.takeBack() {
		return false
	}
	s.Logf(logs.Notice, "Shutdown manually aborted.")
	return true
}

// The reasons why a server does not stop.
var (
	errStopping   = errors.New("the server is already shutting down")
	errFirstWrite = errors.New("the append-only file has not been written yet")
)

// Shutdown saves what is to be saved and stops the server. If saving fails the
// server goes on, unless o.Force.
func (s *Server) Shutdown(o savecmd.ShutdownOptions) error {
	if !s.shutdowns.begin() {
		return errStopping
	}
	defer s.shutdowns.end()
	return s.shutdown(o)
}

// shutdown is Shutdown for who has begun it.
func (s *Server) shutdown(o savecmd.ShutdownOptions) error {
	if s.hasStopped() {
		return errStopping
	}
	by := ""
	if o.By != "" {
		by = " (user request from '" + o.By + "')"
	}
	s.Logf(logs.Notice, "User requested shutdown...%s", by)
	s.awaitReload()
	if s.engine.State.Any(state.Loading) {
		// What is loaded so far must not replace what is on disk.
		s.farewell()
		s.Exit(0)
		return nil
	}
	if o.NoSave && s.engine.State.Any(state.Busy) {
		s.endAtOnce()
		return nil
	}
	if err := s.lastWords(o); err != nil {
		s.Logf(logs.Warning, "Errors trying to shut down the server. Check the logs for more information.")
		return err
	}
	return s.end(s.farewell)
}

func (s *Server) hasStopped() bool {
	select {
	case <-s.stopped:
		return true
	default:
		return false
	}
}

// awaitReload waits for the end of DEBUG RELOAD: only complete data may be saved.
func (s *Server) awaitReload() {
	for s.loaded.Load() && s.engine.State.Any(state.Loading) {
		clock.Sleep(reloadPoll)
	}
}

// endAtOnce ends the server although a script runs and may never end. None of the
// script's changes has been acknowledged or added to the feed.
func (s *Server) endAtOnce() {
	if s.persist.AOF.State() != aof.Off {
		if err := s.persist.AOF.WriteAll(); err != nil {
			s.Logf(logs.Warning, "Fail to fsync the AOF file: %s.", vfs.Reason(err))
		}
	}
	s.persist.Saver.RemoveTemp()
	s.net.StopListening() // or somebody could still connect when the first connections have ended
	s.farewell()
	s.Exit(0)
}

// lastWords brings what is in memory only to disk. An error stands against the
// shutdown.
func (s *Server) lastWords(o savecmd.ShutdownOptions) error {
	save := o.Save || !o.NoSave && len(s.Config.SavePoints()) > 0
	unsaved := !save && !o.NoSave && s.persist.AOF.State() == aof.Waiting // for its first rewrite to begin
	if s.persist.Rewriter.First() || unsaved {
		if !o.Force {
			s.Logf(logs.Warning, "Writing initial AOF, can't exit.")
			return errFirstWrite
		}
		s.Logf(logs.Warning, "Writing initial AOF. Exit anyway.")
	}
	err := s.saveLast(save)
	switch {
	case err == nil:
		return nil
	case o.Force:
		s.Logf(logs.Warning, "Error trying to save the DB. Exit anyway.")
		return nil
	}
	s.Logf(logs.Warning, "Error trying to save the DB, can't exit.")
	s.persist.AllowJobs()
	s.engine.State.Resume()
	s.supervisor.notify(statusReady)
	return err
}

// farewell ends what others see of the server.
func (s *Server) farewell() {
	s.supervisor.notify("STOPPING=1") // no earlier: systemd would kill a server whose shutdown failed
	if path := s.Config.String(config.PIDFile); path != "" && s.OwnProcess {
		s.Logf(logs.Notice, "Removing the pid file.")
		_ = s.FS.Remove(path)
	}
	if path := s.Config.String(config.UnixSocket); path != "" {
		s.Logf(logs.Notice, "Removing the unix socket file.")
		_ = s.FS.Remove(path) // closing it has, unless the server ends in a hurry
	}
	s.Logf(logs.Warning, "Valkey is now ready to exit, bye bye...")
}

// diskFailed has writes refused from now on, and lets go of replies to reads that
// wait for what can't be written.
func (s *Server) diskFailed(upTo uint64) {
	s.engine.State.Set(state.DiskError, true)
	s.net.ReleaseReads(upTo)
}

// diskError is the reply to writes while the disk can't be written.
func (s *Server) diskError() error {
	if err := s.persist.AOF.Err(); err != nil {
		return misconfAOF(err)
	}
	if s.persist.Saver.Broken() {
		return errMisconfRDB
	}
	return nil
}

// saveLast keeps all clients waiting from now on, ends the jobs under way, syncs the
// AOF and, if wanted, saves.
func (s *Server) saveLast(save bool) (err error) {
	gate := s.ks.NewGate()
	defer s.ks.DropGate(gate)
	gate.Enter()
	defer gate.Leave()
	t := s.ks.NewTxn(gate, nil)
	t.EnterAll()
	s.engine.State.Stop()
	t.Leave()
	defer s.supervisor.working("Saving the data before exiting")() // only now: an endless script earns no extra time
	t.Outside(s.persist.StopJobs)
	if s.persist.AOF.State() != aof.Off {
		s.Logf(logs.Notice, "Calling fsync() on the AOF file.")
		if err := s.persist.AOF.WriteAll(); err != nil {
			s.Logf(logs.Warning, "Fail to fsync the AOF file: %s.", vfs.Reason(err))
		}
	}
	if !save || s.engine.State.ScriptsMustEnd() { // half a script must not be saved
		return nil
	}
	s.Logf(logs.Notice, "Saving the final RDB snapshot before exiting.")
	return s.persist.Saver.Save(t)
}
