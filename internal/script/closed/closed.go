// Package closed decides whether a script is closed: whether it provably touches no keys but those in KEYS, and leaves
// nothing behind in its Lua state. A closed script needs only the partitions of its declared keys, and may run in any
// state. Every other script is open. Calling a script open is always safe.
//
// The analysis is an escape analysis in one pass over the syntax tree, whose depth the parser bounds. It gives each
// expression an abstract value (values.go), and follows values through the locals that are never assigned after their
// declaration. A value that goes anywhere else, such as into a table or to an unknown function, escapes: we assume
// that the script does the worst with it. So a script is open if redis.call escapes, and KEYS can no longer be trusted
// once it has escaped. Unknown values need no tracking, because they can only be what has escaped before.
//
// A function is visited once, where it is defined. The visit yields a summary: whether the function is open whatever
// its arguments, and what it requires of each parameter. Each call applies the summary to its arguments. For example,
//
//	local function get(key) return redis.call('GET', key) end
//
// requires a declared key, so get(KEYS[1]) is closed and get(ARGV[1]) is open. A script is treated as a function with
// the parameter KEYS, just like the callback of a library.
//
// The proof relies on the host in three ways. The globals and their tables are read-only, and no function has had its
// environment replaced. KEYS is a fresh table of strings without a metatable. And redis.call refuses nil arguments, so
// an index outside KEYS reaches no key.
package closed

import (
	"sigrun/internal/command"
	"sigrun/internal/script/lua/syntax"
)

// Script reports whether a script of EVAL is closed. source is its code without the "#!" line. A script with a syntax
// error is open.
func Script(source string, table *command.Table) bool {
	tree, err := syntax.Parse(source, nil, "")
	if err != nil {
		return false
	}
	a := analysis{table: table, locals: map[*syntax.Local]value{}, keys: &parameter{}}
	script := a.function(&tree.Function)
	script.params = []*parameter{a.keys}
	return script.closedAsEntryPoint()
}

// Functions reports which functions of a library are closed, by their registered names. A missing name is open. source
// is the code without the "#!" line.
//
// The result holds only if the loaded library is immutable (lua.State.Immutable). If any function is closed, every load
// of the library gives the same functions, and has no effect apart from calls of redis.log.
func Functions(source string, table *command.Table) map[string]bool {
	tree, err := syntax.Parse(source, nil, "")
	if err != nil {
		return nil
	}
	a := analysis{table: table, locals: map[*syntax.Local]value{}, library: &tree.Function, closed: map[string]bool{}}
	if a.function(a.library).open {
		return nil // any function may use what has escaped during the load
	}
	return a.closed
}

// analysis is the state of the pass over one script or library.
type analysis struct {
	table   *command.Table
	locals  map[*syntax.Local]value
	current *function // the function being visited

	keys *parameter // the global KEYS; nil in a library

	library *syntax.Function // the top level; nil in a script
	closed  map[string]bool  // registered function name → whether it is closed
}

// register visits a call of redis.register_function.
func (a *analysis) register(args []syntax.Expr) {
	name, callback := a.registration(args)
	text, isConstant := name.(constant)
	if !isConstant || a.current.tree != a.library {
		a.giveUp()
		return
	}
	fn, isKnown := callback.(*function)
	closed := isKnown && fn.closedAsEntryPoint()
	if earlier, ok := a.closed[string(text)]; ok { // already registered, as in another branch of an "if"
		closed = closed && earlier
	}
	a.closed[string(text)] = closed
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
