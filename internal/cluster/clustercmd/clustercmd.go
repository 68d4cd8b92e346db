// Package clustercmd implements the subcommands of CLUSTER that are about nodes and about who
// owns which slot. They parse and reply; package cluster decides.
package clustercmd

import (
	"sigrun/internal/base/hashslot"
	"sigrun/internal/cluster"
	"sigrun/internal/cluster/bus"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/repl/link"
	"sigrun/internal/sys/logs"
)

// Server is what the commands need. They call it only once the server runs.
type Server interface {
	Cluster() *bus.Service // nil without cluster-enabled
	Replication() *link.Service
}

type handlers struct{ Server }

const errDisabled = command.ReplyError("ERR This instance has cluster support disabled")

// Handlers returns the commands of this package.
func Handlers(s Server) map[string]command.Handler {
	h, all := handlers{s}, map[string]command.Handler{}
	for name, run := range map[string]command.Handler{
		"addslots":              h.changeSlots(true, 1),
		"addslotsrange":         h.changeSlots(true, 2),
		"bumpepoch":             h.bumpEpoch,
		"count-failure-reports": h.countFailureReports,
		"delslots":              h.changeSlots(false, 1),
		"delslotsrange":         h.changeSlots(false, 2),
		"failover":              h.failover,
		"flushslots":            h.flushSlots,
		"forget":                h.forget,
		"help":                  help,
		"info":                  h.info,
		"links":                 h.links,
		"meet":                  h.meet,
		"myid":                  h.myID,
		"myshardid":             h.myShardID,
		"nodes":                 h.nodes,
		"replicas":              h.replicas,
		"replicate":             h.replicate,
		"reset":                 h.reset,
		"saveconfig":            h.saveConfig,
		"set-config-epoch":      h.setConfigEpoch,
		"setslot":               h.setSlot,
		"shards":                h.shards,
		"slaves":                h.replicas,
		"slots":                 h.slots,
	} {
		all["cluster|"+name] = func(c *command.Ctx) error {
			switch {
			case s.Cluster() != nil:
				return run(c)
			case c.Origin == command.FromReplay: // a standalone server may follow a cluster node
				return nil
			}
			return errDisabled
		}
	}
	return all
}

// change runs an event of a command that has entered all shards, and replies OK unless it fails.
func (h handlers) change(c *command.Ctx, event func(a *cluster.Admin) error) (err error) {
	h.Cluster().Change(exec.WorkerOf(c), func(m *cluster.Machine) { err = event(&m.Admin) })
	if err == nil {
		c.W.OK()
	}
	return err
}

// request is change, and logs who has asked for what.
func (h handlers) request(c *command.Ctx, what string, event func(a *cluster.Admin) error) error {
	return h.change(c, func(a *cluster.Admin) error {
		err := event(a)
		if err == nil {
			exec.EngineOf(c).Logf(logs.Notice, "%s (user request from '%s').", what, exec.SessionOf(c).Brief())
		}
		return err
	})
}

// hasKeys leaves out the keys of lost slots. Valkey has deleted those by the time that a tool sees the
// slots move, so tools go on at once to reset the node.
func (h handlers) hasKeys(c *command.Ctx) bool {
	for slot := range hashslot.Slots {
		if h.Cluster().Keys().CountKeys(exec.WorkerOf(c), slot) > 0 {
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
