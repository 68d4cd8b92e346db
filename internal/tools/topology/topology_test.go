package topology

import (
	"slices"
	"testing"
)

func TestClusterNodesLeavesOutTypedAddresses(t *testing.T) {
	lines := parseClusterNodes("a 127.0.0.1:1@11,host myself,master - 0 0 1 connected 0-5 7 [6->-b]\n" +
		"b 127.0.0.1:2@12 handshake - 0 0 0 disconnected\n" +
		"c :0@0 master,noaddr - 0 0 2 disconnected 8\n" +
		"cut short\n")
	if len(lines) != 1 || lines[0].addr != "127.0.0.1:1" {
		t.Fatalf("got %+v", lines)
	}
	if got := slotRanges(lines[0].slots); !slices.Equal(got, [][2]int{{0, 5}, {7, 7}}) {
		t.Errorf("got the slots %v", got)
	}
}

func TestSentinelsOutsideAMajorityDisagree(t *testing.T) {
	// A letter is the primary that one Sentinel believes in, and ! marks a Sentinel that disagrees.
	for primaries, want := range map[string]string{"a": ".", "aab": "..!", "ab": "!!", "aabb": "!!!!", "abc": "!!!"} {
		var nodes []*Node
		for i, primary := range primaries {
			nodes = append(nodes, &Node{Views: []View{{Name: "main", Primary: string(primary), Epoch: int64(i)}}})
		}
		markDisagreement(nodes)
		for i, n := range nodes {
			if n.Views[0].Disagrees != (want[i] == '!') {
				t.Errorf("%s: Sentinel %d has %+v", primaries, i, n.Views[0])
			}
		}
	}
}
