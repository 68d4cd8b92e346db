package servercmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/persist"
	"sigrun/internal/sys/logs"
)

// This file implements the commands that save data and stop the server: SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE and
// SHUTDOWN.

// Server is what the commands need from the server.
type Server interface {
	Persist() *persist.Manager
	// BeginShutdown registers a shutdown at once, so that a later ABORT finds it. finish stops
	// the server, unless it returns an error. It may take long.
	BeginShutdown(o ShutdownOptions) (finish func() error)
	// AbortShutdown cancels a shutdown that has not begun or is still waiting for replicas, and reports whether there
	// was one.
	AbortShutdown() bool
}

// ShutdownOptions come from SHUTDOWN's arguments, or from the settings for signals.
type ShutdownOptions struct {
	Save, NoSave, Now, Force, Safe, Failover bool
	// By describes the requesting client for the log. It is "" if no client asked.
	By string
}

// SaveHandlers returns the handlers of SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE and SHUTDOWN.
func SaveHandlers(s Server) map[string]command.Handler {
	h := handlers{s}
	return map[string]command.Handler{
		"save":         h.save,
		"bgsave":       h.bgsave,
		"bgrewriteaof": h.rewrite,
		"lastsave":     h.lastSave,
		"shutdown":     h.shutdown,
	}
}

type handlers struct{ Server }

// save implements SAVE. It blocks only the calling client.
func (h handlers) save(c *command.Ctx) error {
	if h.Persist().Saver.Running() {
		return persist.ErrSaving
	}
	wait, done := command.WaitForTask()
	go func() {
		err := h.Persist().Saver.SaveUnlocked()
		if err != nil && err != persist.ErrSaving {
			err = command.ReplyError("ERR") // as in Valkey, only the log has the cause
		}
		done(command.StatusOrError("OK", err))
	}()
	return wait
}

// BGSAVE [SCHEDULE | CANCEL]
func (h handlers) bgsave(c *command.Ctx) error {
	schedule, why := false, "due to user request"
	switch a := c.Args(1); {
	case a.Left() == 1 && a.Flag("schedule"):
		schedule = true
	case a.Left() == 1 && a.Flag("cancel"):
		return h.cancel(c)
	case a.Left() > 0:
		return command.ErrSyntax
	}
	var err error
	switch {
	case !c.Nested():
		err = h.Persist().Saver.Start(c.Tx)
	case h.Persist().Saver.Running():
		err = persist.ErrSaving
	default: // inside EXEC: do not save half of a transaction
		err, schedule, why = persist.ErrBusy, true, "to run after transaction execution"
	}
	switch {
	case err == nil:
		c.W.SimpleString("Background saving started")
	case err == persist.ErrBusy && schedule:
		h.Persist().Saver.Schedule()
		h.note("Background saving scheduled " + why)
		c.W.SimpleString("Background saving scheduled")
	default:
		return err
	}
	return nil
}

func (h handlers) cancel(c *command.Ctx) error {
	switch scheduled, err := h.Persist().Saver.Cancel(); {
	case err != nil:
		return err
	case scheduled:
		h.note("Scheduled background saving will be cancelled due to user request")
		c.W.SimpleString("Scheduled background saving cancelled")
	default:
		h.note("Background saving will be aborted due to user request")
		c.W.SimpleString("Background saving cancelled")
	}
	return nil
}

// note puts a line into the server's log.
func (h handlers) note(text string) { h.Persist().Logf(logs.Notice, "%s", text) }

// BGREWRITEAOF

// The replies of BGREWRITEAOF.
const (
	rewriteScheduled = "Background append only file rewriting scheduled"
	rewriteStarted   = "Background append only file rewriting started"
)

func (h handlers) rewrite(c *command.Ctx) error {
	if c.Nested() {
		h.Persist().Rewriter.Schedule()
		c.W.SimpleString(rewriteScheduled)
		return nil
	}
	// Opening the files can take long on a slow disk, so block only this client.
	wait, done := command.WaitForTask()
	go func() {
		status := rewriteStarted
		scheduled, err := h.Persist().Rewriter.Start()
		if scheduled {
			status = rewriteScheduled
		}
		done(command.StatusOrError(status, err))
	}()
	return wait
}

func (h handlers) lastSave(c *command.Ctx) error {
	c.W.Int(h.Persist().Saver.LastSave())
	return nil
}

// SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] | SHUTDOWN ABORT
func (h handlers) shutdown(c *command.Ctx) error {
	var o ShutdownOptions
	a := c.Args(1)
	abort := a.Flag("abort")
	for a.More() {
		switch {
		case a.Flag("save"):
			o.Save = true
		case a.Flag("nosave"):
			o.NoSave = true
		case a.Flag("now"):
			o.Now = true
		case a.Flag("force"):
			o.Force = true
		case a.Flag("safe"):
			o.Safe = true
		case a.Flag("failover"):
			o.Failover = true
		default:
			return command.ErrSyntax
		}
	}
	if o.Save && o.NoSave || abort && len(c.Argv) > 2 {
		return command.ErrSyntax
	}
	if abort {
		if !h.AbortShutdown() {
			return command.ReplyError("ERR No shutdown in progress.")
		}
		c.W.OK()
		return nil
	}
	// During a busy script, only NOSAVE is allowed. Once the shutdown begins, the client waits, and gets a reply only
	// on failure.
	if err := exec.EngineOf(c).State.BusyError(); err != nil && !o.NoSave {
		return err
	}
	o.By = exec.SessionOf(c).Brief()
	wait, done := command.WaitForTask()
	wait.Reason = command.ForShutdown
	finish := h.BeginShutdown(o)
	go func() {
		if err := finish(); err != nil {
			done(func(*command.Ctx) error { return command.ReplyError("ERR Errors trying to SHUTDOWN. Check logs.") })
		}
	}()
	return wait
}
