package rdb

import (
	"strconv"
	"strings"
	"testing"
)

func TestLineageIncludes(t *testing.T) {
	for _, c := range []struct {
		later, earlier    Lineage
		includes, isKnown bool
	}{
		{"a:5", "a:5", true, true},
		{"a:9 b:1 c:2", "a:5", true, true},
		{"a:4 b:100", "a:5", false, true},
		{"a:5 c:9", "a:5 b:1", false, true},
		{"b:2 c:1", "a:5 b:2", true, true},
		{"c:1", "a:5", false, false},
		{"a:5", "", false, false},
		{"", "a:5", false, false},
	} {
		if includes, isKnown := c.later.Includes(c.earlier); includes != c.includes || isKnown != c.isKnown {
			t.Errorf("%q includes %q: got %v, %v", c.later, c.earlier, includes, isKnown)
		}
	}
}

func TestLineageKeepsTheLastRunsWithChanges(t *testing.T) {
	var l Lineage
	for i := range 3 * maxRuns {
		l = l.With(strconv.Itoa(i), 7).With("idle", 0)
	}
	if runs := strings.Fields(string(l)); len(runs) != maxRuns || runs[maxRuns-1] != strconv.Itoa(3*maxRuns-1)+":7" {
		t.Errorf("got %q", l)
	}
}
