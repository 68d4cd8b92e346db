package lua

import "cmp"

// envOf returns the table in which fn looks up global names.
func (st *State) envOf(fn *Function) *Table {
	if fn.env != nil {
		return fn.env
	}
	return st.globals
}

// Env returns the environment of a Lua function: the table of its global names. For any other
// value it returns the default environment, which the chunks that a script loads get.
func (st *State) Env(fn Value) *Table {
	if fn.IsFunction() && !fn.IsNative() {
		return st.envOf(fn.o.fn)
	}
	return cmp.Or(st.env, st.globals)
}

// SetEnv sets the environment of v, which must be a Lua function. nil means the globals.
func (v Value) SetEnv(env *Table) { v.o.fn.env = env }

// SetDefaultEnv sets the default environment until the script ends.
func (st *State) SetDefaultEnv(env *Table) { st.env = env }
