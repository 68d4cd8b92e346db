package server

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/config"
	"sigrun/internal/exec/state"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// This file ends the server for SHUTDOWN, signals and Close. It secures the data first.

// ShutdownBySignal schedules a shutdown for the signal of that name. A second SIGINT ends
// the process at once, without waiting for the save.
func (s *Server) ShutdownBySignal(name string, o servercmd.ShutdownOptions) {
	if name == "SIGINT" && s.attempts.isAsked() {
		s.opt.Logf(logs.Warning, "You insist... exiting now.")
		s.persist.Saver.RemoveTemp()
		s.opt.Exit(1)
		return
	}
	s.attempts.ask(&o)
	if !s.loaded.Load() { // there is no housekeeper yet
		s.opt.Logf(logs.Warning, "Received shutdown signal during loading, scheduling shutdown.")
		s.shutDownIfAsked()
		return
	}
	s.opt.Logf(logs.Warning, "Received %s scheduling shutdown...", name)
	if s.group.Governs() { // the housekeeper may be waiting for a script
		s.shutDownIfAsked()
		return
	}
	s.housekeeper.wake()
}

// shutDownIfAsked shuts the server down if a signal asked for it.
func (s *Server) shutDownIfAsked() {
	if o := s.attempts.beginAsked(); o != nil {
		go func() {
			defer s.attempts.end()
			_ = s.attemptShutdown(*o) // attemptShutdown logs its error
		}()
	}
}

// AbortShutdown cancels a shutdown that has not begun or still waits for replicas, and
// reports whether there was one.
func (s *Server) AbortShutdown() bool {
	if !s.attempts.cancelPending() {
		return false
	}
	s.opt.Logf(logs.Notice, "Shutdown manually aborted.")
	return true
}

// The reasons why a server does not stop.
var (
	errStopping   = errors.New("the server is already shutting down")
	errOwnsSlots  = errors.New("the node still serves slots")
	errAborted    = errors.New("the shutdown was aborted")
	errFirstWrite = errors.New("the append-only file has not been written yet")
)

// BeginShutdown starts a shutdown without blocking. The caller must then call finish, which saves the data as o and the
// settings require, and stops the server. If saving fails the server keeps running, unless o.Force is set.
func (s *Server) BeginShutdown(o servercmd.ShutdownOptions) (finish func() error) {
	if !s.attempts.begin(true) {
		return s.joinShutdown(o)
	}
	return func() error {
		defer s.attempts.end()
		return s.attemptShutdown(o)
	}
}

// attemptShutdown carries out a shutdown. The caller has begun an attempt in s.attempts, so no other is running.
func (s *Server) attemptShutdown(o servercmd.ShutdownOptions) error {
	if s.hasStopped() {
		return errStopping
	}
	by := ""
	if o.By != "" {
		by = " (user request from '" + o.By + "')"
	}
	s.opt.Logf(logs.Notice, "User requested shutdown...%s", by)
	if s.group.Governs() {
		return s.leaveGroup(o)
	}
	s.awaitReload()
	if s.engine.State.Any(state.Loading) {
		// What is loaded so far must not replace what is on disk.
		s.announceExit()
		s.opt.Exit(0)
		return nil
	}
	if o.NoSave {
		return s.exitingIfBusy(func() error { return s.drainAndEnd(o) })
	}
	return s.drainAndEnd(o)
}

// exitingIfBusy runs shutDown, but exits without waiting for it if a script is or becomes busy.
func (s *Server) exitingIfBusy(shutDown func() error) error {
	if s.engine.State.Any(state.Busy) {
		s.endAtOnce()
		return nil
	}
	return s.watchingScripts(shutDown, s.endAtOnce)
}

func (s *Server) drainAndEnd(o servercmd.ShutdownOptions) error {
	if !s.drain(&o) {
		s.repl.EndDrain()
		return errAborted
	}
	err := s.leaveCluster(o)
	if err == nil {
		err = s.persistBeforeExit(o)
	}
	if err != nil {
		s.repl.EndDrain()
		s.opt.Logf(logs.Warning, "Errors trying to shut down the server. Check the logs for more information.")
		return err
	}
	return s.end(s.announceExit)
}

// leaveGroup shuts down a quorum group member. The group's log has all the data, so a failed save cancels the shutdown
// only if that log is gone.
func (s *Server) leaveGroup(o servercmd.ShutdownOptions) error {
	if err := s.keepLastCopy(&o); err != nil {
		return err
	}
	if s.engine.State.Any(state.Busy) { // a leadership transfer would wait for the busy script
		return s.end(s.announceExit)
	}
	return s.watchingScripts(func() error { return s.handOverAndEnd(o) }, s.endScripts)
}

