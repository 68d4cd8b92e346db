package faults

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// controlKills is how often a control may be killed before it has to have failed.
const controlKills = 200

// TestControlKill: a server that answers before it has written loses writes, and
// the rig notices, in both modes.
func TestControlKill(t *testing.T) {
	lack(t, "flush")
	for _, policy := range []string{"always", "everysec"} {
		t.Run(policy, func(t *testing.T) {
			// A kill may also lose only what a reader has seen. That is not yet what this control looks for.
			lost := func(v *verdict) int { return v.lost }
			v := killRepeatedly(t, testkit.StartSigrun(t, mode(policy)...), controlKills, lost)
			t.Log(v)
			if v.lost == 0 {
				t.Errorf("no acknowledged write was lost in %d kills", v.kills)
			}
		})
	}
}

// TestControlJudge: each kind of trouble is told from the others.
func TestControlJudge(t *testing.T) {
	h := &history{name: "h"}
	for _, w := range []write{
		{state: acked}, {state: acked}, {state: refused}, {multi: true, state: unknown}, {state: unknown},
	} {
		h.add(w)
	}
	for _, c := range []struct {
		gone string // keys that are not there
		want verdict
	}{
		{"h:2:0 h:3:0 h:3:1 h:4:0", verdict{}},
		{"h:2:0 h:4:0", verdict{}},
		{"h:1:0 h:2:0 h:3:0 h:3:1 h:4:0", verdict{lost: 1}},
		{"h:3:0 h:3:1 h:4:0", verdict{ghost: 1}},
		{"h:2:0 h:3:1 h:4:0", verdict{torn: 1}},
		{"h:2:0 h:3:0 h:3:1", verdict{hole: 1}},
	} {
		var got verdict
		got.judge(h, func(key string) (string, bool) {
			return valueOf(key), !strings.Contains(c.gone, key)
		})
		if got.lost != c.want.lost || got.ghost != c.want.ghost || got.torn != c.want.torn || got.hole != c.want.hole {
			t.Errorf("without %s: %s", c.gone, &got)
		}
	}
	var got verdict
	got.judge(h, func(key string) (string, bool) { return "other", key == "h:0:0" })
	got.judgeSeen([]string{"h:0:0"}, func(string) (string, bool) { return "", false })
	if got.ghost != 1 || got.seen != 1 {
		t.Errorf("a foreign value and a value that was read and is gone: %s", &got)
	}
}
