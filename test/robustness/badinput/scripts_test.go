package badinput

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// reachable begins a script. It fills the table "found" with every table and function that
// a script can reach, by path. KEYS and ARGV belong to the call.
const reachable = `
local found, seen = {}, {[KEYS] = true, [ARGV] = true}
local function walk(path, value)
  if type(value) == 'function' then found[path] = value end
  if type(value) ~= 'table' or seen[value] then return end
  found[path], seen[value] = value, true
  for key, inner in pairs(value) do walk(path .. '.' .. tostring(key), inner) end
  walk(path .. ':meta', getmetatable(value))
end
walk('_G', _G)
for _, value in ipairs({'', 0, true, walk, cjson.null, coroutine.create(walk)}) do
  walk(type(value) .. ':meta', getmetatable(value))
end
walk('nil:meta', getmetatable(nil))
`

// paths lists the reachable values of a Lua type.
func (r *rig) paths(luaType string) []string {
	return r.MustDo("EVAL", reachable+`
		local paths = {}
		for path, value in pairs(found) do
		  if type(value) == ARGV[1] then paths[#paths+1] = path end
		end
		table.sort(paths)
		return paths`, "0", luaType).Texts()
}

// A new global, or a new function of os, has to be added here after a look at what it can reach.
func TestScriptsSeeOnlyTheSandbox(t *testing.T) {
	allowed := strings.Fields(`assert collectgarbage error gcinfo getmetatable ipairs load loadstring next pairs pcall
		rawequal rawget rawset select setmetatable tonumber tostring type unpack xpcall os.clock
		__redis__err__handler __server__err__handler
		bit cjson cmsgpack coroutine math redis server string struct table _G:meta`)
	r := start(t)
	for _, path := range r.paths("function") {
		name := strings.TrimPrefix(path, "_G.")
		library, _, _ := strings.Cut(name, ".")
		if !slices.Contains(allowed, name) && !slices.Contains(allowed, library) {
			t.Errorf("scripts can call %s", path)
		}
	}
	if reply := r.Do("EVAL", "return unknown", "0"); !reply.IsError() {
		t.Errorf("reading an unknown global = %s, want an error", reply)
	}
}

// Every shared table is assigned to, and handed to every function that might change it.
func TestScriptsCannotChangeSharedTables(t *testing.T) {
	const describe = reachable + `
		local lines = {}
		for path, t in pairs(found) do
		  for key, value in pairs(type(t) == 'table' and t or {}) do
		    if value ~= KEYS and value ~= ARGV then lines[#lines+1] = path .. '.' .. tostring(key) .. ' = ' .. tostring(value) end
		  end
		end
		table.sort(lines)
		return lines`
	r := start(t)
	before := r.MustDo("EVAL", describe, "0").Texts()
	if len(before) < 100 {
		t.Fatalf("found %d shared values, want at least 100", len(before))
	}
	for _, path := range sampled(&r.gen, r.paths("table"), 4) {
		r.MustDo("EVAL", reachable+`
			local t = found[ARGV[1]]
			found.index = function(t, key, value) t[key] = value end
			found.field = function(t, _, value) t.new = value end
			for _, f in pairs(found) do
			  local function try(...) pcall(pcall, f, t, ...) end -- pcall itself fails on some error values
			  try(nil)
			  for _, key in ipairs({1, 'new', {}, (next(t))}) do try(key) try(key, 1) end
			end`, "0", path)
		if after := r.MustDo("EVAL", describe, "0").Texts(); !slices.Equal(before, after) {
			t.Fatalf("a script changed %s for the next one", path)
		}
	}
}

// luaValues declares "values", with samples of every type. Extreme numbers are tried in
// internal/script/lua/stdlib.
const luaValues = `
local list, bytes = {}, ''
for i = 0, 255 do list[i+1], bytes = i, bytes .. string.char(i) end
local values = {false, '', 'a', bytes, {}, list, {a = 1}, {[100] = 1}, function() end, 0, 1, -1, 0.5, 100}
`

