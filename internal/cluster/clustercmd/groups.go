package clustercmd

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/command"
	"sigrun/internal/exec"
)

// Groups is a cluster without a bus, whose shards are quorum groups. It may have only one.
type Groups struct {
	// Members describes the nodes, starting with this one. Their addresses are those for the client of c.
	Members func(c *command.Ctx) []cluster.Member
	// Info is CLUSTER INFO.
	Info command.Handler
	// Migrate is CLUSTER MIGRATESLOTS, after its arguments are parsed.
	Migrate func(c *command.Ctx, wanted []SlotsToNode) error
	// Refuse returns the error for a command that needs a bus, or would change the topology in another way.
	Refuse command.Handler
	// Slots is called only once clients are served.
	Slots func() GroupSlots
}

// GroupSlots is the slots of this node's group.
type GroupSlots interface {
	slotKeeper
}

// SlotsToNode is slots, and the ID of a node whose group is to have them.
type SlotsToNode struct {
	Slots *hashslot.SlotSet
	Node  string
}

// Install replaces the handlers of this package in all.
func (o Groups) Install(all map[string]command.Handler) {
	for name := range Handlers(nil) {
		plain := all[name]
		all[name] = func(c *command.Ctx) error {
			if c.Origin == command.FromReplay { // the AOF may be that of a real cluster's node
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

// migrateSlots takes slots of any shard, because the cluster's coordinator carries the moves out.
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
