package devservers

import (
	"context"
	"flag"
	"fmt"
	"io"
	"strconv"

	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/tools/cli"
)

// ClusterUsage is the help text of "sigrun cluster". It takes the name of the program.
const ClusterUsage = `Usage: %s up [OPTION]... [-- SERVER-OPTION...]

Runs a cluster on 127.0.0.1 for development, until you press Ctrl-C.

  --shards N       primaries; 3 by default
  --replicas N     replicas for each primary; 1 by default
  --port PORT      the first node's port, from which the others count up; 7001 by default.
                   Or a list for all nodes: PORT[@BUS-PORT],...
  --dir DIR        where the nodes keep their data and logs; ./sigrun-cluster by default
  --password TEXT  require this password

With the server option --metrics-port PORT, the nodes count up from that port.
`

// cluster is the Plan of "sigrun cluster up".
type cluster struct {
	options
	replicas int // for each primary
}

// ParseCluster reads the words after "cluster". It returns [flag.ErrHelp] if they ask for [ClusterUsage].
func ParseCluster(args []string) (Plan, error) {
	c := &cluster{}
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	shards := flags.Int("shards", 3, "")
	portList := flags.String("port", "7001", "")
	flags.IntVar(&c.replicas, "replicas", 1, "")
	err := c.parse(flags, args, "sigrun-cluster")
	if err != nil {
		return nil, err
	}

	count := min(*shards, maxNodes+1) * (min(c.replicas, maxNodes) + 1) // the limits prevent an overflow
	if *shards < 1 || c.replicas < 0 || count > maxNodes {
		return nil, fmt.Errorf("--shards and --replicas must give 1 to %d nodes", maxNodes)
	}
	if c.ports, err = parsePorts("--port", *portList, count, nodesconf.BusPortOffset); err != nil {
		return nil, err
	}
	return c, c.spreadMetrics()
}

func (c *cluster) run(ctx context.Context, p *processes, out io.Writer) error {
	nodes := c.nodes()
	fmt.Fprintf(out, "Starting %d node(s) in %s\n", len(nodes), c.dir)
	if err := p.startAll(ctx, nodes, func() error { return c.form(ctx, nodes) }); err != nil {
		return err
	}
	c.announce(out, nodes)
	for range nodes {
		n := <-p.ended
		if ctx.Err() == nil {
			fmt.Fprintln(out, n.exitError())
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

func (c *cluster) announce(out io.Writer, nodes []*node) {
	for i, n := range nodes {
		role := "primary"
		if n.info.IsReplica() {
			role = "replica of " + n.info["master_port"]
		}
		fmt.Fprintf(out, "  %s%s  pid %d  %s\n", n.endpoint, c.metricsNote(i), n.pid(), role)
	}
	fmt.Fprintf(out, "The cluster is ready. Try: sigrun cli -c -p %d\n", c.ports[0].client)
	fmt.Fprintf(out, "To see it in the browser: sigrun console -p %d\n", c.ports[0].client)
	fmt.Fprintln(out, "Ctrl-C stops it and keeps the data.")
}
