package topology

import (
	"context"
	"strings"
	"testing"

	"sigrun/internal/net/client"
)

func TestClusterNodesLeavesOutTypedAddresses(t *testing.T) {
	id := func(digit string) string { return strings.Repeat(digit, 40) }
	text := id("a") + " 127.0.0.1:1@11,host myself,master - 0 0 1 connected 0-5 7 [6->-" + id("b") + "]\n" +
		id("b") + " 127.0.0.1:2@12 handshake - 0 0 0 disconnected\n" +
		id("c") + " :0@0 master,noaddr - 0 0 2 disconnected 8\n"
	do := func(context.Context, ...string) (client.Reply, error) { return client.Reply{Text: text}, nil }
	table, err := ClusterNodes(t.Context(), "seed:1", do)
	if err != nil {
		t.Fatal(err)
	}
	if lines := dialable(table); len(lines) != 1 || lines[0].Address.Port != 1 || lines[0].Slots.Len() != 7 {
		t.Errorf("got %+v, want one node, with port 1 and 7 slots", lines)
	}
	text += "cut short\n"
	if _, err := ClusterNodes(t.Context(), "seed:1", do); err == nil {
		t.Error("a damaged line is skipped, although it may have slots")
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
				t.Errorf("%s: Sentinel %d has %+v, want Disagrees = %v", primaries, i, n.Views[0], want[i] == '!')
			}
		}
	}
}
