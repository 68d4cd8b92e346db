package clustermgr

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
)

// node is a server and the connection to it.
type node struct {
	nodesconf.Node // the node's own view of itself; if it is down, another node's

	host  string
	port  int
	conn  *client.Conn
	db    int              // selected on conn
	table []nodesconf.Node // the node's last CLUSTER NODES reply, parsed
}

var errAddress = errors.New("[ERR] Invalid arguments: you need to pass either a valid address (ie. 120.0.0.1:7000) " +
	"or space separated IP and port (ie. 120.0.0.1 7000)")

// nodeAt parses host:port. It ignores a following @bus, as in CLUSTER NODES.
func nodeAt(address string) (*node, error) {
	address, _, _ = strings.Cut(address, "@")
	colon := strings.LastIndexByte(address, ':')
	port, err := strconv.ParseUint(address[colon+1:], 10, 16)
	if colon < 0 || err != nil || port == 0 {
		return nil, errAddress
	}
	return &node{host: strings.Trim(address[:colon], "[]"), port: int(port)}, nil
}

func (n *node) String() string { return n.host + ":" + strconv.Itoa(n.port) }

func (n *node) isPrimary() bool { return !n.Flags.Any(wire.Replica) }

// do runs a command. An error names the node, and wraps an error reply.
func (n *node) do(command ...string) (client.Reply, error) {
	r, err := n.conn.Do(command...)
	return r, n.wrapError(err)
}

// wrapError words an error of the node's connection, or an error reply, for the operator.
func (n *node) wrapError(err error) error {
	if err == nil {
		return nil
	}
	if refusal(err) != "" {
		return failf("Node %s replied with error:\n%w", n, err)
	}
	return failf("[ERR] Lost the connection to node %s: %s", n, session.Reason(err))
}

// refusal returns the error reply in err, or "".
func refusal(err error) string {
	reply, _ := errors.AsType[client.Error](err)
	return string(reply)
}

// clusterDo runs a subcommand of CLUSTER whose arguments have no spaces.
func (n *node) clusterDo(format string, args ...any) error {
	_, err := n.do(strings.Fields("CLUSTER " + fmt.Sprintf(format, args...))...)
	return err
}

// clusterDoSlots runs ADDSLOTS or DELSLOTS. Their forms for ranges would need Redis 7.
func (n *node) clusterDoSlots(subcommand string, slots *hashslot.SlotSet) error {
	if slots.Empty() {
		return nil
	}
	command := []string{"CLUSTER", subcommand}
	for slot := range slots.All() {
		command = append(command, strconv.Itoa(slot))
	}
	_, err := n.do(command...)
	return err
}

// info runs INFO or CLUSTER INFO.
func (n *node) info(command ...string) (client.Info, error) {
	r, err := n.do(command...)
	if err == nil && slices.Contains(command, "keyspace") && !strings.Contains(r.Text, "# Keyspace") {
		err = failf("[ERR] Node %s does not say which databases have keys.", n)
	}
	return client.ParseInfo(r.Text), err
}

// inGroup reports whether the node is a member of a quorum group.
func (n *node) inGroup() bool {
	fields, _ := n.info("INFO", "quorum") // the next command reports a broken connection
	return fields["quorum_state"] != ""
}

// refresh reads the node's table again.
func (n *node) refresh() error {
	reply, err := n.do("CLUSTER", "NODES")
	if err != nil {
		return err
	}
	file, err := nodesconf.Parse(reply.Text, false)
	if err != nil {
		return failf("Error: invalid CLUSTER NODES reply from %s: %w", n, err)
	}
	n.table = file.Nodes
	myself := slices.IndexFunc(n.table, func(line nodesconf.Node) bool { return line.Flags.Any(wire.Myself) })
	n.Node = n.table[myself]
	return nil
}

// hasBecomeReplica asks the node for its present role. It is false if the node does not answer.
func (n *node) hasBecomeReplica() bool { return n.refresh() == nil && !n.isPrimary() }

// viewOf returns what n knows of other.
func (n *node) viewOf(other *node) (line nodesconf.Node, known bool) {
	for _, line := range n.table {
		if line.ID == other.ID {
			return line, true
		}
	}
	return line, false
}

// layout maps the IDs of the owners in the node's table to their slots.
func (n *node) layout() map[string]hashslot.SlotSet {
	owners := map[string]hashslot.SlotSet{}
	for _, line := range n.table {
		if !line.Slots.Empty() {
			owners[line.ID] = *line.Slots
		}
	}
	return owners
}

// direction is the part that a node has in a slot's key-by-key migration.
type direction string

const migrating, importing direction = "migrating", "importing"

// openSlots maps the slots that are open in one direction to the ID at the other end.
func (n *node) openSlots(d direction) map[int]string {
	peers := map[int]string{}
	for _, open := range n.Open {
		if open.Importing == (d == importing) {
			peers[open.Slot] = open.Peer
		}
	}
	return peers
}

// eachDatabase selects every database that has keys, and calls visit.
func (n *node) eachDatabase(visit func() error) error {
	keyspace, err := n.info("INFO", "keyspace")
	if err != nil {
		return err
	}
	for _, db := range slices.Sorted(maps.Keys(keyspace.Databases())) {
		if err := n.selectDB(db); err != nil {
			return err
		}
		if err := visit(); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) selectDB(db int) error {
	if db == n.db {
		return nil
	}
	if _, err := n.do("SELECT", strconv.Itoa(db)); err != nil {
		return err
	}
	n.db = db
	return nil
}

// digests returns the digests of keys in a database. That of a missing key is all zeros.
func (n *node) digests(db int, keys []string) (client.Reply, error) {
	if err := n.selectDB(db); err != nil {
		return client.Reply{}, err
	}
	return n.do(append([]string{"DEBUG", "DIGEST-VALUE"}, keys...)...)
}

// countKeys returns the number of keys in each of the slots, over all databases.
func (n *node) countKeys(slots []int) ([]int64, error) {
	counts := make([]int64, len(slots))
	commands := make([][]string, len(slots))
	for i, slot := range slots {
		commands[i] = []string{"CLUSTER", "COUNTKEYSINSLOT", strconv.Itoa(slot)}
	}
	return counts, n.eachDatabase(func() error {
		replies, err := n.conn.Pipeline(commands...)
		for i, r := range replies {
			if r.Err != nil {
				return n.wrapError(r.Err)
			}
			counts[i] += r.Int()
		}
		return n.wrapError(err)
	})
}

// role is the flags that a node shows for itself.
func (n *node) role() string {
	role := "master"
	if !n.isPrimary() {
		role = "slave"
	}
	if n.Flags.Any(wire.NoFailover) {
		role += ",nofailover"
	}
	return role
}

func filter(nodes []*node, keep func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !keep(n) })
}

func except(nodes []*node, unwanted ...*node) []*node {
	return filter(nodes, func(n *node) bool { return !slices.Contains(unwanted, n) })
}

// each calls visit for the nodes in order, and stops at the first error.
func each(nodes []*node, visit func(*node) error) error {
	for _, n := range nodes {
		if err := visit(n); err != nil {
			return err
		}
	}
	return nil
}

// find returns the node with an ID, or nil.
func find(nodes []*node, id string) *node {
	for _, n := range nodes {
		if strings.EqualFold(n.ID, id) {
			return n
		}
	}
	return nil
}
