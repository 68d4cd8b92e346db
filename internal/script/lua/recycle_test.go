package lua_test

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
)

// sealed returns a state whose globals, with those of more, are all read-only.
func sealed(t *testing.T, more map[string]lua.Native) *lua.State {
	t.Helper()
	st := lua.New()
	stdlib.Open(st, nil)
	g := st.Globals()
	for name, fn := range more {
		g.SetString(name, lua.NewNative(fn))
	}
	for k, v, _ := g.Next(lua.Nil); !k.IsNil(); k, v, _ = g.Next(k) {
		if st.Immutable() {
			t.Fatal("immutable, although the metatable of strings is not")
		}
		if tb := v.Table(); tb != nil {
			tb.SetReadonly(true)
		}
	}
	st.StringMeta.SetReadonly(true)
	if !st.Immutable() {
		t.Fatal("mutable, although all tables are read-only")
	}
	return st
}

func function(t *testing.T, text string) lua.Value {
	t.Helper()
	chunk, err := lua.Compile(text, "script")
	testkit.NoError(t, err)
	return chunk.Function()
}

// recycled runs fn with a list of args, and returns its first result as a text.
func recycled(t *testing.T, st *lua.State, fn lua.Value, args ...[]byte) string {
	st.BeginRecycling()
	defer st.Recycle()
	ret, err := st.Run(fn, st.NewList(args))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Clone(ret[0].String())
}

func TestImmutable(t *testing.T) {
	st := sealed(t, nil)
	for text, want := range map[string]bool{
		"return function() local t = {} t[1] = 1 end":                          true,
		"local n, s = 1, 'a' n = 2 return function() return n, s, string end":  true,
		"local function f() return f end return function() return f() end":     true,
		"return function() local n return function() n = 1 end end":            true,
		"local t = {} return function() return t end":                          false,
		"local n return function() n = 1 end":                                  false,
		"local n return function() return function() n = 1 end end":            false,
		"local n return function() function n() end end":                       false,
		"local n local function f() n, n = 1 end return function() f() end":    false,
		"local c = coroutine.create(function() end) return function() c() end": false,
		"local c = coroutine.wrap(function() end) return function() c() end":   false,
		"local j = cjson.new() return function() return j.encode(1) end":       false,
	} {
		ret, err := st.Run(function(t, text))
		if err != nil {
			t.Fatal(err)
		}
		if got := st.Immutable(ret[0]); got != want {
			t.Errorf("%s: Immutable = %v, want %v", text, got, want)
		}
	}
}

// The key of the second run lies at the address and in the node where the first run found its field.
func TestInlineCachesForgetRecycledKeys(t *testing.T) {
	st, fn := sealed(t, nil), function(t, "local args = ... local t = {[args[1]] = 'found'} return t.a")
	for _, c := range []struct{ key, want string }{{"a", "found"}, {"b", "nil"}, {"a", "found"}} {
		if got := recycled(t, st, fn, []byte(c.key)); got != c.want {
			t.Errorf("with the key %s, t.a = %s, want %s", c.key, got, c.want)
		}
	}
}

// A text that is longer than the rest of the arena goes to the heap, and leaves those before it alone.
func TestTextsOutgrowTheArena(t *testing.T) {
	st, fn := sealed(t, nil), function(t, `local args = ...
		local all = {}
		for i = 1, 200 do all[i] = i / 3 .. args[1] .. -1e300 / i end
		for i, s in ipairs(all) do if s ~= table.concat{i / 3, args[1], -1e300 / i} then return i end end
		return #all`)
	for _, size := range []int{1000, 0, 700} {
		if got := recycled(t, st, fn, bytes.Repeat([]byte("x"), size)); got != "200" {
			t.Errorf("strings of %d bytes: number %s is corrupt, want all 200 intact", size, got)
		}
	}
}

func TestAllocsOfARecycledRun(t *testing.T) {
	st, arg := sealed(t, nil), []byte(`{"name":"send","tries":3,"to":["a","b"]}`)
	fn := function(t, `local args = ...
		local job = cjson.decode(args[1])
		local function key(suffix) return 'queue:' .. job.name .. ':' .. suffix end
		local function keys(n) local t = {} for i = 1, n do table.insert(t, key(i)) end return t end
		local name = key(1):gsub('q', 'Q'):match(':(%a+):')
		return #cmsgpack.unpack(cmsgpack.pack(keys(job.tries))) + #cjson.encode(job) + #tostring(1.5) > 0`)
	recycled(t, st, fn, arg)
	testkit.Allocs(t, 1, func() { recycled(t, st, fn, arg) }) // the clone of the result
}

// Dead tables in a pool must not keep their contents from the collector.
func TestPoolsHoldNoGarbage(t *testing.T) {
	live := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	st := sealed(t, map[string]lua.Native{
		"live": func(t *lua.Thread, _ []lua.Value) []lua.Value { return t.Return1(lua.Number(live())) },
	})
	for _, loop := range []string{"local t = {s .. i}", "local t = {s .. i} t = nil collectgarbage()"} {
		fn := function(t, "local s, before = string.rep('x', 2^18), live() for i = 1, 64 do "+loop+
			" end return live() - before < 8")
		if recycled(t, st, fn) != "true" {
			t.Errorf("%s: the dead strings are still there", loop)
		}
	}
	before := live()
	recycled(t, st, function(t, "return #(...)"), make([]byte, 16<<20))
	if grown := live() - before; grown > 8 {
		t.Errorf("%.0f MB of the arguments are still there", grown)
	}
	runtime.KeepAlive(st)
}

// A run that outgrows the pools keeps its values, and so does the next one.
func TestRunOutgrowsThePools(t *testing.T) {
	st, fn := sealed(t, nil), function(t, `local all, n = {}, (...)[1] + 0
		for i = 1, n do all[i] = {'k' .. i, get = function() return i end} end
		for i, v in ipairs(all) do if v[1] ~= 'k' .. i or v.get() ~= i then return i end end
		return #all == n`)
	for _, n := range []string{"100", "10000", "1000", "100"} {
		if got := recycled(t, st, fn, []byte(n)); got != "true" {
			t.Errorf("%s values: number %s is corrupt, want all intact", n, got)
		}
	}
}
