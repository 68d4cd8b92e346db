package debugcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/sys/logs"
)

// DEBUG RELOAD [NOSAVE] [NOFLUSH] [MERGE]

func reload(d *debugger, c *command.Ctx) error {
	var noSave, noFlush bool
	for a := c.Args(2); a.More(); {
		switch {
		case a.Flag("nosave"):
			noSave = true
		case a.Flag("noflush"):
			noFlush = true
		case a.Flag("merge"): // no-op: keys in the file always replace existing keys
		default:
			return command.ReplyError("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.")
		}
	}
	return withClientsPaused(c, func() error {
		if err := d.Reload(c.Tx, noSave, noFlush); err != nil {
			d.Logf(logs.Warning, "DEBUG RELOAD: %v", err)
			return command.ReplyError("ERR Error trying to load the RDB dump, check server logs")
		}
		d.Logf(logs.Warning, "DB reloaded by DEBUG RELOAD")
		return nil
	})
}

// DEBUG LOADAOF

func loadAOF(d *debugger, c *command.Ctx) error {
	return withClientsPaused(c, func() error {
		if err := d.LoadAOF(c.Tx); err != nil {
			d.Logf(logs.Warning, "DEBUG LOADAOF: %v", err)
			return command.ReplyError("ERR Error trying to load the AOF files, check server logs")
		}
		d.Logf(logs.Warning, "Append Only File loaded by DEBUG LOADAOF")
		return nil
	})
}

// withClientsPaused runs f, which loads data, while all other clients are paused, and replies OK if f succeeds. It
// releases the command's partition locks for the duration of f.
func withClientsPaused(c *command.Ctx, f func() error) error {
	e := exec.EngineOf(c)
	if e.State.Any(state.Loading) {
		return command.ErrLoading
	}
	e.State.Stop()
	c.Tx.Unlock()
	var err error
	c.Tx.Uncounted(func() { err = f() })
	c.Tx.LockAll()
	e.State.Resume()
	if err == nil {
		c.W.OK()
	}
	return err
}
