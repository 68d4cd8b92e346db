package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/gateway"
	"sigrun/internal/tools/topology"
)

// The tool checks and compares clusters, but does not move them: the cluster's own failover does.

func inCluster(info client.Info) bool { return info["cluster_enabled"] == "1" }

const howToCopyCluster = "Copy the data with sigrun backup and sigrun restore --target."

// refuseClusters returns an error if a run would move data into or out of a cluster.
func refuseClusters(o Options, src, dst client.Info) error {
	var problem string
	switch {
	case o.CheckOnly && inCluster(src) && !inShardedGroup(src):
		return nil
	case inShardedGroup(src) || inShardedGroup(dst):
		problem = "A cluster of groups cannot be migrated into or out of. " + howToCopyCluster
	case inCluster(src):
		problem = "The source is part of a cluster. Only --check and verify are supported. " + howToReplace
	case inCluster(dst):
		problem = "The target is part of a cluster. The target must be a standalone server. " + howToCopyCluster
	default:
		return nil
	}
	return errors.New(problem + " Nothing was changed.")
}

// checkCluster checks each primary of the source's cluster against the target.
func checkCluster(ctx context.Context, j *job) error {
	dst, err := collectFacts(ctx, j.Target)
	if err != nil {
		return err
	}
	g := gateway.New(j.Source.Endpoint, clock.Real)
	defer g.Close()
	layout, err := topology.ReadLayout(ctx, g, "")
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	var problems error
	for _, owner := range layout.Owners {
		err := checkPrimary(ctx, j.options, owner, dst)
		if err != nil && !errors.Is(err, errProblems) {
			return err
		}
		problems = cmp.Or(problems, err)
	}
	if err := cmp.Or(problems, layout.Recheck(ctx)); err != nil {
		return err
	}
	j.say(Done, "The checks passed for %s. Nothing was changed. %s", layout, howToReplace)
	return nil
}

func checkPrimary(ctx context.Context, o Options, owner topology.Owner, dst *serverFacts) error {
	o.Source.Endpoint = owner.Endpoint
	j := newJob(o)
	defer j.close()
	j.Slots = &owner.Slots
	src, err := collectFacts(ctx, j.Source)
	if err == nil {
		_, err = checkAndReport(ctx, j, src, dst)
	}
	return err
}
