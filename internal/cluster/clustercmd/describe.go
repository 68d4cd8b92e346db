package clustercmd

import (
	"cmp"
	"slices"

	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
)

// nodeTable describes all nodes to the client of c, starting with this one. The caller owns the slice.
type nodeTable func(c *command.Ctx) []cluster.Member

func (h handlers) members(*command.Ctx) (all []cluster.Member) {
	h.Cluster().Step(func(m *cluster.Machine) { all = m.Members() })
	return all
}

// named returns the node whose ID is the subcommand's argument.
func (h handlers) named(c *command.Ctx) (n cluster.Member, err error) {
	known := false
	h.Cluster().Step(func(m *cluster.Machine) { n, known = m.Member(string(c.Arg(2))) })
	if !known {
		err = cluster.UnknownNode(command.Text(c.Arg(2)))
	}
	return n, err
}

func clientOf(c *command.Ctx) topology.Client {
	return route.ClientOf(exec.SessionOf(c), c.Config)
}

// fields writes a map whose length is known only at its end.
type fields struct {
	w           *resp.Writer
	mark, count int
}

func beginFields(w *resp.Writer) *fields { return &fields{w: w, mark: w.Mark()} }

// key writes a key. The caller writes its value.
func (f *fields) key(name string) *resp.Writer {
	f.count++
	f.w.BulkString(name)
	return f.w
}

func (f *fields) unlessEmpty(name, value string) {
	if value != "" {
		f.key(name).BulkString(value)
	}
}

func (f *fields) end() { f.w.PatchMap(f.mark, f.count) }

// info is CLUSTER INFO.
func (h handlers) info(c *command.Ctx) error {
	c.W.Verbatim("txt", h.Cluster().AppendInfo(make([]byte, 0, 1024)))
	return nil
}

// myID is CLUSTER MYID.
func (h handlers) myID(c *command.Ctx) error {
	c.W.BulkString(h.Cluster().Myself().ID)
	return nil
}

// myShardID is CLUSTER MYSHARDID.
func (h handlers) myShardID(c *command.Ctx) error {
	c.W.BulkString(h.Cluster().Myself().ShardID)
	return nil
}

// countFailureReports is CLUSTER COUNT-FAILURE-REPORTS node-id.
func (h handlers) countFailureReports(c *command.Ctx) error {
	n, err := h.named(c)
	if err == nil {
		c.W.Int(int64(n.Reports))
	}
	return err
}

// nodes is CLUSTER NODES.
func (table nodeTable) nodes(c *command.Ctx) error {
	var text []byte
	client := clientOf(c)
	for _, n := range table(c) {
		text = n.AppendFor(text, client)
		text = append(text, '\n')
	}
	c.W.Verbatim("txt", text)
	return nil
}

// replicas is CLUSTER REPLICAS node-id.
func (table nodeTable) replicas(c *command.Ctx) error {
	members := table(c)
	i := slices.IndexFunc(members, func(n cluster.Member) bool { return n.ID == string(c.Arg(2)) })
	if i < 0 {
		return cluster.UnknownNode(command.Text(c.Arg(2)))
	}
	primary := members[i]
	if primary.Flags.Any(wire.Replica) {
		return command.ReplyError("ERR The specified node is not a master")
	}
	replicas := slices.DeleteFunc(members, func(n cluster.Member) bool { return n.Primary != primary.ID })
	c.W.Array(len(replicas))
	for _, n := range replicas {
		c.W.Bulk(n.AppendFor(nil, clientOf(c)))
	}
	return nil
}

func byID(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) }

// slotRanges is CLUSTER SLOTS. Each range of slots has its primary, and the replicas that can serve reads.
func (table nodeTable) slotRanges(c *command.Ctx) error {
	type run struct {
		first, last int
		owner       *cluster.Member
	}
	var runs []run
	readable := map[string][]*cluster.Member{} // replicas, by the ID of their primary
	members := table(c)
	slices.SortFunc(members, byID)
	for i := range members {
		n := &members[i]
		for first, last := range n.Slots.Ranges() {
			runs = append(runs, run{first, last, n})
		}
		if n.Primary != "" && healthOf(n) == "online" {
			readable[n.Primary] = append(readable[n.Primary], n)
		}
	}
	slices.SortFunc(runs, func(a, b run) int { return cmp.Compare(a.first, b.first) })

	client := clientOf(c)
	c.W.Array(len(runs))
	for _, r := range runs {
		replicas := readable[r.owner.ID]
		c.W.Array(3 + len(replicas))
		c.W.Int(int64(r.first))
		c.W.Int(int64(r.last))
		writeEndpoint(c.W, r.owner, client)
		for _, n := range replicas {
			writeEndpoint(c.W, n, client)
		}
	}
	return nil
}

