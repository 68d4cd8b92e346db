package swarm

import (
	"fmt"
	"strings"
	"testing"
)

func TestList(t *testing.T) {
	for _, s := range sample {
		fmt.Println(s, newPlan(s).has("container"))
	}
	for s := range uint64(160) {
		p := newPlan(s)
		if p.has("container") {
			var n []string
			for _, f := range p.features {
				n = append(n, f.name)
			}
			for _, f := range p.events {
				n = append(n, f.name)
			}
			fmt.Println(s, p.setup.name, len(p.applications), strings.Join(n, ","))
		}
	}
}
