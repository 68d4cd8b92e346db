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

	"sigrun/internal/tools/devservers"
)

func runCluster(name string, args []string) int {
	return runUp(name, args, devservers.ParseCluster, devservers.ClusterUsage)
}

func runQuorum(name string, args []string) int {
	return runUp(name, args, devservers.ParseQuorum, devservers.QuorumUsage)
}

// runUp runs local servers until a signal ends them.
func runUp(name string, args []string, parse func([]string) (devservers.Plan, error), usage string) int {
	plan, err := parse(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Printf(usage, name)
		return 0
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n\n"+usage, name, err, name)
		return 1
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal does not wait for the nodes
	runtime.LockOSThread()       // endWithParent watches the thread that started a process
	if err := devservers.Up(ctx, plan, launchNode, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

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
