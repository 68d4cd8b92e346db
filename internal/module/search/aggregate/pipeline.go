// Package aggregate runs the steps of FT.AGGREGATE and FT.HYBRID: LOAD, APPLY, FILTER,
// GROUPBY, SORTBY and LIMIT. It knows no index, and takes its documents from any Source.
//
// A Plan is the parsed steps. Starting it gives a Pipeline: a chain of stages, each of which
// pulls rows from the one before (the iterator model of Graefe's Volcano, 1994). So a cursor can stop after any row and
// go on later.
//
// A field is read when the first step needs it. One that is only returned is read for the
// rows that are left at the end.
package aggregate

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/expr"
)

// Source provides the documents of a pipeline, and numbers them as it likes.
type Source interface {
	// Properties names what the query knows about each document, such as a distance or
	// expr.Terms.
	Properties() []string
	// Next moves to the next document, and stores its properties in values. It may overwrite the strings that were read
	// from earlier documents, so a stage that keeps a value calls Value.Clone.
	Next(values []expr.Value) (doc uint64, ok bool)
	// Pin returns a stable identifier, such as the key, by which Locate can find doc after its number has changed. It
	// returns "" if numbers never change.
	Pin(doc uint64) string
	// Locate returns the present number of a document that Next gave, unless it is gone.
	Locate(doc uint64, pin string) (now uint64, ok bool)
	// Expired counts a unit of work, and reports whether the query has timed out.
	Expired() bool
	// Paused reports whether only a cursor's current chunk has timed out, so that Next may return more later.
	Paused() bool
	// Budget pays for the memory and the work of the pipeline in the running command.
	Budget() *budget.Budget
	// Field reports whether the schema has a field, and whether that is SORTABLE.
	Field(name string) (known, sortable bool)
	// CheckPath returns the reply error for a path that is malformed, or nil.
	CheckPath(path string) error
	// Reader returns a function that reads a field or path of any document that Next gave.
	// With original it reads what the key holds, not a normalised copy.
	Reader(path string, original bool) func(doc uint64) expr.Value
	// Each visits all fields of a document.
	Each(doc uint64, visit func(Field))
}

// Field is a named value of a result.
type Field struct {
	Name  string
	Value expr.Value
}

// MaxBytes is how much memory the rows and groups of one pipeline may take.
const MaxBytes = 512 << 20

// ErrTooLarge ends a pipeline that needs more than MaxBytes.
const ErrTooLarge = command.ReplyError("The aggregation needs too much memory")

// rowsAfterTimeout is how many sorted rows or groups a pipeline still returns after a timeout.
const rowsAfterTimeout = 100

// columnBytes is about what a column takes, with its reader and its stage.
const columnBytes = 512

// maxColumns bounds the width of a row.
const maxColumns = 4096

type row struct {
	doc    uint64
	values []expr.Value
}

// stage returns the next row, or nil if the source is paused or exhausted. The caller may change the row until the next
// call.
type stage func() *row

type column struct {
	name   string
	unread func(doc uint64) expr.Value // reads the value; nil once a stage fills the column
	copied bool                        // holds the index's SORTABLE copy, which LOAD may replace
	// raw means that no step has computed or renamed the column, so LOAD * shows the key's field of that name.
	raw bool
}

// internal reports whether the fields of a result leave c out.
func (c column) internal() bool { return strings.HasPrefix(c.name, expr.Internal) }

// scope is the columns of the rows between two GROUPBY steps.
type scope struct {
	columns   []column
	documents bool // the rows are documents, not groups
	loadAll   bool
	sortKeys  []sortKey // keys of the last SORTBY
}

func (s *scope) find(name string) int {
	return slices.IndexFunc(s.columns, func(c column) bool { return c.name == name })
}

// reset clears r, and makes it as wide as s has become.
func (s *scope) reset(r *row) *row {
	if len(r.values) != len(s.columns) {
		r.values = make([]expr.Value, len(s.columns))
	}
	clear(r.values)
	return r
}

// Pipeline is a running plan. It is not safe for concurrent use.
type Pipeline struct {
	source              Source
	limits              Limits
	withCount, prefixed bool // copies of Plan.WithCount and Plan.Prefixed

	params      map[string][]byte // query parameters; set only during Plan.Start
	scope       *scope
	last        stage
	total       int
	bytes       int
	current     *row // the last result
	fields      []Field
	key         []byte // scratch buffer for hash table keys
	err         error
	collectsAll bool // a COLLECT uses the fields of LOAD *

	clock  clock.Clock
	stages []*Stage
}

