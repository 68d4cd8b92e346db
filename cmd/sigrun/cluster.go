package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"

	"sigrun/internal/tools/devcluster"
)

// runCluster runs a local cluster until a signal ends it.
func runCluster(name string, args []string) int {
	o, err := devcluster.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Printf(devcluster.Usage, name)
		return 0
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n\n"+devcluster.Usage, name, err, name)
		return 1
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal does not wait for the nodes
	runtime.LockOSThread()       // endWithParent watches the thread that started a process
	if err := devcluster.Up(ctx, o, launchNode, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// launchNode is a devcluster.Launcher that runs this program as a server.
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
