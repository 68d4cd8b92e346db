package analysis

import (
	"strings"
	"testing"
)

func TestHighlightAndSummarize(t *testing.T) {
	text := []byte("Running in the\n park" + strings.Repeat(" filler", 12) + " one rare bird")
	analyzer := Analyzer{Stems: true}
	hits := analyzer.Hits(text, map[string]float64{"+run": 1, "rare": 5, "the": 9}, nil)
	tags := Tags{[]byte("["), []byte("]")}

	want := strings.NewReplacer("Running", "[Running]", "rare", "[rare]").Replace(string(text))
	if got := tags.Highlight(text, hits); string(got) != want {
		t.Errorf("Highlight = %q, want %q", got, want)
	}

	// Two words of context are six bytes on each side, without parts of words.
	for fragments, want := range map[int]string{1: "one [rare] bird|", 2: "[Running] in|one [rare] bird|"} {
		summary := Summary{Fragments: fragments, Words: 2, Separator: []byte("|")}
		if got := summary.Summarize(text, hits, tags); string(got) != want {
			t.Errorf("%d fragments: got %q, want %q", fragments, got, want)
		}
	}
	if got := (Summary{Fragments: 1, Words: 3}).Summarize(text, nil, tags); string(got) != "Running in the park" {
		t.Errorf("Summarize without hits = %q, want %q", got, "Running in the park")
	}
}
