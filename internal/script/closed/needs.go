package closed

import (
	"cmp"
	"slices"
)

// needs is what a function may need when it is called, in terms of its parameters and those of the functions around it.
// Only the openings depend on a condition, because locking a key that is not used does no harm.
type needs struct {
	keys     []key
	commands []pendingCommand
	openings []opening
	links    bool // it may call a command with the flag command.LinkedKeys
}

func (n *needs) any() bool { return len(n.keys)+len(n.commands)+len(n.openings) > 0 || n.links }

// key is a term that is used as a key, and the first line that does so.
type key struct {
	name value
	line int
}

// pendingCommand is a call of redis.call whose command depends on a parameter.
type pendingCommand struct {
	argv list // terms, or nil
	line int
}

// opening is a place at which the analysis has given up. The function is open if it may get there.
type opening struct {
	when value // see both
	why  string
	line int
}

// maxSteps bounds the work on the needs of one script or library to some milliseconds.
const maxSteps = 1 << 21

// spend counts work on the needs of the current function, and reports whether it is worth doing.
func (a *analysis) spend(steps int) bool {
	f := a.current
	if len(f.openings) > 0 && f.openings[0].when == nil {
		return false
	}
	a.steps += 1 + steps
	if a.steps > maxSteps {
		f.openings = []opening{{why: "it is too large to analyze"}}
	}
	return a.steps <= maxSteps
}

// giveUp notes that the code here may touch unknown keys or leave state behind. why continues "Line 7 …".
func (a *analysis) giveUp(why string) { a.open(opening{a.when, why, a.line}) }

func (a *analysis) open(o opening) {
	switch f := a.current; {
	case !a.spend(len(f.openings)):
	case o.when == nil:
		f.needs = needs{openings: []opening{o}}
	case !slices.ContainsFunc(f.openings, func(other opening) bool { return other.when == o.when }):
		f.openings = append(f.openings, o)
	}
}

// requireKey notes that v is used as a key.
func (a *analysis) requireKey(v value) {
	if held, isVariable := v.(*variable); isVariable {
		held.asKey = max(a.line, 1)
		return
	}
	if e, isElement := v.(element); isElement && e.of == a.keys {
		v = element{e.of, anyIndex} // however many there are, they make one need
	}
	switch f := a.current; {
	case termOf(v) == nil:
		a.giveUp("uses a key that cannot be computed beforehand")
	case a.spend(len(f.keys)) && !slices.ContainsFunc(f.keys, func(k key) bool { return k.name == v }):
		f.keys = append(f.keys, key{v, a.line})
	}
}

// inherit adds the needs of a call of f to those of the current function. a.line is that of the call, or 0.
func (a *analysis) inherit(f *function, args list) {
	bound, callLine := binding{f.params, args}, a.line
	defer func() { a.line = callLine }()
	a.current.links = a.current.links || f.links
	if !f.any() || !a.spend(len(f.params)*(len(f.openings)+len(f.keys)+len(f.commands))) {
		return
	}
	for _, o := range f.openings {
		a.open(opening{both(a.when, bound.replace(o.when)), o.why, o.line})
	}
	for _, k := range f.keys {
		a.line = cmp.Or(callLine, k.line)
		a.requireKey(bound.replace(k.name))
	}
	for _, c := range f.commands {
		a.line = cmp.Or(callLine, c.line)
		if a.spend(len(c.argv.fixed)) {
			a.command(c.argv.each(bound.replace))
		}
	}
}

// binding is the arguments of a call.
type binding struct {
	params []*parameter
	args   list
}

// replace puts the arguments in the place of the parameters in a term.
func (b binding) replace(term value) value {
	switch t := term.(type) {
	case *parameter:
		if i := slices.Index(b.params, t); i >= 0 {
			return b.args.at(i)
		}
	case element:
		if p, ok := b.replace(t.of).(*parameter); ok {
			return element{p, t.index}
		}
		return nil
	case formula:
		if t.op == opBoth {
			return both(b.replace(t.x), b.replace(t.y))
		}
		return compute(t.op, b.replace(t.x), b.replace(t.y))
	}
	return term
}
