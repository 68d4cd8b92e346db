package replcmd

import (
	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl/role"
	"sigrun/internal/storage/aof"
)

const (
	errLocalRange = command.ReplyError("ERR value is out of range, value must between 0 and 1")
	errNoAOF      = command.ReplyError("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")

	errWaitOnReplica = command.ReplyError("ERR WAIT cannot be used with replica instances. " +
		"Please also note that if a replica is configured to be writable (which is not the default) " +
		"writes to replicas are just local and are not propagated.")
	errWaitAOFOnReplica = command.ReplyError("ERR WAITAOF cannot be used with replica instances. " +
		"Please also note that writes to replicas are just local and are not propagated.")
)

// WAIT numreplicas timeout

// wait replies how many replicas have everything that the client wrote.
func (h handlers) wait(c *command.Ctx) error {
	if exec.EngineOf(c).State.Any(state.Replica) {
		return errWaitOnReplica
	}
	needed, ok := num.ParseInt(c.Arg(1))
	if !ok {
		return command.ErrNotInteger
	}
	until, err := c.TimeoutMillis(c.Arg(2))
	if err != nil {
		return err
	}
	wrote := exec.SessionOf(c).Wrote
	return h.await(c, until, func(w *resp.Writer, last bool) bool {
		applied, _ := h.Replication().Acked(wrote)
		if !last && int64(applied) < needed {
			return false
		}
		w.Int(int64(applied))
		return true
	})
}

// WAITAOF numlocal numreplicas timeout

// waitAOF replies whether this server, and how many replicas, have everything that the client
// wrote in their AOF on disk.
func (h handlers) waitAOF(c *command.Ctx) error {
	local, ok := num.ParseInt(c.Arg(1))
	if !ok {
		return command.ErrNotInteger
	}
	if local < 0 || local > 1 {
		return errLocalRange
	}
	replicas, ok := num.ParseInt(c.Arg(2))
	if !ok || replicas < 0 {
		return command.ErrNotPositive
	}
	until, err := c.TimeoutMillis(c.Arg(3))
	e := exec.EngineOf(c)
	impossible := func() bool { return local > 0 && !e.Config.Bool(config.AppendOnly) && !e.Durability.Grouped() }
	switch {
	case err != nil:
		return err
	case e.State.Any(state.Replica):
		return errWaitAOFOnReplica
	case impossible():
		return errNoAOF
	}

	file := h.Persist().AOF
	wrote := exec.SessionOf(c).Wrote
	return h.await(c, until, func(w *resp.Writer, last bool) bool {
		if impossible() {
			w.Error(errNoAOF.Error())
			return true
		}
		here := int64(0)
		// In a group, the reply itself waits until a majority of the disks has the writes.
		if e.Durability.Grouped() || file.State() == aof.On && file.Durable() >= wrote {
			here = 1
		}
		_, there := h.Replication().Acked(wrote)
		if !last && (here < local || int64(there) < replicas) {
			return false
		}
		w.Array(2)
		w.Int(here)
		w.Int(int64(there))
		return true
	})
}

// await blocks the client until try has written the reply and returned true. try must do so when last is set: at the
// timeout, or if the client may not block.
func (h handlers) await(c *command.Ctx, until clock.UnixMilli, try func(w *resp.Writer, last bool) bool) error {
	progress := &exec.EngineOf(c).Durability.Progress
	next := progress.Next()
	if try(c.W, !c.MayBlock()) {
		return nil
	}
	h.Replication().RequestAcks(exec.SessionOf(c).Wrote)
	// Some clients keep waiting when the server is demoted. A full sync may then erase their writes,
	// and later acknowledgements are about other data.
	copies := h.Replication().FullSyncs()
	answer := func(w *resp.Writer, last bool) bool {
		if h.Replication().FullSyncs() != copies {
			w.Error(role.ErrUnblocked.Error())
			return true
		}
		return try(w, last)
	}
	wait := &command.Wait{
		Reason: command.ForReplicas, Until: next,
		Timeout: command.Timeout{At: until, Reply: func(w *resp.Writer) { answer(w, true) }},
	}
	wait.Then = func(c *command.Ctx) error {
		wait.Until = progress.Next()
		if answered := answer(c.W, false); !answered {
			return wait
		}
		return nil
	}
	return wait
}
