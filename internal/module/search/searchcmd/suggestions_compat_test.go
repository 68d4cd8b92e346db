package searchcmd_test

import (
	"fmt"
	"slices"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

var suggestionSuite = moduletest.Suite{Rules: []moduletest.Rule{
	{
		Commands: "FT.SUGGET",
		Why:      "The peer misses some fuzzy matches, and does not always count the edit.",
		Same: func(args []string, peer, ours testkit.Reply) bool {
			missed := func(text string) bool { return !slices.Contains(ours.Texts(), text) }
			return slices.Contains(args, "FUZZY") && peer.Kind == ours.Kind &&
				!slices.ContainsFunc(peer.Texts(), missed)
		},
	},
}}

func TestSuggestionScripts(t *testing.T) { suggestionSuite.Scripts(t, "testdata/suggestions.txt") }

func TestSuggestionStreams(t *testing.T) {
	suggestionSuite.Stream(t, 8, func(p *moduletest.Pair, r moduletest.Rand) {
		word := func(least, most int) (w string) {
			for range least + r.IntN(most-least+1) {
				w += moduletest.Pick(r, "a", "a", "b", "B", "é")
			}
			return w
		}
		p.Do("FT.SUGADD", "s", "stays", "1")
		for i := range 250 {
			score := fmt.Sprint(1 + r.Float64())
			p.Do(moduletest.Pick(r,
				[]string{"FT.SUGADD", "s", word(4, 6), score, "PAYLOAD", word(1, 2)},
				[]string{"FT.SUGADD", "s", word(4, 4), score, "INCR", "PAYLOAD", "p"},
				[]string{"FT.SUGDEL", "s", word(4, 4)},
				[]string{"FT.SUGGET", "s", word(1, 3), "WITHSCORES", "WITHPAYLOADS", "MAX", "500"},
				[]string{"FT.SUGGET", "s", word(2, 5), "FUZZY", "MAX", "500"},
			)...)
			if i%100 == 99 {
				p.CrossRestore("s")
			}
		}
	})
}
