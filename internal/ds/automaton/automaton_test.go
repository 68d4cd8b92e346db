package automaton

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestAgainstRegexp gives each automaton several texts, so that a DFA uses what it has learned. Its table may be
// full at any point.
func TestAgainstRegexp(t *testing.T) {
	pieces := rapid.SampledFrom(strings.Fields(
		`a b ab . \s \w [^a] a* b+ (a|bb)? (ab|b)* .{3} a.{0,5}b ^ $ \b \B (?m:^) (?m:$) | (^|b) (?i:A)`))
	texts := rapid.StringOfN(rapid.RuneFrom([]rune("aab \n")), 0, 12, -1)
	rapid.Check(t, func(t *rapid.T) {
		source := strings.Join(rapid.SliceOfN(pieces, 1, 6).Draw(t, "pattern"), "")
		want := regexp.MustCompile(source)
		tree, _ := syntax.Parse(source, syntax.Perl)
		program, _ := syntax.Compile(tree.Simplify())
		nfa, dfa := NewNFA(program), NewDFA(program, func(c byte) rune { return rune(c) })
		dfa.room = rapid.IntRange(0, dfa.room).Draw(t, "room")
		for range 30 {
			text := []byte(texts.Draw(t, "text"))
			byNFA, byDFA := nfa.Match(text, func(int) bool { return true }), dfa.Match(text, nil)
			if matches := want.Match(text); byNFA != matches || byDFA != matches {
				t.Fatalf("%s in %q: the NFA says %v, the DFA %v, and regexp %v", source, text, byNFA, byDFA, matches)
			}
		}
	})
}
