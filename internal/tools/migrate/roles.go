package migrate

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
)

func sameServer(a, b client.Info) bool { return a["run_id"] != "" && a["run_id"] == b["run_id"] }

func sameHistory(a, b client.Info) bool {
	return a["master_replid"] != "" && a["master_replid"] == b["master_replid"]
}

// sameShard reports whether two cluster nodes are a primary and its replica, or two replicas of one primary.
func sameShard(a, b client.Info) bool {
	return a.InCluster() && b.InCluster() && sameHistory(a, b) && (a.IsReplica() || b.IsReplica())
}

func primaryOf(replica client.Info) string {
	return net.JoinHostPort(replica["master_host"], replica["master_port"])
}

func failingOver(info client.Info) bool {
	state := info["master_failover_state"]
	return state != "" && state != "no-failover"
}

// attached reports whether replica follows the primary at side, or is trying to.
func attached(side Side, primary, replica client.Info) bool {
	return replica.Follows(primary) || primaryOf(replica) == net.JoinHostPort(side.hostPort())
}

// replicaState returns the state in which primary lists the replica at side, or "".
func replicaState(primary client.Info, side Side) string {
	host, port := side.hostPort()
	for i := range int(primary.Int("connected_slaves")) {
		if r := primary.Parts("slave" + strconv.Itoa(i)); r["ip"] == host && r["port"] == port {
			return r["state"]
		}
	}
	return ""
}

// copying reports whether replica has its data from primary, or is just receiving it.
func copying(primary, replica client.Info) bool {
	return replica.IsReplica() && (sameHistory(primary, replica) || replica["master_sync_in_progress"] == "1")
}

// wasPromotedFrom reports whether later was promoted as a replica of earlier, and has had writes since. A promoted
// replica keeps its old replication ID as the second one, with the offset at which the histories part. earlier may have
// restarted meanwhile, which makes that ID its own second one.
func wasPromotedFrom(earlier, later client.Info) bool {
	oldID := later["master_replid2"]
	sharesHistory := oldID == earlier["master_replid"] || oldID == earlier["master_replid2"]
	branchOffset := later.Int("second_repl_offset")
	return sharesHistory && branchOffset > 0 && later.Offset() >= branchOffset
}

const takesWrites = "takes writes"

// writeState asks a side what it does with writes now. It returns takesWrites, or another phrase that says why not.
func (s *side) writeState(ctx context.Context) string {
	if err := s.find(ctx); err != nil && s.found == nil { // slots may be moving, so the known primaries will do
		return "cannot be asked"
	}
	for _, p := range s.primaries {
		p.Close() // it may have broken
		fence, err := p.Do(ctx, "CONFIG", "GET", fenceSetting)
		if err != nil && !remote.Refused(err) { // a server that forbids this has got no fence either
			return "cannot be asked"
		}
		switch info, err := p.Info(ctx, "default"); {
		case err != nil:
			return "cannot be asked"
		case failingOver(info):
			return "is in a failover"
		case info.IsReplica():
			return "is a replica of " + primaryOf(info)
		case info["loading"] == "1", fenceIn(fence.At(1)) != fenceOpen:
			return "refuses writes"
		}
	}
	return takesWrites
}

// whoIsInCharge asks both sides after a failure, even if ctx has ended. It returns a sentence without its full stop.
func (j *job) whoIsInCharge(ctx context.Context) string {
	const patience = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	stopsWrites := j.stopsWrites() // by the facts, which writeState drops
	var states [2]string
	_ = deployment.Each(ctx, j.sides(), func(ctx context.Context, i int, s *side) error {
		states[i] = s.writeState(ctx)
		return nil
	})
	verdict := "Neither side is known to be"
	switch {
	case states[0] == takesWrites && !j.tookOver:
		verdict = "The source is"
		if states[1] == takesWrites { // two sides that take writes would read like a split brain
			states[1] = "has not taken over"
		}
	case states[0] == takesWrites && stopsWrites, states[1] != takesWrites:
	case j.tookOver, j.swaps && j.source.primaries[0].info.Follows(j.target.primaries[0].info):
		verdict = "The target is"
	}
	return fmt.Sprintf("%s in charge: the source %s %s, and the target %s %s",
		verdict, j.source.name(), states[0], j.target.name(), states[1])
}
