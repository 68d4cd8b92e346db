package cells

import (
	"reflect"
	"testing"

	"sigrun/bench/rig"
)

func TestSurveyRanksByTheBetterPeer(t *testing.T) {
	lost := rig.Workload{Name: "lost", Ours: 3, Valkey: 2, Redis: 9}
	won := rig.Workload{Name: "won", Ours: 1, Valkey: 9, Redis: 2}
	tied := rig.Workload{Name: "tied", Ours: 2, Valkey: rig.None, Redis: 2}
	got := sumUp([]rig.Workload{
		lost, won, tied,
		{Name: "refused", Ours: rig.None, Valkey: 1, Redis: 1},
		{Name: "no peer", Ours: 1, Valkey: rig.None, Redis: rig.None},
		{Name: "nobody", Ours: rig.None, Valkey: rig.None, Redis: rig.None},
	})
	want := survey{leftOut: 2, refused: []string{"refused"}, measured: []rig.Workload{won, tied, lost}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
