package jsoncmd

import (
	"fmt"
	"testing"

	"sigrun/internal/module/json/jsondoc"
)

func TestOrderOfTargets(t *testing.T) {
	for want, arrange := range map[string]func(*call){
		"[0 2][1][2 0]":                  (*call).keepOutermost,
		"[1 0 3][2 0][0 2][1 0][0 2][1]": (*call).deepestFirst,
	} {
		var c call
		for _, p := range []jsondoc.Place{{2, 0}, {1}, {0, 2}, {1, 0, 3}, {1, 0}, {0, 2}} {
			c.targets = append(c.targets, &match{place: p})
		}
		arrange(&c)
		got := ""
		for _, m := range c.targets {
			got += fmt.Sprint(m.place)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
