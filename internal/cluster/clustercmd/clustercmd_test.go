package clustercmd

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

var nodeID = regexp.MustCompile("[0-9a-f]{40}")

// compare sends commands, separated by semicolons, to both servers in both protocols.
func compare(t *testing.T, peer, ours *testkit.Server, commands string) {
	for proto := 2; proto <= 3; proto++ {
		p, o := peer.Dial(t), ours.Dial(t)
		want, _ := p.Hello(proto).Get("mode")
		if got, _ := o.Hello(proto).Get("mode"); got.Text != want.Text {
			t.Errorf("HELLO has the mode %s, want %s", got, want)
		}
		for line := range strings.SplitSeq(commands, ";") {
			args, err := testkit.SplitArgs(strings.TrimSpace(line))
			testkit.NoError(t, err)
			ask := func(c *testkit.Client) string { return nodeID.ReplaceAllString(string(c.Do(args...).Raw), "ID") }
			if got, want := ask(o), ask(p); got != want {
				t.Errorf("%s: got %q, want %q", line, got, want)
			}
		}
	}
}

const questions = `readonly; readwrite; asking; cluster; cluster nope; cluster info; info cluster cluster_info;
	cluster keyslot 123456789; cluster keyslot ""; cluster keyslot x{a}{b}; cluster keyslot {}{a}; cluster keyslot }{a;
	cluster keyslot {{a}}; cluster keyslot "\xff\x80"; cluster myid; cluster myshardid; cluster nodes; cluster shards;
	cluster slots; cluster links; cluster getslotmigrations; cluster slot-stats slotsrange 0 1; cluster replicas x;
	cluster count-failure-reports x; cluster countkeysinslot 16383; cluster countkeysinslot 16384;
	cluster countkeysinslot x; cluster getkeysinslot 1 1; cluster getkeysinslot 1 -1; cluster getkeysinslot 1 x;
	set a 1; mget a b; mget {a}1 {a}2; spublish a b; publish a b; dbsize; select 1; select 0; swapdb 0 0;
	multi; get a; exec; eval "return redis.call('get','a')" 0; eval "return 1" 1 a; eval "#!lua flags=no-cluster\nreturn 1" 0`

func TestStandalone(t *testing.T) {
	ours := testkit.StartSigrun(t)
	compare(t, testkit.StartPeer(t), ours, questions+"; cluster help; cluster addslots 1; cluster reset; clusterscan 0")
	c := ours.Dial(t)
	for _, step := range [][2]string{{"READONLY", "r"}, {"READWRITE", "N"}, {"READONLY", "r"}, {"RESET", "N"}} {
		c.MustDo(step[0])
		if info := c.MustDo("CLIENT", "INFO").Text; !strings.Contains(info, " flags="+step[1]+" ") {
			t.Errorf("after %s: %s", step[0], info)
		}
	}
}

func TestNodeWithoutSlots(t *testing.T) {
	args := func() []string {
		return []string{"--cluster-enabled", "yes", "--cluster-announce-port", "7000", "--cluster-announce-bus-port", "17000",
			"--cluster-port", strconv.Itoa(testkit.FreePort(t))}
	}
	compare(t, testkit.StartPeer(t, args()...), testkit.StartSigrun(t, args()...), questions+"; ssubscribe a")
}
