package clustermgr

import "sigrun/internal/tools/cli/session"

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
