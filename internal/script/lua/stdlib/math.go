package stdlib

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/script/lua"
)

func math1(fn func(float64) float64) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		return t.Return1(lua.Number(fn(checkNumber(t, args, 0))))
	}
}

// math2 wraps a function of two numbers. It checks the second argument first, as C Lua does.
func math2(fn func(a, b float64) float64) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		b := checkNumber(t, args, 1)
		return t.Return1(lua.Number(fn(checkNumber(t, args, 0), b)))
	}
}

var mathFunctions = map[string]lua.Native{
	"abs":        math1(math.Abs),
	"acos":       math1(num.Acos),
	"asin":       math1(num.Asin),
	"atan":       math1(num.Atan),
	"atan2":      math2(num.Atan2),
	"ceil":       math1(math.Ceil),
	"cos":        math1(num.Cos),
	"cosh":       math1(num.Cosh),
	"exp":        math1(num.Exp),
	"floor":      math1(math.Floor),
	"deg":        math1(func(x float64) float64 { return x / (math.Pi / 180) }),
	"rad":        math1(func(x float64) float64 { return x * (math.Pi / 180) }),
	"fmod":       math2(num.Mod),
	"mod":        math2(num.Mod),
	"log":        math1(num.Log),
	"log10":      math1(num.Log10),
	"pow":        math2(num.Pow),
	"sin":        math1(num.Sin),
	"sinh":       math1(num.Sinh),
	"sqrt":       math1(math.Sqrt),
	"tan":        math1(num.Tan),
	"tanh":       math1(num.Tanh),
	"frexp":      mathFrexp,
	"ldexp":      mathLdexp,
	"modf":       mathModf,
	"max":        extreme(func(a, b float64) bool { return a > b }),
	"min":        extreme(func(a, b float64) bool { return a < b }),
	"random":     mathRandom,
	"randomseed": mathRandomSeed,
}

func openMath(st *lua.State) {
	tb := library(st.Globals(), "math", mathFunctions)
	tb.SetString("pi", lua.Number(math.Pi))
	tb.SetString("huge", lua.Number(math.Inf(1)))
}

func mathFrexp(t *lua.Thread, args []lua.Value) []lua.Value {
	m, e := math.Frexp(checkNumber(t, args, 0))
	return t.Return2(lua.Number(m), lua.Number(float64(e)))
}

func mathLdexp(t *lua.Thread, args []lua.Value) []lua.Value {
	e := checkInt(t, args, 1)
	return t.Return1(lua.Number(math.Ldexp(checkNumber(t, args, 0), max(-1<<20, min(1<<20, e)))))
}

func mathModf(t *lua.Thread, args []lua.Value) []lua.Value {
	n := checkNumber(t, args, 0)
	if math.IsInf(n, 0) {
		return t.Return2(lua.Number(n), lua.Number(math.Copysign(0, n)))
	}
	i := math.Trunc(n)
	return t.Return2(lua.Number(i), lua.Number(math.Copysign(n-i, n)))
}

// extreme builds math.min or math.max: a function that returns the best of its arguments.
func extreme(better func(a, b float64) bool) lua.Native {
	return func(t *lua.Thread, args []lua.Value) []lua.Value {
		m := checkNumber(t, args, 0)
		for i := 1; i < len(args); i++ {
			if n := checkNumber(t, args, i); better(n, m) {
				m = n
			}
		}
		return t.Return1(lua.Number(m))
	}
}

const randomMax = 1<<31 - 1

func mathRandom(t *lua.Thread, args []lua.Value) []lua.Value {
	r := math.Mod(float64(t.State.Random.Next()), randomMax) / randomMax
	switch len(args) {
	case 0:
		return t.Return1(lua.Number(r))
	case 1:
		u := checkInt(t, args, 0)
		if u < 1 {
			t.ArgError(1, "interval is empty")
		}
		return t.Return1(lua.Number(math.Floor(r*float64(u)) + 1))
	case 2:
		l, u := checkInt(t, args, 0), checkInt(t, args, 1)
		if l > u {
			t.ArgError(2, "interval is empty")
		}
		return t.Return1(lua.Number(math.Floor(r*float64(int32(u-l+1))) + float64(l)))
	}
	t.Errorf("wrong number of arguments")
	return nil
}

func mathRandomSeed(t *lua.Thread, args []lua.Value) []lua.Value {
	t.State.Random.Seed(int32(checkInt(t, args, 0)))
	return nil
}