func (s *Server) handOverAndEnd(o servercmd.ShutdownOptions) error {
	s.group.HandOver()
	o.Force = true
	if o.Save && s.engine.State.Any(state.Loading) {
		s.opt.Logf(logs.Warning, "Not saving, because this member's data is not fully loaded or includes "+
			"uncommitted writes.")
		o.Save = false
	}
	_ = s.persistBeforeExit(o) // with Force, errors are only logged
	return s.end(s.announceExit)
}

// keepLastCopy saves the data of a member that has lost its quorum directory. SHUTDOWN ABORT and SHUTDOWN NOW interrupt
// it. An error cancels the shutdown.
func (s *Server) keepLastCopy(o *servercmd.ShutdownOptions) (err error) {
	if !o.NoSave {
		err = s.group.Rescue(s.attempts.drain)
	}
	if !s.attempts.endDrain(o) {
		return errAborted
	}
	if err == nil || o.NoSave || o.Force {
		return nil
	}
	s.opt.Logf(logs.Warning, "This member may have the last copy of the data, can't exit. "+
		"Fix the cause and try again, or discard the data with SHUTDOWN NOSAVE.")
	return err
}

// leaveCluster does what the options FAILOVER and SAFE ask for.
func (s *Server) leaveCluster(o servercmd.ShutdownOptions) error {
	if s.cluster == nil {
		return nil
	}
	if o.Failover {
		s.cluster.FailOverOnShutdown()
	}
	const warning = "This is a voting primary. Shutting down may cause the cluster to go down. "
	switch {
	case !o.Safe || s.cluster.Myself().Slots.Empty():
	case o.Force:
		s.opt.Logf(logs.Warning, warning+"Exit anyway.")
	default:
		s.opt.Logf(logs.Warning, warning+"Can't exit.")
		return errOwnsSlots
	}
	return nil
}

// drain waits for the replicas to catch up, and reports whether the shutdown goes on.
func (s *Server) drain(o *servercmd.ShutdownOptions) bool {
	timeout := time.Duration(s.opt.Config.Int(config.ShutdownTimeout)) * time.Second
	if o.Now {
		timeout = 0
	}
	s.repl.Drain(s.attempts.drain, timeout)
	return s.attempts.endDrain(o)
}

// joinShutdown handles a SHUTDOWN that arrives while another is in progress. NOW ends the running shutdown's wait for
// replicas, and NOSAVE its wait for a busy script.
func (s *Server) joinShutdown(o servercmd.ShutdownOptions) (finish func() error) {
	_, draining := s.attempts.isRunning()
	if draining && o.Now {
		s.attempts.hurry(o)
	}
	switch {
	case o.NoSave && !s.group.Governs(): // a member ends busy scripts in any shutdown
		return func() error { return s.exitingIfBusy(s.awaitAttempt) }
	case draining:
		return s.awaitAttempt
	}
	return func() error { return errStopping }
}

func (s *Server) awaitAttempt() error {
	s.attempts.ended.WaitFor(context.Background(), func() bool {
		running, _ := s.attempts.isRunning()
		return !running
	})
	if !s.hasStopped() {
		return errAborted
	}
	return errStopping // no client is left to get this reply
}

func (s *Server) hasStopped() bool {
	select {
	case <-s.stopped:
		return true
	default:
		return false
	}
}

// endAtOnce ends the server although a script runs and may never end. None of the
// script's changes has been acknowledged or added to the feed.
func (s *Server) endAtOnce() {
	if s.persist.AOF.State() != aof.Off {
		if err := s.persist.AOF.WriteAll(); err != nil {
			s.opt.Logf(logs.Warning, "Fail to fsync the AOF file: %s.", vfs.Reason(err))
		}
	}
	s.persist.Saver.RemoveTemp()
	s.net.StopListening() // or a client could still connect after the first connections have closed
	s.announceExit()
	s.opt.Exit(0)
}

// persistBeforeExit writes to disk what exists only in memory. An error cancels the shutdown.
func (s *Server) persistBeforeExit(o servercmd.ShutdownOptions) error {
	o.NoSave = o.NoSave || s.persist.Replication.Emptied()
	save := o.Save || !o.NoSave && len(s.opt.Config.SavePoints()) > 0
	// An AOF in the Waiting state has not begun its first rewrite, so it holds no data yet.
	unsaved := !save && !o.NoSave && s.persist.AOF.State() == aof.Waiting
	if s.persist.Rewriter.First() || unsaved {
		if !o.Force {
			s.opt.Logf(logs.Warning, "Writing initial AOF, can't exit.")
			return errFirstWrite
		}
		s.opt.Logf(logs.Warning, "Writing initial AOF. Exit anyway.")
	}
	err := s.saveLast(save)
	switch {
	case err == nil:
		if !o.NoSave {
			s.planRestart(save)
		}
		return nil
	case o.Force:
		s.opt.Logf(logs.Warning, "Error trying to save the DB. Exit anyway.")
		return nil
	}
	s.opt.Logf(logs.Warning, "Error trying to save the DB, can't exit.")
	s.persist.AllowJobs()
	s.engine.State.Resume()
	s.supervisor.notify(statusReady)
	return err
}

