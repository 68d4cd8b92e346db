package main

import (
	"context"
	"os"
	"os/exec"
	"syscall"
)

// launchNode is a devservers.Launcher that runs this program as a server.
func launchNode(ctx context.Context, args []string) *exec.Cmd {
	program, err := os.Executable()
	c := exec.CommandContext(ctx, program, append([]string{"server"}, args...)...)
	c.Err = err // Start returns it
	c.SysProcAttr = endWithParent()
	c.Cancel = func() error {
		if c.Process.Signal(syscall.SIGTERM) != nil { // Windows has no such signal
			return c.Process.Kill()
		}
		return nil
	}
	return c
}
