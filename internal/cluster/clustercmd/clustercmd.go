// Package clustercmd implements CLUSTER, CLUSTERSCAN and ASKING. The handlers only parse and reply.
// Package cluster decides about nodes and the owners of slots, and package migration about moving them.
//
//	describe.go      the commands that show the cluster
//	membership.go    joining and leaving, roles and epochs
//	ownership.go     assigning slots, and opening them for MIGRATE
//	keys.go          the keys in a slot; scan.go and slotstats.go belong to it
//	migrateslots.go  starting and listing atomic migrations
//	syncslots.go     the messages between their source and their target
//	groups.go        the same answers for quorum groups, which have no bus
package clustercmd

import (
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/repl/link"
	"sigrun/internal/sys/logs"
)

// Server provides the services that the commands need. Its methods are not called until the server is running.
type Server interface {
	Cluster() *bus.Service // nil without cluster-enabled
	Slots() *slots.Service // nil without cluster-enabled
	Replication() *link.Service
}

const errDisabled = command.ReplyError("ERR This instance has cluster support disabled")

// Handlers returns the commands of this package by their names.
func Handlers(s Server) map[string]command.Handler {
	h := handlers{s}
	all := map[string]command.Handler{ // commands that can run without cluster mode
		"cluster|keyslot": keySlot,
		"trimslots":       h.trimSlots,
	}
	for name, run := range h.nodeCommands() {
		all[name] = func(c *command.Ctx) error {
			switch {
			case s.Cluster() != nil:
				return run(c)
			case c.Origin == command.FromReplay: // a standalone server may replicate a cluster node
				return nil
			}
			return errDisabled
		}
	}
	for name, run := range slotCommands {
		all[name] = h.withSlots(run)
	}
	for name, run := range keyCommands {
		all[name] = h.withSlots(func(s *slots.Service, c *command.Ctx) error { return run(s, c) })
	}
	return all
}

func (h handlers) withSlots(run func(*slots.Service, *command.Ctx) error) command.Handler {
	return func(c *command.Ctx) error {
		if service := h.Slots(); service != nil {
			return run(service, c)
		}
		return errDisabled
	}
}

// handlers has the commands that read or change the table of nodes.
type handlers struct{ Server }

func (h handlers) nodeCommands() map[string]command.Handler {
	table := nodeTable(h.members)
	return map[string]command.Handler{
		"cluster|addslots":              h.changeSlots(slotList{add: true}),
		"cluster|addslotsrange":         h.changeSlots(slotList{add: true, ranges: true}),
		"cluster|bumpepoch":             h.bumpEpoch,
		"cluster|count-failure-reports": h.countFailureReports,
		"cluster|delslots":              h.changeSlots(slotList{}),
		"cluster|delslotsrange":         h.changeSlots(slotList{ranges: true}),
		"cluster|failover":              h.failover,
		"cluster|flushslots":            h.flushSlots,
		"cluster|forget":                h.forget,
		"cluster|help":                  help,
		"cluster|info":                  h.info,
		"cluster|links":                 h.links,
		"cluster|meet":                  h.meet,
		"cluster|myid":                  h.myID,
		"cluster|myshardid":             h.myShardID,
		"cluster|nodes":                 table.nodes,
		"cluster|replicas":              table.replicas,
		"cluster|replicate":             h.replicate,
		"cluster|reset":                 h.reset,
		"cluster|saveconfig":            h.saveConfig,
		"cluster|set-config-epoch":      h.setConfigEpoch,
		"cluster|setslot":               h.setSlot,
		"cluster|shards":                table.shards,
		"cluster|slaves":                table.replicas,
		"cluster|slots":                 table.slotRanges,
	}
}

// slotCommands are the commands that move or delete the keys in slots.
var slotCommands = map[string]func(*slots.Service, *command.Ctx) error{
	"cluster|cancelslotmigrations": cancelMigrations,
	"cluster|flushslot":            flushSlot,
	"cluster|getslotmigrations":    listMigrations,
	"cluster|migrateslots":         migrateSlots,
	"cluster|syncslots":            syncSlots,
}

// slotKeeper is the part of slots.Service that keyCommands need.
type slotKeeper interface {
	View() *topology.View
	Uncounted(slot int) bool
}

// keyCommands are the commands that only look at the keys in slots.
var keyCommands = map[string]func(slotKeeper, *command.Ctx) error{
	"asking":                  asking,
	"cluster|countkeysinslot": countKeys,
	"cluster|getkeysinslot":   getKeys,
	"cluster|slot-stats":      slotStats,
	"clusterscan":             clusterScan,
}

