package command

import (
	"reflect"
	"testing"
)

func TestSyntaxDescribesArguments(t *testing.T) {
	nx := Arg{Name: "nx", Type: ArgPureToken, Token: "NX"}
	xx := Arg{Name: "xx", Type: ArgPureToken, Token: "XX"}
	a, b := Arg{Name: "a"}, Arg{Name: "b"}

	for syntax, want := range map[string][]Arg{
		"":               nil,
		"a\n\tNX":        {a, nx},
		"n:int x:double": {{Name: "n", Type: ArgInteger}, {Name: "x", Type: ArgDouble}},
		"to:key from:key2": {
			{Name: "to", Type: ArgKey, KeySpec: 1},
			{Name: "from", Type: ArgKey, KeySpec: 2},
		},
		"[a ...] b": {{Name: "a", Flags: Optional | Multiple}, b},
		"(a b) ...": {{Name: "a-b", Type: ArgBlock, Flags: Multiple, Sub: []Arg{a, b}}},
		"[NX | XX]": {{Name: "nx-xx", Type: ArgOneOf, Flags: Optional, Sub: []Arg{nx, xx}}},
		"(NX | XX a)": {{Name: "nx-xx-a", Type: ArgOneOf, Sub: []Arg{
			nx,
			{Name: "xx-a", Type: ArgBlock, Sub: []Arg{xx, a}},
		}}},
		"[pair:(a [b])]": {{Name: "pair", Type: ArgBlock, Flags: Optional, Sub: []Arg{
			a,
			{Name: "b", Flags: Optional},
		}}},
		"p:pattern {keyspec 2} at:time": {
			{Name: "p", Type: ArgPattern, KeySpec: 2},
			{Name: "at", Type: ArgUnixTime},
		},
		"equal:'=' help:''": {
			{Name: "equal", Type: ArgPureToken, Token: "="},
			{Name: "help", Type: ArgPureToken},
		},
		"[GET=a ... {repeat-token}]": {{Name: "a", Token: "GET", Flags: Optional | Multiple | MultipleToken}},
		"a {shown ip:port} {since 1.0.0} {deprecated 2.0.0} {summary Two words.} b": {
			{Name: "a", Display: "ip:port", Since: "1.0.0", Deprecated: "2.0.0", Summary: "Two words."},
			b,
		},
		"[MAX=n:int]":         {{Name: "n", Type: ArgInteger, Token: "MAX", Flags: Optional}},
		"IF=mode:(NX | XX) a": {{Name: "mode", Type: ArgOneOf, Token: "IF", Sub: []Arg{nx, xx}}, a},
	} {
		if got := parseSyntax(syntax); !reflect.DeepEqual(got, want) {
			t.Errorf("%q:\n got %+v\nwant %+v", syntax, got, want)
		}
	}
}

func TestUnknownArgumentTypeIsABug(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("an unknown argument type was accepted, want a panic")
		}
	}()
	parseSyntax("count:integer")
}
