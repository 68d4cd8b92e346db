package clustercmd

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// Groups provides the CLUSTER commands for a cluster that consists of one or more quorum groups and has no bus.
type Groups struct {
	// Members describes all nodes, starting with this node, with the addresses that the client of c should use.
	Members func(c *command.Ctx) []cluster.Member
	// Info is CLUSTER INFO.
	Info command.Handler
	// Migrate is CLUSTER MIGRATESLOTS, after its arguments are parsed.
	Migrate func(c *command.Ctx, wanted []SlotsToNode) error
	// Refuse returns the error for a command that needs a bus, or would change the topology in another way.
	Refuse command.Handler
	// Slots returns the slots of this node's group. It is not called until the server accepts clients.
	Slots func() GroupSlots
}

// GroupSlots tells which slots this node's quorum group owns, and which slots have keys awaiting deletion.
type GroupSlots interface {
	slotKeeper
}

// SlotsToNode is a request to move Slots to the quorum group of the node with the ID Node.
type SlotsToNode struct {
	Slots *hashslot.SlotSet
	Node  string
}

// Install replaces this package's handlers in the map all with the versions for quorum groups.
func (o Groups) Install(all map[string]command.Handler) {
	for name := range Handlers(nil) {
		plain := all[name]
		all[name] = func(c *command.Ctx) error {
			if c.Origin == command.FromReplay { // the AOF may come from a node of a cluster with a bus
				return plain(c)
			}
			return o.Refuse(c)
		}
	}

	table := nodeTable(o.Members)
	for name, run := range map[string]command.Handler{
		"cluster|flushslot":         o.flushSlot,
		"cluster|getslotmigrations": emptyList,
		"cluster|help":              help,
		"cluster|info":              o.Info,
		"cluster|keyslot":           keySlot,
		"cluster|links":             emptyList,
		"cluster|migrateslots":      o.migrateSlots,
		"cluster|myid":              o.myID,
		"cluster|myshardid":         o.myShardID,
		"cluster|nodes":             table.nodes,
		"cluster|replicas":          table.replicas,
		"cluster|shards":            table.shards,
		"cluster|slaves":            table.replicas,
		"cluster|slots":             table.slotRanges,
	} {
		all[name] = run
	}
	for name, run := range keyCommands {
		all[name] = func(c *command.Ctx) error { return run(o.Slots(), c) }
	}
}

func (o Groups) myID(c *command.Ctx) error {
	c.W.BulkString(o.Members(c)[0].ID)
	return nil
}

func (o Groups) myShardID(c *command.Ctx) error {
	c.W.BulkString(o.Members(c)[0].ShardID)
	return nil
}

func emptyList(c *command.Ctx) error {
	c.W.Array(0)
	return nil
}

func (o Groups) flushSlot(c *command.Ctx) error {
	return flush(c, func(*hashslot.SlotSet) error { return exec.BeforeFlush(c) })
}

// migrateSlots is CLUSTER MIGRATESLOTS. It accepts slots of any shard, because the cluster's coordinator moves them.
func (o Groups) migrateSlots(c *command.Ctx) error {
	var wanted []SlotsToNode
	a := c.Args(2)
	for a.More() {
		if !a.Flag("slotsrange") {
			return command.ErrSyntax
		}
		ranges, _ := parseRanges(c, &a, nil)
		if !a.Option("node") {
			a.Fail(command.ErrSyntax)
		}
		node := parseName(&a)
		if a.Err() != nil {
			return a.Err()
		}
		wanted = append(wanted, SlotsToNode{ranges.Set(), node})
	}
	return o.Migrate(c, wanted)
}
