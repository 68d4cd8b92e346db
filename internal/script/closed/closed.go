// Package closed finds out before a script starts which keys it may touch. A run is closed if those keys are known, and
// if it leaves nothing behind in its Lua state. It then needs only their partitions, and may use any state. Every other
// run is open. Calling a run open is always safe.
//
// The analysis is an escape analysis in one pass over the syntax tree, whose depth the parser bounds. It gives each
// expression an abstract value (values.go), and follows values through the locals that are never assigned after their
// declaration. A value that goes anywhere else, such as into a table or to an unknown function, escapes: we assume
// that the script does the worst with it. So a script is open if redis.call escapes, and KEYS can no longer be trusted
// once it has escaped. Unknown values need no tracking, because they can only be what has escaped before.
//
// A function is visited once, where it is defined. The visit yields a summary (needs.go): the keys that the function
// uses, and the conditions under which it is open, both as terms of its parameters (formula.go). Each call puts its
// arguments into the summary. For example,
//
//	local function get(name) return redis.call('GET', KEYS[1] .. name) end
//
// makes get(ARGV[1]) need the key KEYS[1] .. ARGV[1], whereas get(redis.call('LPOP', KEYS[1])) is open. A script is
// treated as a function with the parameters KEYS and ARGV, just like the callback of a library. Its summary is its Plan
// (plan.go), whose terms are computed before each run. Most scripts use only KEYS, and leave nothing to compute.
//
// The proof relies on the host in three ways. The globals and their tables are read-only, and no function has had its
// environment replaced. KEYS and ARGV are fresh tables of strings without a metatable. And redis.call takes only
// strings and numbers, so an index outside KEYS reaches no key.
package closed

import (
	"sigrun/internal/command"
	"sigrun/internal/script/lua/syntax"
)

// Script returns the plan of a script of EVAL. source is its code without the "#!" line.
func Script(source string, table *command.Table) *Plan {
	tree, err := syntax.Parse(source, nil, "")
	if err != nil {
		return Open("it has a syntax error")
	}
	a := analysis{table: table, locals: map[*syntax.Local]value{}, keys: &parameter{}, args: &parameter{}}
	script := a.function(&tree.Function)
	script.params = []*parameter{a.keys, a.args}
	return a.planOf(script)
}

// Functions returns the plans of a library's functions, by their registered names. A missing name is open. source is
// the code without the "#!" line.
//
// The result holds only if the loaded library is immutable (lua.State.Immutable). Unless it is empty, every load of the
// library gives the same functions, and has no effect apart from calls of redis.log.
func Functions(source string, table *command.Table) map[string]*Plan {
	tree, err := syntax.Parse(source, nil, "")
	if err != nil {
		return nil
	}
	a := analysis{table: table, locals: map[*syntax.Local]value{}, library: &tree.Function, plans: map[string]*Plan{}}
	if a.function(a.library).any() {
		return nil // any function may use what has escaped during the load
	}
	return a.plans
}

// analysis is the state of the pass over one script or library.
type analysis struct {
	table   *command.Table
	locals  map[*syntax.Local]value
	current *function // the function being visited
	when    value     // holds whenever that function gets to the code being visited; see both
	line    int       // about where that code is
	steps   int       // see spend

	keys, args *parameter // the globals KEYS and ARGV; nil in a library

	library *syntax.Function // the top level; nil in a script
	plans   map[string]*Plan // by registered name
}

// register visits a call of redis.register_function.
func (a *analysis) register(args []syntax.Expr) {
	name, callback := a.registration(args)
	text, isConstant := name.(constant)
	if !isConstant || a.current.tree != a.library {
		a.giveUp("registers a function")
		return
	}
	// A name may be registered already, as in another branch of an "if".
	if fn, isKnown := callback.(*function); isKnown && a.plans[string(text)] == nil {
		a.plans[string(text)] = a.planOf(fn)
	} else {
		a.plans[string(text)] = Open("its code is chosen when the library is loaded")
	}
}

// registration evaluates the arguments of redis.register_function: a name and a callback, or one table.
func (a *analysis) registration(args []syntax.Expr) (name, callback value) {
	if len(args) == 2 {
		return a.eval(args[0]), a.eval(args[1])
	}
	table, ok := only(args).(*syntax.TableExpr)
	if !ok {
		return nil, nil
	}
	for _, item := range table.Items {
		key, _ := item.Key.(syntax.ConstExpr)
		switch key.Value {
		case "function_name":
			name = a.eval(item.Value)
		case "callback":
			callback = a.eval(item.Value)
		case "flags", "description":
			a.use(item.Value)
		default: // may be another spelling of "callback"
			return nil, nil
		}
	}
	return name, callback
}

// only returns the expression of a list that has exactly one, else nil.
func only(exprs []syntax.Expr) syntax.Expr {
	if len(exprs) != 1 {
		return nil
	}
	return exprs[0]
}
