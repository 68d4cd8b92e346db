// Package devservers is "sigrun cluster up" and "sigrun quorum up": several servers on one machine, for development.
// Each is a process of its own, so that a developer can kill one and watch the failover.
package devservers

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

// Launcher prepares the process of a server. The server must shut down when ctx ends.
type Launcher func(ctx context.Context, args []string) *exec.Cmd

// plan is the command line of one of the two commands.
type plan interface {
	define(cmd *cobra.Command)
	// resolve completes the plan once the options are parsed.
	resolve(serverArgs []string) error
	// run starts all processes on its own goroutine.
	run(ctx context.Context, p *processes, out report.Printer) error
}

func command(env *cmdline.Env, help cmdline.Help, plan plan, launch Launcher) *cobra.Command {
	help.Use = "up [OPTION]... [-- SERVER-OPTION...]"
	help.Long += "\nWith the server option --metrics-port PORT, the servers count up from that port."
	cmd := env.Command(help, func(serverArgs []string) error {
		if len(serverArgs) > 0 && !strings.HasPrefix(serverArgs[0], "--") {
			return cmdline.Usage("unexpected argument; settings follow --, as in -- --maxmemory 1gb")
		}
		if err := plan.resolve(serverArgs); err != nil {
			return cmdline.Usage("%w", err)
		}
		runtime.LockOSThread() // a server may be set to end with the thread that has started it
		return runPlan(env.Context(), plan, launch, env.Out)
	})
	plan.define(cmd)
	return cmd
}

// whatToTry returns the last lines of a start. pidFile has the ID of a process that is worth killing, or is "".
func whatToTry(cli string, port int, pidFile string) string {
	text := fmt.Sprintf("Try: sigrun %s -p %d\nTo see it in the browser: sigrun console -p %[2]d\n", cli, port)
	if pidFile != "" {
		text += "To see a failover: kill -9 $(cat " + pidFile + ")\n"
	}
	return text + "Ctrl-C stops it and keeps the data."
}

// listed is a server in the output.
type listed struct {
	Address string `json:"address"`
	PID     int    `json:"pid"`
	Role    string `json:"role"`
}

// runPlan starts the servers, and joins them unless an earlier run in the same directory has. It returns when ctx ends
// or no server is left. Each process starts on the caller's goroutine, and none outlives the call.
func runPlan(ctx context.Context, plan plan, launch Launcher, out report.Printer) error {
	p := &processes{launch: launch, ended: make(chan *node, maxNodes)}
	defer p.running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err := plan.run(ctx, p, out)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// processes are the servers of a run.
type processes struct {
	launch  Launcher
	running sync.WaitGroup
	ended   chan *node // each node whose process has ended
}

// startAll starts the nodes, and then calls form. It fails as soon as one of them ends.
func (p *processes) startAll(ctx context.Context, nodes []*node, form func() error) error {
	for _, n := range nodes {
		if err := p.start(ctx, n); err != nil {
			return err
		}
	}
	formed := make(chan error, 1)
	p.running.Go(func() { formed <- form() })
	select {
	case n := <-p.ended:
		return n.exitError()
	case err := <-formed:
		return err
	}
}

// start starts a node that is not running.
func (p *processes) start(ctx context.Context, n *node) error {
	if err := n.start(ctx, p.launch); err != nil {
		return err
	}
	p.running.Go(func() {
		_ = n.process.Wait() // the exit status is read from ProcessState
		p.ended <- n
	})
	return nil
}
