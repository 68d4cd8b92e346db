package closed

import (
	"bytes"
	"maps"
	"slices"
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
		for _, key in ipairs({KEYS[2], unpack(KEYS)}) do redis.call('expire', key, 1) end
		local key = KEYS[1] if ARGV[1] then key = KEYS[2] end redis.call('get', key)
		pcall(redis.call, 'get', KEYS[1]) pcall(function() redis.call('get', KEYS[1]) end)
		if redis.replicate_commands then return cjson.encode(redis.REDIS_VERSION) end`
	openScripts = `syntax error
		redis.call('get', redis.call('lpop', KEYS[1]))
		redis.call('get', KEYS[1] .. ':' .. redis.call('incr', KEYS[2]))
		redis.call('get', ARGV[#ARGV] .. ARGV[#KEYS])
		redis.call('get', 1 + 1)
		redis.call('get', string.format('%05d', ARGV[2]))
		table.remove(ARGV, 1) redis.call('get', ARGV[1])
		table.remove(ARGV, 1) if ARGV[1] == 'y' then redis.call('flushall') end
		local key = KEYS[1] key = key .. ':x' redis.call('get', key)
		redis.call(unpack(ARGV))
		redis.call(redis.call('get', KEYS[1]), KEYS[1])
		redis.call('key' .. 's', KEYS[1])
		if ARGV[1] == 'x' then redis.call('flushall') end
		if ARGV[1] == 'y' then return elseif tonumber(ARGV[2]) == 120 then redis.call('flushall') end
		for _, arg in ipairs(ARGV) do if arg == 'never' then redis.call('flushall') end end
		redis.call()
		KEYS = ARGV
		redis.call('select', 1)
		redis.call('move', KEYS[1], 1)
		redis.call('copy', KEYS[1], KEYS[2], 'db', 1)
		redis.call('restore', KEYS[1], 0, ARGV[1])
		redis.call('sort_ro', KEYS[1], 'by', '*')
		redis.call('migrate', 'host', 1, KEYS[1], 0, 0)
		redis.call('scan', 0)
		redis.call('randomkey')
		redis.call('dbsize')
		redis.call('pubsub', 'numsub', 'news')
		local m = {math} m[1].randomseed(1)
		cjson.encode_number_precision(3)
		collectgarbage('setpause', 1)
		getfenv().redis.call('get', 'x')
		redis.register_function('f', function() end)`
)

// needsOf returns the further keys of a run with some fixed arguments, sorted and with spaces between them, or why it
// is open.
func needsOf(plan *Plan) (keys, why string) {
	var run Run
	why = plan.Resolve(&run, bytes.Fields([]byte("a b")), bytes.Fields([]byte("x 120 PUBLISH smove")))
	if run.Links {
		run.Keys = append(run.Keys, []byte("~links"))
	}
	slices.SortFunc(run.Keys, bytes.Compare)
	return string(bytes.Join(slices.CompactFunc(run.Keys, bytes.Equal), []byte(" "))), why
}

func TestScript(t *testing.T) {
	table := coreTable(t)
	for want, scripts := range map[bool]string{true: closedScripts, false: openScripts} {
		for source := range strings.Lines(scripts) {
			if keys, why := needsOf(Script(source, table)); (why == "") != want || want && keys != "" {
				t.Errorf("closed should be %v, got keys %q and %q: %s", want, keys, why, source)
			}
		}
	}
}

func TestComputedKeys(t *testing.T) {
	table := coreTable(t)
	for source, want := range map[string]string{
		"redis.call('incr', KEYS[1] .. ':' .. ARGV[1])":                       "a:x",
		"redis.call('incr', KEYS[1] .. math.floor(ARGV[2] / 7))":              "a17",
		"redis.call('incr', KEYS[1] .. tonumber(ARGV[2]) % 7 / 4)":            "a0.25",
		"redis.call('get', tostring(ARGV[2] + 1)) redis.call('get', 'k')":     "121 k",
		"redis.call('get', (ARGV[9] or 'default') .. tostring(ARGV[9]))":      "defaultnil",
		"if ARGV[9] then redis.call('get', KEYS[1] .. ARGV[9]) end":           "",
		"for _, k in ipairs(KEYS) do redis.call('get', k .. ':n') end":        "a:n b:n",
		"redis.call('get', string.format('%s:%d!', KEYS[2], ARGV[2] / -7))":   "b:-17!",
		"redis.call('del', unpack(ARGV))":                                     "120 PUBLISH smove x",
		"local function f(k) redis.call('get', k .. '!') end f(KEYS[2]) f(1)": "1! b!",
		"local k = 'p' if math.pi then k = 'q' end redis.call('get', k)":      "p q",
		"redis.call(ARGV[3], redis.call('get', KEYS[1]), 0)":                  "",
		"redis.call('spublish', 'news', 1)":                                   "news",
		"redis.call(ARGV[4], KEYS[1], ARGV[1], ARGV[2])":                      "x",
		"redis.pcall(ARGV[1], 'no command')":                                  "",
		"local function f(c, k) redis.call(c, k) end f('get', 'k')":           "k",
		"if ARGV[1] == 'y' then redis.call('flushall') end":                   "",
		"if ARGV[2] ~= 120 then return 1 else redis.call('flushall') end":     "",
		"redis.call('rename', KEYS[1], KEYS[2])":                              "~links",
		"return math.random()":                                                string(generatorKey),
	} {
		if keys, why := needsOf(Script(source, table)); keys != want || why != "" {
			t.Errorf("%s: got %q and %q, want %q", source, keys, why, want)
		}
	}
}

func TestReasonNamesTheLine(t *testing.T) {
	const get = "local function get(key)\n return redis.call('get', key)\n end\n"
	table := coreTable(t)
	for source, want := range map[string]string{
		get + "get(get(KEYS[1]))":            "line 4 uses a key that cannot be computed beforehand",
		get + "\nredis.call('client', 'id')": "line 5 calls CLIENT ID",
		"\nreturn loadstring":                "line 2 uses an unknown global or one that may reach beyond the script",
	} {
		if _, why := needsOf(Script(source, table)); why != want {
			t.Errorf("%q: got %q, want %q", source, why, want)
		}
	}
}

func TestRunWithTooMuchToComputeIsOpen(t *testing.T) {
	plan := Script("for i = 1, #ARGV do redis.call('get', 'k' .. ARGV[i]) end", coreTable(t))
	for name, args := range map[string][][]byte{
		"many": slices.Repeat([][]byte{{'x'}}, 300), "long": {make([]byte, maxText)},
	} {
		if why := plan.Resolve(new(Run), nil, args); why != whyTooMany {
			t.Errorf("%s arguments: got %q", name, why)
		}
	}
}

func TestManyArgumentsDoNotCountAsComputedKeys(t *testing.T) {
	plan := Script("for i = 1, #KEYS do redis.call('sadd', KEYS[i] .. ':s', unpack(ARGV)) end", coreTable(t))
	var run Run
	why := plan.Resolve(&run, [][]byte{{'k'}}, slices.Repeat([][]byte{{'x'}}, 300))
	if why != "" || len(run.Keys) != 1 {
		t.Errorf("got the keys %q and %q, want only k:s", run.Keys, why)
	}
}

func TestFunctions(t *testing.T) {
	const library = `local function get(key) return redis.call('get', key) end
		local function good(keys) return get(keys[1]) end
		local function bad(keys, args) return get(get(args[1])) end
		local register = redis.register_function
		register('good', good)
		register('bad', bad)
		`
	table := coreTable(t)
	for more, want := range map[string]string{
		"register{function_name = 'f', callback = good, flags = {'no-writes'}}": "good f",
		"register('f', function(k, a) return good(k) end)":                      "good f",
		"register('f', function(k, a) return good(a) end)":                      "good f",
		"register('f', function(k, a, more) return good(more) end)":             "good",
		"local t = {function() get('k') end}":                                   "",
		"register('f', function() return get(KEYS[1]) end)":                     "good",
		"register('f', function() return math.random() end)":                    "good f",
		"register('f', get)": "good",
		"if 1 then register('f', bad) else register('f', good) end":       "good",
		"register{function_name = 'f', callback = good, CALLBACK = bad}":  "",
		"if 1 then register('f' .. '', bad) else register('f', good) end": "",
		"local function add() register('f', bad) end add()":               "",
		"local version = redis.REDIS_VERSION":                             "",
		"get = bad":                                                       "",
	} {
		got, wanted := map[string]bool{}, map[string]bool{}
		for name, plan := range Functions(library+more, table) {
			if _, why := needsOf(plan); why == "" {
				got[name] = true
			}
		}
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
	if _, why := needsOf(Script(source, coreTable(t))); why != "" {
		t.Errorf("the script is open because %s", why)
	}
}

// Each function here has twice the keys of the one before.
func TestScriptWithTooManyKeysIsOpen(t *testing.T) {
	source := "local f = function(k) redis.call('get', k) end " +
		strings.Repeat("local f = function(k) f(k .. 'a') f(k .. 'b') end ", 20) + "f(KEYS[1])"
	if _, why := needsOf(Script(source, coreTable(t))); why != "it is too large to analyze" {
		t.Errorf("got %q", why)
	}
}
