package lua_test

import (
	"runtime"
	"strings"
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
)

// Scripts that reach a limit of the compiler or the runtime end with a result or an error.
func TestLimits(t *testing.T) {
	slow := map[string]bool{"dead coroutine": true, "caught overflows": true, "long chain": true}
	for name, c := range map[string]struct{ text, want string }{
		"position capture": {`return tostring(string.find("abc", "()%1"))`, "nil"},
		"position gsub":    {`return (string.gsub("abc", "()%1", "x"))`, "abc"},
		"long sum":         {"local x = 1 return x" + strings.Repeat("+1", 100_000), "too many syntax levels"},
		"long index":       {"local x = {} return x" + strings.Repeat(".a", 100_000), "too many syntax levels"},
		"long call":        {"local x = print return x" + strings.Repeat("()", 100_000), "too many syntax levels"},
		"deep sums": {
			"local function f(n) if n == 0 then return 0 end return f(n-1)" + strings.Repeat("+1", 190) +
				" end return f(-1)",
			"stack overflow",
		},
		"long name": {"local a = {} function a" + strings.Repeat(".b", 100_000) + "() end", "too many syntax levels"},
		"deep tail calls": {"local g local function f(n) return g(n) end g = function(n) local x = f(n-1)" +
			strings.Repeat("+0", 9_900) +
			" return x end return f(480)", "stack overflow"},
		"dead coroutine": {`local co = coroutine.create(function(a) error(a) end) coroutine.resume(co, 1)
			for i = 1, 40 do local s = string.rep("x", 1e7) end return coroutine.status(co)`, "dead"},
		"caught overflows": {`local f
			local function g() coroutine.yield() while true do pcall(f) end end
			f = loadstring("local g = ... return function() return g()" .. string.rep(":a()", 9900) .. " end")(g)
			local co = coroutine.create(g) for i = 1, 50 do coroutine.resume(co) end return coroutine.status(co)`, "d"},
		"nil key": {`local t = setmetatable({a = 1}, {}) t[nil] = 1`, "index is nil"},
		"long chain": {`local f for i = 1, 3e5 do local g = f f = function() return g end end
			for i = 1, 40 do local s = string.rep("x", 1e7) end return type(f)`, "function"},
		"long number": {`return tostring(pcall(cjson.decode, "[" .. string.rep("1e", 300000) .. "]"))`, "false"},
	} {
		t.Run(name, func(t *testing.T) {
			if slow[name] {
				testkit.Long(t, "it allocates hundreds of megabytes")
			}
			if got := outcomeOf(t, c.text); !strings.Contains(got, c.want) {
				t.Errorf("got %.200q, want %q", got, c.want)
			}
		})
	}
}

// outcomeOf is what a script returns, or the text of its error.
func outcomeOf(t *testing.T, text string) string {
	t.Helper()
	chunk, err := lua.Compile(text, "script")
	if err != nil {
		return err.Error()
	}
	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	st.MemoryLimit = 256 << 20
	ret, failure := st.Run(chunk.Function())
	if failure != nil {
		return failure.Error()
	}
	s, _ := ret[0].ToText()
	return s
}

// A script that ran out of memory leaves nothing behind that those after it would pay for.
func TestMemoryAfterwards(t *testing.T) {
	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	st.MemoryLimit = 16 << 20
	run := func(text string) error {
		chunk, err := lua.Compile(text, "script")
		if err != nil {
			t.Fatal(err)
		}
		if _, failure := st.Run(chunk.Function()); failure != nil {
			return failure
		}
		return nil
	}
	for _, greedy := range []string{
		"local t = {} for i = 1, 1e6 do t = setmetatable({}, {__index = t}) end",
		"local t = {} for i = 1, 1e6 do t = {t, t} end",
		// held only as operands
		"local function f(n) return n == 0 and 0 or string.rep('1', 1e6) + f(n-1) end return f(400)",
	} {
		runtime.GC() // operands show as growth of the heap, which earlier garbage would hide
		if run(greedy) == nil {
			t.Fatal("a script that exceeds the memory limit succeeded")
		}
		if err := run("local t = {} for i = 1, 1000 do t[i] = {i} end return #t"); err != nil {
			t.Error(err)
		}
	}
}

func TestScriptEndsWhenTheProcessHasNoMemory(t *testing.T) {
	st := lua.New()
	stdlib.Open(st, func() float64 { return 0 })
	st.MemoryLimit, st.SharedLimit = 256<<20, &lua.SharedLimit{}
	chunk, err := lua.Compile("local t = {} for i = 1, 1e5 do t[i] = {i} end", "script")
	if err != nil {
		t.Fatal(err)
	}
	st.Available = func(int) int { return 0 }
	if _, failure := st.Run(chunk.Function()); failure == nil || !strings.Contains(failure.Error(), "to spare") {
		t.Errorf("without memory, the script ended with %v", failure)
	}
	st.Available = func(wanted int) int { return wanted }
	if _, failure := st.Run(chunk.Function()); failure != nil {
		t.Errorf("with enough memory, the script ended with %v", failure)
	}
}
