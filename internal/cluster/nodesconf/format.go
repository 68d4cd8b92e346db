// Package nodesconf formats and parses nodes.conf, and formats the lines of CLUSTER NODES. It
// does no I/O. The file has a line for each node, and a last one for the epochs:
//
//	id ip:port@bus,hostname,name=value... flags primary ping pong epoch link slots...
//	vars currentEpoch 7 lastVoteEpoch 5
//
// Valkey refuses a file with a name or flag that it does not know, so Sigrun adds none. But
// Valkey skips an unknown variable. So Sigrun can add "disputed 0-5 disputed 9-9" to the last line
// while a migration hands these slots over.
package nodesconf

import (
	"cmp"
	"fmt"
	"strings"

	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
)

// File is the content of nodes.conf.
type File struct {
	Nodes                       []Node
	CurrentEpoch, LastVoteEpoch uint64
	Disputed                    topology.SlotSet // slots that the other side of a migration may still win
}

// Myself returns the line of the node itself. A file from Parse always has one; otherwise it may be nil.
func (f *File) Myself() *Node {
	for i := range f.Nodes {
		if f.Nodes[i].Flags.Any(wire.Myself) {
			return &f.Nodes[i]
		}
	}
	return nil
}

// Node is one node's line in nodes.conf or CLUSTER NODES.
type Node struct {
	ID, ShardID            string // files from before Redis 7.2 have no ShardID
	Address                topology.Address
	Flags                  wire.Flags
	Primary                string // the primary's ID, or ""
	PingSent, PongReceived int64  // Unix milliseconds, or 0
	Epoch                  uint64
	Connected              bool
	Slots                  *topology.SlotSet // never nil; read-only
	Open                   []OpenSlot        // only in the line of the node itself
}

// OpenSlot is a slot that is being moved key by key.
type OpenSlot struct {
	Slot      int
	Importing bool   // false means migrating
	Peer      string // the ID of the node at the other end
}

// An open slot is written as "[5->-peer]" or "[5-<-peer]".
const (
	migratingArrow = "->-"
	importingArrow = "-<-"
)

type namedFlag struct {
	flag wire.Flags
	name string
}

var flagNames = []namedFlag{
	{wire.Myself, "myself"},
	{wire.Primary, "master"},
	{wire.Replica, "slave"},
	{wire.Suspected, "fail?"},
	{wire.Failed, "fail"},
	{wire.Handshake, "handshake"},
	{wire.NoAddress, "noaddr"},
	{wire.NoFailover, "nofailover"},
	{0, "noflags"},
}

// field is a name=value after the address. It is a port, or else a text.
type field struct {
	name  string
	port  *int
	text  *string
	valid func(string) bool
}

// fields are in the order in which Valkey writes them.
func (n *Node) fields() []field {
	a := &n.Address
	return []field{
		{name: "availability-zone", text: &a.Zone, valid: wire.ValidText},
		{name: "client-tls-port", port: &a.ClientTLSPort},
		{name: "client-tcp-port", port: &a.ClientPort},
		{name: "client-ipv6", text: &a.ClientIPv6, valid: wire.IsIP},
		{name: "client-ipv4", text: &a.ClientIPv4, valid: wire.IsIP},
		{name: "tls-port", port: &a.TLSPort},
		{name: "tcp-port", port: &a.Port},
		{name: "nodename", text: &a.Name, valid: wire.ValidText},
		{name: "shard-id", text: &n.ShardID, valid: wire.ValidID},
	}
}

// Format returns the bytes of the file.
func (f *File) Format() (b []byte) {
	for i := range f.Nodes {
		n := &f.Nodes[i]
		b = n.appendFullAddress(b)
		b = n.appendState(b)
		b = append(b, '\n')
	}

	b = fmt.Appendf(b, "vars currentEpoch %d lastVoteEpoch %d", f.CurrentEpoch, f.LastVoteEpoch)
	for first, last := range f.Disputed.Ranges() {
		b = fmt.Appendf(b, " disputed %d-%d", first, last)
	}
	return append(b, '\n')
}

// appendFullAddress appends the ID and the address with all its fields, as the file has them.
func (n *Node) appendFullAddress(b []byte) []byte {
	a := &n.Address
	b = fmt.Appendf(b, "%s %s:%d@%d,%s", n.ID, a.IP, a.Port, a.BusPort, a.Hostname)
	for _, f := range n.fields() {
		switch {
		case f.port == &a.Port: // already written as part of the address
		case f.port == &a.TLSPort, f.port != nil && *f.port != 0: // Valkey writes tls-port even if it is 0
			b = fmt.Appendf(b, ",%s=%d", f.name, *f.port)
		case f.text != nil && *f.text != "" && f.valid(*f.text):
			b = fmt.Appendf(b, ",%s=%s", f.name, *f.text)
		}
	}
	return b
}

// AppendFor appends the line that CLUSTER NODES shows to c, without a line end.
func (n *Node) AppendFor(dst []byte, c topology.Client) []byte {
	a := &n.Address
	dst = fmt.Appendf(dst, "%s %s:%d@%d", n.ID, a.IPFor(c), a.PortFor(c), a.BusPort)
	if a.Hostname != "" {
		dst = append(dst, ',')
		dst = append(dst, a.Hostname...)
	}
	return n.appendState(dst)
}

// appendState appends all that follows the address.
func (n *Node) appendState(b []byte) []byte {
	var flags []string
	for _, f := range flagNames {
		if n.Flags.Any(f.flag) {
			flags = append(flags, f.name)
		}
	}
	link := "disconnected"
	if n.Connected {
		link = "connected"
	}
	flagList := cmp.Or(strings.Join(flags, ","), "noflags")
	primary := cmp.Or(n.Primary, "-")
	b = fmt.Appendf(b, " %s %s %d %d %d %s", flagList, primary, n.PingSent, n.PongReceived, n.Epoch, link)

	for first, last := range n.Slots.Ranges() {
		b = fmt.Appendf(b, " %d", first)
		if last > first {
			b = fmt.Appendf(b, "-%d", last)
		}
	}
	for _, o := range n.Open {
		arrow := migratingArrow
		if o.Importing {
			arrow = importingArrow
		}
		b = fmt.Appendf(b, " [%d%s%s]", o.Slot, arrow, o.Peer)
	}
	return b
}