// Start builds the pipeline of a plan, and reads no document yet. It fails if a step names
// what its rows do not have.
func (plan *Plan) Start(source Source) (*Pipeline, error) {
	first, r := &scope{documents: true}, new(row)
	p := &Pipeline{
		source: source, limits: plan.Limits, withCount: plan.WithCount, prefixed: plan.Prefixed, scope: first,
		clock: plan.Clock, params: plan.Params,
	}
	defer func() { p.params = nil }()
	for _, name := range source.Properties() {
		p.declare(name)
	}
	p.last = func() *row {
		var ok bool
		if r.doc, ok = source.Next(first.reset(r).values); !ok || p.err != nil {
			return nil
		}
		p.total++
		return r
	}
	p.measure("") // time the source separately from the first step
	for _, step := range plan.steps {
		if p.err == nil {
			step(p)
		}
	}
	// The columns that no step has needed are read last, and so only for the rows that are left.
	for i := range p.scope.columns {
		p.fill(i)
	}
	return p, p.err
}

// Next returns the fields of the next result, valid until the next call. At the end, after an error, and while the
// source has paused, ok is false.
func (p *Pipeline) Next() (fields []Field, ok bool) {
	r := p.last()
	if r == nil || p.err != nil {
		return nil, false
	}
	p.current = r
	p.fields = p.scope.appendFields(p.fields[:0], r, p.source)
	return p.fields, true
}

// appendFields appends the visible fields of r to an empty list. LOAD * does not replace what a step has computed.
func (s *scope) appendFields(fields []Field, r *row, source Source) []Field {
	for i, c := range s.columns {
		if r.values[i].Kind() != expr.KindMissing && !c.internal() {
			fields = append(fields, Field{c.name, r.values[i]})
		}
	}
	if s.loadAll {
		return s.appendLoaded(fields, r, source)
	}
	return fields
}

func (s *scope) appendLoaded(fields []Field, r *row, source Source) []Field {
	source.Each(r.doc, func(f Field) {
		i := s.find(f.Name)
		hasName := func(other Field) bool { return other.Name == f.Name }
		switch {
		case i >= 0 && !s.columns[i].raw:
		case i >= 0 && slices.ContainsFunc(fields, hasName):
			fields[slices.IndexFunc(fields, hasName)] = f
		default:
			fields = append(fields, f)
		}
	})
	return fields
}

// Value returns a property of the last result, which may be an internal one. It is missing if there is no such
// property.
func (p *Pipeline) Value(name string) (v expr.Value) {
	if i := p.scope.find(name); i >= 0 {
		v = p.current.values[i]
	}
	return v
}

// SortKey returns what the last result has for the first key of the last SORTBY. It is missing without a SORTBY.
func (p *Pipeline) SortKey() (v expr.Value) {
	if keys := p.scope.sortKeys; len(keys) > 0 {
		v = p.current.values[keys[0].slot]
	}
	return v
}

// Err is what has ended the pipeline early, as a reply error.
func (p *Pipeline) Err() error { return p.err }

// Total is how many documents were read, or how many groups were made of them, without those that a FILTER has dropped.
func (p *Pipeline) Total() int { return max(p.total, 0) } // a FILTER may drop rows from before ResetTotal

// ResetTotal makes the next chunk of a cursor count from 0, unless the plan has WithCount.
func (p *Pipeline) ResetTotal() {
	if !p.withCount {
		p.total = 0
	}
}

// ReleaseResult lets go of the last result, and returns about how much memory the pipeline still holds.
func (p *Pipeline) ReleaseResult() (bytes int) {
	p.current, p.fields, p.key = nil, nil, nil
	return p.bytes
}

func (p *Pipeline) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

func (p *Pipeline) failf(format string, a ...any) { p.fail(command.Errorf(format, a...)) }

// padded returns the budget cost of n bytes of rows or collected values. It adds half, because their lists and maps
// produce extra garbage as they grow.
func padded(n int) int { return n + n/2 }

// charge accounts for n bytes that a stage keeps, or releases if n is negative.
func (p *Pipeline) charge(n int) {
	if n < 0 {
		p.bytes += n
		p.source.Budget().Release(padded(-n))
		return
	}
	p.take(n, padded(n))
}

// chargeUnpadded counts memory that a stage keeps to its end, and never copies.
func (p *Pipeline) chargeUnpadded(n int) { p.take(n, n) }

