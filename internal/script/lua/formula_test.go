package lua_test

import (
	"fmt"
	"testing"
)

// Every specialized closure must agree with the general ones, which are used for captured variables. A metamethod must
// run only once.
func TestFormulasAgreeWithGeneralArithmetic(t *testing.T) {
	const source = `local calls, meta = 0, {}
		for _, event in ipairs{'add', 'sub', 'mul', 'div', 'mod'} do
			meta['__' .. event] = function() calls = calls + 1 return calls end
		end
		local function formula(a, b) local r = 'text' r = %[1]s return r, %[1]s end
		local function general(a, b) local function capture() return a, b end return %[1]s, %[1]s end
		local function outcome(...)
			calls = 0
			local ok, x, y = pcall(...)
			return ok and x .. ' ' .. y .. ' ' .. calls or x:match('attempt.*')
		end
		local values = {7, -2.5, 0, 1/0, 0/0, '3', true, setmetatable({}, meta)}
		for _, a in ipairs(values) do for _, b in ipairs(values) do
			local got, want = outcome(formula, a, b), outcome(general, a, b)
			if got ~= want then return got .. ' instead of ' .. want end
		end end
		return 'same'`
	for _, op := range "+-*/%" {
		for _, x := range []string{"a", "5", "'5'", "(a - b)"} {
			for _, y := range []string{"b", "3", "(b / 2)"} {
				for _, shape := range []string{"%s %c %s", "(%s %c %s) + a"} {
					expression := fmt.Sprintf(shape, x, op, y)
					if got := outcomeOf(t, fmt.Sprintf(source, expression)); got != "same" {
						t.Errorf("%s: got %q, want \"same\"", expression, got)
					}
				}
			}
		}
	}
}
