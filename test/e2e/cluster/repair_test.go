package cluster

import (
	"fmt"
	"testing"

	"sigrun/test/harness"
)

// TestRepairs damages slot 3300, which has the tag {b} and belongs to node 0. After the repair,
// one node must serve all three keys.
func TestRepairs(t *testing.T) {
	exhaustive(t)
	const (
		open    = "1 CLUSTER SETSLOT 3300 IMPORTING $0; 0 CLUSTER SETSLOT 3300 MIGRATING $1"
		copies  = "1 ASKING; 1 SET {b}1 x; 1 ASKING; 1 SET {b}2 y"
		stray   = "0 DEL {b}1 {b}2; 1 CLUSTER SETSLOT 3300 IMPORTING $0;" + copies
		toThird = "2 CLUSTER SETSLOT 3300 IMPORTING $0; 0 CLUSTER SETSLOT 3300 MIGRATING $2"
		closed  = stray + "; 1 CLUSTER SETSLOT 3300 STABLE"
		dropped = "0 CLUSTER DELSLOTS 3300 7 8 9"
	)
	for _, c := range []struct {
		name, damage, says string
		owner              int
		needs              string // without this, fix must fail
	}{
		{"half moved", stray + ";" + open, "Case 1", 1, ""},
		{"only importing", stray, "Case 2", 0, ""},
		{"two importing", stray + ";" + toThird, "Case 3", 2, ""},
		{"stray keys", closed, "has 2 owners", 0, ""},
		{"equal copy", open + "; 1 ASKING; 1 SET {b}2 y", "Replacing", 1, ""},
		{"different copy", open + "; 1 ASKING; 1 SET {b}2 old", "Replacing", 1, "--cluster-replace"},
		{"no owner", dropped, "just one node", 0, "< yes yes"},
		{"no owner and stray keys", closed + ";" + dropped, "multiple nodes", 1, "< yes yes"},
		{"open while down", open + "; 0 CLUSTER DELSLOTS 7", "Case 1", 1, "< yes"},
	} {
		for name, kinds := range map[string][2]harness.Kind{"sigrun": {sigrun, valkey}, "valkey": {valkey, sigrun}} {
			t.Run(c.name+" on "+name, func(t *testing.T) {
				t.Parallel()
				a, b := withDatabases(kinds[0]), withDatabases(kinds[1])
				nodes := create(t, 3, a, b, a)
				o := operate(t, nodes.Nodes...)
				o.tell("0 SELECT 5; 1 SELECT 5; 2 SELECT 5; 0 MSET {b}1 x {b}2 y {b}3 z;" + c.damage)
				const everything = " @2 --cluster-search-multiple-owners "
				o.expect("--cluster check"+everything, 1)
				if c.needs != "" {
					o.expect("--cluster fix"+everything+"--cluster-yes", 1)
				}
				o.expect("--cluster fix"+everything+c.needs, 0, c.says)
				o.expect("--cluster check"+everything, 0, "[OK] 3 keys")
				nodes.Agree()
				if got := fmt.Sprint(o.nodes[c.owner].Run("MGET {b}1 {b}2 {b}3").Texts()); got != "[x y z]" {
					t.Errorf("the owner has %s, want [x y z]", got)
				}
			})
		}
	}
}

func TestRepairWithoutAPrimary(t *testing.T) {
	exhaustive(t)
	o := operate(t, create(t, 3, sigrun, valkey, sigrun).Nodes...)
	o.compare("--cluster check @0 --cluster-search-multiple-owners")
	o.nodes[2].Kill()
	o.compare("--cluster check @0")
	o.expect("--cluster fix @0 < yes", 1, "dangerous")
	o.expect("--cluster del-node @0 $2", 1, "is not empty")
	o.expect("--cluster fix @0 --cluster-fix-with-unreachable-primaries < yes", 0)
	o.expect("--cluster del-node @0 $2", 0, "unable to send CLUSTER RESET")
	o.expect("--cluster check @1", 0)
}

const library = "#!lua name=lib\nredis.register_function('f', function() return 7 end)"

// TestLeaveAndReturn uses an ACL user, and lets a primary without slots turn into a replica.
func TestLeaveAndReturn(t *testing.T) {
	exhaustive(t)
	nodes := create(t, 3, sigrun, valkey, sigrun).Nodes
	o := operate(t, append(nodes, harness.StartClusterNode(t, sigrun))...)
	o.tell("0 SET {06S} kept")
	for _, n := range o.nodes {
		n.Run("CONFIG SET cluster-allow-replica-migration yes")
		n.Run("ACL SETUSER admin on >secret +@all ~*")
		n.Run("ACL SETUSER default -restore-asking")
	}
	o.nodes[0].Do("FUNCTION", "LOAD", library)
	const manage = "--user admin --pass secret --cluster "
	o.expect(manage+"add-node @3 @0", 0)
	o.expect(manage+"call @0 FCALL f 0", 0, "@3: 7")
	o.expect(manage+"reshard @0 --cluster-slots 2 --cluster-to $3 --cluster-from $0 --cluster-yes", 0)
	o.expect(manage+"reshard @0 --cluster-slots 2 --cluster-to $0 --cluster-from $3 --cluster-yes", 0)
	o.nodes[3].AwaitLink()
	o.expect(manage+"del-node @0 $3", 0)
	o.expect(manage+"add-node @3 @0 --cluster-replica", 0, "Automatically selected primary @0", "join\n\n")
	o.expect(manage+"check @2", 0, "[OK] 1 keys", "S: $3")
}