// take counts n more bytes, for which the budget has to grant cost bytes.
func (p *Pipeline) take(n, cost int) {
	p.bytes += n
	switch b := p.source.Budget(); {
	case p.bytes > MaxBytes:
		p.fail(ErrTooLarge)
	case !b.Take(cost):
		p.fail(b.Err())
	}
}

// slot finds or adds a column.
func (p *Pipeline) slot(name string) int {
	if i := p.scope.find(name); i >= 0 {
		return i
	}
	if len(p.scope.columns) == maxColumns {
		p.failf("A row cannot have more than %d properties", maxColumns)
		return 0
	}
	p.charge(columnBytes + len(name))
	p.scope.columns = append(p.scope.columns, column{name: name})
	return len(p.scope.columns) - 1
}

// declare adds a column that must be new.
func (p *Pipeline) declare(name string) {
	if p.scope.find(name) >= 0 {
		p.failf("Property `%s` specified more than once", name)
	}
	p.slot(name)
}

// use returns the slot of a property that the next stage reads. A schema field is loaded automatically if it is
// sortable or implicit is true. unknown is the error format for a property that is not available.
func (p *Pipeline) use(name string, implicit bool, unknown string) int {
	if s := p.scope; s.find(name) < 0 && name != expr.Terms {
		known, sortable := p.source.Field(name)
		needsNoLoad := sortable || implicit || s.loadAll
		if !s.documents || !known || !needsNoLoad {
			p.failf(unknown, name)
			return 0
		}
		i := p.slot(name)
		read := p.source.Reader(name, s.loadAll || !sortable)
		s.columns[i] = column{name: name, unread: read, copied: sortable, raw: true}
	}
	i := p.slot(name)
	p.fill(i)
	return i
}

// fill adds the stage that reads column i, unless there is one.
func (p *Pipeline) fill(i int) {
	if read := p.scope.columns[i].unread; read != nil {
		p.assign(i, func(r *row) expr.Value { return read(r.doc) })
		p.measure("Loader")
	}
}

// assign adds a stage that sets column i.
func (p *Pipeline) assign(i int, value func(*row) expr.Value) {
	before, held := p.last, 0
	p.scope.columns[i].unread = nil
	p.last = func() *row {
		r := before()
		if r == nil || p.err != nil {
			return nil
		}
		r.values[i] = value(r)
		size := expr.Size(r.values[i : i+1]...)
		if size > held { // charge only for the largest value, so a cursor's charge soon stops growing
			p.charge(size - held)
			held = size
		}
		if b := p.source.Budget(); !b.Work(size / 32) {
			p.fail(b.Err())
		}
		return r
	}
}

// addBlockingStage adds a stage that passes all input rows to add before it emits any. finish returns the number of
// output rows, and result returns row i, or nil to skip it.
func (p *Pipeline) addBlockingStage(add func(*row), finish func() int, result func(i int) *row) {
	before := p.last
	next, count := 0, -1 // count is known once all rows are in
	p.last = func() (r *row) {
		if count < 0 {
			for r := before(); r != nil && p.err == nil; r = before() {
				add(r)
			}
			if p.source.Paused() {
				return nil
			}
			count = finish()
		}
		for r == nil {
			// Even after a timeout, return the first rowsAfterTimeout rows.
			ended := next == count || p.err != nil
			if ended || next >= rowsAfterTimeout && p.source.Expired() {
				return nil
			}
			r = result(next)
			next++
		}
		return r
	}
}

// Stage is what a stage of a pipeline has done, for FT.PROFILE.
type Stage struct {
	Name     string // as in Redis Search
	Rows     int    // number of rows produced
	Duration time.Duration
}

// measure makes the last stage count its rows and its time, if the plan has a clock. The time includes that of the
// stages before it.
func (p *Pipeline) measure(name string) {
	if p.clock == nil {
		return
	}
	before, s := p.last, &Stage{Name: name}
	p.stages = append(p.stages, s)
	p.last = func() *row {
		began := p.clock.Mono()
		r := before()
		s.Duration += p.clock.Mono().Sub(began)
		if r != nil {
			s.Rows++
		}
		return r
	}
}

// Stages returns the stages that follow the source, each with its own time. There are none unless the plan has a clock.
func (p *Pipeline) Stages() (own []Stage) {
	for i := 1; i < len(p.stages); i++ {
		s := *p.stages[i]
		s.Duration -= p.stages[i-1].Duration
		own = append(own, s)
	}
	return own
}
