package ledger

import (
	"strings"
	"testing"
)

// TestControlJudge: each kind of trouble is told from the others.
func TestControlJudge(t *testing.T) {
	h := &History{Name: "h"}
	for _, w := range []Write{
		{State: Acked}, {State: Acked}, {State: Refused}, {Multi: true, State: Unknown}, {State: Unknown},
	} {
		h.Add(w)
	}
	for _, c := range []struct {
		gone string // keys that are not there
		want Verdict
	}{
		{"h:2:0 h:3:0 h:3:1 h:4:0", Verdict{}},
		{"h:2:0 h:4:0", Verdict{}},
		{"h:1:0 h:2:0 h:3:0 h:3:1 h:4:0", Verdict{Lost: 1}},
		{"h:3:0 h:3:1 h:4:0", Verdict{Ghost: 1}},
		{"h:2:0 h:3:1 h:4:0", Verdict{Torn: 1}},
		{"h:2:0 h:3:0 h:3:1", Verdict{Hole: 1}},
	} {
		var got Verdict
		got.Judge(h, func(key string) (string, bool) {
			return ValueOf(key), !strings.Contains(c.gone, key)
		})
		if got.Lost != c.want.Lost || got.Ghost != c.want.Ghost || got.Torn != c.want.Torn || got.Hole != c.want.Hole {
			t.Errorf("without %s: got %s, want %s", c.gone, &got, &c.want)
		}
	}
	var got Verdict
	got.Judge(h, func(key string) (string, bool) { return "other", key == "h:0:0" })
	got.JudgeSeen([]string{"h:0:0"}, func(string) (string, bool) { return "", false })
	if got.Ghost != 1 || got.Seen != 1 {
		t.Errorf("a foreign value and a read value that is gone: got %s, want Ghost 1, Seen 1", &got)
	}
}
