package query

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/testkit"
)

// The scripts of searchcmd compare FT.EXPLAIN with Redis Search. These tests state the rules of the grammar.

func testSchema(t *testing.T) *schema.Schema {
	s, err := schema.Parse("i", bytes.Fields([]byte("SCHEMA t TEXT u TEXT g TAG n NUMERIC")))
	testkit.NoError(t, err)
	return s
}

func parse(s *schema.Schema, src string, dialect int) (*Node, error) {
	params := map[string][]byte{"w": []byte("a|b"), "x": []byte("2")}
	return Parse(src, s, &Options{Dialect: dialect, Params: params, Verbatim: true}, nil)
}

func TestEquivalentQueries(t *testing.T) {
	s := testSchema(t)
	for _, test := range []struct {
		dialect   int
		src, same string
	}{
		{1, "x y | z", "(x y) | z"},
		{1, "@n:[1 2] y | z", "@n:[1 2] (y | z)"},
		{2, "@n:[1 2] y | z", "(@n:[1 2] y) | z"},
		{1, "-x y", "-(x y)"},
		{2, "-x y", "(-x) y"},
		{1, "@t:x y", "@t:(x y)"},
		{2, "@t:x y", "(@t:x) y"},
		{2, "the x | (a)", "x"},
		{2, "X,y", "x y"},
		{2, "@n>=$x", "@n:[2 +inf]"},
		{2, "@n<2", "@n:[-inf (2]"},
		{2, "@n!=2", "-@n:[2]"},
		{2, `@g:{ A\-b   c }`, `@g:{"a-b" c}`},
		{2, "-(-x)", "x"},
		{2, "@n:[.5 2.]", "@n:[0.5 2]"},
		{2, "@n:[0..5]", "@n:[0 5]"},
		{2, "x .5", "x 5"},
		{2, "$w", `a\|b`},
		{2, "((*))", "*"},
	} {
		var trees [2]string
		for i, src := range []string{test.src, test.same} {
			root, err := parse(s, src, test.dialect)
			testkit.NoError(t, err)
			trees[i] = Explain(root, s, nil)
		}
		if trees[0] != trees[1] {
			t.Errorf("%+v: got different trees, want the same:\n%s\n%s", test, trees[0], trees[1])
		}
	}
}

func TestSyntaxErrorsPrecedeThoseOfParameters(t *testing.T) {
	for src, want := range map[string]string{
		"$none":   "Parameter not found",
		"$none )": "Syntax error at offset 6",
		"@n>$w":   "Invalid numeric value (a|b)",
	} {
		if _, err := parse(testSchema(t), src, 2); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", src, err, want)
		}
	}
}

func TestDependsOn(t *testing.T) {
	s := testSchema(t)
	for src, want := range map[string]string{"*": "", "x": "tu", "@u:x*": "u", "@g:{x} -@n>1": "gn"} {
		root, err := parse(s, src, 2)
		testkit.NoError(t, err)
		got := ""
		for _, f := range s.Fields {
			if root.DependsOn(f) {
				got += f.Name
			}
		}
		if got != want {
			t.Errorf("%s depends on %q, want %q", src, got, want)
		}
	}
}

// Rescanning the blanks for each "<" would take hours.
func TestPunctuationBehindAFieldTakesLinearTime(t *testing.T) {
	const n = 1 << 21
	src := "@n" + strings.Repeat(" ", n) + "#" + strings.Repeat("<", n)
	if _, err := parse(testSchema(t), src, 2); err == nil {
		t.Error("parse succeeded, want an error")
	}
}
