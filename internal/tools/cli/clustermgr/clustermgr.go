// Package clustermgr is "sigrun cli --cluster". It creates, checks, repairs and reshapes a cluster
// through ordinary commands, so the nodes may be Sigrun, Valkey or Redis.
//
// It keeps no state between runs. Each subcommand asks one node for the members, and then asks
// each member what it owns. Scripts read the output, so the texts are those of valkey-cli 9.1.
package clustermgr

import (
	"bufio"
	"errors"
	"math"
	"slices"
	"strings"

	"sigrun/internal/tools/cli/session"
)

// subcommand is a --cluster subcommand. least and most bound its number of arguments.
type subcommand struct {
	least, most int
	run         func(c *cluster, args []string) error
}

func subcommands() map[string]subcommand {
	const many = math.MaxInt
	return map[string]subcommand{
		"create":      {1, many, create},
		"check":       {1, many, loaded(check)},
		"info":        {1, many, loaded(info)},
		"fix":         {1, many, loaded(fix)},
		"reshard":     {1, many, loaded(reshard)},
		"rebalance":   {1, many, loaded(rebalance)},
		"add-node":    {2, 2, addNode},
		"del-node":    {2, 2, deleteNode},
		"call":        {2, many, call},
		"set-timeout": {2, 2, setTimeout},
		"import":      {1, 1, importKeys},
		"backup":      {2, 2, backup},
		"help":        {0, many, help},
	}
}

// needBus are the subcommands that do not apply to quorum groups, which manage their members and slots themselves.
var needBus = []string{"create", "fix", "reshard", "rebalance", "add-node", "del-node", "set-timeout"}

// loaded adapts a subcommand whose only arguments are "host:port" or "host port".
func loaded(run func(*cluster) error) func(*cluster, []string) error {
	return func(c *cluster, args []string) error {
		if len(args) > 2 {
			return errAddress
		}
		if err := c.load(strings.Join(args, ":")); err != nil {
			return err
		}
		return run(c)
	}
}

// Run runs a subcommand. s gives the login for all nodes and the output streams, and the answers
// to questions come from in. An error is a line for standard error, or [session.ErrReported].
func Run(s *session.Session, in *bufio.Reader, o Options, name string, args []string) error {
	sub, known := subcommands()[name]
	switch {
	case !known:
		return errors.New("Unknown --cluster subcommand")
	case len(args) < sub.least || len(args) > sub.most:
		return errors.New("[ERR] Wrong number of arguments for specified --cluster sub command")
	case o.Pipeline < 1: // every slot would seem empty
		return errors.New("[ERR] --cluster-pipeline must be at least 1")
	}

	c := &cluster{console: console{s, in}, options: o, needsBus: slices.Contains(needBus, name)}
	defer c.close()
	err := sub.run(c, args)
	if _, ok := errors.AsType[failure](err); ok {
		c.say(bad, "%v", err)
		s.Advise(err)
		return session.ErrReported
	}
	return err
}

// Options are the --cluster-* options. Start from [Defaults].
type Options struct {
	Yes, Verbose bool

	Replicas  int    // create: replicas per primary
	AsReplica bool   // add-node
	PrimaryID string // add-node: the primary to replicate; "" picks one

	From, To               string // reshard: node IDs. import: From is an address
	FromUser, FromPassword string // import
	Copy                   bool   // import: leave the keys at the source
	OnlyDB0                bool   // import: the user has asked to leave out the other databases
	Slots                  int    // reshard: number of slots to move

	Weights            []string // rebalance: ID=weight, where a unique prefix of an ID will do
	Threshold          float64  // rebalance: the imbalance to tolerate, in percent
	UseEmpty, Simulate bool     // rebalance

	Atomic   bool // move slots with CLUSTER MIGRATESLOTS
	Replace  bool // overwrite keys that the target already has
	Timeout  int  // timeout per MIGRATE, in milliseconds
	Pipeline int  // keys in one MIGRATE

	SearchOwners, FixUnreachable bool // check and fix
	OnlyPrimaries, OnlyReplicas  bool // call
}

// Defaults returns the options of a command line that gives none.
func Defaults() Options { return Options{Threshold: 2, Timeout: 60000, Pipeline: 10} }

func help(c *cluster, _ []string) error {
	c.write(plain, usage)
	return session.ErrReported // valkey-cli exits with 1 here
}

const usage = `Cluster Manager Commands:
  create NODE...                    make a cluster of empty nodes
    --cluster-replicas N            replicas for each primary
  info NODE                         count keys, slots and replicas
  check NODE                        look for disagreement, open slots and slots without an owner
    --cluster-search-multiple-owners
                                    also look for keys on the wrong node
  fix NODE                          repair what check finds; accepts the same option as check
    --cluster-fix-with-unreachable-primaries
                                    reassign the slots of primaries that are down; loses their data
  reshard NODE                      move slots to one primary; prompts for missing options
    --cluster-from ID,...|all  --cluster-to ID  --cluster-slots N
  rebalance NODE                    even out the slots
    --cluster-weight ID=WEIGHT...   1 by default; 0 empties a primary
    --cluster-use-empty-primaries   include primaries without slots
    --cluster-threshold PERCENT     the imbalance to tolerate; 2 by default
    --cluster-simulate              only show the plan
  add-node NEW NODE                 add an empty node as a primary
    --cluster-replica               add it as a replica of the primary with the fewest replicas
    --cluster-primary-id ID         with --cluster-replica, use this primary instead
  del-node NODE ID                  remove a node that has no slots
  call NODE COMMAND [ARG]...        run a command on every node
    --cluster-only-primaries  --cluster-only-replicas
  set-timeout NODE MILLISECONDS     set and save cluster-node-timeout on every node
  import NODE                       move database 0 of a standalone server into the cluster
    --cluster-from HOST:PORT  --cluster-from-user NAME  --cluster-from-pass PASSWORD  --cluster-from-askpass
    --cluster-copy                  leave the keys on that server too
    -n 0                            import even though other databases have keys
  backup NODE DIRECTORY             save a snapshot of each primary, and the layout

NODE is HOST:PORT. Except in create, any node that is up will do.

Cluster Manager Options:
  --cluster-yes                     accept the plans of create and reshard
  --cluster-use-atomic-slot-migration
                                    reshard and rebalance move whole ranges, not single keys
  --cluster-pipeline N              keys for each MIGRATE; 10 by default
  --cluster-timeout MILLISECONDS    the timeout of each MIGRATE; 60000 by default
  --cluster-replace                 overwrite keys that the target already has
`
