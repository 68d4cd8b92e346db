package clustermgr_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(8) // the tests mostly wait for gossip
	os.Unsetenv("TERM")       // no colours
	os.Exit(m.Run())
}

// slot0 is a hash tag of slot 0.
const slot0 = "{06S}"

// operator runs "sigrun cli --cluster". In its command lines and expected texts, @i stands for the address of node i,
// and $i for its ID.
type operator struct {
	t     *testing.T
	nodes []*harness.Node
	input string // the answers for the next command
}

func (o *operator) expand(text string) string {
	for i, n := range o.nodes {
		text = strings.NewReplacer(fmt.Sprint("@", i), n.Addr, fmt.Sprint("$", i), n.ID).Replace(text)
	}
	return text
}

func (o *operator) answering(lines ...string) *operator {
	o.input = o.expand(strings.Join(lines, "\n") + "\n")
	return o
}

func (o *operator) run(wantStatus int, line string, wantTexts []string) {
	o.t.Helper()
	args, err := testkit.SplitArgs("--cluster " + o.expand(line))
	testkit.NoError(o.t, err)
	var output strings.Builder
	status := cli.Run("cli", args, strings.NewReader(o.input), &output, &output)
	o.input = ""

	if status != wantStatus {
		o.t.Fatalf("%s exits with %d, want %d:\n%.4000s", line, status, wantStatus, &output)
	}
	for _, text := range wantTexts {
		if !strings.Contains(output.String(), o.expand(text)) {
			o.t.Fatalf("%s does not say %q:\n%.4000s", line, text, &output)
		}
	}
}

func (o *operator) succeeds(line string, saying ...string) {
	o.t.Helper()
	o.run(0, line, saying)
}

func (o *operator) fails(line string, saying ...string) {
	o.t.Helper()
	o.run(1, line, saying)
}

// send runs commands on node i.
func (o *operator) send(i int, commands ...string) {
	o.t.Helper()
	for _, command := range commands {
		o.nodes[i].Run("%s", o.expand(command))
	}
}

// expectSlots checks how node i lists its own slots.
func (o *operator) expectSlots(i int, want string) {
	o.t.Helper()
	for line := range strings.Lines(o.nodes[i].Do("CLUSTER", "NODES").Text) {
		_, slots, _ := strings.Cut(line, " connected")
		if strings.Contains(line, "myself") && strings.TrimSpace(slots) != want {
			o.t.Fatalf("node %d has the slots %q, want %q", i, slots, want)
		}
	}
}

// expectValue checks that node i serves a key.
func (o *operator) expectValue(i int, key, want string) {
	o.t.Helper()
	o.nodes[i].AwaitReply("CLUSTER INFO", "cluster_state:ok")
	if got := o.nodes[i].Do("GET", key).Text; got != want {
		o.t.Fatalf("%s on node %d is %q, want %q", key, i, got, want)
	}
}

// withEmptyNodes returns the operator of nodes that are in no cluster yet.
func withEmptyNodes(t *testing.T, count int) *operator {
	o := &operator{t: t}
	for range count {
		o.nodes = append(o.nodes, harness.StartClusterNode(t, harness.Sigrun))
	}
	return o
}

func withTwoShards(t *testing.T) *operator {
	return &operator{t: t, nodes: harness.StartCluster(t, 2, harness.Sigrun, harness.Sigrun).Nodes}
}

