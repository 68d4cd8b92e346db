package cells

import (
	"reflect"
	"testing"

	"sigrun/bench/breadth"
	"sigrun/bench/rig"
)

func TestSurveyRepeatsLosses(t *testing.T) {
	// Ours, Valkey's and Redis's figures in the first run and, if there is to be one, in the second.
	runs := map[string][][3]float64{
		"lost":    {{3, 2, 9}, {4, 2, 9}},
		"unlucky": {{3, 9, 2}, {1, 9, 2}},
		"tied":    {{2, rig.None, 2}},
		"refused": {{rig.None, 1, 1}},
		"no peer": {{1, rig.None, rig.None}},
		"nobody":  {{rig.None, rig.None, rig.None}},
	}
	var workloads []breadth.Workload
	for name := range runs {
		workloads = append(workloads, breadth.Workload{Name: name})
	}
	got := takeSurvey(workloads, 3, func(w breadth.Workload, rounds int) rig.Workload {
		micros := runs[w.Name][0]
		runs[w.Name] = runs[w.Name][1:]
		return rig.Workload{Name: w.Name, Rounds: rounds, Ours: micros[0], Valkey: micros[1], Redis: micros[2]}
	})
	want := survey{leftOut: 2, refused: []string{"refused"}, measured: []rig.Workload{
		{Name: "unlucky", Rounds: 12, Ours: 1, Valkey: 9, Redis: 2},
		{Name: "tied", Rounds: 3, Ours: 2, Valkey: rig.None, Redis: 2},
		{Name: "lost", Rounds: 12, Ours: 4, Valkey: 2, Redis: 9},
	}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
