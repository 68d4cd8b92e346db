// Package devcluster is "sigrun cluster up": a whole cluster on one machine, for development.
// Each node is a process of its own, so that a developer can kill one and watch the failover.
package devcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/cli/clustermgr"
	"sigrun/internal/tools/cli/session"
)

// Launcher prepares the process of a server. The server must shut down when ctx ends.
type Launcher func(ctx context.Context, args []string) *exec.Cmd

type node struct {
	endpoint client.Endpoint
	dir      string
	process  *exec.Cmd
	info     client.Info // its last INFO and CLUSTER INFO
}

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
		n := &node{dir: filepath.Join(o.dir, strconv.Itoa(p.client)), endpoint: client.Endpoint{
			Addr: "127.0.0.1:" + strconv.Itoa(p.client), Password: o.password}}
		var complaint strings.Builder
		n.process = launch(ctx, o.argsFor(p, n.dir))
		n.process.Env = append(n.process.Environ(), o.environ()...)
		n.process.Stderr = &complaint
		if err := n.start(); err != nil {
			return err
		}
		nodes = append(nodes, n)
		running.Go(func() {
			_ = n.process.Wait() // ProcessState tells the same
			ended <- errors.New(strings.TrimSpace(fmt.Sprintf("Node %s has ended (%s).\n%s", n.endpoint, n.process.ProcessState, &complaint)))
		})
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
	} else if err != nil {
		return err
	}
	announce(out, nodes, o)
	for range nodes {
		if news := <-ended; ctx.Err() == nil {
			fmt.Fprintln(out, news)
		}
	}
	return nil
}

func (o Options) argsFor(p ports, dir string) []string {
	// All nodes stop together, so a primary should not wait for its replicas then.
	args := strings.Fields(fmt.Sprintf("--port %d --cluster-port %d --bind 127.0.0.1 --cluster-announce-ip 127.0.0.1 --cluster-enabled yes "+
		"--cluster-node-timeout 5000 --repl-diskless-sync-delay 0 --shutdown-timeout 0 --logfile server.log", p.client, p.bus))
	return append(append(args, "--dir", dir), o.serverArgs...)
}

// environ passes the password, which other users could see among the arguments.
func (o Options) environ() []string {
	if o.password == "" {
		return nil
	}
	return []string{"SIGRUN_REQUIREPASS=" + o.password, "SIGRUN_PRIMARYAUTH=" + o.password}
}

func (n *node) start() error {
	if err := vfs.OS("").MkdirAll(n.dir, 0o755); err != nil {
		return err
	}
	return n.process.Start()
}

// form returns when the cluster serves clients and all replicas have its data.
func form(ctx context.Context, nodes []*node, o Options) error {
	var addresses []string
	var fresh, joined int
	for _, n := range nodes {
		// Another server may have the port. It must never be drawn into the cluster.
		if err := n.await(ctx, func() bool { return n.info.Int("process_id") == int64(n.process.Process.Pid) }); err != nil {
			return err
		}
		addresses = append(addresses, n.endpoint.Addr)
		if known := int(n.info.Int("cluster_known_nodes")); known == 1 && n.info.Int("cluster_slots_assigned") == 0 {
			fresh++
		} else if known == len(nodes) {
			joined++
		}
	}
	if fresh == len(nodes) {
		var report strings.Builder
		s, options := &session.Session{Endpoint: nodes[0].endpoint, Out: &report, ErrOut: &report}, clustermgr.Defaults()
		options.Yes, options.Replicas = true, o.replicas
		if err := clustermgr.Run(s, nil, options, "create", addresses); err != nil {
			s.Report(err)
			return errors.New(strings.TrimSpace(report.String()))
		}
	} else if joined != len(nodes) {
		return fmt.Errorf("%s holds a cluster with other nodes. Repeat the options that made it, remove it, or choose another --dir.", o.dir)
	}
	for _, n := range nodes {
		if err := n.await(ctx, n.serves); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) serves() bool {
	return n.info["cluster_state"] == "ok" && n.info["loading"] != "1" && n.info["master_link_status"] != "down"
}

func (n *node) await(ctx context.Context, ready func() bool) error {
	for ; ctx.Err() == nil; clock.Sleep(50 * time.Millisecond) {
		err := n.look(ctx)
		if reply, ok := errors.AsType[client.Error](err); ok && strings.HasPrefix(string(reply), "NOAUTH") {
			return fmt.Errorf("The server at %s wants a password. Set it with --password.", n.endpoint)
		}
		if err == nil && ready() {
			return nil
		}
	}
	return ctx.Err()
}

func (n *node) look(ctx context.Context) error {
	c, err := n.endpoint.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	server, errServer := c.Do("INFO", "server", "persistence", "replication")
	cluster, errCluster := c.Do("CLUSTER", "INFO")
	n.info = client.ParseInfo(server.Text + cluster.Text)
	return errors.Join(errServer, errCluster)
}

func announce(out io.Writer, nodes []*node, o Options) {
	for _, n := range nodes {
		role := "primary"
		if n.info.IsReplica() {
			role = "replica of " + n.info["master_port"]
		}
		fmt.Fprintf(out, "  %s  pid %d  %s\n", n.endpoint, n.process.Process.Pid, role)
	}
	fmt.Fprintf(out, "The cluster is ready. Try: sigrun cli -c -p %d\nCtrl-C stops it and keeps the data.\n", o.ports[0].client)
}