// Every function gets every combination of up to three values, and returns or raises an error.
func TestLibraryFunctionsTakeAnyTypes(t *testing.T) {
	r := start(t, "loglevel nothing")
	for _, path := range sampled(&r.gen, r.paths("function"), 8) {
		r.MustDo("SCRIPT", "FLUSH") // cjson has settings
		reply, err := r.TryDo("EVAL", reachable+luaValues+`
			local function try(...)
			  pcall(found[ARGV[1]], ...)
			  for _, value in ipairs(select('#', ...) < 3 and values or {}) do try(value, ...) end
			end
			try()`, "0", path)
		if err != nil || reply.IsError() {
			t.Fatalf("%s: %s, %v", path, reply.Text, err)
		}
	}
}

// Whatever a script returns or raises, the client gets exactly one reply.
func TestScriptsSendOneReply(t *testing.T) {
	r := start(t)
	count := r.MustDo("EVAL", luaValues+"return #values", "0").Int()
	shapes := []string{
		"v", "server.error_reply(v)", "server.status_reply(v)", "server.pcall(v)", "server.call('GET', v, v)",
		"{verbatim_string = {format = v, string = v}}",
	}
	for _, field := range []string{"ok", "err", "double", "big_number", "map", "set"} {
		shapes = append(shapes, "{"+field+" = v}")
	}
	for proto := 2; proto <= 3; proto++ {
		r.Hello(proto)
		for _, shape := range shapes {
			for _, exit := range []string{"return", "error"} {
				// The last value leaves out the zero byte, at which some texts end.
				const pick = "local v = values[ARGV[1] + 1] if v == nil then v = bytes:sub(2) end"
				script := fmt.Sprintf("%s server.setresp(%d) %s %s(%s)", luaValues, proto, pick, exit, shape)
				for i := range count + 1 {
					replies := r.Pipeline([]string{"EVAL", script, "0", fmt.Sprint(i)}, []string{"PING"})
					oneLine := strings.ContainsRune("+-(", rune(replies[0].Kind))
					if replies[1].Text != "PONG" || oneLine && strings.ContainsAny(replies[0].Text, "\r\n") {
						t.Fatalf("RESP%d, %s(%s) with value %d: got %.200s, want one valid reply and PONG",
							proto, exit, shape, i+1, replies)
					}
				}
			}
		}
	}
}

// program has every kind of statement and token.
const program = "#!lua flags=no-writes\r\n" + `local t, s = {1, k = 0x1f, [2.5e-1] = "a\n\065\
"; 'b'}, [==[
long ]] text]==] --[[ a comment ]] -- and another
local function f(a, ...) return not a, -#{...} end
function t:m() return (self.k + 1) * 2 ^ 3 % 4 .. s end
for i = 1, 2 do if i <= 1 then t[i], s = f(i), s elseif i ~= 2 then break else t:m() end end
for k, v in pairs(t) do f{k} f'v' end
while false do end repeat local x = nil or true and 1 until true
return function() end and 1`

// The compiler and the decoders answer a text that ends early, or lacks a byte, with a result or an error.
func TestIncompleteTextsAreHandled(t *testing.T) {
	r := start(t, "lua-memory-limit 8mb")
	r.MustDo("EVAL", program, "0")
	const value = `{1, -200, 2^40, 1.5, true, 'a"\n\1', {k = {}}, string.rep('x', 40)}`
	for text, reader := range map[string][]string{
		program: {"SCRIPT", "LOAD"},
		r.MustDo("EVAL", "return cjson.encode("+value+")", "0").Text:  {"EVAL", "cjson.decode(ARGV[1])", "0"},
		r.MustDo("EVAL", "return cmsgpack.pack("+value+")", "0").Text: {"EVAL", "cmsgpack.unpack(ARGV[1])", "0"},
	} {
		refused := 0
		for i := range len(text) {
			for _, piece := range []string{text[:i], text[:i] + text[i+1:]} {
				if r.Do(append(reader, piece)...).IsError() {
					refused++
				}
			}
		}
		if refused < len(text)/2 {
			t.Errorf("%q refused %d texts, want at least %d", reader, refused, len(text)/2)
		}
		r.MustDo(append(reader, text)...)
	}
}

// stopToCollect makes the servers of a test stand still while they collect garbage. Their
// peak memory then does not depend on how soon the collector gets a core.
func stopToCollect(t *testing.T) { t.Setenv("GODEBUG", "gcstoptheworld=2") }

