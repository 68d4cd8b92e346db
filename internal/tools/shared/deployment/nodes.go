package deployment

import (
	"context"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/net/client"
)

// ClusterNodes reads CLUSTER NODES from the server at addr, to which do sends a command. The port in each line is the
// one for a connection like do's, with or without TLS, and is in Address.Port.
func ClusterNodes(ctx context.Context, addr string, do Sender) (*nodesconf.File, error) {
	reply, err := do(ctx, "CLUSTER", "NODES")
	if err != nil {
		return nil, err
	}
	table, err := nodesconf.Parse(reply.Text, false)
	if err != nil {
		return nil, fmt.Errorf("cannot read the CLUSTER NODES of %s: %w", addr, err)
	}
	return table, nil
}

// Sender sends a command to one server. An error reply is an error.
type Sender func(ctx context.Context, command ...string) (client.Reply, error)

// SlotsOfShard returns the slots of the node that a table is from, or those of its primary.
func SlotsOfShard(table *nodesconf.File) *hashslot.SlotSet {
	myself := table.Myself()
	for _, n := range table.Nodes {
		if n.ID == myself.Primary {
			return n.Slots
		}
	}
	return myself.Slots
}

// Dialable leaves out the nodes without an address, and those in a handshake, whose address somebody has only typed.
func Dialable(table *nodesconf.File) []nodesconf.Node {
	return slices.DeleteFunc(slices.Clone(table.Nodes), func(n nodesconf.Node) bool {
		return n.Flags.Any(wire.Handshake | wire.NoAddress)
	})
}

// DescribeSlots returns "all slots", or a phrase such as "8192 of 16384 slots (0-8191)".
// It leaves out a long list of ranges.
func DescribeSlots(slots *hashslot.SlotSet) string {
	const maxListBytes = 100
	if slots.Len() == hashslot.Slots {
		return "all slots"
	}
	text := fmt.Sprintf("%d of %d slots", slots.Len(), hashslot.Slots)
	if list := slots.Text(); list != "" && len(list) <= maxListBytes {
		text += " (" + list + ")"
	}
	return text
}