func healthOf(n *cluster.Member) string {
	switch {
	case n.Flags.Any(wire.Failed):
		return "fail"
	case n.Flags.Any(wire.Replica) && n.Offset == 0:
		return "loading"
	}
	return "online"
}

// writeEndpoint writes a node's entry in CLUSTER SLOTS: host, port, ID, and a map with its other addresses and its
// zone.
func writeEndpoint(w *resp.Writer, n *cluster.Member, client topology.Client) {
	a := &n.Address
	w.Array(4)
	if client.Prefers == topology.Unknown {
		w.Null()
	} else {
		w.BulkString(a.HostFor(client))
	}
	w.Int(int64(a.PortFor(client)))
	w.BulkString(n.ID)

	f := beginFields(w)
	if client.Prefers != topology.ByIP {
		f.key("ip").BulkString(a.IPFor(client))
	}
	if client.Prefers != topology.ByHostname {
		f.unlessEmpty("hostname", a.Hostname)
	}
	f.unlessEmpty("availability-zone", a.Zone)
	f.end()
}

// shards is CLUSTER SHARDS.
func (table nodeTable) shards(c *command.Ctx) error {
	members := slices.DeleteFunc(table(c), func(n cluster.Member) bool { return n.Flags.Any(wire.Handshake) })
	slices.SortFunc(members, byClusterShard)

	mark := c.W.Mark()
	count := 0
	for len(members) > 0 {
		size := 1
		for size < len(members) && members[size].ShardID == members[0].ShardID {
			size++
		}
		writeClusterShard(c.W, members[:size], clientOf(c))
		members = members[size:]
		count++
	}
	c.W.PatchArray(mark, count)
	return nil
}

// byClusterShard orders nodes by shard. Within a shard, the primary with the newest epoch comes first.
func byClusterShard(a, b cluster.Member) int {
	return cmp.Or(
		cmp.Compare(a.ShardID, b.ShardID),
		cmp.Compare(a.Primary, b.Primary),
		cmp.Compare(b.Epoch, a.Epoch),
		byID(a, b),
	)
}

func writeClusterShard(w *resp.Writer, nodes []cluster.Member, client topology.Client) {
	var bounds []int
	for _, n := range nodes {
		for first, last := range n.Slots.Ranges() {
			bounds = append(bounds, first, last)
		}
	}

	f := beginFields(w)
	f.key("slots").Array(len(bounds))
	for _, slot := range bounds {
		w.Int(int64(slot))
	}
	f.key("nodes").Array(len(nodes))
	for i := range nodes {
		writeShardNode(w, &nodes[i], client)
	}
	f.key("id").BulkString(nodes[0].ShardID)
	f.end()
}

func writeShardNode(w *resp.Writer, n *cluster.Member, client topology.Client) {
	a := &n.Address
	role := "master"
	if n.Flags.Any(wire.Replica) {
		role = "replica"
	}

	f := beginFields(w)
	f.key("id").BulkString(n.ID)
	if a.Port != 0 {
		f.key("port").Int(int64(a.PortFor(topology.Client{})))
	}
	if a.TLSPort != 0 {
		f.key("tls-port").Int(int64(a.PortFor(topology.Client{TLS: true})))
	}
	f.key("ip").BulkString(a.IPFor(client))
	f.key("endpoint").BulkString(a.HostFor(client))
	f.unlessEmpty("hostname", a.Hostname)
	f.key("role").BulkString(role)
	f.key("replication-offset").Int(n.Offset)
	f.key("health").BulkString(healthOf(n))
	f.unlessEmpty("availability-zone", a.Zone)
	f.end()
}

// links is CLUSTER LINKS.
func (h handlers) links(c *command.Ctx) error {
	var links []cluster.LinkInfo
	h.Cluster().Step(func(m *cluster.Machine) { links = m.Links() })
	c.W.Array(len(links))
	for _, l := range links {
		direction := "to"
		if l.Inbound {
			direction = "from"
		}
		unsent := bus.Unsent(l.Link)
		events := "r" // what Valkey's event loop would wait for
		if unsent > 0 {
			events = "rw"
		}

		f := beginFields(c.W)
		f.key("direction").BulkString(direction)
		f.key("node").BulkString(l.Node)
		f.key("create-time").Int(l.Created)
		f.key("events").BulkString(events)
		f.key("send-buffer-allocated").Int(unsent)
		f.key("send-buffer-used").Int(unsent)
		f.end()
	}
	return nil
}
