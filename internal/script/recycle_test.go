package script_test

import (
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestFunctionsKeepTheirValues has a function store an argument in each place that outlives a call. Between calls,
// another library's function overwrites all memory that is recycled.
func TestFunctionsKeepTheirValues(t *testing.T) {
	c := testkit.StartSigrun(t, "--enable-protected-configs", "yes").Dial(t)
	c.MustDo("FUNCTION", "LOAD", "#!lua name=other\nredis.register_function('other', function(keys, args) "+
		"return {args[1] .. '!', {keys}, function() return args end} end)")
	check := func(declare, store, load string) {
		t.Helper()
		c.MustDo("FUNCTION", "LOAD", "REPLACE", "#!lua name=l\n"+declare+
			" redis.register_function('store', function(_, args) "+store+" end)"+
			" redis.register_function('load', function() return "+load+" end)")
		c.MustDo("FCALL", "store", "0", "kept")
		c.MustDo("FCALL", "other", "0", "lost")
		wantReply(t, c.Do("FCALL", "load", "0"), "kept")
	}
	check("local v", "v = args[1]", "v")
	check("local v", "(function() v = function() return args end end)()", "v()[1]")
	check("local t = {}", "t.v = args", "t.v[1]")
	check("local t = {{}} local function get() return t[1] end", "rawset(get(), args[1], 1)", "(next(get()))")
	c.MustDo("CONFIG", "SET", "lua-enable-insecure-api", "yes")
	check("local function get() return v end", "setfenv(get, {v = args[1]})", "get()")
}

// TestKeptTextsAreCloned checks that code which retains a script's string copies it, since the next run overwrites the
// bytes.
func TestKeptTextsAreCloned(t *testing.T) {
	c := testkit.StartSigrun(t).Dial(t)
	c.Do("EVAL", "collectgarbage(ARGV[1], 150) return {err = ARGV[2]}", "0", "setpause", "MINE went wrong")
	pause := c.MustDo("EVAL", "return collectgarbage('setpause', 200)", "0", strings.Repeat("x", 100)).Int()
	if pause != 150 {
		t.Errorf("collectgarbage('setpause') = %d, want the previous value 150", pause)
	}
	wantReply(t, c.Do("INFO", "errorstats"), "errorstat_MINE:count=1")
}

// TestDroppedReplies checks that a redis.call whose result is unused skips only the conversion of its reply.
func TestDroppedReplies(t *testing.T) {
	c := testkit.StartSigrun(t, "--lua-memory-limit", "1mb").Dial(t)
	c.MustDo(append([]string{"RPUSH", "list"}, strings.Split(strings.Repeat("x", 20_000), "")...)...)
	for script, want := range map[string]string{
		"redis.call('set', 'k', 'v') return redis.call('get', 'k')":                              "v",
		"redis.call('get', 'list') return 'went on'":                                             "WRONGTYPE",
		"redis.pcall('get', 'list') return 'went on'":                                            "went on",
		"redis.call('lrange', 'list', 0, -1) return 'went on'":                                   "not enough memory",
		"local got string.gsub('ping', '.+', function(s) got = redis.call(s).ok end) return got": "PONG",
	} {
		wantReply(t, c.Do("EVAL", script, "0"), want)
	}
}
