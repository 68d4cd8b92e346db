package expr

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func evaluate(src string) string {
	slot := func(name string) (int, error) { return slices.Index([]string{"n", "a-b", Terms}, name) + 1, nil }
	e, err := Compile(src, slot)
	if err != nil {
		return err.Error()
	}
	v, err := new(Evaluator).Eval(e, []Value{{}, Number(5), String("Grüße"), List([]Value{String("x")})}, nil)
	if err != nil {
		return err.Error()
	}
	return v.Text()
}

// cases cannot be checked against Redis Stack 7.4. The scripts of searchcmd cover the cases that can.
var cases = map[string]string{
	"2*3^2":                                "18",
	"2^3^2":                                "512",
	"1 || 0 && 0":                          "1",
	"@n-1":                                 "4",
	"-@n * .5":                             "-2.5",
	"-1/0":                                 "-inf",
	"5.5 % 2":                              "1.5",
	"0/0 == 1 || 0/0 <= 1":                 "0",
	`upper(@a\-b)`:                         "GRÜßE",
	"case(exists(@gone), @gone, @n)":       "5",
	"case(1, @gone, 2)":                    fmt.Sprintf(noValue, "gone"),
	"exists(exists(@gone))":                "1",
	"matched_terms(1) == split('x')":       "1",
	"parsetime('1970-01-02 junk', '%F')":   "86400",
	"parsetime('1970 01+0100', '%Y %H%z')": "0",
}

func TestCases(t *testing.T) {
	for src, want := range cases {
		if got := evaluate(src); got != want {
			t.Errorf("%.50s: got %s, want %s", src, got, want)
		}
	}
}

// The row has only @one and @text. Each expression is also tried with the operands of its last && or || swapped.
func TestAdmits(t *testing.T) {
	admits := func(src string) bool {
		e, err := Compile(src, func(name string) (int, error) {
			return slices.Index([]string{"gone", "one", "text"}, name), nil
		})
		testkit.NoError(t, err)
		return e.Admits([]Value{{}, Number(1), String("x")})
	}
	for src, want := range map[string]bool{
		"@gone==1 || @one==1":              true,
		"@gone==1 || @one==2":              false,
		"@gone!=1 || @gone==@gone":         false,
		"!(@gone<1) && !(1>=@gone)":        true,
		"@gone || @one":                    true,
		"!(@gone&&@one) && 1":              true,
		"@gone+1==2 || @one==1":            true,
		"startswith(@gone,'x') || @one==1": true,
		"@text>1 || @one==1":               true,
		"!(@gone+1==2&&@one==2) && 1":      true,
		"!(@gone+1==2||@one==2) && 1":      false,
		"!startswith(@gone,'x') || 0":      false,
		"!exists(@gone) && exists(@one)":   true,
		"(@gone+1)*(1||1) || 0":            false,
	} {
		words := strings.Fields(src)
		slices.Reverse(words)
		if swapped := strings.Join(words, " "); admits(src) != want || admits(swapped) != want {
			t.Errorf("%s or %s is not %t", src, swapped, want)
		}
	}
}

// The results are those of Redis Search.
func TestPointsAreChecked(t *testing.T) {
	for points, want := range map[string]string{
		"'1 2', '3, 4'":                "314371.93",
		"'1', '2', '3,4'":              "314371.93",
		"'1,2', '3,4', 5":              "314371.93",
		"200, 0, 0, 0":                 "17796208",
		"0, 100, 0, 0":                 "11122630",
		"'Paris, France', 2.35, 48.85": string(errBadPoint),
		"'1,2', 'x', 4":                string(errBadPoint),
		"'1,2,3', '1,2'":               string(errBadPoint),
		"0/0, 0, 0, 0":                 "nan",
		"'1,2', NULL":                  "nan",
		"1, '2,3', 4":                  "nan",

		"'1," + strings.Repeat("0", maxPointText) + "', '1,2'": string(errLongPoint),
	} {
		if got := evaluate("geodistance(" + points + ")"); got != want {
			t.Errorf("%.40s: got %s, want %s", points, got, want)
		}
	}
}

// oddValues has each kind of value, at the edges of its range.
var oddValues = []Value{
	{}, Null(), List(nil), List([]Value{Null(), Number(1)}), Map([]Value{String("a"), Number(1)}),
	Number(0), Number(-1.5), Number(400), Number(1 << 54),
	Number(-math.MaxFloat64), Number(math.Inf(1)), Number(math.NaN()),
	String(""), String("x, y"), String("1e300,-inf"), String("%s%-%c%E%\xff%"),
}

// tryRows evaluates e for all ways to fill the row with oddValues from slot i on.
func tryRows(t *testing.T, e *Expr, row []Value, i int) {
	if i < len(row) {
		for _, row[i] = range oddValues {
			tryRows(t, e, row, i+1)
		}
		return
	}
	e.Admits(row)
	if v, err := new(Evaluator).Eval(e, row, nil); err == nil && v.Kind() == KindMissing {
		t.Fatalf("%s gives neither a value nor an error for %v", e.name, row)
	}
}

func TestFunctionsAndOperatorsTakeAnyValues(t *testing.T) {
	properties := []string{"@0", "@1", "@2", "@3"}
	try := func(src string, width int) {
		slot := func(name string) (int, error) { return max(0, slices.Index(properties, "@"+name)), nil }
		e, err := Compile(src, slot)
		if err == nil {
			tryRows(t, e, make([]Value, max(width, 1)), 0)
		}
	}
	for name := range functions {
		for n := range len(properties) + 1 {
			try(name+"("+strings.Join(properties[:n], ",")+")", n)
		}
	}
	for name := range operators {
		try("@0"+name+"@1", 2)
	}
}

func TestLimits(t *testing.T) {
	for _, p := range []parser{{depth: maxDepth - 1}, {operands: maxOperands - 1}} {
		p.src = "(1)"
		p.next()
		p.expression(precOr)
		if p.err == nil {
			t.Error("a parser goes beyond its limit")
		}
	}
}

func FuzzExpression(f *testing.F) {
	for src := range cases {
		f.Add(src)
	}
	for name, fn := range functions {
		f.Add(name + "(" + strings.Repeat("@n,", min(fn.maxArgs, 4)-1) + "'1,2')")
	}
	f.Add("timefmt(@n, '%a %-d %10Y %:z %s')")
	f.Fuzz(func(t *testing.T, src string) {
		evaluate(src)
		if e, err := Compile(src, func(string) (int, error) { return 0, nil }); err == nil {
			tryRows(t, e, make([]Value, 1), 0)
		}
	})
}
