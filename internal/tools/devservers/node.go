package devservers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/remote"
)

// node is one server, which may run several times.
type node struct {
	addr      string          // for the user's clients
	endpoint  client.Endpoint // reaches this server itself, never relayed to a leader
	questions [][]string      // commands whose replies have the form of INFO
	dir       string
	args, env []string
	kill      bool // stop the server by killing it, not gracefully

	process *exec.Cmd
	stderr  strings.Builder // captures startup errors
	info    client.Info     // the latest replies to questions
}

const (
	host = "127.0.0.1"
	// pollInterval is how often a starting node is asked for its state.
	pollInterval = 50 * time.Millisecond
)

func address(port int) string { return host + ":" + strconv.Itoa(port) }

// newNode returns server i, with a directory that is named after its port. The user's options come after args, so that
// they win.
func (o *options) newNode(i int, args ...string) *node {
	port := o.ports[i].client
	n := &node{addr: address(port), dir: filepath.Join(o.dir, strconv.Itoa(port))}
	n.endpoint = client.Endpoint{Addr: n.addr, Password: o.password}
	common := []string{
		"--port", strconv.Itoa(port),
		"--bind", host,
		"--repl-diskless-sync-delay", "0",
		"--shutdown-timeout", "0", // all nodes stop together, so a primary should not wait for its replicas
		"--logfile", "server.log",
		"--dir", n.dir,
	}
	n.args = slices.Concat(common, args, o.serverArgs)
	if o.metricsPorts != nil {
		n.args = append(n.args, metricsOption, strconv.Itoa(o.metricsPorts[i].client))
	}
	if o.password != "" { // other users could see a password on the command line
		n.env = []string{"SIGRUN_REQUIREPASS=" + o.password, "SIGRUN_PRIMARYAUTH=" + o.password}
	}
	return n
}

func (n *node) start(ctx context.Context, launch Launcher) error {
	if err := vfs.OS("").MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	n.stderr.Reset()
	n.process = launch(ctx, n.args)
	n.process.Env = append(n.process.Environ(), n.env...)
	n.process.Stderr = &n.stderr
	if n.kill {
		n.process.Cancel = func() error { return n.process.Process.Kill() }
	}
	return n.process.Start()
}

func (n *node) pid() int { return n.process.Process.Pid }

// exitError says how the process has ended.
func (n *node) exitError() error {
	text := fmt.Sprintf("The server at %s has exited (%s).\n%s", n.addr, n.process.ProcessState, &n.stderr)
	return errors.New(strings.TrimSpace(text))
}

// isOurProcess reports whether the server that answered is the process we started. An unrelated server on the same port
// must never be joined.
func (n *node) isOurProcess() bool { return n.info.Int("process_id") == int64(n.pid()) }

// await polls the node until ready holds for its info.
func (n *node) await(ctx context.Context, ready func() bool) error {
	return remote.Poll(ctx, func() (bool, error) {
		err := n.refresh(ctx)
		if client.IsAuthError(err) {
			return false, fmt.Errorf("The server at %s requires a password. Set it with --password.", n.endpoint)
		}
		return err == nil && ready(), nil
	})
}

// refresh runs n.questions and stores the replies in n.info. After an error, info is empty.
func (n *node) refresh(ctx context.Context) error {
	conn := remote.Config{Timeout: answerTimeout, Name: remote.ToolPrefix + "up", Verbatim: true}.To(n.endpoint)
	defer conn.Close()
	n.info = client.Info{}
	replies, err := conn.DoAll(ctx, n.questions...)
	if err != nil {
		return err
	}
	for _, reply := range replies {
		maps.Copy(n.info, client.ParseInfo(reply.Text))
	}
	return nil
}
