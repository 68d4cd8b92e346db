// Package devcluster is "sigrun cluster up": a whole cluster on one machine, for development.
// Each node is a process of its own, so that a developer can kill one and watch the failover.
package devcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/tools/cli/clustermgr"
	"sigrun/internal/tools/cli/session"
)

// Launcher prepares the process of a server. The server must shut down when ctx ends.
type Launcher func(ctx context.Context, args []string) *exec.Cmd

// Up starts the nodes, and joins them unless an earlier run in the same directory has. It returns
// when ctx ends or no node is left. No process outlives the call.
func Up(ctx context.Context, o Options, launch Launcher, out io.Writer) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var nodes []*node
	ended := make(chan error, len(o.ports))
	for _, p := range o.ports {
		n, err := startNode(ctx, o, p, launch)
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
		running.Go(func() { ended <- n.wait() })
	}
	fmt.Fprintf(out, "Starting %d node(s) in %s\n", len(nodes), o.dir)

	formed := make(chan error, 1)
	running.Go(func() { formed <- form(ctx, nodes, o) })
	var err error
	select {
	case err = <-ended:
	case err = <-formed:
	}
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}

	announce(out, nodes, o)
	for range nodes {
		news := <-ended
		if ctx.Err() == nil {
			fmt.Fprintln(out, news)
		}
	}
	return nil
}

// serverArgsFor returns the command line of a node. The user's options come last, so that they win.
func (o Options) serverArgsFor(p ports, dir string) []string {
	args := []string{
		"--port", strconv.Itoa(p.client),
		"--cluster-port", strconv.Itoa(p.bus),
		"--bind", "127.0.0.1",
		"--cluster-announce-ip", "127.0.0.1",
		"--cluster-enabled", "yes",
		"--cluster-node-timeout", "5000",
		"--repl-diskless-sync-delay", "0",
		"--shutdown-timeout", "0", // all nodes stop together, so a primary should not wait for its replicas
		"--logfile", "server.log",
		"--dir", dir,
	}
	return append(args, o.serverArgs...)
}

// environ passes the password, which other users could see among the arguments.
func (o Options) environ() []string {
	if o.password == "" {
		return nil
	}
	return []string{"SIGRUN_REQUIREPASS=" + o.password, "SIGRUN_PRIMARYAUTH=" + o.password}
}

// form returns when the cluster serves clients and all replicas have its data.
func form(ctx context.Context, nodes []*node, o Options) error {
	var fresh, joined int
	for _, n := range nodes {
		if err := n.await(ctx, n.isOurProcess); err != nil {
			return err
		}
		known := int(n.info.Int("cluster_known_nodes"))
		if known == 1 && n.info.Int("cluster_slots_assigned") == 0 {
			fresh++
		} else if known == len(nodes) {
			joined++
		}
	}

	switch len(nodes) {
	case fresh:
		if err := create(nodes, o.replicas); err != nil {
			return err
		}
	case joined: // by an earlier run
	default:
		return fmt.Errorf("%s holds a cluster with other nodes. "+
			"Repeat the options that made it, remove it, or choose another --dir.", o.dir)
	}

	for _, n := range nodes {
		if err := n.await(ctx, n.serves); err != nil {
			return err
		}
	}
	return nil
}

// create runs "cli --cluster create". Its output is shown only if it fails, as the error.
func create(nodes []*node, replicas int) error {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.endpoint.Addr)
	}
	options := clustermgr.Defaults()
	options.Yes = true
	options.Replicas = replicas

	var report strings.Builder
	s := &session.Session{Endpoint: nodes[0].endpoint, Out: &report, ErrOut: &report}
	if err := clustermgr.Run(s, nil, options, "create", addresses); err != nil {
		s.Report(err)
		return errors.New(strings.TrimSpace(report.String()))
	}
	return nil
}

func announce(out io.Writer, nodes []*node, o Options) {
	for _, n := range nodes {
		role := "primary"
		if n.info.IsReplica() {
			role = "replica of " + n.info["master_port"]
		}
		fmt.Fprintf(out, "  %s  pid %d  %s\n", n.endpoint, n.process.Process.Pid, role)
	}
	fmt.Fprintf(out, "The cluster is ready. Try: sigrun cli -c -p %d\n", o.ports[0].client)
	fmt.Fprintln(out, "Ctrl-C stops it and keeps the data.")
}
