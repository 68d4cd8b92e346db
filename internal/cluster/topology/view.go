// Package topology describes a cluster as routing sees it: the nodes, their addresses, and
// who serves which slot. Package cluster decides all that, and publishes it as a [View].
package topology

import "sigrun/internal/base/hashslot"

// SlotSet is a set of hash slots.
type SlotSet = hashslot.SlotSet

// Node is a member of the cluster. It belongs to one View; across views, compare the IDs.
type Node struct {
	ID, ShardID string // 40 characters each
	Address
	Replica bool
	Primary *Node // a replica's primary; nil if unknown
	Slots   SlotSet
}

// View is the cluster at one instant. It never changes once it is published, so readers
// need no lock.
type View struct {
	Myself *Node
	Nodes  map[string]*Node // by ID, including Myself
	Down   bool             // cluster_state is fail

	// Unsettled are slots at the end of an atomic migration, which may yet go to either side. They
	// take no writes, and their keys must not be deleted.
	Unsettled SlotSet

	// The slots that CLUSTER SETSLOT has opened in this shard, and the node at the other end.
	Migrating, Importing map[int]*Node

	owners [hashslot.Slots]uint16 // indexes into owning
	owning []*Node                // the primaries with slots, after a nil for "nobody"
}

// NewView returns a view of nodes, of which myself is one. No two have a slot in common.
func NewView(myself *Node, nodes ...*Node) *View {
	v := &View{
		Myself:    myself,
		Nodes:     make(map[string]*Node, len(nodes)),
		Migrating: map[int]*Node{},
		Importing: map[int]*Node{},
		owning:    []*Node{nil},
	}
	for _, n := range nodes {
		v.Nodes[n.ID] = n
		if n.Slots.Empty() {
			continue
		}
		index := uint16(len(v.owning))
		v.owning = append(v.owning, n)
		for first, last := range n.Slots.Ranges() {
			for slot := first; slot <= last; slot++ {
				v.owners[slot] = index
			}
		}
	}
	return v
}

// Owner returns the primary that serves slot, or nil.
func (v *View) Owner(slot int) *Node { return v.owning[v.owners[slot]] }

// ShardSlots returns the slots of this node, or of its primary if it has one. The set is read-only.
func (v *View) ShardSlots() *SlotSet {
	if p := v.Myself.Primary; p != nil {
		return &p.Slots
	}
	return &v.Myself.Slots
}

// HasOpenSlots reports whether CLUSTER SETSLOT has opened any slot here, in either direction.
func (v *View) HasOpenSlots() bool { return len(v.Migrating)+len(v.Importing) > 0 }
