package harness

import (
	"fmt"
	"testing"
)

// ReplicationSettings are the defaults of a Fleet. With them no timeout ends a link on a slow machine, and the stream
// stands still unless a client writes.
var ReplicationSettings = []string{
	"repl-diskless-sync-delay 0",
	"repl-backlog-size 64mb",
	"repl-ping-replica-period 36000",
	"repl-timeout 72000",
	"shutdown-timeout 600",
}

// Fleet is a primary and its replicas. A test that changes roles updates the fields.
type Fleet struct {
	Primary  *Node
	Replicas []*Node
}

// StartFleet starts a primary and a replica of each further kind, and returns when all are online.
func StartFleet(t testing.TB, primary Kind, replicas ...Kind) *Fleet {
	t.Helper()
	f := &Fleet{Primary: StartMember(t, primary)}
	for _, k := range replicas {
		f.AddReplica(k)
	}
	return f
}

// StartMember starts a server with the defaults of a Fleet, for a test that connects its servers by itself.
func StartMember(t testing.TB, k Kind, settings ...string) *Node {
	t.Helper()
	return k.withDefaults(ReplicationSettings...).Start(t, settings...)
}

// AddReplica starts another replica, and returns it when it is online.
func (f *Fleet) AddReplica(k Kind, settings ...string) *Node {
	f.Primary.t.Helper()
	replica := StartMember(f.Primary.t, k, settings...)
	f.Replicas = append(f.Replicas, replica)
	replica.ReplicaOf(f.Primary.Port)
	replica.AwaitLink()
	f.Primary.AwaitReplicas(len(f.Replicas))
	return replica
}

// CatchUp waits until the replicas have applied the whole stream. No client may be writing.
func (f *Fleet) CatchUp() {
	f.Primary.t.Helper()
	for _, replica := range f.Replicas {
		replica.AwaitOffsetOf(f.Primary)
	}
}

// Converge is CatchUp, and then checks that all servers have the same digest.
func (f *Fleet) Converge() {
	f.Primary.t.Helper()
	if difference := f.Primary.findDifference(f.Replicas); difference != "" {
		f.Primary.t.Fatal(difference)
	}
}

// findDifference describes the first replica whose digest is not that of n at the same offset, or returns "". No client
// may be writing. But n may still expire or evict keys, so a comparison is repeated if the offset has moved during it.
func (n *Node) findDifference(replicas []*Node) (difference string) {
	n.t.Helper()
	n.Await("a comparison of digests at one offset", func() bool {
		position := n.position()
		difference = n.compareDigests(replicas)
		if difference == "" || n.position() == position {
			return true
		}
		n.t.Logf("comparing again, because the primary has moved on from %s: %s", position, difference)
		return false
	})
	return difference
}

func (n *Node) compareDigests(replicas []*Node) (difference string) {
	n.t.Helper()
	for _, replica := range replicas {
		replica.AwaitOffsetOf(n)
	}
	want := n.Digest()
	for _, replica := range replicas {
		if got := replica.Digest(); got != want {
			return fmt.Sprintf("the replica on port %s has the digest %s, want %s", replica.Port, got, want)
		}
	}
	return ""
}

// ReplicaOf makes the node a replica of the server or proxy that listens on port, at Host.
func (n *Node) ReplicaOf(port string) {
	n.t.Helper()
	n.Do("REPLICAOF", Host, port)
}

// AwaitLink waits until the node is a replica whose link to its primary is up.
func (n *Node) AwaitLink() {
	n.t.Helper()
	n.Await("the link to the primary", func() bool { return n.Info("replication")["master_link_status"] == "up" })
}

// Replicates reports whether the node has a working link straight to primary.
func (n *Node) Replicates(primary *Node) bool {
	n.t.Helper()
	info := n.Info("replication")
	return info["master_port"] == primary.Port && info["master_link_status"] == "up"
}

// AwaitReplicas waits until the node has exactly count replicas, all of them online.
func (n *Node) AwaitReplicas(count int) {
	n.t.Helper()
	n.Await(fmt.Sprint(count, " replicas"), func() bool {
		online, syncing := n.countReplicas()
		return online == count && syncing == 0
	})
}

func (n *Node) countReplicas() (online, syncing int) {
	info := n.Info("replication")
	for i := 0; ; i++ {
		switch info.Parts(fmt.Sprint("slave", i))["state"] {
		case "":
			return online, syncing
		case "online":
			online++
		default:
			syncing++
		}
	}
}

// AwaitOffsetOf waits until the node has the replication ID and offset of primary.
func (n *Node) AwaitOffsetOf(primary *Node) {
	n.t.Helper()
	n.Await("the offset of the primary", func() bool { return n.position() == primary.position() })
}

// position is the replication ID and offset, or "" while a replica's link is down.
func (n *Node) position() string {
	info := n.Info("replication")
	if info["master_link_status"] == "down" {
		return ""
	}
	return info["master_replid"] + ":" + info["master_repl_offset"]
}
