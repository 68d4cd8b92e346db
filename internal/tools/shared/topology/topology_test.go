package topology

import (
	"testing"
)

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
