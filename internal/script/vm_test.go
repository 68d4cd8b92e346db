package script_test

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

const mb = 1 << 20

// memory returns a field of INFO memory or of MEMORY STATS.
func memory(t *testing.T, c *testkit.Client, name string) int64 {
	t.Helper()
	stats := c.MustDo("MEMORY", "STATS").Elems
	for i := 0; i < len(stats); i += 2 {
		if stats[i].Text == name {
			return stats[i+1].Int()
		}
	}
	return int64(c.InfoInt(name))
}

func wantMemory(t *testing.T, c *testkit.Client, least, most int64, names ...string) {
	t.Helper()
	for _, name := range names {
		if n := memory(t, c, name); n < least || n > most {
			t.Errorf("%s is %d, want %d to %d", name, n, least, most)
		}
	}
}

func TestSourcesCountTowardMaxmemory(t *testing.T) {
	for command, fields := range map[string][]string{
		"FUNCTION": {"used_memory_scripts", "used_memory_functions", "functions.caches"},
		"SCRIPT":   {"used_memory_scripts", "used_memory_scripts_eval", "lua.caches"},
	} {
		c := testkit.StartSigrun(t).Dial(t)
		for i := range 256 {
			code := fmt.Sprintf("redis.register_function('f%d', function() end) --%s", i, strings.Repeat("x", 32<<10))
			if command == "FUNCTION" {
				code = fmt.Sprintf("#!lua name=l%d\n%s", i, code)
			}
			c.MustDo(command, "LOAD", code)
		}
		wantMemory(t, c, 8*mb, 9*mb, fields...)
		wantMemory(t, c, 8*mb, 16*mb, "used_memory_overhead", "overhead.total")
		c.MustDo("CONFIG", "SET", "maxmemory", "8mb")
		wantReply(t, c.Do("SET", "k", "v"), "OOM")
		c.MustDo(command, "FLUSH")
		wantMemory(t, c, 0, 0, fields...)
		c.MustDo("SET", "k", "v")
	}
}

func TestLibraryBytesFollowChanges(t *testing.T) {
	const code = "#!lua name=l\nredis.register_function('f', function() end)"
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("FUNCTION", "LOAD", code)
	size, dump := memory(t, c, "used_memory_functions"), c.MustDo("FUNCTION", "DUMP").Text
	c.MustDo("FUNCTION", "LOAD", "REPLACE", code)
	for _, policy := range []string{"APPEND", "REPLACE", "FLUSH"} {
		c.Do("FUNCTION", "RESTORE", dump, policy)
		wantMemory(t, c, max(size, 1), size, "used_memory_functions")
	}
	c.MustDo("FUNCTION", "DELETE", "l")
	wantMemory(t, c, 0, 0, "used_memory_functions")
}

func TestDeletedLibrariesShareTheirMeasurements(t *testing.T) {
	const libraries = 200
	c := testkit.StartSigrun(t).Dial(t)
	for i := range libraries {
		code := fmt.Sprintf("#!lua name=l%d\nredis.register_function('f%[1]d', function() end)", i)
		c.MustDo("FUNCTION", "LOAD", code)
	}
	sizes := map[int]bool{}
	for i := range libraries {
		c.MustDo("FUNCTION", "DELETE", fmt.Sprint("l", i))
		sizes[c.InfoInt("used_memory_vm_functions")] = true
	}
	if len(sizes) < 16 || len(sizes) > libraries/3 {
		t.Errorf("%d measurements, want one for each of the last 16 libraries and few more", len(sizes))
	}
}

// TestLuaMemoryIsWhatIsAlive: INFO counts what functions keep, and not the garbage of scripts.
func TestLuaMemoryIsWhatIsAlive(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.MustDo("EVAL", "for i = 1, 8 do ARGV[i] = string.rep('x', 2^20) end", "0")
	c.MustDo("EVAL", "return 1", "0")
	wantMemory(t, c, 1, mb/4, "used_memory_lua")

	c.MustDo("FUNCTION", "LOAD",
		"#!lua name=l\nlocal kept redis.register_function('f', function() kept = string.rep('x', 2^22) end)")
	for range 3 {
		c.MustDo("FCALL", "f", "0")
		wantMemory(t, c, 4*mb, 5*mb, "used_memory_vm_functions")
	}
	c.MustDo("FUNCTION", "DELETE", "l")
	wantMemory(t, c, 0, mb/4, "used_memory_vm_functions")

	const collect = "local s = string.rep('x', 2^22) s = nil collectgarbage() return " +
		"tostring(collectgarbage('count') < 1024)"
	wantReply(t, c.Do("EVAL", collect, "0"), "true")
}

