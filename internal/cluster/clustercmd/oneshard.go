package clustercmd

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
)

// OneShard is a cluster without a bus, whose only shard has all slots for good. A quorum group looks like that.
type OneShard struct {
	// Members describes the nodes, starting with this one. Their addresses are those for the client of c.
	Members func(c *command.Ctx) []cluster.Member
	// Info is CLUSTER INFO.
	Info command.Handler
	// Refuse returns the error for a command that needs a bus, or would change the topology.
	Refuse command.Handler
}

// OneShardView returns the view of a primary that has all slots.
func OneShardView() *topology.View {
	myself := &topology.Node{}
	myself.Slots.AddRange(0, hashslot.Slots-1)
	return topology.NewView(myself, myself)
}

// allSlots is the slotKeeper of a OneShard.
type allSlots struct{ view *topology.View }

func (s allSlots) View() *topology.View { return s.view }
func (allSlots) Deleted(int) bool       { return false }

// Install replaces the handlers of this package in all.
func (o OneShard) Install(all map[string]command.Handler) {
	for name := range Handlers(nil) {
		plain := all[name]
		all[name] = func(c *command.Ctx) error {
			if c.Origin == command.FromReplay { // the AOF may be that of a real cluster's node
				return plain(c)
			}
			return o.Refuse(c)
		}
	}

	table, keeper := nodeTable(o.Members), allSlots{OneShardView()}
	for name, run := range map[string]command.Handler{
		"cluster|flushslot":         flushSlotAlone,
		"cluster|getslotmigrations": emptyList,
		"cluster|help":              help,
		"cluster|info":              o.Info,
		"cluster|keyslot":           keySlot,
		"cluster|links":             emptyList,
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
		all[name] = func(c *command.Ctx) error { return run(keeper, c) }
	}
}

func (o OneShard) myID(c *command.Ctx) error {
	c.W.BulkString(o.Members(c)[0].ID)
	return nil
}

func (o OneShard) myShardID(c *command.Ctx) error {
	c.W.BulkString(o.Members(c)[0].ShardID)
	return nil
}

func emptyList(c *command.Ctx) error {
	c.W.Array(0)
	return nil
}

func flushSlotAlone(c *command.Ctx) error { return flush(c, func(*hashslot.SlotSet) {}) }
