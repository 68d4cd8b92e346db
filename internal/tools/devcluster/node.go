package devcluster

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
)

// node is one server process.
type node struct {
	endpoint client.Endpoint
	process  *exec.Cmd
	stderr   strings.Builder // why it could not start
	info     client.Info     // its last INFO and CLUSTER INFO
}

// pollInterval is how often a starting node is asked for its state.
const pollInterval = 50 * time.Millisecond

// startNode starts a server in a directory that is named after its port.
func startNode(ctx context.Context, o Options, p ports, launch Launcher) (*node, error) {
	port := strconv.Itoa(p.client)
	dir := filepath.Join(o.dir, port)
	if err := vfs.OS("").MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}

	n := &node{endpoint: client.Endpoint{Addr: "127.0.0.1:" + port, Password: o.password}}
	n.process = launch(ctx, o.serverArgsFor(p, dir))
	n.process.Env = append(n.process.Environ(), o.environ()...)
	n.process.Stderr = &n.stderr
	return n, n.process.Start()
}

// wait waits for the end of the process, and returns how it ended.
func (n *node) wait() error {
	_ = n.process.Wait() // ProcessState tells the same
	text := fmt.Sprintf("Node %s has ended (%s).\n%s", n.endpoint, n.process.ProcessState, &n.stderr)
	return errors.New(strings.TrimSpace(text))
}

// isOurProcess is false while another server has the port. That one must never be drawn into the cluster.
func (n *node) isOurProcess() bool { return n.info.Int("process_id") == int64(n.process.Process.Pid) }

func (n *node) serves() bool {
	return n.info["cluster_state"] == "ok" && n.info["loading"] != "1" && n.info["master_link_status"] != "down"
}

// await polls the node until ready holds for its info.
func (n *node) await(ctx context.Context, ready func() bool) error {
	for ctx.Err() == nil {
		err := n.refresh(ctx)
		if reply, ok := errors.AsType[client.Error](err); ok && strings.HasPrefix(string(reply), "NOAUTH") {
			return fmt.Errorf("The server at %s wants a password. Set it with --password.", n.endpoint)
		}
		if err == nil && ready() {
			return nil
		}
		clock.Sleep(pollInterval)
	}
	return ctx.Err()
}

func (n *node) refresh(ctx context.Context) error {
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
