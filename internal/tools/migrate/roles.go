package migrate

import (
	"net"
	"strconv"

	"sigrun/internal/net/client"
)

func sameServer(a, b client.Info) bool { return a["run_id"] != "" && a["run_id"] == b["run_id"] }

// sameShard reports whether two cluster nodes are a primary and its replica, or two replicas of one primary.
func sameShard(a, b client.Info) bool {
	sameHistory := a["master_replid"] == b["master_replid"]
	return a.InCluster() && b.InCluster() && sameHistory && (a.IsReplica() || b.IsReplica())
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
	sameHistory := replica["master_replid"] == primary["master_replid"]
	syncing := replica["master_sync_in_progress"] == "1"
	return replica.IsReplica() && (sameHistory || syncing)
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
