package clustercmd

import (
	"slices"
	"testing"

	"sigrun/internal/cluster/topology"
)

// Real nodes leave a slot unsettled only for an instant, so this test builds the view itself.
func TestSlotsOnTheirWayAreInUse(t *testing.T) {
	const own, unsettled, importing, foreign = 0, 1, 2, 3
	me, other := &topology.Node{ID: "me"}, &topology.Node{ID: "other"}
	me.Slots.Add(own)
	other.Slots.AddRange(unsettled, foreign)
	v := topology.NewView(me, me, other)
	v.Unsettled.Add(unsettled)
	v.Importing[importing] = other

	if got := slices.Collect(slotsInUse(v).All()); !slices.Equal(got, []int{own, unsettled, importing}) {
		t.Errorf("slotsInUse = %v, want %v", got, []int{own, unsettled, importing})
	}
}