// Each script would hold about 150 MB, in another place. It may fail, or do without: the
// process stays small either way.
func TestScriptMemoryIsLimited(t *testing.T) {
	const prelude = `local s = string.rep('x', 2^19)
		local function fill(n, f) local t = {} for i = 1, n do t[i] = f(i) end return t end
		local many = fill(300, function() return s end) `
	const resumed = `fill(150, function()
		local c = coroutine.create(function(x) %s end) coroutine.resume(c, s:rep(2)) return c end)`
	const stored = "server.call('SET', 'k', s) "
	const longChunk = "'local x = 1 ' .. string.rep('x=x+1 ', 3000)"
	testkit.Long(t, "it fills the memory of twenty servers")
	stopToCollect(t)
	for name, script := range map[string]string{
		"table.concat":         "table.concat(many)",
		"string.gsub":          "string.rep('a', 300):gsub('a', s)",
		"string.format":        "string.format(string.rep('%s', 300), unpack(many))",
		"string.rep":           "fill(150, function() return s:rep(2) end)",
		"concatenation":        "for i = 1, 8 do s = s .. s end",
		"cjson.encode":         "cjson.encode(many)",
		"cjson.new":            "fill(100000, function() return cjson.new() end)",
		"cmsgpack.pack":        "cmsgpack.pack(many)",
		"struct.pack":          "struct.pack(string.rep('c0', 300), unpack(many))",
		"loadstring":           "fill(400, function() return loadstring(" + longChunk + ") end)",
		"substrings":           "fill(150, function() return s:rep(2):sub(1, 1) end)",
		"matches":              "fill(150, function() return s:rep(2):match('.') end)",
		"iterators":            "fill(150, function() return s:rep(2):gmatch('.') end)",
		"suspended coroutines": fmt.Sprintf(resumed, "coroutine.yield()"),
		"dead coroutines":      fmt.Sprintf(resumed, ""),
		"many replies":         stored + "fill(300, function() return server.call('GET', 'k') end)",
		"nested replies":       stored + "fill(150, function() return server.call('MGET', 'k', 'k') end)",
		"a long reply":         stored + "server.call('MGET', unpack(fill(300, function() return 'k' end)))",
		"the result":           "return many",
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, "lua-memory-limit 4mb")
			reply := r.Do("EVAL", prelude+script, "0")
			if reply.IsError() && !strings.Contains(reply.Text, "memory") {
				t.Errorf("got %s, want success or a memory error", reply)
			}
			r.wantPeakBelow(96 << 20)
			r.MustDo("EVAL", prelude, "0")
		})
	}
}

// Compiled expressions nest on Go's stack, so their depth counts along with that of the calls.
func TestScriptStacksAreLimited(t *testing.T) {
	const recursion = `local function g(x) return x end
		local function f(n) if n == 0 then return coroutine.running() and coroutine.yield() or 0 end return %s end `
	testkit.Long(t, "its scripts grow stacks of hundreds of megabytes")
	stopToCollect(t)
	for _, c := range []struct{ step, run string }{
		{"f(n-1) + 1", "f(-1)"},
		{"f(n-1) + 1", "local t = {} for i = 1, 2000 do t[i] = coroutine.wrap(f) t[i](1000) end"},
		{strings.Repeat("g(", 90) + "f(n-1)" + strings.Repeat(")", 90) + " + 0", "f(19000)"},
		{"f(n-1)" + strings.Repeat("+n", 9_000), "f(19000)"},
	} {
		r := start(t, "lua-memory-limit 32mb")
		reply := r.Do("EVAL", fmt.Sprintf(recursion, c.step)+c.run, "0")
		hitLimit := strings.Contains(reply.Text, "stack overflow") || strings.Contains(reply.Text, "memory")
		if reply.IsError() && !hitLimit {
			t.Errorf("%.20s: got %s, want success, a stack overflow or a memory error", c.step, reply)
		}
		r.wantPeakBelow(768 << 20) // a stack of 128 MB that doubles takes 384 for a moment
		if reply := r.Do("EVAL", fmt.Sprintf(recursion, "f(n-1) + 1")+"return f(10000)", "0"); reply.Int() != 10_000 {
			t.Errorf("a moderate recursion afterwards = %s, want 10000", reply)
		}
		r.server.Kill()
	}
}
