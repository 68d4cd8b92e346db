package clustercmd

import (
	"cmp"
	"fmt"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/hash"
	"sigrun/internal/resp"
	"sigrun/internal/rng"
)

// Info is the text of CLUSTER INFO, which INFO also shows.
const Info = "cluster_state:fail\r\n" +
	"cluster_slots_assigned:0\r\ncluster_slots_ok:0\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\n" +
	"cluster_nodes_pfail:0\r\ncluster_nodes_fail:0\r\ncluster_voting_nodes_pfail:0\r\ncluster_voting_nodes_fail:0\r\n" +
	"cluster_known_nodes:1\r\ncluster_size:0\r\ncluster_current_epoch:0\r\ncluster_my_epoch:0\r\n" +
	"cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\n" +
	"cluster_stats_bytes_sent:0\r\ncluster_stats_bytes_received:0\r\n" +
	"cluster_stats_pubsub_bytes_sent:0\r\ncluster_stats_pubsub_bytes_received:0\r\n" +
	"cluster_stats_module_bytes_sent:0\r\ncluster_stats_module_bytes_received:0\r\n" +
	"total_cluster_links_buffer_limit_exceeded:0\r\n"

const (
	idLength      = 40    // hexadecimal digits
	busPortOffset = 10000 // from the clients' port, unless cluster-port is set
)

// node is a cluster node without slots or peers. It gets new IDs at each start, and leaves
// the cluster-config-file of another server untouched.
type node struct{ id, shardID string }

func newNode() node { return node{rng.Hex(idLength), rng.Hex(idLength)} }

// subcommands returns the subcommands of CLUSTER that describe the node.
func (n node) subcommands() map[string]command.Handler {
	none := always(func(w *resp.Writer) { w.Array(0) })
	zero := always(func(w *resp.Writer) { w.Int(0) })
	return map[string]command.Handler{
		"help":                  help,
		"info":                  always(func(w *resp.Writer) { w.Verbatim("txt", []byte(Info)) }),
		"myid":                  always(func(w *resp.Writer) { w.BulkString(n.id) }),
		"myshardid":             always(func(w *resp.Writer) { w.BulkString(n.shardID) }),
		"nodes":                 n.nodes,
		"shards":                n.shards,
		"slots":                 none,
		"slot-stats":            none,
		"links":                 none,
		"getslotmigrations":     none,
		"replicas":              n.aboutMe(none),
		"slaves":                n.aboutMe(none),
		"count-failure-reports": n.aboutMe(zero),
		"countkeysinslot":       aboutSlot(zero, "ERR Invalid slot"),
		"getkeysinslot":         aboutSlot(none, "ERR Invalid slot or number of keys"),
	}
}

func always(reply func(w *resp.Writer)) command.Handler {
	return func(c *command.Ctx) error {
		reply(c.W)
		return nil
	}
}

// aboutMe checks the argument node-id before h runs.
func (n node) aboutMe(h command.Handler) command.Handler {
	return func(c *command.Ctx) error {
		if string(c.Arg(2)) != n.id {
			return command.ReplyError("ERR Unknown node " + command.Text(c.Arg(2)))
		}
		return h(c)
	}
}

// aboutSlot checks the arguments slot [count] before h runs.
func aboutSlot(h command.Handler, outOfRange command.ReplyError) command.Handler {
	return func(c *command.Ctx) error {
		a := c.Args(2)
		slot, count := a.Int(), int64(0)
		if a.More() {
			count = a.Int()
		}
		switch {
		case a.Err() != nil:
			return a.Err()
		case slot < 0 || slot >= hash.Slots || count < 0:
			return outOfRange
		}
		return h(c)
	}
}

// address returns what the node announces. The IP is empty unless it is configured.
func address(c *command.Ctx) (ip string, port, busPort int64) {
	cfg := exec.EngineOf(c).Config
	port = cmp.Or(cfg.Int(config.Port), cfg.Int(config.TLSPort))
	busPort = cmp.Or(cfg.Int(config.ClusterAnnounceBusPort), cfg.Int(config.ClusterPort), port+busPortOffset)
	return cfg.String(config.ClusterAnnounceIP), cmp.Or(cfg.Int(config.ClusterAnnouncePort), port), busPort
}

// nodes is CLUSTER NODES.
func (n node) nodes(c *command.Ctx) error {
	ip, port, busPort := address(c)
	c.W.Verbatim("txt", fmt.Appendf(nil, "%s %s:%d@%d myself,master - 0 0 0 connected\n", n.id, ip, port, busPort))
	return nil
}

// shards is CLUSTER SHARDS.
func (n node) shards(c *command.Ctx) error {
	ip, port, _ := address(c)
	words := func(all ...string) {
		for _, word := range all {
			c.W.BulkString(word)
		}
	}
	c.W.Array(1)
	c.W.Map(3)
	words("slots")
	c.W.Array(0)
	words("nodes")
	c.W.Array(1)
	c.W.Map(7)
	words("id", n.id, "port")
	c.W.Int(port)
	words("ip", ip, "endpoint", ip, "role", "master", "replication-offset")
	c.W.Int(0)
	words("health", "online")
	words("id", n.shardID)
	return nil
}

func help(c *command.Ctx) error {
	c.Help(
		"KEYSLOT <key>",
		"    Compute the hash slot of a key.",
		"INFO | MYID | MYSHARDID | NODES | SHARDS | SLOTS | SLOT-STATS | LINKS | GETSLOTMIGRATIONS",
		"    Describe this node. It serves no slots, because Sigrun cannot join a cluster yet.",
		"REPLICAS <node-id> | COUNT-FAILURE-REPORTS <node-id>",
		"    Ask about a node. Only this one is known.",
		"COUNTKEYSINSLOT <slot> | GETKEYSINSLOT <slot> <count>",
		"    Count or list the keys that this node serves in a slot.",
	)
	return nil
}
