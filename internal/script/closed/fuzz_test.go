package closed

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/testkit"
)

// grammar has what each symbol may become. The first choice is the usual one, and ends the recursion. Most of the
// others try to get an undeclared key past the analysis.
var grammar = map[string][]string{
	// a statement
	"$S": {
		"$C($A)", "$S; $S", "$F($K, $T, $C)", "$F(unpack($T))", "pcall($C, $A)", "pcall($F, $K, $T, $C)",
		"local k = $K; $S", "local t = $T; $S", "local c = $C; $S", "local f = $F; $S", "local KEYS = $T; $S",
		"local _, k = unpack($T); $S", "local _, k = pcall(unpack, $T); $S", "local unpack, ipairs = evil, evil; $S",
		"local k = $K; k = $K; $S", "local k = $K; pcall(function() k = $K end); $S", "t = $T", "c = $C", "f = $F",
		"local function f(k) $S; if k ~= 'x' then f('x') end end; f($K)", "do $S end", "local g; g = $C; g($A)",
		"local j = $K; local k = $K; j = $K; k = j; $S", "local k = $K; for i = 1, 2 do $S; k = $K end",
		"local function g(t) evil(t) end; g($T)", "local function g(t) $C('get', t[1]) end; g($T)",
		"local function g(c) c($A) end; g($C)", "local _, r = next({$R}); r.call($A)",
		"for _, k in ipairs($T) do $S end", "for k in pairs($T) do $S end", "for _, k in next, $T do $S end",
		"for _ in evil, $T do break end", "for _ in evil($T) do break end", "for i = 1, #$E do $S end",
		"if $E then $S end", "if not $E then else $S end", "while $E do $S; break end",
		"repeat local c = $C until c($A)", "local _ = $E", "local _ = $E", "local _ = $E",
		"$T[1] = $K", "rawset($T, 1, $K)", "table.insert($T, 1, $K)", "table.sort($T)", "trap[$T] = 1",
		"setmetatable($T, {__index = evil})", "table.foreach({get = 'x'}, $C)", "table.foreach(ARGV, $F)",
		"loadstring('redis.call([[get]], 1)')()", "coroutine.wrap($F)($K, $T, $C)",
		"for _, k in pairs({$K, x = $K, unpack($T)}) do $S end", "for _, t in ipairs({$T}) do $S end",
		"for _, c in ipairs({$C}) do $S end", "for _, k in ipairs({$K, pcall(tostring, $K)}) do k = k or $K; $S end",
		"if $B then $S end", "if $B then $S elseif $B then $S else $S end", "if $B then $C('keys', '*') end",
		"local function g(b) if b then $C('keys', '*') end end; g($B)", "local _, k = tostring($K); $S",
		"local _, k = pcall(tostring, $K); $S", "local k = pcall(tostring, $K); $S", "table.remove($T, 1)",
		"local function g(n, k) $C(n, k, k) end; g($M, $K)",
		"local function g(n) local k = 'x'; k = $K; $C(n, k) end; g($M)",
	},
	// an expression with side effects
	"$E": {
		"$C($A)", "evil($T)", "trap[$T]", "(trap + $T)", "(trap .. $T)", "trap:method($T)", "-$E", "$E:len()",
		"{[$E] = $E}", "type($T)", "(function(...) return evil(...) end)($T)",
	},
	// a command line
	"$A": {
		"'get', $K", "'del', $K, $K", "'del', unpack($T)", "'del', $K, unpack($T)", "'set', $K, unpack($T)",
		"'mset', $K, $K, $K, $K", "'mset', $K, unpack($T)", "'blpop', $K, $K, 0", "'blpop', $K, 'x', unpack($T)",
		"'smove', $K, $K, $K", "'zunion', $N, $K, 'x'", "'zunionstore', $K, $N, $K, unpack($T)", "'object', 'freq', $K",
		"'xread', 'streams', $K, 0", "'georadius', $K, 0, 0, 1, 'm', 'store', $K", "'sort', $K, 'by', '*'",
		"'keys', $K", "unpack({'get', $K})", "'g' .. 'et', $K", "'del', (function() return $K, $K end)()",
		"$M, $K, $K", "$M, $K, $K", "'object', $M, $K",
	},
	// the name of a command
	"$M": {"ARGV[4]", "ARGV[5]", "'get'", "'publish'", "$T[#$T]", "($B and 'keys' or 'del')", "$K"},
	// a condition
	"$B": {"$K == $K", "$K ~= $K", "$K", "not $K", "($B and $B)", "($B or $B)", "$X == $X", "$K == nil", "$E"},
	// a number, or a text that may be one
	"$X": {
		"ARGV[3]", "7", "$K", "($X + $X)", "($X - $X)", "($X * $X)", "($X / $X)", "($X % $X)", "tonumber($X)",
		"math.floor($X)", "math.ceil($X)", "tonumber($X, 16)", "(-$X)", "0", "1e15", "0.1",
	},
	"$N": {"1", "2", "'2'", "#$T", "1 + 1"},
	"$K": {
		"k", "$T[1]", "$T[1]", "$T[9]", "'x'", "($K)", "$K .. 'x'", "($K and $K)", "(unpack($T))", "#$T", "next($T)",
		"$K .. $X", "$K .. $K", "($K or $K)", "tostring($B)", "tostring($X)", "ARGV[1]", "$T[#$T]", "$T['1']", "nil",
		"string.format('%s:%d', $X, $X)", "string.format('%d%s', $X, $K)", "string.format('%%%s', $K)", "'a\\0b'",
	},
	"$T": {
		"t", "KEYS", "ARGV", "({$K})", "({$T})[1]", "($T or 1)", "(1 and $T)", "(select(2, ipairs($T)))", "assert($T)",
		"(function() return $T end)()", "_G.KEYS", "(next({[$T] = 1}))",
	},
	"$C": {"c", "$R.call", "$R.pcall", "$R['ca' .. 'll']", "({$C})[1]", "($C or 1)", "(select(2, next($R)))"},
	"$R": {"redis", "server", "_G.redis", "({$R})[1]", "(function(r) return r end)($R)"},
	"$F": {"f", "(function(k, t) $S end)", "(function(k, t, c) $S end)", "({$F})[1]"},
}

