package stdlib

import "sigrun/internal/script/lua"

var deprecatedFunctions = map[string]lua.Native{"getfenv": getFenv, "setfenv": setFenv, "newproxy": newProxy}

// SetDeprecated adds getfenv, setfenv and newproxy to the globals of st, or removes them.
// Lua 5.2 dropped them, and Valkey has them only on request.
func SetDeprecated(st *lua.State, on bool) {
	if on {
		register(st.Globals(), deprecatedFunctions)
		return
	}
	for name := range deprecatedFunctions {
		st.Globals().SetString(name, lua.Nil)
	}
}

// functionAt returns the Lua function at a level of the call stack, or nil for a native one.
func functionAt(t *lua.Thread, level int) lua.Value {
	if level < 0 {
		t.ArgError(1, "level must be non-negative")
	}
	fn, ok := t.Caller(level)
	if !ok {
		t.ArgError(1, "invalid level")
	}
	return fn
}

func getFenv(t *lua.Thread, args []lua.Value) []lua.Value {
	fn := arg(args, 0)
	if !fn.IsFunction() {
		fn = functionAt(t, optInt(t, args, 0, 1))
	}
	return t.Return1(t.State.Env(fn).Value())
}

func setFenv(t *lua.Thread, args []lua.Value) []lua.Value {
	env, fn := checkTable(t, args, 1), arg(args, 0)
	if !fn.IsFunction() {
		level := checkInt(t, args, 0)
		if level == 0 {
			t.State.SetDefaultEnv(env)
			return nil
		}
		fn = functionAt(t, level)
	}
	if fn.IsNil() || fn.IsNative() {
		t.Errorf("'setfenv' cannot change environment of given object")
	}
	fn.SetEnv(env)
	return t.Return1(fn)
}

// newProxy makes a userdata with no metatable, a new one, or that of another proxy.
// Nothing ever calls its __gc.
func newProxy(t *lua.Thread, args []lua.Value) []lua.Value {
	var meta *lua.Table
	switch v := arg(args, 0); {
	case !v.Truth():
	case v.IsBool():
		meta = t.NewTable(0, 0)
	default:
		meta = t.State.Metatable(v)
		if meta == nil || v.Kind() != lua.KindUserdata {
			t.ArgError(1, "boolean or proxy expected")
		}
	}
	return t.Return1(t.NewUserdata(meta))
}
