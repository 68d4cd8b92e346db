package migrate

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
	"sigrun/internal/tools/topology"
)

// This file lets the checks and the comparison work on cluster nodes. The tool does not move those: the cluster's own
// failover does.

func inCluster(info client.Info) bool { return info["cluster_enabled"] == "1" }

// slotsOf returns the slots whose keys a server has: those of its cluster shard, or all if it is standalone.
func slotsOf(ctx context.Context, c *remote.Conn, info client.Info) (*hashslot.SlotSet, error) {
	if !inCluster(info) {
		all := new(hashslot.SlotSet)
		all.AddRange(0, hashslot.Slots-1)
		return all, nil
	}
	if info.Int("shard_open_move") != 0 {
		return nil, fmt.Errorf("the cluster of %s is moving slots; let the resharding finish first", c.Addr)
	}
	table, err := topology.ClusterNodes(ctx, c.Addr, c.Do)
	if err != nil {
		return nil, err
	}

	myself := table.Myself()
	if len(myself.Open) > 0 {
		return nil, fmt.Errorf("%s is moving slot %d; let the resharding finish first", c.Addr, myself.Open[0].Slot)
	}
	for _, n := range table.Nodes {
		if n.ID == myself.Primary {
			return n.Slots, nil
		}
	}
	return myself.Slots, nil
}

// limitToSharedSlots makes the comparison look only at the slots that both servers have, if one is a cluster node.
// It returns a gap if the source has further slots.
func limitToSharedSlots(ctx context.Context, j *job, src, dst client.Info) (verify.Gaps, error) {
	if !inCluster(src) && !inCluster(dst) {
		return nil, nil
	}
	ofSource, err := slotsOf(ctx, j.Source, src)
	if err != nil {
		return nil, err
	}
	ofTarget, err := slotsOf(ctx, j.Target, dst)
	if err != nil {
		return nil, err
	}

	j.Slots = ofSource.Intersect(ofTarget)
	left := ofSource.Without(ofTarget).Len()
	switch {
	case j.Slots.Empty():
		return nil, errors.New("the servers have no slot in common; compare two nodes of the same shard")
	case left > 0:
		text := fmt.Sprintf("The target does not have %d of the source's slots, so their keys were not compared.", left)
		return verify.Gaps{"slots": text}, nil
	}
	return nil, nil
}
