package clientcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

const errMonitorNested = command.ReplyError("ERR MONITOR isn't allowed for DENY BLOCKING client")

// MONITOR

// monitor shows the client all commands from now on. A client that already monitors gets no reply.
func monitor(c *command.Ctx) error {
	if c.Nested() {
		return errMonitorNested
	}
	if exec.SessionOf(c).Monitor() {
		c.W.OK()
	}
	return nil
}
