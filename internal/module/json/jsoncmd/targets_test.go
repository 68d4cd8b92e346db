package jsoncmd

import (
	"fmt"
	"testing"

	"sigrun/internal/module/json/jsondoc"
)

func TestOrderOfTargets(t *testing.T) {
	for want, arrange := range map[string]func(*targetList){
		"[0 2][1][2 0]":                  (*targetList).keepOutermost,
		"[0 2][0 2][1][1 0][1 0 3][2 0]": (*targetList).sortByPlace,
		"[1 0 3][2 0][0 2][1 0][0 2][1]": (*targetList).sortDeepestFirst,
	} {
		var targets targetList
		for _, p := range []jsondoc.Place{{2, 0}, {1}, {0, 2}, {1, 0, 3}, {1, 0}, {0, 2}} {
			targets = append(targets, &match{place: p})
		}
		arrange(&targets)

		got := ""
		for _, m := range targets {
			got += fmt.Sprint(m.place)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
