// Package stdlib is the libraries that scripts find in their globals: those of Lua 5.1 that
// cannot reach the machine, and the ones that Valkey adds (bit, cjson, cmsgpack, struct).
//
// Results and error texts are those of Valkey's Lua. Each function counts the memory that it
// takes (lua.State.Alloc) and the work that it does (lua.State.Tick), so the limits of a
// script hold inside the libraries too.
package stdlib

import "sigrun/internal/script/lua"

// Open puts the base functions and the libraries string, table, math, coroutine, bit, struct,
// cjson and cmsgpack into the globals of st. Of os there is only os.clock, which returns
// the seconds that clock gives.
func Open(st *lua.State, clock func() float64) {
	g := st.Globals()
	register(g, baseFunctions)
	st.Pairs, st.Ipairs = pairsStep, ipairsStep
	g.SetString("collectgarbage", lua.NewNative(collectGarbage()))
	g.SetString("_G", g.Value())
	g.SetString("_VERSION", lua.String("Lua 5.1"))
	openString(st)
	library(g, "table", tableFunctions)
	library(g, "coroutine", coroutineFunctions)
	library(g, "bit", bitFunctions)
	library(g, "struct", structFunctions)
	openMath(st)
	openCJSON(st, false)
	openCmsgpack(st)
	library(g, "os", map[string]lua.Native{
		"clock": func(t *lua.Thread, _ []lua.Value) []lua.Value { return t.Return1(lua.Number(clock())) },
	})
}
