package jsonpath

import (
	"errors"
	"strings"
	"testing"

	"sigrun/internal/ds/jsondoc"
	"sigrun/internal/testkit"
)

// test/modules compares random paths with RedisJSON.

const shop = `{"name":"shop","limit":10,"items":[{"name":"pen","price":2.5,"tags":["a"]},{"name":"ink","price":12}],"a\"\\b":1}`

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
		if _, found := p.First(document(t)); strings.Join(got, " ") != want || found != (want != "") {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// FuzzPaths: every match is at the place that the Finder gives, and any name can be written as a step.
func FuzzPaths(f *testing.F) {
	for text := range examples {
		f.Add(text)
	}
	root := document(f)
	f.Fuzz(func(t *testing.T, text string) {
		want := strings.ToValidUTF8(text, "")
		p, err := Parse(AppendName([]byte("$"), []byte(want)))
		testkit.NoError(t, err)
		if _, name, _ := p.CutName(); string(name) != want {
			t.Errorf("the name reads back as %q", name)
		}
		if p.Reset([]byte(text)) != nil {
			return
		}
		var finder Finder
		matches := 0
		_ = finder.Each(p, root, func(v jsondoc.Value) bool { // it may be too complex
			if matches++; !root.At(finder.Place()).Equal(v) || matches > 1 && p.Static() {
				t.Fatalf("match %d at %v is %s", matches, finder.Place(), v.AppendText(nil))
			}
			return true
		})
	})
}

func TestLimitsOfTheParser(t *testing.T) {
	for _, p := range []parser{{parts: maxParts - 1}, {nesting: maxNesting - 1}} {
		p.text = []byte("[?(@.a)]")
		if p.steps(nil); !errors.Is(p.err, ErrTooComplex) {
			t.Errorf("got %v", p.err)
		}
	}
}

func TestEveryKindOfStepIsCharged(t *testing.T) {
	root := document(t)
	for _, text := range []string{"$..x", "$.*.x", `$["w","x","y","z"]`, "$.items[:].x", "$[?(1==2)]", `$.name[?(@=~"x")]`} {
		p, err := Parse([]byte(text))
		testkit.NoError(t, err)
		f := Finder{root: root, budget: 4, measured: true}
		if f.walk(root, p.steps, nil); f.budget >= 0 {
			t.Errorf("%s leaves a budget of %d", text, f.budget)
		}
	}
}