func TestCreateInspectAndBackUp(t *testing.T) {
	t.Parallel()
	o := withEmptyNodes(t, 4)
	o.fails("create @0 @1 --cluster-replicas 2", "Can't create a cluster of 2 node(s)")
	o.fails("create @0 @0", "has the same ID")
	o.answering("no").fails("create @0 @1", "requires at least 3 primary nodes")
	o.answering("no").succeeds("create @0 @1 @2", "Primary[1] -> Slots 5461 - 10922")
	o.expectSlots(0, "")

	o.answering("yes", "yes").succeeds("create @0 @1 @2 @3 --cluster-replicas 1",
		"Adding replica @3 to @0", "Some replicas are in the same host as their primary", "All 16384 slots covered")
	o.expectSlots(0, "0-8191")
	o.expectSlots(1, "8192-16383")
	for replica, primary := range map[int]int{3: 0, 2: 1} {
		if got := o.nodes[replica].Field("master_port"); got != o.nodes[primary].Port {
			t.Fatalf("node %d replicates port %s, want %s", replica, got, o.nodes[primary].Port)
		}
	}
	o.fails("create @0 @1 @2", "is not empty")

	o.send(0, "SET "+slot0+" v")
	o.succeeds("info @1", "-> 1 keys | 8192 slots | 1 replicas.", "[OK] 1 keys in 2 primaries.")
	o.succeeds("check @2", "S: $2 @2", "replicates $1", "All nodes agree")
	o.succeeds("call @0 DBSIZE --cluster-only-primaries", "@0: 1\n@1: 0\n")
	o.succeeds("set-timeout @0 700000", "0 OK, 4 ERR") // the nodes have no config file to rewrite
	o.nodes[3].Expect("*2\r\n$20\r\ncluster-node-timeout\r\n$6\r\n700000", "CONFIG", "GET", "cluster-node-timeout")

	dir := t.TempDir()
	o.fails("backup @0 "+testkit.Quote(filepath.Join(dir, "missing")), "is not a valid directory")
	o.succeeds("backup @0 " + testkit.Quote(dir))
	checkBackup(t, dir, o.nodes[0])
}

func checkBackup(t *testing.T, dir string, first *harness.Node) {
	name := fmt.Sprintf("valkey-node-%s-%s-%s.rdb", first.Host, first.Port, first.ID)
	restored := harness.Sigrun.Start(t, "dir "+testkit.Quote(dir), "dbfilename "+name)
	restored.Expect("$1\r\nv", "GET", slot0)

	text, err := os.ReadFile(filepath.Join(dir, "nodes.json"))
	testkit.NoError(t, err)
	var nodes []struct {
		Name  string
		Slots [][2]int
	}
	testkit.NoError(t, json.Unmarshal(text, &nodes))
	if len(nodes) != 4 || nodes[0].Name != first.ID || fmt.Sprint(nodes[0].Slots) != "[[0 8191]]" {
		t.Errorf("nodes.json = %s, want 4 nodes, the first being %s with slots 0-8191", text, first.ID)
	}
}

func TestAddAndDeleteNodes(t *testing.T) {
	t.Parallel()
	o := withEmptyNodes(t, 3)
	o.succeeds("create @0 --cluster-yes")
	o.nodes[0].Do("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('f', function() return 7 end)")

	o.fails("add-node 127.0.0.1:1 @0", "can't connect to node")
	o.succeeds("add-node @1 @0", "New node added correctly")
	o.nodes[1].Expect(":7", "FCALL", "f", "0")

	o.fails("add-node @2 @0 --cluster-replica --cluster-primary-id nobody", "No such primary ID")
	o.succeeds("add-node @2 @1 --cluster-replica", "Automatically selected primary @1")
	o.nodes[2].AwaitField("master_port", o.nodes[1].Port)

	o.fails("del-node @0 nobody", "No such node ID")
	o.fails("del-node @0 $0", "is not empty")
	o.succeeds("del-node @0 $1", "@2 as replica of @0")
	o.nodes[2].AwaitField("master_port", o.nodes[0].Port)
	if o.nodes[0].Shows("CLUSTER NODES", o.nodes[1].Addr) {
		t.Error("the cluster still knows the deleted node")
	}
}

func TestReshardAndRebalance(t *testing.T) {
	t.Parallel()
	o := withTwoShards(t)
	for i := range 25 { // more keys than fit in one MIGRATE
		o.send(0, fmt.Sprint("SET ", slot0, i, " v"))
	}

	o.fails("reshard @0 --cluster-slots 2 --cluster-to nobody", "is not known or not a primary")
	o.fails("reshard @0 --cluster-slots 2 --cluster-to $1 --cluster-from $1", "No source nodes given")
	o.answering("2", "$1", "all", "no").fails("reshard @0", "Do you want to proceed")
	o.expectSlots(0, "0-8191")
	o.answering("many", "2", "$1", "$0", "done", "yes").succeeds("reshard @0", "range 0-1 from $0")
	o.expectSlots(0, "2-8191")
	o.expectSlots(1, "0-1 8192-16383")
	o.nodes[1].Expect(":25", "DBSIZE")

	o.succeeds("rebalance @0", "No rebalancing needed")
	o.fails("rebalance @0 --cluster-weight $0=0 $1=0", "needs a weight above 0")
	o.succeeds("rebalance @0 --cluster-weight $0=3 --cluster-simulate --verbose",
		"@1 balance is 4098 slots", "Moving 4098 slots from @1 to @0")
	o.expectSlots(0, "2-8191")
	o.succeeds("rebalance @0 --cluster-weight $0=3 --cluster-use-atomic-slot-migration")
	o.expectSlots(0, "0-12287")
	o.nodes[0].Expect(":25", "DBSIZE")
}

