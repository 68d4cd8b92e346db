package stdlib

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/testkit"
)

// functionsIn returns the functions of a table and of the tables in it, by path.
func functionsIn(tb *lua.Table, prefix string) map[string]lua.Value {
	found := map[string]lua.Value{}
	for k, v, _ := tb.Next(lua.Nil); !k.IsNil(); k, v, _ = tb.Next(k) {
		if inner := v.Table(); inner != nil && inner != tb {
			maps.Copy(found, functionsIn(inner, k.Str()+"."))
		} else if v.IsFunction() {
			found[prefix+k.Str()] = v
		}
	}
	return found
}

// extremeValues returns the edges of numbers, and a few values for them to apply to.
func extremeValues() []lua.Value {
	cycle := lua.NewTable(1, 0)
	cycle.SetInt(1, cycle.Value())
	values := []lua.Value{
		lua.String(""), lua.String("b"), lua.NewTable(0, 0).Value(), cycle.Value(), lua.Number(math.NaN()),
	}
	for _, power := range []float64{1, 1 << 31, 1 << 32, 1 << 63} {
		values = append(values, lua.Number(power), lua.Number(power-1), lua.Number(-power))
	}
	return append(values, lua.Number(math.Inf(1)), lua.Number(math.Inf(-1)))
}

// Every function gets every combination of up to three extreme values. It returns, raises
// an error or lets itself be interrupted, and it asks before it takes much memory.
func TestFunctionsTakeExtremeArguments(t *testing.T) {
	interrupted := errors.New("interrupted")
	open := func() (*lua.State, map[string]lua.Value) {
		st := lua.New()
		Open(st, func() float64 { return 0 })
		st.MemoryLimit, st.Interrupt = 1<<20, func() error { return interrupted }
		return st, functionsIn(st.Globals(), "")
	}
	_, all := open()
	if len(all) < 100 {
		t.Fatalf("only %d functions found", len(all))
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			st, functions := open()
			values := extremeValues()
			var try func(args []lua.Value)
			try = func(args []lua.Value) {
				_, failure := st.Run(functions[name], args...)
				if failure != nil && strings.Contains(failure.Error(), "runtime error") {
					t.Fatalf("%v: %v", args, failure)
				}
				for i := 0; i < len(values) && len(args) < 3; i++ {
					try(append(args, values[i]))
				}
			}
			if used := testkit.Allocated(func() { try(nil) }); used > 1<<30 {
				t.Errorf("allocated %d MB, want at most 1024", used>>20)
			}
		})
	}
}

// The nesting of cjson has a fixed limit besides the one that scripts can set.
func TestJSONDepthHasAFixedLimit(t *testing.T) {
	const depth = 8000
	st := lua.New()
	Open(st, func() float64 { return 0 })
	functions := functionsIn(st.Globals(), "")
	nested := lua.Nil
	for range depth {
		outer := lua.NewTable(1, 0)
		outer.SetInt(1, nested)
		nested = outer.Value()
	}
	for _, c := range []struct {
		function string
		arg      lua.Value
		want     string
	}{
		{"cjson.encode", nested, "excessive nesting (7998)"},
		{"cjson.decode", lua.String(strings.Repeat("[", depth)), "too many nested data structures (7999)"},
	} {
		if _, failure := st.Run(functions[c.function+"_max_depth"], lua.Number(2*depth)); failure != nil {
			t.Fatal(failure)
		}
		if _, failure := st.Run(functions[c.function], c.arg); failure == nil ||
			!strings.Contains(failure.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.function, failure, c.want)
		}
	}
}
