package devservers

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/tools/cli"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

// ClusterCommand returns "cluster up".
func ClusterCommand(env *cmdline.Env, launch Launcher) *cobra.Command {
	return command(env, cmdline.Help{
		Short:    "run a local cluster for development",
		Long:     "Runs a cluster on 127.0.0.1 for development, until you press Ctrl-C.",
		Examples: "sigrun cluster up --replicas 0 -- --maxmemory 100mb",
	}, &cluster{}, launch)
}

// cluster is the plan of "sigrun cluster up".
type cluster struct {
	options
	shards, replicas int
	portList         string
}

func (c *cluster) define(cmd *cobra.Command) {
	set := cmd.Flags()
	set.IntVar(&c.shards, "shards", 3, "run `N` primaries")
	set.IntVar(&c.replicas, "replicas", 1, "give each primary `N` replicas")
	set.StringVar(&c.portList, "port", "7001",
		"the `PORT` from which the nodes count up, or PORT[@BUS-PORT],... for all")
	c.options.define(cmd, "sigrun-cluster")
}

func (c *cluster) resolve(serverArgs []string) (err error) {
	count := min(c.shards, maxNodes+1) * (min(c.replicas, maxNodes) + 1) // the limits prevent an overflow
	if c.shards < 1 || c.replicas < 0 || count > maxNodes {
		return fmt.Errorf("--shards and --replicas must give 1 to %d nodes", maxNodes)
	}
	if c.ports, err = parsePorts("--port", c.portList, count, nodesconf.BusPortOffset); err != nil {
		return err
	}
	return c.setServerArgs(serverArgs)
}

func (c *cluster) run(ctx context.Context, p *processes, out report.Printer) error {
	nodes := c.nodes()
	out.Say("Starting %d node(s) in %s", len(nodes), c.dir)
	if err := p.startAll(ctx, nodes, func() error { return c.form(ctx, nodes) }); err != nil {
		return err
	}
	c.announce(out, nodes)
	for range nodes {
		n := <-p.ended
		if ctx.Err() == nil {
			out.Say("%v", n.exitError())
		}
	}
	return nil
}

func (c *cluster) nodes() (nodes []*node) {
	for i, p := range c.ports {
		n := c.newNode(i,
			"--cluster-port", strconv.Itoa(p.peer),
			"--cluster-announce-ip", host,
			"--cluster-enabled", "yes",
			"--cluster-node-timeout", "5000",
		)
		n.questions = [][]string{{"INFO", "server", "persistence", "replication"}, {"CLUSTER", "INFO"}}
		nodes = append(nodes, n)
	}
	return nodes
}

// form returns when the cluster serves clients and all replicas have its data.
func (c *cluster) form(ctx context.Context, nodes []*node) error {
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
		if err := create(nodes, c.replicas); err != nil {
			return err
		}
	case joined: // an earlier run formed the cluster
	default:
		return fmt.Errorf("%s holds a cluster with other nodes. "+
			"Repeat the options that made it, remove it, or choose another --dir.", c.dir)
	}

	for _, n := range nodes {
		if err := n.await(ctx, n.servesCluster); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) servesCluster() bool {
	return n.info["cluster_state"] == "ok" && n.info["loading"] != "1" && n.info["master_link_status"] != "down"
}

func create(nodes []*node, replicas int) error {
	var addresses []string
	for _, n := range nodes {
		addresses = append(addresses, n.endpoint.Addr)
	}
	return cli.CreateCluster(nodes[0].endpoint, addresses, replicas)
}

func (c *cluster) announce(out report.Printer, nodes []*node) {
	for i, n := range nodes {
		role := "primary"
		if n.info.IsReplica() {
			role = "replica of " + n.info["master_port"]
		}
		out.Result("server", listed{n.addr, n.pid(), role}, "  %s%s  pid %d  %s",
			n.addr, c.metricsNote(i), n.pid(), role)
	}
	out.Say("The cluster is ready. %s", whatToTry("cli -c", c.ports[0].client, ""))
}