func TestImport(t *testing.T) {
	t.Parallel()
	o := withTwoShards(t)
	source := harness.Sigrun.Start(t)
	o.nodes = append(o.nodes, source)
	o.send(2, "SELECT 1", "SET stays v", "SELECT 0", "MSET b 1 a 2")
	o.fails("check @2", "is not configured as a cluster node")
	o.fails("import @0 --cluster-from @1", "should not be a cluster node")

	o.fails("import @0 --cluster-from @2", "1 keys in other databases than 0")
	o.fails("import @0 --cluster-from "+harness.NewTerseProxy(t, source.Addr).Addr, "does not say which databases")
	source.Expect(":2", "DBSIZE")
	o.succeeds("import @0 --cluster-from @2 --cluster-copy -n 0", "Importing 2 keys", "1 keys in other databases stay")
	o.expectValue(0, "b", "1")
	o.expectValue(1, "a", "2")

	o.send(2, "SELECT 1", "DEL stays", "SELECT 0", "SET a 3")
	o.fails("import @0 --cluster-from @2", "BUSYKEY")
	o.succeeds("import @0 --cluster-from @2 --cluster-replace")
	o.expectValue(1, "a", "3")
	source.Expect(":0", "DBSIZE")
}

func TestFixOpenSlots(t *testing.T) {
	t.Parallel()
	o := withTwoShards(t)
	const key, stray = slot0 + "key", slot0 + "stray"
	o.send(0, "SET "+key+" v")

	o.send(0, "CLUSTER SETSLOT 0 MIGRATING $1")
	o.fails("check @0", "@0 has slots in migrating state 0")
	o.fails("reshard @0", "Please fix your cluster problems")
	o.succeeds("fix @0", "Case 4")
	o.expectSlots(0, "0-8191")

	o.send(1, "CLUSTER SETSLOT 0 IMPORTING $0", "ASKING", "SET "+stray+" 1")
	o.succeeds("fix @0", "Case 2")
	o.expectValue(0, stray, "1")

	o.send(1, "CLUSTER SETSLOT 0 IMPORTING $0", "ASKING", "SET "+stray+" 2", "CLUSTER SETSLOT 0 STABLE")
	o.succeeds("check @0")
	o.fails("check @0 --cluster-search-multiple-owners", "Slot 0 has 2 owners")
	o.fails("fix @0 --cluster-search-multiple-owners", "having different values", "- "+stray)
	o.expectValue(0, stray, "1")
	o.succeeds("fix @0 --cluster-search-multiple-owners --cluster-replace", "No multiple owners found")
	o.expectValue(0, stray, "2")

	o.send(1, "CLUSTER SETSLOT 0 IMPORTING $0")
	o.send(0, "CLUSTER SETSLOT 0 MIGRATING $1")
	o.succeeds("fix @0", "Case 1")
	o.expectSlots(1, "0 8192-16383")
	o.expectValue(1, key, "v")
}

func TestFixAfterLosingAPrimary(t *testing.T) {
	t.Parallel()
	o := withTwoShards(t)
	o.send(0, "SET "+slot0+" v")
	o.nodes[1].Kill()

	o.fails("check @0", "Not all 16384 slots are covered")
	o.fails("fix @0", "1 unreachable primaries is dangerous")
	o.answering("no").fails("fix @0 --cluster-fix-with-unreachable-primaries", "[8192-16383]")
	o.expectSlots(0, "0-8191")
	o.answering("yes").succeeds("fix @0 --cluster-fix-with-unreachable-primaries")
	o.expectSlots(0, "0-16383")
	o.expectValue(0, slot0, "v")

	o.succeeds("del-node @0 $1", "unable to send CLUSTER RESET")
	o.nodes[0].AwaitReply("CLUSTER INFO", "cluster_known_nodes:1")
}