// errorf returns an error reply with the code ERR.
func errorf(format string, args ...any) error {
	return command.ReplyError("ERR " + fmt.Sprintf(format, args...))
}

// change applies event to the cluster state, and replies OK if it succeeds. The command must have stopped the world.
func (h handlers) change(c *command.Ctx, event func(a *cluster.Admin) error) (err error) {
	h.Cluster().Change(exec.WorldOf(c), func(m *cluster.Machine) { err = event(&m.Admin) })
	if err == nil {
		c.W.OK()
	}
	return err
}

// loggedChange applies event to the cluster state. On success it replies OK, and logs what along with the client.
func (h handlers) loggedChange(c *command.Ctx, what string, event func(a *cluster.Admin) error) error {
	return h.change(c, logged(c, what, "user", event))
}

// logged wraps event so that its success is logged. sender is "user" or "primary".
func logged(c *command.Ctx, what, sender string, event func(a *cluster.Admin) error) func(a *cluster.Admin) error {
	return func(a *cluster.Admin) error {
		err := event(a)
		if err == nil {
			c.Logf(logs.Notice, "%s (%s request from '%s').", what, sender, exec.SessionOf(c).Brief())
		}
		return err
	}
}

// hasKeys reports whether the node has keys, ignoring keys in slots that it has lost. Valkey has deleted such keys by
// the time an admin tool sees the slots move, so tools expect to be able to reset the node at once.
func (h handlers) hasKeys(c *command.Ctx) bool {
	for slot := range hashslot.Slots {
		if h.Slots().CountKeys(exec.WorldOf(c), slot) > 0 {
			return true
		}
	}
	return false
}

func help(c *command.Ctx) error {
	c.Help(
		"INFO | MYID | MYSHARDID | LINKS",
		"    Show the cluster's state, this node's IDs, or its connections to other nodes.",
		"NODES | SHARDS | SLOTS",
		"    List the nodes and the slots that they serve.",
		"REPLICAS <node-id> | COUNT-FAILURE-REPORTS <node-id>",
		"    List a node's replicas, or count the primaries that cannot reach it.",
		"MEET <ip> <port> [<bus-port>] | FORGET <node-id>",
		"    Add a node to the cluster, or remove one.",
		"REPLICATE <node-id> | REPLICATE NO ONE",
		"    Become a replica, or delete the data and become a primary without slots.",
		"FAILOVER [FORCE | TAKEOVER]",
		"    Promote this replica. FORCE does not ask its primary, and TAKEOVER asks nobody.",
		"RESET [HARD | SOFT]",
		"    Forget all nodes and slots. HARD also takes a new ID.",
		"ADDSLOTS <slot> [<slot> ...] | ADDSLOTSRANGE <first> <last> [<first> <last> ...]",
		"    Serve slots that have no owner.",
		"DELSLOTS <slot> [<slot> ...] | DELSLOTSRANGE <first> <last> [<first> <last> ...] | FLUSHSLOTS",
		"    Forget who serves some slots, or give up all of this node's.",
		"MIGRATESLOTS SLOTSRANGE <first> <last> [<first> <last> ...] NODE <node-id> [SLOTSRANGE ...]",
		"    Move slots and their keys to other nodes, atomically.",
		"GETSLOTMIGRATIONS | CANCELSLOTMIGRATIONS",
		"    List such migrations, or cancel those that this node has begun.",
		"SETSLOT <slot> (IMPORTING <node-id> | MIGRATING <node-id> | STABLE | NODE <node-id>) [TIMEOUT <ms>]",
		"    Open, close or assign a slot whose keys move with MIGRATE.",
		"KEYSLOT <key>",
		"    Compute the hash slot of a key.",
		"COUNTKEYSINSLOT <slot> | GETKEYSINSLOT <slot> <count> | FLUSHSLOT <slot> [ASYNC | SYNC]",
		"    Count, list or delete this node's keys in a slot.",
		"SLOT-STATS (SLOTSRANGE <first> <last> | ORDERBY <metric> [LIMIT <count>] [ASC | DESC])",
		"    Show the size and load of slots.",
		"BUMPEPOCH | SET-CONFIG-EPOCH <epoch>",
		"    Give this node the highest epoch, or a new node its first one.",
		"SAVECONFIG",
		"    Write the cluster config file.",
	)
	return nil
}
