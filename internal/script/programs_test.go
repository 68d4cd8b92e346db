package script_test

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/testkit"
)

// grammar maps each nonterminal, a capital letter, to its productions, shortest first. The programs avoid behavior that
// C Lua leaves unspecified: the order of pairs, the length of tables with holes, the sign of NaN, and out-of-range
// conversions to integers. They also avoid the sign of zero, which a constant loses in C Lua if its function has
// another zero.
var grammar = map[byte][]string{
	// a statement
	'C': {
		"x = V", "y = V", "t.k = V", "t[#t+1] = V", "x, y = y, x", "t = T", "n = n + 1", "x, y = V, V, V", "t[1] = V",
		"u = {}",
		"do local a, b = N, V a = a + 1 b = a * a b = b % 3 b = a - b x = a < b y = b / 2 end",
		"for i = I, I, A do x = i C end", "for k, v in pairs({k = 1, N, j = 2}) do x = k C end",
		"x = n + (function() n = n + 1 return N end)()", "u = {N, [I] = S, N}",
		"if B then C else C end", "if B then C elseif B then C end", "for i = 1, I do C end",
		"for i = 3, 1, -1 do x = i C end", "do local x = V C C end",
		"while n < 5 do n = n + 1 C end", "repeat local z = V n = n + 1 C until n > 3 or z",
		"for i, v in ipairs(T) do x = v if i > 3 or B then break end C end",
		"local function f(a, ...) C return a, ... end x, y = f(V, V)",
		"x = (function(...) return select('#', ...) end)(V, V)",
		"local function f(a) if a <= 0 then return V end return f(a - 1) end x = f(I)",
		"x = function() n = n + 1 return V end y = x()",
		"x, y = pcall(function() C error(V) end)", "x, y = pcall(error, V, I)", "x, y = pcall(function() return F end)",
		"x = redis.pcall('set', S, S)", "x = redis.call('get', S)",
		"for w, v in string.gmatch(S, P) do t[#t+1] = w x = v end", "x, y = string.find(S, P, I)",
		"x, y = string.gsub(S, P, R)", "x, y = string.match(S, P)",
		"table.insert(u, V)", "table.insert(u, 1, V or 1)", "x = table.remove(u)", "u = {N, N, N, N} table.sort(u)",
		"u = {S, S, S} table.sort(u, function(a, b) return a > b end)",
		"local c = coroutine.wrap(function(a) local b = coroutine.yield(a) C return b end) x = c(V) y = c(V)",
		"u = setmetatable({}, {__index = function(_, k) return V end, __add = function(a, b) return V end, __call = function(self, a) return a end}) x = u[S] y = u + N x = u(V)",
	},
	// an expression that may raise an error
	'F': {
		"x.k", "(x).k", "(t.k) + V", "x()", "y[V]", "x + V", "x .. V", "x < V", "#x", "-x", "t.k.k", "t.k()", "t:k()",
		"nope", "string.nope()", "string.rep()", "string.sub(V, V)", "tonumber(V, I)", "ipairs(x)",
		"table.concat({V or x, V or y})", "setmetatable(V, V)", "unpack(V)", "select(V, V)", "string.format('%d', V)",
		"math.floor(V)", "cjson.encode(V)", "redis.call(V, V)",
	},
	// any value
	'V': {
		"nil", "x", "y", "N", "S", "B", "T", "n", "(V and V)", "(V or V)", "t.k", "t[I]", "u[I]",
		"cjson.decode(cjson.encode(S))", "cmsgpack.unpack(cmsgpack.pack(V))", "type(V)",
	},
	'N': {
		"0", "1", "-3", "2.5", "7", "1e15", "0.1", "n", "(N + N)", "(N - N)", "(N * 2)", "(N / 3)", "(N % 7)",
		"(A ^ I)", "(1 - N)", "#S", "#T", "math.floor(N)", "math.max(N, N)", "math.abs(N)", "select('#', V, V)",
		"bit.band(I, 6)", "bit.lshift(I, 3)", "('5' + N)",
	},
	'A': {"1", "2", "3.5", "-4"},
	'I': {"1", "0", "2", "3", "-1", "-2", "5"},
	'S': {
		"''", "'abc'", "'a,b,,c'", "'12'", "' x '", "'A(b(c)d)'", "'k'", "[[\nl]]", "'\\65\\n%'", "(S .. S)",
		"(S .. N)", "tostring(N)", "string.sub(S, I, I)", "string.rep(S, I)", "string.upper(S)", "S:reverse()",
		"string.char(65 + I + 2)", "string.format('%5.2f|%s|%q', N, S, S)",
		"string.format('%-6s%03d%x%g', S, I + 2, I + 2, N)", "cjson.encode({N, S, B})", "struct.pack('>I2s', I + 2, S)",
		"table.concat({S, N}, S)", "redis.sha1hex(S)",
	},
	'B': {"true", "false", "N < N", "N <= N", "S < S", "V == V", "V ~= V", "not V", "(B and B)", "(B or B)"},
	'T': {"t", "u", "{}", "{(V or 1), (V or 2)}", "{N, S, B}", "{k = V, N}", "{unpack({N, S})}", "{S, {N}}"},
	// a pattern, and what replaces its matches
	'P': {
		"'b'", "'%a+'", "'(%w)(%w*)'", "'^%s*(.-)%s*$'", "'[^,]*'", "'.-b'", "'%b()'", "'()'", "'%f[%w]%w+'",
		"'[%d.-]'", "'(a)(b)?%1'", "'%'", "'('", "S",
	},
	'R': {"S", "'%1%0'", "'%%'", "{a = 'x', abc = 1}", "string.upper", "function(a) return V end"},
}

