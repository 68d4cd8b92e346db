package aggregate

import (
	"math"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

// A step goes through three phases:
//
//  1. ParseStep reads its arguments, and adds a function to the plan. No index is needed for that.
//  2. Plan.Start calls the function. It resolves names to columns, and most steps wrap Pipeline.last in a new stage.
//  3. The stage runs whenever the next one asks for a row.
//
// So a mistake in the arguments goes to the command's Args, but an unknown property goes to the pipeline.

// Limits holds the configured maximums for an aggregation.
type Limits struct {
	Rows   int // most rows that a LIMIT may request or a SORTBY keeps
	Offset int // largest LIMIT offset
	Groups int
}

// maxSteps bounds the depth of a pipeline.
const maxSteps = 1024

// Plan is a list of steps. It keeps views of its arguments, but a Pipeline does not.
type Plan struct {
	Limits
	// WithCount makes the total exact: the rows are counted to the end, whatever a LIMIT says.
	WithCount bool
	// Prefixed demands the @ before each name, as FT.HYBRID does.
	Prefixed bool
	// Params are the values of $name in expressions.
	Params map[string][]byte
	// Clock, unless it is nil, makes a pipeline measure its stages.
	Clock clock.Clock

	Loads   bool // there is a LOAD
	Grouped bool // there is a GROUPBY
	Terms   bool // a step reads expr.Terms

	steps      []func(*Pipeline)
	sortStep   *sortStep // the latest SORTBY or LIMIT; reset by GROUPBY
	endsSorted bool      // sortStep is the last step
	first      any       // the first *sortStep or *groupStep, where the work of cluster shards ends
	firstAt    int       // the index of first in steps
}

// ParseStep takes a step if one is next, and reports whether it did. Errors go to a.
func (plan *Plan) ParseStep(a *command.Args) bool {
	switch {
	case len(plan.steps) > maxSteps:
		a.Failf("An aggregation cannot have more than %d steps", maxSteps)
	case a.Flag("load"):
		plan.parseLoad(a)
	case a.Flag("apply"):
		plan.parseApply(a)
	case a.Flag("filter"):
		plan.parseFilter(a)
	case a.Flag("groupby"):
		plan.parseGroup(a)
	case a.Flag("sortby"):
		plan.parseSort(a)
	case a.Flag("limit"):
		plan.parseLimit(a)
	default:
		return false
	}
	return true
}

func (plan *Plan) add(step func(*Pipeline)) {
	plan.steps = append(plan.steps, step)
	plan.endsSorted = false
}

// Finish is called after the last ParseStep. It limits the number of results to rows, which may be math.MaxInt.
func (plan *Plan) Finish(rows int) {
	isShortEnough := rows >= math.MaxInt32 || plan.sortStep != nil && plan.sortStep.count <= rows
	lacksCount := plan.WithCount && !plan.endsSorted // the step then waits for all rows, so that the total is known
	if lacksCount || !isShortEnough {
		plan.add((&sortStep{count: rows}).build)
	}
}

// checkPrefix fails the pipeline if arg lacks a required @ or $ prefix. clause is used in the error message.
func (p *Pipeline) checkPrefix(arg []byte, clause string) {
	if p.prefixed && !isPrefixed(arg) {
		p.failf(missingPrefix, arg, clause)
	}
}

func isPrefixed(arg []byte) bool { return len(arg) > 0 && (arg[0] == '@' || arg[0] == '$') }

const missingPrefix = "Missing prefix: name requires '@' prefix, JSON path require '$' prefix, got: %s in %s"

func propertyName(arg []byte) string { return strings.TrimPrefix(string(arg), "@") }

// parseLoad takes "*" or a list of fields. LOAD adds no stage. It only declares columns, which are read when a later
// step or the result needs them.
func (plan *Plan) parseLoad(a *command.Args) {
	all := a.Flag("*")
	var list [][]byte
	plan.Loads = true
	if !all {
		if _, isCount := num.ParseInt(a.Peek()); a.More() && !isCount {
			a.Failf("Bad arguments for LOAD: Expected number of fields or `*`")
		}
		list = args.List(a, "LOAD")
	}
	plan.add(func(p *Pipeline) {
		if !p.scope.documents {
			p.failf("LOAD cannot be applied after projectors or reducers")
		}
		p.scope.loadAll = p.scope.loadAll || all
		for i, c := range p.scope.columns {
			if all && c.copied {
				p.scope.columns[i] = column{name: c.name, unread: p.source.Reader(c.name, true), raw: true}
			}
		}
		for fields := command.NewArgs(list); fields.More() && p.err == nil; {
			p.load(fields)
		}
	})
}

// load takes "path [AS name]". It does not replace what a step has computed.
func (p *Pipeline) load(a *command.Args) {
	arg := args.Value(a, "LOAD")
	p.checkPrefix(arg, "LOAD")
	path := propertyName(arg)
	if err := p.source.CheckPath(path); err != nil {
		p.fail(err)
	}
	name := path
	if a.Flag("as") {
		if !a.More() {
			p.failf("LOAD path AS name - must be accompanied with NAME")
		} else if a.Flag("as") {
			p.failf("Alias for LOAD cannot be `AS`")
		}
		name = string(args.Value(a, "AS"))
	}
	if i := p.scope.find(name); i < 0 || p.scope.columns[i].copied {
		i = p.slot(name)
		p.scope.columns[i] = column{name: name, unread: p.source.Reader(path, true), raw: path == name}
	}
}

// parseExpression takes the source of an expression. It is compiled only when the plan starts, but the caller must know
// before whether to provide expr.Terms. So a look at the text decides that.
func (plan *Plan) parseExpression(a *command.Args) string {
	src := string(args.Value(a, "APPLY/FILTER"))
	plan.Terms = plan.Terms || strings.Contains(strings.ToLower(src), "matched_terms")
	return src
}

const notInPipeline = "Property not loaded nor in pipeline: `%s`"

// compile returns a function whose errors go to p.
func (p *Pipeline) compile(src string) func(*row) expr.Value {
	const bytesPerByte = 128 // worst-case size of the syntax tree per byte of source
	p.charge(bytesPerByte * min(len(src), 64<<10))
	e, err := expr.CompileWith(src, p.param, func(name string) (int, error) {
		i := p.use(name, false, notInPipeline)
		return i, p.err
	})
	p.fail(err)
	var evaluator expr.Evaluator
	return func(r *row) expr.Value {
		p.source.Budget().Work(len(src) / 4) // if the budget is spent, the next charge fails
		v, err := evaluator.Eval(e, r.values, p.source.Budget())
		p.fail(err)
		return v
	}
}

// param returns a copy of a parameter's value.
func (p *Pipeline) param(name string) (value string, ok bool) {
	v, ok := p.params[name]
	p.charge(len(v))
	if p.err != nil {
		return "", false
	}
	return string(v), ok
}

// useOperand returns the row slot for an argument of SORTBY or of a reducer. The argument is a property or, as in
// valkey-search, an expression.
func (p *Pipeline) useOperand(arg, unknown string) int {
	name := strings.TrimPrefix(arg, "@")
	isField, _ := p.source.Field(name)
	if isField || p.scope.find(name) >= 0 || !strings.ContainsAny(name, "@(+*/^%") {
		return p.use(name, true, unknown)
	}
	eval := p.compile(arg)
	i := p.slot(expr.Internal + arg)
	p.assign(i, eval)
	return i
}

func (plan *Plan) parseApply(a *command.Args) {
	src := plan.parseExpression(a)
	name := src
	if a.Flag("as") {
		if !a.More() {
			a.Failf("AS needs argument")
		}
		name = string(args.Value(a, "AS"))
	}
	plan.add(func(p *Pipeline) {
		eval := p.compile(src)
		i := p.slot(name)
		p.scope.columns[i] = column{name: name}
		p.assign(i, eval)
		p.measure("Projector")
	})
}

func (plan *Plan) parseFilter(a *command.Args) {
	src := plan.parseExpression(a)
	plan.add(func(p *Pipeline) {
		eval := p.compile(src)
		before := p.last
		p.last = func() *row {
			for p.err == nil {
				if r := before(); r == nil || eval(r).True() {
					return r
				}
				p.total--
			}
			return nil
		}
		p.measure("Filter")
	})
}
