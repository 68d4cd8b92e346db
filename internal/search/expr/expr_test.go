package expr

import (
	"slices"
	"testing"
)

func evaluate(src string) string {
	e, err := Compile(src, func(name string) (int, error) { return slices.Index([]string{"n", "a-b", Terms}, name) + 1, nil })
	if err != nil {
		return err.Error()
	}
	v, err := e.Eval([]Value{{}, Number(5), String("Grüße"), List([]Value{String("x")})})
	if err != nil {
		return err.Error()
	}
	return v.Text()
}

// cases are those that Redis Stack 7.4 cannot decide. test/modules compares the others.
var cases = map[string]string{
	"2*3^2":                                "18",
	"2^3^2":                                "512",
	"1 || 0 && 0":                          "1",
	"@n-1":                                 "4",
	"-@n * .5":                             "-2.5",
	"1/0 == 1 || 1/0 <= 1":                 "0",
	`upper(@a\-b)`:                         "GRÜßE",
	"case(exists(@gone), @gone, @n)":       "5",
	"case(1, @gone, 2)":                    "gone: has no value, consider using EXISTS if applicable",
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

func TestLimits(t *testing.T) {
	for _, p := range []parser{{depth: maxDepth - 1}, {operands: maxOperands - 1}} {
		p.src = "(1)"
		p.next()
		if p.expression(bindsOr); p.err == nil {
			t.Error("a parser goes beyond its limit")
		}
	}
}

func FuzzExpression(f *testing.F) {
	for src := range cases {
		f.Add(src)
	}
	f.Fuzz(func(_ *testing.T, src string) { evaluate(src) })
}