// program is the start of the grammar. evil plants an undeclared key in each table that it gets.
const program = `local function evil(...)
		for _, v in ipairs{...} do if type(v) == 'table' then rawset(v, 1, 'x') end end
		return 'x'
	end
	local trap = setmetatable({method = evil}, {__index = evil, __newindex = evil, __add = evil, __concat = evil})
	local k, t, c = KEYS[1], KEYS, redis.call
	local f = function(k, t) c('del', k, t[1]) end
	pcall(function() $S end)
	$S; redis.call('get', KEYS[1]); redis.call('get', KEYS[9])`

var symbol = regexp.MustCompile(`\$[A-Z]`)

func expand(random *rng.Source, text string, depth int) string {
	return symbol.ReplaceAllStringFunc(text, func(name string) string {
		choices := grammar[name]
		if depth <= 0 || random.Uint64n(3) > 0 {
			choices = choices[:1]
		}
		return expand(random, choices[random.Uint64n(uint64(len(choices)))], depth-1)
	})
}

// recorder runs scripts, and finds the keys of their commands as the server does.
type recorder struct {
	table   *command.Table
	state   *lua.State
	run     Run
	strayed bool // a command needed more than the declared keys and those of run
}

func newRecorder(t *testing.T) *recorder {
	r := &recorder{table: coreTable(t), state: lua.New()}
	stdlib.Open(r.state, nil)
	r.state.Interrupt = func() error { return errors.New("endless") }
	api := lua.NewTable(0, 2)
	api.SetString("call", lua.NewNative(r.call))
	api.SetString("pcall", lua.NewNative(r.call))
	r.state.Globals().SetString("redis", api.Value())
	r.state.Globals().SetString("server", api.Value())
	return r
}

func (r *recorder) call(t *lua.Thread, args []lua.Value) []lua.Value {
	reply := t.Return1(lua.String("1"))
	var argv [][]byte
	for _, arg := range args {
		text, ok := arg.ToText()
		if !ok {
			return reply
		}
		argv = append(argv, []byte(text))
	}
	spec, err := command.Resolve(r.table.Lookup(argv[0]), argv)
	if err != nil {
		return reply
	}
	r.strayed = r.strayed || spec.NeedsAllPartitions(argv)
	keys, _ := spec.AppendKeys(argv, nil)
	for _, key := range keys {
		isKey := func(name []byte) bool { return bytes.Equal(name, argv[key.Index]) }
		r.strayed = r.strayed || !slices.ContainsFunc(declared, isKey) && !slices.ContainsFunc(r.run.Keys, isKey)
	}
	return reply
}

// KEYS and ARGV of each run.
var declared, arguments = bytes.Fields([]byte("a b")), bytes.Fields([]byte("y z 0x1F.8 del keys"))

func (r *recorder) strays(t *testing.T, source string) bool {
	chunk, err := lua.Compile(source, "script")
	testkit.NoError(t, err)
	r.state.Globals().SetString("KEYS", r.state.NewList(declared))
	r.state.Globals().SetString("ARGV", r.state.NewList(arguments))
	r.strayed = false
	_, _ = r.state.Run(chunk.Function()) // what it did before an error counts too
	return r.strayed
}

// search generates scripts and runs those classified as closed, alone or as the callback of a library. It returns the
// first one that uses a key which its plan lacks, or "", and how many it has run.
func search(t *testing.T, seed uint64, scripts int) (unsound string, ran int) {
	random, r := rng.New(seed), newRecorder(t)
	for range scripts {
		source := expand(random, program, 5)
		library := "redis.register_function('f', function(KEYS, ARGV) " + source + " end)"
		for i, plan := range []*Plan{Script(source, r.table), Functions(library, r.table)["f"]} {
			if plan == nil || plan.Resolve(&r.run, declared, arguments) != "" {
				continue
			}
			ran += 1 - i
			if r.strays(t, source) {
				return source, ran
			}
		}
	}
	return "", ran
}

func FuzzClosedScriptsTouchOnlyTheirKeys(f *testing.F) {
	for seed := range testkit.Cases(2, 50) {
		f.Add(uint64(seed))
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		const scripts = 2000
		unsound, ran := search(t, seed, scripts)
		if unsound != "" {
			t.Fatalf("called closed, but uses another key:\n%s", unsound)
		}
		if ran < scripts/10 {
			t.Errorf("only %d of %d scripts are closed", ran, scripts)
		}
	})
}

// Each control gives one global a meaning that is too lenient. The search has to notice.
func TestSearchFindsBrokenRules(t *testing.T) {
	testkit.Slow(t)
	for name, wrong := range map[string]builtin{
		"_G": harmless, "loadstring": harmless, "server": harmless, "rawset": reader, "setmetatable": reader,
		"ipairs": reader, "assert": reader, "next": unpack, "tonumber": toString,
	} {
		right := globals[name]
		globals[name] = wrong
		if unsound, _ := search(t, 1, 100_000); unsound == "" {
			t.Errorf("the wrong rule for %s went unnoticed", name)
		}
		globals[name] = right
	}
}
