package arraycmd_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/array/arraycmd"
	"sigrun/internal/testkit"
)

// generator makes random commands on the key "k".
type generator struct{ *rng.Source }

func (g generator) pick(words ...string) string { return words[g.Uint64n(uint64(len(words)))] }

func (g generator) below(n uint64) string { return strconv.FormatUint(g.Uint64n(n), 10) }

func (g generator) index() string {
	return g.pick(g.below(12), g.below(12), g.below(12), g.below(200), g.below(200), g.below(9000))
}

// bound returns an index for a command that stores nothing, so it may be huge.
func (g generator) bound() string {
	return g.pick(g.index(), g.index(), g.index(), "0", "18446744073709551614", "9223372036854775808")
}

func (g generator) value() string {
	decimal := strconv.FormatFloat((g.Float64()-0.3)*1000, 'f', int(g.Uint64n(6)), 64)
	return g.pick(decimal, decimal, g.below(300), "-"+g.below(1<<62), decimal+"e"+g.below(30), "0.00"+g.below(9999),
		g.pick("", "-0.0", "0x1f", "abc", "aB c", "b-1", "a\nb", "é", "_a", strings.Repeat("ab", 600)))
}

// regex repeats no anchor, because Redis gets that wrong.
func (g generator) regex() string {
	var pattern string
	for range 1 + g.Uint64n(5) {
		pattern += g.pick("a", "b", "B", "1", ".", `\.`, "-", "^a", "*", "+", "?", "|", "(", ")", "(a|1)", "{2}",
			"{1,}", "[a-c]", "[^0-9]", "[[:alpha:]]", `\d`, `\w`, `\s`, `\W`, "é", "[")
	}
	return pattern + g.pick("", "$")
}

// shapes are commands. Each word that names a function of expand stands for its result. A ... repeats what follows.
var shapes = []string{
	"ARSET k index ... value", "ARSET k index ... value", "ARMSET k ... index value", "ARINSERT k ... value",
	"ARINSERT k ... value", "ARRING k size ... value", "ARSEEK k index", "ARDEL k ... bound",
	"ARDELRANGE k index bound", "ARGET k bound",
	"ARMGET k ... bound", "ARGETRANGE k index index", "ARSCAN k bound bound",
	"ARSCAN k bound bound LIMIT size", "ARLEN k", "ARCOUNT k", "ARNEXT k", "AROP k bound bound operation",
	"AROP k bound bound operation", "AROP k 0 9999 MATCH value", "ARGREP k - + option RE regex",
	"ARGREP k + bound LIMIT size option ... predicate text", "DEBUG DIGEST-VALUE k",
}

func (g generator) expand(word string) string {
	if f, ok := map[string]func() string{
		"index": g.index, "bound": g.bound, "value": g.value, "regex": g.regex,
		"size":      func() string { return fmt.Sprint(1 + g.Uint64n(1<<g.Uint64n(8))) },
		"operation": func() string { return g.pick("SUM", "MIN", "MAX", "AND", "OR", "XOR", "USED") },
		"option":    func() string { return g.pick("AND", "OR", "NOCASE", "WITHVALUES") },
		"predicate": func() string { return g.pick("EXACT", "MATCH", "GLOB") },
		"text":      func() string { return g.pick("ABC", "b", "1", "*1*", "?", "[a-b]*", "", "*") },
	}[word]; ok {
		return f()
	}
	return word
}

func (g generator) command() []string {
	head, repeated, _ := strings.Cut(g.pick(shapes...), "...")
	words := strings.Fields(head + strings.Repeat(repeated, 1+int(g.Uint64n(1<<g.Uint64n(7)))))
	for i, word := range words {
		words[i] = g.expand(word)
	}
	return words
}

// TestLikeRedis sends random commands to both servers. Now and then they swap their arrays through DUMP and RESTORE.
func TestLikeRedis(t *testing.T) {
	peer := testkit.StartRedis(t, "8.8", "--enable-debug-command", "yes").Dial(t)
	ours := testkit.StartSigrun(t, "--enable-debug-command", "yes", "--rdb-version", "14").Dial(t)
	same := func(words ...string) {
		t.Helper()
		want, got := peer.Do(words...), ours.Do(words...)
		if testkit.Show(got) != testkit.Show(want) {
			t.Fatalf("%.300s\ngot  %.500s\nwant %.500s", testkit.ShowArgs(words), testkit.Show(got), testkit.Show(want))
		}
	}

	for name := range arraycmd.Handlers() {
		same("COMMAND", "INFO", name)
	}

	g := generator{rng.New(1)}
	for round := range 300 {
		peer.Hello(2 + round%2)
		ours.Hello(2 + round%2)
		for range 30 {
			words := g.command()
			same(words...)
			if words[0] == "ARRING" && hasNoGaps(ours) {
				same("ARLASTITEMS", "k", g.below(20))
				same("ARLASTITEMS", "k", g.below(20), "REV")
			}
		}
		same("ARSET", "k", g.index(), "last")
		theirDump, ourDump := peer.MustDo("DUMP", "k").Text, ours.MustDo("DUMP", "k").Text
		peer.MustDo("RESTORE", "k", "0", ourDump, "REPLACE")
		ours.MustDo("RESTORE", "k", "0", theirDump, "REPLACE")
		same("ARSCAN", "k", "0", "99999")
		same("ARINFO", "k", "FULL")
	}
}

// hasNoGaps reports whether ARLASTITEMS of Redis 8.8 is right for the array.
func hasNoGaps(c *testkit.Client) bool {
	return c.MustDo("ARLEN", "k").Text == c.MustDo("ARCOUNT", "k").Text
}
