package closed

import (
	"maps"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/testkit"
)

// coreTable returns a table with all commands of the core.
func coreTable(t testing.TB) *command.Table {
	handlers := map[string]command.Handler{}
	for _, row := range catalog.Specs() {
		for _, spec := range append([]*command.Spec{row}, row.Sub...) {
			handlers[spec.Name] = func(*command.Ctx) error { return nil }
		}
	}
	table, err := command.NewTable(catalog.Specs(), handlers)
	testkit.NoError(t, err)
	return table
}

// These have one script in each line.
const (
	closedScripts = `return {KEYS, ARGV}
		if redis.call('get', KEYS[1]) == ARGV[1] then return server.pcall('DEL', KEYS[1]) end
		local call, key, name = redis.call, KEYS[#KEYS], 'set' call(name, key, math.floor(call('time')[1]))
		for _, k in ipairs(KEYS) do redis.call('hset', k, unpack(ARGV)) redis.call('echo', k) end
		for i = 1, table.getn(KEYS), 100 do redis.call('del', unpack(KEYS, i, i + 99)) end
		local from, to = unpack(KEYS) redis.call('lmove', from, to, ARGV[1], ARGV[2])
		redis.call('mset', KEYS[1], ARGV[1], KEYS[2], ARGV[2]) redis.call('blpop', KEYS[1], KEYS[2], 0)
		redis.call('zunionstore', KEYS[1], 2, KEYS[2], KEYS[3], 'weights', unpack(ARGV))
		redis.call('sintercard', #KEYS, unpack(KEYS)) redis.call('object', 'encoding', KEYS[1])
		local function get(k) return redis.call('get', k) end local function f(t) return get(t[1]) end f(KEYS)
		local key = KEYS[1] if ARGV[1] then key = KEYS[2] end redis.call('get', key)
		pcall(redis.call, 'get', KEYS[1]) pcall(function() redis.call('get', KEYS[1]) end)
		if redis.replicate_commands then return cjson.encode(redis.REDIS_VERSION) end`
	openScripts = `syntax error
		redis.call('get', KEYS[1] .. ':x')
		redis.call(ARGV[1], KEYS[1])
		redis.call('object', ARGV[1], KEYS[1])
		redis.call()
		KEYS = ARGV
		redis.call('select', 1)
		redis.call('move', KEYS[1], 1)
		redis.call('copy', KEYS[1], KEYS[2], 'db', 1)
		redis.call('rename', KEYS[1], KEYS[2])
		redis.call('sort_ro', KEYS[1], 'by', '*')
		redis.call('migrate', 'host', 1, KEYS[1], 0, 0)
		redis.call('scan', 0)
		redis.call('randomkey')
		redis.call('dbsize')
		redis.call('publish', 'news', 1)
		redis.call('spublish', KEYS[1], 1)
		return math.random()
		local m = {math} m[1].randomseed(1)
		cjson.encode_number_precision(3)
		collectgarbage('setpause', 1)
		getfenv().redis.call('get', 'x')
		redis.register_function('f', function() end)`
)

func TestScript(t *testing.T) {
	table := coreTable(t)
	for want, scripts := range map[bool]string{true: closedScripts, false: openScripts} {
		for source := range strings.Lines(scripts) {
			if Script(source, table) != want {
				t.Errorf("closed should be %v: %s", want, source)
			}
		}
	}
}

func TestFunctions(t *testing.T) {
	const library = `local function get(key) return redis.call('get', key) end
		local function good(keys) return get(keys[1]) end
		local function bad(keys, args) return get(args[1]) end
		local register = redis.register_function
		register('good', good)
		register('bad', bad)
		`
	table := coreTable(t)
	for more, want := range map[string]string{
		"register{function_name = 'f', callback = good, flags = {'no-writes'}}": "good f",
		"register('f', function(k, a) return good(k) end)":                      "good f",
		"register('f', function(k, a) return good(a) end)":                      "good",
		"register('f', function() return get(KEYS[1]) end)":                     "good",
		"register('f', function() return math.random() end)":                    "good",
		"register('f', get)": "good",
		"if 1 then register('f', bad) else register('f', good) end":       "good",
		"register{function_name = 'f', callback = good, CALLBACK = bad}":  "",
		"if 1 then register('f' .. '', bad) else register('f', good) end": "",
		"local function add() register('f', bad) end add()":               "",
		"local version = redis.REDIS_VERSION":                             "",
		"get = bad":                                                       "",
	} {
		got, wanted := Functions(library+more, table), map[string]bool{}
		maps.DeleteFunc(got, func(_ string, closed bool) bool { return !closed })
		for name := range strings.FieldsSeq(want) {
			wanted[name] = true
		}
		if !maps.Equal(got, wanted) {
			t.Errorf("%s: got %v, want %q", more, got, want)
		}
	}
}

// An analysis that visited a function at each call would take 2^150 steps here.
func TestLargeScript(t *testing.T) {
	source := "local f = function(k) redis.call('get', k) end " +
		strings.Repeat("local f = function(k) f(k) f(k) end ", 150) +
		"f(KEYS[1" + strings.Repeat("+0", 9000) + "])"
	if !Script(source, coreTable(t)) {
		t.Error("the script is classified as open, want closed")
	}
}
