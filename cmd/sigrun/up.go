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

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/devservers"
	"sigrun/internal/tools/quorumtool"
)

func runCluster(name string, args []string) int {
	return runUp(name, args, devservers.ParseCluster, devservers.ClusterUsage)
}

func runQuorum(name string, args []string) int {
	switch {
	case len(args) > 0 && quorumtool.Has(args[0]):
		return quorumtool.Run(name, args, vfs.OS(""), os.Stdout, os.Stderr)
	case len(args) > 0 && args[0] == "up":
		return runUp(name, args, devservers.ParseQuorum, devservers.QuorumUsage)
	case len(args) > 0 && args[0] == "shards":
		return runShards(name, args[1:])
	}
	usage := fmt.Sprintf(devservers.QuorumUsage+"\n"+shardsUsage+"\n"+quorumtool.Usage, name)
	if len(args) > 0 && isHelp(args[0]) {
		fmt.Print(usage)
		return 0
	}
	fmt.Fprintf(os.Stderr, "%s: expected up, shards, check, export, move or reset\n\n%s", name, usage)
	return 1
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