// frame is the Lua code around each generated program. It declares the variables, and reports their final values.
const frame = `local x, y, n, t, u = 1, 'b', 0, {}, {}
local function show(v, depth)
  if v ~= v then return 'nan' end
  if type(v) == 'string' or type(v) == 'number' then return tostring(v) end
  if type(v) ~= 'table' or depth == 4 then return type(v) == 'boolean' and tostring(v) or type(v) end
  local r = {}
  for i = 1, #v do r[i] = show(rawget(v, i), depth + 1) end
  return '{' .. table.concat(r, ' ') .. ' k=' .. show(rawget(v, 'k'), depth + 1) .. '}'
end
PROGRAM
return {show(x, 0), show(y, 0), n, show(t, 0), show(u, 0)}`

// expand appends text to b, replacing each standalone capital letter with a random production from grammar.
func expand(t *rapid.T, b *strings.Builder, text string, depth int) {
	quoted := false
	for i := range len(text) {
		c := text[i]
		if c == '\'' {
			quoted = !quoted
		}
		choices := grammar[c]
		if choices == nil || quoted || i > 0 && isWord(text[i-1]) || i+1 < len(text) && isWord(text[i+1]) {
			b.WriteByte(c)
			continue
		}
		if depth == 0 {
			choices = choices[:2]
		}
		expand(t, b, rapid.SampledFrom(choices).Draw(t, string(c)), max(depth-1, 0))
	}
}

// named matches the name of an operand in a Lua error message. Which operands have names depends on how C Lua uses its
// registers.
var named = regexp.MustCompile(`(?:local|global|field|upvalue|method) '\w+' \((a \w+ value)\)`)

func unnamed(r testkit.Reply) string { return named.ReplaceAllString(r.String(), "$1") }

func isWord(c byte) bool { return c|32 >= 'a' && c|32 <= 'z' || c == '_' }

// TestPrograms runs randomly generated Lua programs on a reference server and on Sigrun, and compares the results.
func TestPrograms(t *testing.T) {
	peer, ours := testkit.StartPeer(t).Dial(t), testkit.StartSigrun(t).Dial(t)
	rapid.Check(t, func(t *rapid.T) {
		var b strings.Builder
		for range rapid.IntRange(1, 8).Draw(t, "statements") {
			expand(t, &b, "C\n", 5)
		}
		program := strings.Replace(frame, "PROGRAM\n", b.String(), 1)
		peer.MustDo("FLUSHALL")
		ours.MustDo("FLUSHALL")
		if want, got := unnamed(peer.Do("EVAL", program, "0")), unnamed(ours.Do("EVAL", program, "0")); got != want {
			t.Fatalf("%s\nvalkey: %.500s\nsigrun: %.500s", b.String(), want, got)
		}
	})
}
