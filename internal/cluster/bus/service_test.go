package bus

import (
	"slices"
	"testing"

	"sigrun/internal/cluster"
)

func TestParseOpenSlots(t *testing.T) {
	got := parseOpenSlots("0>target,16383<source,16384>beyond,-1<below,x>text,")
	want := []cluster.SlotChange{
		{Slot: 0, Action: cluster.Migrating, Node: "target"},
		{Slot: 16383, Action: cluster.Importing, Node: "source"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("parseOpenSlots = %+v, want %+v", got, want)
	}
}
