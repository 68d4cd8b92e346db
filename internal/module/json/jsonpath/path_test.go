package jsonpath

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/testkit"
)

// The tests of package jsoncmd compare many more paths with RedisJSON.

const shop = `{"name":"shop","limit":10,"items":[{"name":"pen","price":2.5,"tags":["a"]},{"name":"ink","price":12}],` +
	`"a\"\\b":1}`

var examples = map[string]string{
	`name`:                                `"shop"`,
	`..name`:                              `"shop" "pen" "ink"`,
	`$.items[-1,0].price`:                 `12 2.5`,
	`$.items[::2]['price', "name"]`:       `2.5 "pen"`,
	`$.items[1].*`:                        `"ink" 12`,
	`$.items[?(@.price > $.limit)].name`:  `"ink"`,
	`$.items[?(@.tags || @.x == 1)].name`: `"pen"`,
	`$..[?(@.name =~ "^\\wn")].price`:     `12`,
	`$["a\"\\b"]`:                         `1`,
	`$.items[2]`:                          ``,
}

func document(t testing.TB) jsondoc.Value {
	root, err := new(jsondoc.Parser).Parse([]byte(shop))
	testkit.NoError(t, err)
	return root
}

func TestExamples(t *testing.T) {
	for text, want := range examples {
		p, err := Parse([]byte(text))
		testkit.NoError(t, err)
		var got []string
		testkit.NoError(t, p.Each(document(t), func(v jsondoc.Value) bool {
			got = append(got, string(v.AppendText(nil)))
			return true
		}))
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// FuzzPaths: every match is at the place that the Finder gives, every result of a projection is JSON, and any name can
// be written as a step.
func FuzzPaths(f *testing.F) {
	seeds := slices.Concat(slices.Sorted(maps.Keys(examples)), slices.Sorted(maps.Keys(extensions)), malformed)
	for _, text := range seeds {
		f.Add(text)
	}
	root, err := new(jsondoc.Parser).Parse([]byte(stock))
	testkit.NoError(f, err)
	f.Fuzz(func(t *testing.T, text string) {
		want := strings.ToValidUTF8(text, "")
		p, err := Parse(AppendName([]byte("$"), []byte(want)))
		testkit.NoError(t, err)
		if _, name, _ := p.CutName(); string(name) != want {
			t.Errorf("the name reads back as %q, want %q", name, want)
		}
		if p.Reset([]byte(text)) != nil {
			return
		}
		finder := Finder{Budget: budget.Steps(1 << 20)}
		matches := 0
		_ = finder.Each(p, root, func(v jsondoc.Value) bool { // ErrTooComplex is acceptable
			matches++
			if p.IsProjection() {
				_, err := (&jsondoc.Parser{Lenient: true}).Parse(v.AppendText(nil))
				testkit.NoError(t, err)
			} else if !root.At(finder.Place()).Equal(v) || matches > 1 && p.Static() {
				t.Fatalf("match %d is %s, want the value at %v, and at most one for a static path",
					matches, v.AppendText(nil), finder.Place())
			}
			return true
		})
	})
}

func TestAllowanceIsSharedAndFinal(t *testing.T) {
	root := document(t)
	cheap, err := Parse([]byte("$..name"))
	testkit.NoError(t, err)
	costly, err := Parse([]byte("$..[?($..[?($..[?($..[?($..[?($.items == $.items && $.x)])])])])]"))
	testkit.NoError(t, err)
	visit := func(jsondoc.Value) bool { return true }

	// Each path adds to the allowance, so any number of ordinary paths fits.
	var a Allowance
	for a.steps < 2*sharedSteps {
		testkit.NoError(t, a.Each(cheap, root, visit))
	}
	testkit.NoError(t, a.Err())

	a = Allowance{}
	if err := a.Each(costly, root, visit); !errors.Is(err, ErrTooComplex) {
		t.Errorf("the costly path ends with %v, want ErrTooComplex", err)
	}
	if a.Each(cheap, root, visit) == nil || a.Err() == nil {
		t.Error("a spent allowance has recovered")
	}
}

func TestLimitsOfTheParser(t *testing.T) {
	for _, p := range []parser{{parts: maxParts - 1}, {nesting: maxNesting - 1}} {
		p.text = []byte("[?(@.a)]")
		p.segments(nil)
		if !errors.Is(p.err, ErrTooComplex) {
			t.Errorf("err = %v, want ErrTooComplex", p.err)
		}
	}
}

func TestEveryKindOfStepIsCharged(t *testing.T) {
	root := document(t)
	paths := []string{"$..x", "$.*.x", `$["w","x","y","z"]`, "$.items[:].x", "$[?(1==2)]", `$[?(@=~"x")]`}
	for _, text := range paths {
		p, err := Parse([]byte(text))
		testkit.NoError(t, err)
		f := Finder{root: root, Budget: budget.Steps(4)}
		f.calculator.finder = &f
		f.walk(root, p.selectors, nil)
		if f.err == nil {
			t.Errorf("%s did not exhaust the budget", text)
		}
	}
}

func TestLongNamesAndRepetitionsAreCharged(t *testing.T) {
	f := Finder{Budget: budget.Steps(4)}
	f.member(document(t), make([]byte, 5*bytesPerLookup))
	if f.err == nil {
		t.Error("looking up a long name did not exhaust the budget")
	}
	f = Finder{}
	var values jsondoc.Parser
	text := values.String([]byte(strings.Repeat("a", 99)))
	matches := func(pattern string) bool { return f.matches(text, values.String([]byte(pattern)), byOperator) }
	matches("a{2}") // compile both patterns before the budget applies
	matches("a{99}")
	f.Budget = budget.Steps(20)
	if !matches("a{2}") || matches("a{99}") || f.err == nil {
		t.Errorf("err = %v, want a{2} to match and a{99} to exhaust the budget", f.err)
	}
}

func TestPathsOutsideOfCommandsHaveALimit(t *testing.T) {
	p, err := Parse([]byte("$..[?($..[?($..x)])]"))
	testkit.NoError(t, err)
	f := Finder{freeSteps: 100}
	if err := f.Each(p, document(t), func(jsondoc.Value) bool { return true }); !errors.Is(err, budget.ErrWork) {
		t.Errorf("err = %v, want ErrWork", err)
	}
}

func TestMemoryIsLimitedWhateverTheBudget(t *testing.T) {
	root := document(t)
	f := Finder{root: root, found: baseMatches - 1}
	further := 0
	for f.countMatch() {
		further++
	}
	if want := 1 + matchesPerValue*root.Descendants(); further != want {
		t.Errorf("%d further matches, want %d", further, want)
	}
	p, err := Parse([]byte("$.items[0]"))
	testkit.NoError(t, err)
	for _, f := range []Finder{{levels: maxLevels - 1}, {levels: maxLevels - 1, Unlimited: true}} {
		if err := f.Each(p, root, func(jsondoc.Value) bool { return true }); (err == nil) != f.Unlimited {
			t.Errorf("Unlimited = %v: err = %v, want an error exactly when limited", f.Unlimited, err)
		}
	}
}
