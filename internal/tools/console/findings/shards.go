package findings

import "sigrun/internal/net/client"

// The rules for a member of a cluster of groups.

// maxMoveFailures is how many moves in a row may fail without a finding. A failover cancels one.
const maxMoveFailures = 2

// shardProblem follows the order of the server, which puts only its most urgent problem into shard_problem.
func shardProblem(f *facts) *Finding {
	problem := f.info["shard_problem"]
	switch {
	case problem == "":
		return nil
	case f.info.Int("shard_id") == 0:
		return found(Warning, "This group is not a shard of a cluster, so it serves no data.", "%s.", problem)
	case f.info["cluster_state"] == "fail":
		return found(Critical, "A shard serves none of its slots.",
			"Shard %s reports: %s.", f.info["shard_id"], problem)
	}
	for id, shard := range f.info.Shards() {
		if shard["state"] == "down" {
			return found(Critical, "A shard is down, and its keys are unavailable.",
				"Shard %d has %s slots, and its last leader was %s. Start a majority of its members.",
				id, shard["slots"], shard["leader"])
		}
	}
	if f.info.Int("shard_move_failures") > maxMoveFailures {
		return found(Warning, "The moves of slots keep failing.", "The cluster keeps trying, but %s.", problem)
	}
	return found(Critical, "The cluster needs manual intervention.", "%s.", problem)
}

func slotsMoving(f *facts) *Finding {
	if f.info.Int("shard_slots_to_move") == 0 || f.info.Int("shard_id") != client.CoordinatorShard {
		return nil
	}
	return found(Note, "Slots are moving between the shards.",
		"%s slots are left. Until they have moved, counts and lists of keys may be incomplete.",
		f.info["shard_slots_to_move"])
}
