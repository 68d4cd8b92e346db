package migrate

import (
	"net"
	"strconv"

	"sigrun/internal/tools/migrate/remote"
)

func sameServer(a, b remote.Info) bool { return a["run_id"] != "" && a["run_id"] == b["run_id"] }

func primaryOf(replica remote.Info) string {
	return net.JoinHostPort(replica["master_host"], replica["master_port"])
}

func failingOver(info remote.Info) bool {
	state := info["master_failover_state"]
	return state != "" && state != "no-failover"
}

// attached reports whether replica follows the primary at side, or is trying to.
func attached(side Side, primary, replica remote.Info) bool {
	return replica.Follows(primary) || primaryOf(replica) == net.JoinHostPort(side.hostPort())
}

// replicaState returns the state in which primary lists the replica at side, or "".
func replicaState(primary remote.Info, side Side) string {
	host, port := side.hostPort()
	for i := range int(primary.Int("connected_slaves")) {
		if r := primary.Parts("slave" + strconv.Itoa(i)); r["ip"] == host && r["port"] == port {
			return r["state"]
		}
	}
	return ""
}

// copying reports whether replica has its data from primary, or is just receiving it.
func copying(primary, replica remote.Info) bool {
	return replica.IsReplica() && (replica["master_replid"] == primary["master_replid"] || replica["master_sync_in_progress"] == "1")
}

// succeeded reports whether later was promoted as a replica of earlier, and has gone on since.
// earlier may have restarted meanwhile.
func succeeded(earlier, later remote.Info) bool {
	id, branch := later["master_replid2"], later.Int("second_repl_offset")
	return branch > 0 && later.Offset() >= branch && (id == earlier["master_replid"] || id == earlier["master_replid2"])
}