// announceExit notifies systemd, removes the pid file and the Unix socket, and logs the last line.
func (s *Server) announceExit() {
	s.supervisor.notify("STOPPING=1") // no earlier: systemd would kill a server whose shutdown failed
	s.removePIDFile()
	s.listeners.removeSocketFile()
	s.opt.Logf(logs.Warning, "%s is now ready to exit, bye bye...", s.opt.Logger.Product())
}

// removePIDFile removes the pid file, unless it names another process: a successor may have started already.
func (s *Server) removePIDFile() {
	path := s.opt.Config.String(config.PIDFile)
	if path == "" || !s.opt.OwnProcess {
		return
	}
	s.opt.Logf(logs.Notice, "Removing the pid file.")
	text, err := vfs.ReadFile(s.opt.FS, path)
	if err == nil && strings.TrimSpace(string(text)) == strconv.Itoa(os.Getpid()) {
		_ = s.opt.FS.Remove(path)
	}
}

// saveLast blocks all further commands, stops running saves and rewrites, and syncs the AOF. If save is true, it then
// writes the final snapshot.
func (s *Server) saveLast(save bool) (err error) {
	s.ks.StopTheWorld(func(*keyspace.Txn) { s.engine.State.Stop() })
	// Extend systemd's timeout only after stopping the world, or an endless script would extend it forever.
	defer s.supervisor.working("Saving the data before exiting")()
	s.persist.StopJobs()
	if s.persist.AOF.State() != aof.Off {
		s.opt.Logf(logs.Notice, "Calling fsync() on the AOF file.")
		if err := s.persist.AOF.WriteAll(); err != nil {
			s.opt.Logf(logs.Warning, "Fail to fsync the AOF file: %s.", vfs.Reason(err))
		}
		s.persist.Modules.SaveCache(func() bool { return false })
	}
	if !save || s.opt.Config.Sentinel() || s.engine.State.ScriptsMustEnd() { // half a script must not be saved
		return nil
	}
	s.opt.Logf(logs.Notice, "Saving the final RDB snapshot before exiting.")
	s.ks.WithTxn(func(t *keyspace.Txn) { err = s.persist.Saver.Save(t) })
	return err
}

var errScriptAborted = errors.New("no snapshot was saved: a script had to be aborted halfway")

func (s *Server) close(save bool) error {
	return s.watchingScripts(func() error { return s.waitAndClose(save) }, s.endScripts)
}

// watchingScripts runs shutDown, which may be waiting for a script that never ends. It calls onBusy once if a script is
// or becomes busy meanwhile.
func (s *Server) watchingScripts(shutDown func() error, onBusy func()) error {
	ctx, cancel := context.WithCancel(context.Background())
	closed := make(chan error, 1)
	go func() {
		defer cancel()
		closed <- shutDown()
	}()
	if s.engine.State.WaitFor(ctx, func() bool { return s.engine.State.Any(state.Busy) }) {
		onBusy()
	}
	return <-closed
}

// waitAndClose stops the server, after waiting for any shutdown in progress, which may be saving the data.
func (s *Server) waitAndClose(save bool) (err error) {
	s.attempts.close()
	s.attempts.ended.WaitFor(context.Background(), func() bool { return s.attempts.begin(false) })
	defer s.attempts.end()
	if !s.hasStopped() {
		s.group.HandOver()
	}
	if save && !s.hasStopped() {
		s.awaitReload()
		if err = s.saveLast(true); err == nil && s.engine.State.ScriptsMustEnd() {
			err = errScriptAborted
		}
		if err == nil {
			s.planRestart(true)
		}
	}
	s.setErr(err)
	return errors.Join(err, s.end(func() {}))
}

// end stops everything, calls last and lets Wait return.
func (s *Server) end(last func()) (err error) {
	s.stopping.Do(func() {
		s.endScripts()
		err = s.closeParts()
		s.setErr(err)
		last()
		close(s.stopped)
	})
	return err
}

// endScripts aborts all running scripts. That can leave their changes half applied, so it first halts the quorum group
// member, which must not replicate anything afterwards.
func (s *Server) endScripts() {
	s.group.Halt()
	s.engine.State.EndScripts()
}
