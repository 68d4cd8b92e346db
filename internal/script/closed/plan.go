package closed

import (
	"fmt"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
)

// Plan is what a script needs, in terms of its arguments. It never changes, so all loops may use it at once. The zero
// value needs nothing.
type Plan struct {
	needs
	table *command.Table
}

// Open returns the plan of a script that is always open. why continues the sentence "It is open because …".
func Open(why string) *Plan { return &Plan{needs: needs{openings: []opening{{why: why}}}} }

// planOf returns the plan of f, whose arguments are KEYS and ARGV.
func (a *analysis) planOf(f *function) *Plan {
	args := list{fixed: []value{keysTable, argsTable}}
	for i, p := range f.params {
		if p.escapes && i < len(args.fixed) {
			args.fixed[i] = nil
		}
	}
	entry, outer, when := &function{}, a.current, a.when
	a.current, a.when, a.line = entry, nil, 0
	a.inherit(f, args)
	a.current, a.when = outer, when
	entry.keys = slices.DeleteFunc(entry.keys, func(k key) bool { return isDeclared(k.name) })
	for i, o := range entry.openings {
		if o.line > 0 {
			entry.openings[i].why = fmt.Sprintf("line %d %s", o.line, o.why)
		}
	}
	return &Plan{entry.needs, a.table}
}

func isDeclared(name value) bool {
	e, ok := name.(element)
	return ok && e.of == keysTable
}

// Run is what one run of a closed script needs besides its declared keys. Its memory is reused.
type Run struct {
	Keys  [][]byte // it may have duplicates, and keys that the script will not use
	Links bool     // the script may call a command with the flag command.LinkedKeys

	evaluator
}

// The reasons for which a script may be open in one run, and closed in another.
const (
	whyTooMany = "it may use hundreds of undeclared keys or one that is a number or longer than 1 KB"
	whyCommand = "the command that its arguments name needs more than known keys"
)

// Resolve fills in r for a run with these KEYS and ARGV, which r refers to. If that run is open, it returns why.
func (p *Plan) Resolve(r *Run, keys, args [][]byte) (why string) {
	r.Keys, r.Links = r.Keys[:0], p.links
	r.evaluator = evaluator{keys: keys, args: args, buf: r.buf[:0]}
	for _, o := range p.openings {
		if o.when == nil || r.eval(o.when).mayHold() {
			return o.why
		}
		r.buf = r.buf[:0]
	}
	for _, k := range p.keys {
		if !r.add(k.name) {
			return whyTooMany
		}
	}
	for _, c := range p.commands {
		if !r.addCommand(p.table, c.argv) {
			return whyCommand
		}
	}
	return ""
}

// Forget drops the references to the arguments of the last run.
func (r *Run) Forget() {
	const maxKept = 16 * maxText
	clear(r.Keys)
	r.keys, r.args = nil, nil
	if cap(r.buf) > maxKept {
		r.buf = nil
	}
}

// add adds all keys that a term may be. It fails beyond as many keys as there can be partitions, since locking them all
// is then no worse.
func (r *Run) add(name value) bool {
	last := r.lastIndex(name)
	if len(r.Keys)+last >= keyspace.MaxPartitions {
		return false
	}
	for r.index = 0; r.index <= last; r.index++ {
		switch d := r.eval(name); d.kind {
		case kindString:
			r.Keys = append(r.Keys, d.text)
		case kindNumber, kindUnknown: // redis.call formats numbers in its own way
			return false
		}
	}
	return true
}

// addCommand adds the keys of a command line whose name is a term.
func (r *Run) addCommand(table *command.Table, argv list) bool {
	spec, known := lookup(table, func(i int) ([]byte, bool) {
		if !isFixed(argv.at(i)) {
			return nil, false
		}
		d := r.eval(argv.at(i))
		return d.text, d.kind != kindNumber && d.kind != kindUnknown
	})
	if spec == nil {
		return known // the call fails
	}
	r.Links = r.Links || spec.Is(command.LinkedKeys)
	return eachKey(spec, argv, func(name value) bool { return isDeclared(name) || r.add(name) })
}
