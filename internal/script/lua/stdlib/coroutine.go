package stdlib

import "sigrun/internal/script/lua"

var coroutineFunctions = map[string]lua.Native{
	"create":  coCreate,
	"resume":  coResume,
	"running": coRunning,
	"status":  coStatus,
	"wrap":    coWrap,
	"yield":   (*lua.Thread).Yield,
}

func checkCoroutine(t *lua.Thread, args []lua.Value) *lua.Coroutine {
	co := arg(args, 0).Coroutine()
	if co == nil {
		t.ArgError(1, "coroutine expected")
	}
	return co
}

func newCoroutine(t *lua.Thread, args []lua.Value) *lua.Coroutine {
	fn := arg(args, 0)
	if !fn.IsFunction() || fn.IsNative() {
		t.ArgError(1, "Lua function expected")
	}
	return t.NewCoroutine(fn)
}

func coCreate(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(newCoroutine(t, args).Value())
}

func coResume(t *lua.Thread, args []lua.Value) []lua.Value {
	co := checkCoroutine(t, args)
	ret, err := t.Resume(co, args[1:])
	if err != nil {
		return t.Return2(lua.Bool(false), err.Value)
	}
	return prepend(lua.Bool(true), ret)
}

func coWrap(t *lua.Thread, args []lua.Value) []lua.Value {
	co := newCoroutine(t, args)
	return t.Return1(t.NewFunction(func(t *lua.Thread, args []lua.Value) []lua.Value {
		ret, err := t.Resume(co, args)
		if err != nil {
			raise(t, err.Value, 1)
		}
		return ret
	}, co.Value()))
}

func coRunning(t *lua.Thread, _ []lua.Value) []lua.Value {
	if co := t.Coroutine(); co != nil {
		return t.Return1(co.Value())
	}
	return t.Return1(lua.Nil)
}

func coStatus(t *lua.Thread, args []lua.Value) []lua.Value {
	return t.Return1(lua.String(checkCoroutine(t, args).Status()))
}