func TestMemoryErrorsNameTheSetting(t *testing.T) {
	const want = "not enough memory (lua-memory-limit is 1048576 bytes)"
	c := testkit.StartSigrun(t, "--lua-memory-limit", "1mb").Dial(t)
	wantReply(t, c.Do("EVAL", "return #string.rep('x', 2^21)", "0"), want)
	wantReply(t, c.Do("EVAL", strings.Repeat("type(1) ", 10_000), "0"), want)
}

// Outside a quorum group, a script that exceeds its limit has failed like any other.
func TestTransactionGoesOnAfterTheMemoryLimit(t *testing.T) {
	c := testkit.StartSigrun(t, "--lua-memory-limit", "1mb").Dial(t)
	c.MustDo("SETRANGE", "large", "2000000", "x")
	for _, script := range []string{
		"return string.rep('x', 2000000)",
		"return server.call('GET', 'large')",
		"local s = string.rep('x', 300000) return {s, s, s, s}",
	} {
		replies := c.Pipeline([]string{"MULTI"}, []string{"EVAL", script, "0"}, []string{"SET", "a", "1"},
			[]string{"EXEC"})
		got := replies[3].Elems
		if len(got) != 2 || got[0].Cause() != "ERR" || !strings.Contains(got[0].Text, "lua-memory-limit") ||
			!got[1].IsOK() {
			t.Errorf("EXEC with %q = %.200s, want an error that names the setting, and OK", script, replies[3])
		}
	}
}

// TestInsecureAPI compares getfenv, setfenv and newproxy with a real server's, switched off and on.
func TestInsecureAPI(t *testing.T) {
	args := []string{"--enable-protected-configs", "yes"}
	peer, ours := testkit.StartPeer(t, args...).Dial(t), testkit.StartSigrun(t, args...).Dial(t)
	ours.MustDo("FUNCTION", "LOAD",
		"#!lua name=l\nredis.register_function('f', function() return type(rawget(_G, 'getfenv')) end)")
	for _, step := range []struct{ on, kind string }{{"no", "nil"}, {"yes", "function"}, {"no", "nil"}} {
		peer.MustDo("CONFIG", "SET", "lua-enable-insecure-api", step.on)
		ours.MustDo("CONFIG", "SET", "lua-enable-insecure-api", step.on)
		wantReply(t, ours.Do("FCALL", "f", "0"), step.kind)
		for _, script := range []string{
			"return {getfenv() == _G, getfenv(0) == _G, getfenv(type) == _G, select(2, pcall(getfenv, 1)) == _G}",
			"setfenv(1, {x = 1}) y = 2 return (function() return x + y end)()",
			"local function f() return x end return {setfenv(f, {x = 1})(), setfenv(f, {y = 0, x = 2})(), getfenv(f).x}",
			"local function f() setfenv(2, setmetatable({x = 5}, {__index = _G})) end f() return tostring(x)",
			"local g = _G setfenv(0, {x = 3}) local f = loadstring('return x') setfenv(0, g) return f()",
			"getfenv().x = 1", "getfenv(2)", "getfenv(-1)", "setfenv(type, {})", "setfenv(1)", "setfenv(nil, {})",
			"return {type(newproxy()), getmetatable(newproxy(false)) == nil, newproxy() == newproxy()}",
			"local p = newproxy(true) local m = getmetatable(p) m.__len = function() return 7 end m.__index = {a = 1} " +
				"m.__eq = function() return true end return {#p, newproxy(p).a, p == newproxy(p), p}",
			"newproxy(1)", "newproxy('')", "newproxy(newproxy())", "next(newproxy(true))",
		} {
			want := peer.Do("EVAL", script, "0").String()
			for range 2 { // an environment does not outlive its run
				if got := ours.Do("EVAL", script, "0").String(); got != want {
					t.Errorf("%s: %s\nvalkey: %s\nsigrun: %s", step.on, script, want, got)
				}
			}
		}
	}
}
