package clustercmd_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
	"sigrun/test/harness"
)

// The commands that need several nodes are compared with Valkey in test/e2e/cluster.

func TestStandalone(t *testing.T) { scripttest.Run(t, "testdata/standalone/*.txt") }

var nodeID = regexp.MustCompile("[0-9a-f]{40}")

var randomIDs = scripttest.Rule{
	Commands: "CLUSTER",
	Why:      "Each node draws its IDs.",
	Same: func(_ []string, peer, ours testkit.Reply) bool {
		return nodeID.ReplaceAllString(testkit.Show(peer), "ID") == nodeID.ReplaceAllString(testkit.Show(ours), "ID")
	},
}

func TestSingleNode(t *testing.T) {
	args := harness.Options(t,
		"cluster-enabled yes",
		"cluster-port "+strconv.Itoa(testkit.FreePort(t)),
		"cluster-announce-port 7000",
		"cluster-announce-bus-port 17000",
	)
	scripttest.Suite{Args: args, Rules: []scripttest.Rule{randomIDs}}.Run(t, "testdata/node/*.txt")
}

func TestReadOnlyIsAFlagOfTheClient(t *testing.T) {
	n := harness.Sigrun.Start(t)
	for _, step := range [][2]string{{"READONLY", "r"}, {"READWRITE", "N"}, {"READONLY", "r"}, {"RESET", "N"}} {
		n.Do(step[0])
		if info := n.Do("CLIENT", "INFO").Text; !strings.Contains(info, " flags="+step[1]+" ") {
			t.Errorf("CLIENT INFO after %s = %s, want flags=%s", step[0], info, step[1])
		}
	}
}

// With SIGRUN_TESTS=all, Valkey has to pass this too.
func TestKeysInSlots(t *testing.T) {
	t.Parallel()
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		t.Run(kind.Name, func(t *testing.T) {
			n := harness.StartCluster(t, 1, kind).Nodes[0]
			if mode, _ := n.Do("HELLO").Get("mode"); mode.Text != "cluster" {
				t.Errorf("HELLO mode = %s, want cluster", mode)
			}
			for i := range 50 {
				n.Run("SET key:%d v", i)
				n.Run("SADD {b}%d v", i) // in slot 3300, which no other key has
			}
			checkScans(t, n)

			n.Expect(":50\r\n", "CLUSTER", "COUNTKEYSINSLOT", "3300")
			n.Expect("*7\r\n", "CLUSTER", "GETKEYSINSLOT", "3300", "7")
			fullest := testkit.Show(n.Run("CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1"))
			if want := `*[*[:3300 *["key-count" :50]]]`; fullest != want {
				t.Errorf("the fullest slot is %s, want %s", fullest, want)
			}
			n.Expect("-ERR DB must be empty", "CLUSTER", "FLUSHSLOTS")
			n.Expect("-ERR CLUSTER RESET can't", "CLUSTER", "RESET")
			n.Run("CLUSTER FLUSHSLOT 3300")
			n.Expect(":50\r\n", "DBSIZE")
		})
	}
}

func checkScans(t *testing.T, n *harness.Node) {
	for options, want := range map[string]int{
		"":                     100,
		"TYPE set":             50,
		"MATCH key:1*":         11,
		"MATCH {b}1*":          11,
		"SLOT 3300 COUNT 1":    50,
		"SLOT 1 MATCH {b}*":    0,
		"SLOT 3300 MATCH {b}7": 1,
	} {
		seen := map[string]bool{}
		for cursor, more := "0", true; more; more = cursor != "0" {
			reply := n.Run("CLUSTERSCAN %s %s", cursor, options)
			cursor = reply.Elems[0].Text
			for _, key := range reply.Elems[1].Texts() {
				seen[key] = true
			}
		}
		if len(seen) != want {
			t.Errorf("CLUSTERSCAN with %q finds %d keys, want %d", options, len(seen), want)
		}
	}
}
