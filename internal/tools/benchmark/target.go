package benchmark

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/loadgen"
)

// controlTimeout limits connecting, and each command that is not part of the load.
const controlTimeout = time.Minute

// target is a server or a cluster under test.
type target struct {
	name    string
	nodes   []*node     // the nodes that receive load
	cluster *cluster    // nil for a single server
	seeds   *rng.Source // seeds each connection; identical for compared targets
}

// node is one server.
type node struct {
	endpoint client.Endpoint
	greeting [][]string // what a connection sends after logging in

	configKnown      bool
	save, appendOnly string

	id      string // id, replica and slots are set only in a cluster
	replica bool
	slots   atomic.Pointer[[]uint16] // never empty
}

func (t *target) nodeOf(conn int) *node { return t.nodes[conn%len(t.nodes)] }

// findTargets returns the server of the options, and that of --compare if there is one.
func (p *program) findTargets() (targets []*target, err error) {
	server := p.opts.server.Flags
	server.User, server.Password, err = client.PasswordSource{}.Complete(server.User, server.Password, os.Getenv)
	if err != nil {
		return nil, err
	}
	if err := server.CheckTLS(""); err != nil && p.opts.compare == "" { // the certificates may be for that server
		return nil, err
	}
	first, err := server.Endpoint()
	if err != nil {
		return nil, err
	}
	endpoints := []client.Endpoint{first}
	if p.opts.compare != "" {
		second, err := p.comparedEndpoint()
		if err != nil {
			return nil, fmt.Errorf("--compare: %w", err)
		}
		endpoints = append(endpoints, second)
	}

	for _, e := range endpoints {
		t, err := p.findTarget(e)
		if err != nil {
			return nil, err
		}
		targets = append(targets, t)
	}
	return targets, nil
}

// comparedEndpoint shares the certificates of the first server, but not its login.
func (p *program) comparedEndpoint() (client.Endpoint, error) {
	server := client.Flags{Certs: p.opts.server.Certs, AnyName: p.opts.server.AnyName}
	if err := server.SetURL(p.opts.compare); err != nil {
		return client.Endpoint{}, err
	}
	return server.Endpoint()
}

// findTarget finds the nodes behind an endpoint, and reads the settings that the report shows.
func (p *program) findTarget(e client.Endpoint) (*target, error) {
	e.RESP3 = p.opts.server.resp3
	e.DialTimeout = controlTimeout
	entry := &node{endpoint: e}
	if p.opts.server.tracking {
		entry.greeting = [][]string{{"CLIENT", "TRACKING", "on"}}
	}
	t := &target{name: e.Addr, nodes: []*node{entry}, seeds: rng.New(uint64(p.opts.work.seed))}
	if p.opts.server.cluster {
		if err := p.discover(t, entry); err != nil {
			return nil, err
		}
	}

	for _, n := range t.nodes {
		if err := n.readConfig(); err != nil {
			return nil, err
		}
		if !n.configKnown {
			p.warn("Could not fetch server CONFIG")
		}
	}
	return t, nil
}

// readConfig reads the settings of persistence. It fails only if it cannot connect.
func (n *node) readConfig() error {
	c, err := n.connect()
	if err != nil {
		return err
	}
	defer c.Close()

	save, _ := ask(c, "CONFIG", "GET", "save")
	appendOnly, err := ask(c, "CONFIG", "GET", "appendonly")
	n.save = save.At(1).Text
	n.appendOnly = appendOnly.At(1).Text
	n.configKnown = err == nil
	return nil
}

// connect returns a connection that is logged in, and whose socket a generator can take over.
func (n *node) connect() (*client.Conn, error) {
	plain := n.endpoint
	plain.TLS = nil
	socket, err := plain.Dial(context.Background())
	if err != nil {
		return nil, fmt.Errorf("Could not connect to server at %s: %s", plain, vfs.Reason(err))
	}

	if n.endpoint.TLS != nil {
		_ = socket.SetDeadline(clock.Deadline(controlTimeout))
		if socket, err = loadgen.Secure(socket, n.endpoint.TLSConfig()); err != nil {
			return nil, fmt.Errorf("Could not negotiate a TLS connection: %w", err)
		}
		_ = socket.SetDeadline(time.Time{})
	}

	c := &client.Conn{Socket: socket, In: bufio.NewReader(socket)}
	for _, command := range slices.Concat(n.endpoint.Login(), n.greeting) {
		if _, err := ask(c, command...); err != nil {
			c.Close()
			return nil, n.refused(err)
		}
	}
	return c, nil
}

func (n *node) refused(err error) error {
	return fmt.Errorf("Node %s replied with error:\n%w", n.endpoint, err)
}

// do runs one command on a connection of its own.
func (n *node) do(command ...string) (client.Reply, error) {
	c, err := n.connect()
	if err != nil {
		return client.Reply{}, err
	}
	defer c.Close()
	return ask(c, command...)
}

// ask runs a command within controlTimeout.
func ask(c *client.Conn, command ...string) (client.Reply, error) {
	_ = c.Socket.SetDeadline(clock.Deadline(controlTimeout))
	defer c.Socket.SetDeadline(time.Time{})
	return c.Do(command...)
}

func (t *target) dial(conn int) (net.Conn, error) {
	c, err := t.nodeOf(conn).connect()
	if err != nil {
		return nil, err
	}
	return c.Socket, nil
}

// setUp gives the command, if any, to each primary.
func (t *target) setUp(command []string) error {
	if command == nil {
		return nil
	}
	for _, n := range t.nodes {
		if n.replica {
			continue
		}
		if _, err := n.do(command...); err != nil {
			return n.refused(err)
		}
	}
	return nil
}

// cpuSeconds returns the CPU time of all nodes, unless one does not tell. Asking the servers works
// for containers and other machines too, where a process ID would name the wrong process.
func (t *target) cpuSeconds() (total float64, known bool) {
	for _, n := range t.nodes {
		reply, err := n.do("INFO", "cpu")
		info := client.ParseInfo(reply.Text)
		user, noUser := strconv.ParseFloat(info["used_cpu_user"], 64)
		system, noSystem := strconv.ParseFloat(info["used_cpu_sys"], 64)
		if cmp.Or(err, noUser, noSystem) != nil {
			return 0, false
		}
		total += user + system
	}
	return total, true
}

// checkErrorReply returns an error unless the load can go on after this error reply.
func (t *target) checkErrorReply(conn int, reply loadgen.ReplyError) error {
	switch {
	case reply.Nested:
		return nil
	case t.cluster != nil:
		return t.cluster.checkErrorReply(t.nodeOf(conn), reply.Text)
	}
	return reply
}
