package jsondoc

import (
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"sigrun/internal/base/rng"
)

// FuzzParse compares with encoding/json, which also accepts lone surrogates and deeper nesting.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`{"a":[1,-2.5e3,true,false,null],"b":{"a":1,"a":2}}`,
		`"\u00e9\ud83d\ude00\n\"\\\/ and more than eight bytes é"`,
		`[18446744073709551615,-9223372036854775809,0.000001,-0]`,
		`[1,]`, `01`, `"\ud800"`, ` [ ] `, `{"a"`, "\"\x01\"",
		"{" + strings.Repeat(`"k":1,`, 70) + `"k":2}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var want, got any
		valid := json.Unmarshal(text, &want) == nil && utf8.Valid(text)
		v, err := new(Parser).Parse(text)
		if err != nil {
			if valid && !strings.Contains(err.Error(), "hex escape") && !strings.Contains(err.Error(), "recursion") {
				t.Fatal(err)
			}
			return
		}
		printed := v.AppendText(nil)
		sameValue := json.Unmarshal(printed, &got) == nil && reflect.DeepEqual(got, want)
		if !valid || !sameValue || printInParts(v) != string(printed) {
			t.Fatalf("printed as %s; valid = %v, same value = %v; want both, and the same text in parts",
				printed, valid, sameValue)
		}
		if members, ok := want.(map[string]any); ok && len(members) != v.Len() {
			t.Fatalf("%d members, want %d", v.Len(), len(members))
		}
	})
}

func TestFloatsAreExact(t *testing.T) {
	chance := rng.New(1)
	for i := range 20_000 {
		text := strconv.FormatFloat(math.Ldexp(chance.Float64(), i%2000-1000), 'e', -1, 64)
		if i%2 == 0 {
			text = strconv.FormatFloat(chance.Float64()*math.Pow10(i%9), 'f', 1+i%17, 64)
		}
		want, _ := strconv.ParseFloat(text, 64)
		if v := mustParse(t, string(mustParse(t, text).AppendText(nil))); v.Kind() != Float || v.Float() != want {
			t.Fatalf("%s became %s, want the float %v", text, v.AppendText(nil), want)
		}
	}
}

func TestDepthIsLimited(t *testing.T) {
	for _, p := range []Parser{{}, {Lenient: true}} {
		for _, depth := range []int{p.DepthLimit(), p.DepthLimit() + 1} {
			v, err := p.Parse([]byte(strings.Repeat("[", depth) + strings.Repeat("]", depth)))
			if (err == nil) != (depth == p.DepthLimit()) || err == nil && v.Depth() != depth {
				t.Errorf("depth %d: err = %v, want that Depth up to %d and an error beyond", depth, err, p.DepthLimit())
			}
		}
	}
}

func TestNamesRepeatOnlyAtTheDepthOfCommands(t *testing.T) {
	p := Parser{Lenient: true}
	for depth, want := range map[int]bool{MaxDepth: true, MaxDepth + 1: false} {
		text := strings.Repeat("[", depth) + `{"a":1,"a":2}` + strings.Repeat("]", depth)
		if _, err := p.Parse([]byte(text)); (err == nil) != want {
			t.Errorf("depth %d: err = %v, want accepted = %v", depth, err, want)
		}
	}
}
