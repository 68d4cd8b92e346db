package aggregate

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/expr"
)

// collection is the arguments of a COLLECT.
type collection struct {
	sortStep
	slots             []int // row slots of the collected fields; nil for FIELDS *
	limited, distinct bool
}

// collect gives some rows of a group, each as a map. It takes "FIELDS … [DISTINCT] [SORTBY …] [LIMIT …]".
func collect(c reducerArgs) newReducer {
	o := collection{sortStep: sortStep{count: c.p.limits.Rows}}
	o.parseFields(c)
	for o.parseOption(c) {
	}
	if o.keys != nil && !o.limited {
		o.count = defaultRows
	}

	empty := o.sorter(c.p)
	empty.project, empty.distinct = o.projection(c.p), o.distinct
	return func() reducer {
		s := *empty
		result := func() expr.Value {
			rows := make([]expr.Value, s.finish())
			for i := range rows {
				rows[i] = s.rows[i].projection()
			}
			return expr.List(rows)
		}
		return reducer{s.add, result}
	}
}

// parseFields takes "FIELDS *" or "FIELDS n @property…". A repeated property counts once.
func (o *collection) parseFields(c reducerArgs) {
	if !c.Flag("fields") {
		args.Bad(c.Args, c.function, "FIELDS is required")
	}
	if c.Flag("*") {
		return
	}
	const bad = "Expected number of fields or `*` after FIELDS"
	n := int(args.IntOr(c.Args, math.MinInt, math.MaxInt, bad, bad))
	if n < 1 || n > maxColumns {
		c.Failf("FIELDS count must be in [1, %d]", maxColumns)
	} else if n > c.Left() {
		c.Failf("Not enough arguments were provided based on argument count for FIELDS")
	}
	for ; n > 0 && c.More(); n-- {
		if !isPrefixed(c.Peek()) {
			c.p.failf(missingPrefix, c.Peek(), "FIELDS")
		}
		if slot := c.property(); !slices.Contains(o.slots, slot) {
			o.slots = append(o.slots, slot)
		}
	}
}

// parseOption consumes the next option and reports whether it did. It does not accept an option twice.
func (o *collection) parseOption(c reducerArgs) bool {
	switch {
	case !o.distinct && c.Flag("distinct"):
		o.distinct = true
	case o.keys == nil && c.Flag("sortby"):
		o.keys = parseSortKeys(c.Args, true)
		if o.keys == nil {
			c.Failf("SORTBY requires at least one sort field")
		}
	case !o.limited && c.Flag("limit"):
		o.limited = true
		o.offset = int(c.IntIn(0, math.MaxInt, "LIMIT offset must be a non-negative integer"))
		o.count = int(c.IntIn(1, math.MaxInt, "LIMIT count must be a positive integer"))
		if most := c.p.limits.Rows; o.offset > most {
			c.Failf("LIMIT offset exceeds maximum of %d", most)
		} else if o.count > most {
			c.Failf("LIMIT count exceeds maximum of %d", most)
		}
	default:
		return false
	}
	return true
}

// projection returns a function that makes a map of the fields of a row.
func (o *collection) projection(p *Pipeline) func(*row) expr.Value {
	scope := p.scope
	var fields []Field
	if o.slots != nil {
		return func(r *row) expr.Value {
			fields = fields[:0]
			for _, slot := range o.slots {
				if v := r.values[slot]; v.Kind() != expr.KindMissing {
					fields = append(fields, Field{scope.columns[slot].name, v})
				}
			}
			return asMap(fields)
		}
	}

	p.collectsAll = p.collectsAll || scope.loadAll
	for i := range scope.columns {
		p.fill(i)
	}
	return func(r *row) expr.Value {
		fields = scope.appendFields(fields[:0], r, p.source)
		if scope.loadAll { // DISTINCT must not depend on the order within a hash
			slices.SortFunc(fields, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
		}
		return asMap(fields)
	}
}

// asMap returns a map value with copies of fields.
func asMap(fields []Field) expr.Value {
	pairs := make([]expr.Value, 0, 2*len(fields))
	for _, f := range fields {
		pairs = append(pairs, expr.String(f.Name), f.Value.Clone())
	}
	return expr.Map(pairs)
}
