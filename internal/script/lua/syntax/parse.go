package syntax

import "fmt"

const (
	maxLocals   = 200
	maxUpvalues = 60
	maxNesting  = 200
	maxSlots    = 250
	maxLinks    = 10_000
)

// parser builds the tree of a chunk and resolves its names.
type parser struct {
	lex   lexer
	fn    *funcState
	depth int // current nesting depth of blocks and expressions
	links int // chained operators and suffixes in this statement; see link

	marking bool // insert a Mark wherever a debugger may stop
}

// funcState is a function that is being parsed.
type funcState struct {
	parent *funcState
	p      *Function
	active []*Local
	slots  int
	loops  int
	upAt   map[*Local]int
	dots   bool // the body uses "..."
	most   int  // highest parser.links of any statement, including nested functions
	marked Mark // the most recent debugger mark
}

// Parse parses a chunk. If more is not nil, src must be empty and more returns the source
// in parts, the last one empty. An error is an *Error whose text begins with name.
func Parse(src string, more func() string, name string) (*Chunk, error) {
	return parse(src, more, name, false)
}

func parse(src string, more func() string, name string, marking bool) (chunk *Chunk, err error) {
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(*Error)
			if !ok {
				panic(r)
			}
			chunk, err = nil, e
		}
	}()
	chunk = &Chunk{Function: Function{Vararg: true}}
	ps := &parser{
		lex: lexer{src: src, more: more, name: name, line: 1, lastLine: 1}, fn: &funcState{p: &chunk.Function},
		marking: marking,
	}
	ps.lex.advance()
	chunk.Body = ps.block()
	if len(chunk.Body) == 0 {
		chunk.Body = appendMark(nil, ps.mark(1, false))
	}
	if ps.lex.tok != tokEOF {
		ps.lex.expected(tokEOF)
	}
	chunk.Tokens, chunk.Text = ps.lex.tokens, ps.lex.text
	return chunk, nil
}

func (ps *parser) enter() {
	ps.depth++
	if ps.depth > maxNesting {
		ps.lex.fail("chunk has too many syntax levels", "")
	}
	ps.fn.p.Depth = max(ps.fn.p.Depth, ps.depth+ps.links)
}

func (ps *parser) leave() { ps.depth-- }

// link counts the nth link of a chain such as a+b+c or a.b.c: each but the first is a
// level of Go's stack when the chain is evaluated, as is each nested construct. The links
// of a whole statement are bounded.
func (ps *parser) link(n int) {
	if n == 0 {
		return
	}
	ps.addLinks(1)
}

// addLinks adds n to the chain length of the current statement, and fails above maxLinks. A nested function's chains
// count for the enclosing statement too, because it is compiled recursively.
func (ps *parser) addLinks(n int) {
	ps.links += n
	if ps.links > maxLinks {
		ps.lex.fail("chunk has too many syntax levels", "")
	}
	ps.fn.most = max(ps.fn.most, ps.links)
	ps.fn.p.Depth = max(ps.fn.p.Depth, ps.depth+ps.links)
}

// row tracks the chain length across a list of sibling expressions. They are evaluated one after the other, so only the
// longest chain adds to the stack depth.
type row struct{ before, most int }

func (ps *parser) beginRow() row { return row{ps.links, ps.links} }

// item is called after each expression of a list. It records the chain length in r, and resets it for the next sibling.
func (ps *parser) item(r *row) {
	r.most = max(r.most, ps.links)
	ps.links = r.before
}

func (ps *parser) endRow(r row) { ps.links = r.most }

// declare makes a local; it is visible after activate.
func (ps *parser) declare(name string) *Local {
	f := ps.fn
	l := &Local{Name: name, Slot: f.slots, Cell: -1}
	f.slots++
	f.p.Slots = max(f.p.Slots, f.slots)
	if f.slots > maxSlots {
		ps.lex.fail("function or expression too complex", ps.lex.tokenText(ps.lex.tok))
	}
	return l
}

func (ps *parser) activate(ls ...*Local) {
	ps.fn.active = append(ps.fn.active, ls...)
	if len(ps.fn.active) > maxLocals {
		ps.limit(maxLocals, "local variables")
	}
}

func (ps *parser) limit(n int, what string) {
	if ps.fn.p.Line == 0 {
		ps.lex.fail(fmt.Sprintf("main function has more than %d %s", n, what), "")
	}
	ps.lex.fail(fmt.Sprintf("function at line %d has more than %d %s", ps.fn.p.Line, n, what), "")
}

// scope parses with fn; locals that it declares end with it.
func (ps *parser) scope(fn func()) {
	active, slots := len(ps.fn.active), ps.fn.slots
	fn()
	ps.fn.active, ps.fn.slots = ps.fn.active[:active], slots
}

func (ps *parser) scopedBlock() (b []Stmt) {
	ps.scope(func() { b = ps.block() })
	return b
}

func (ps *parser) blockEnds() bool {
	switch ps.lex.tok {
	case tokElse, tokElseif, tokEnd, tokEOF, tokUntil:
		return true
	}
	return false
}

func (ps *parser) block() []Stmt {
	var out []Stmt
	ps.enter()
	defer ps.leave()
	for !ps.blockEnds() {
		var last bool
		out, last = markedStatement(ps, out)
		ps.lex.accept(';')
		if last {
			break
		}
	}
	return out
}

func (ps *parser) statement() (s Stmt, last bool) {
	line := ps.lex.line
	ps.links = 0
	switch ps.lex.tok {
	case tokIf:
		return ps.ifStatement(line), false
	case tokWhile:
		ps.lex.advance()
		cond := markedCondition(ps, true)
		ps.lex.expect(tokDo)
		body := ps.loopBody()
		ps.lex.close(tokEnd, tokWhile, line)
		return &WhileStmt{cond, body, line}, false
	case tokDo:
		ps.lex.advance()
		body := ps.scopedBlock()
		ps.lex.close(tokEnd, tokDo, line)
		return &DoStmt{body}, false
	case tokFor:
		return ps.forStatement(line), false
	case tokRepeat:
		return ps.repeatStatement(line), false
	case tokFunction:
		return ps.functionStatement(line), false
	case tokLocal:
		ps.lex.advance()
		if ps.lex.accept(tokFunction) {
			v := ps.declare(ps.lex.nameToken())
			ps.activate(v)
			return &LocalFunctionStmt{v, ps.functionBody(false, ps.lex.line)}, false
		}
		return ps.localStatement(line), false
	case tokReturn:
		ps.lex.advance()
		r := &ReturnStmt{Line: line}
		if !ps.blockEnds() && ps.lex.tok != ';' {
			r.Values = ps.exprList()
		}
		return r, true
	case tokBreak:
		ps.lex.advance()
		if ps.fn.loops == 0 {
			ps.lex.fail("no loop to break", ps.lex.tokenText(ps.lex.tok))
		}
		return &BreakStmt{}, true
	}
	return ps.exprStatement(), false
}

func (ps *parser) loopBody() []Stmt {
	ps.fn.loops++
	b := ps.scopedBlock()
	ps.fn.loops--
	return b
}

func (ps *parser) ifStatement(line int) Stmt {
	s := &IfStmt{}
	for {
		ps.lex.advance()
		s.Conds = append(s.Conds, markedCondition(ps, false))
		ps.lex.expect(tokThen)
		s.Bodies = append(s.Bodies, ps.scopedBlock())
		if ps.lex.tok != tokElseif {
			break
		}
	}
	if ps.lex.accept(tokElse) {
		s.Else = ps.scopedBlock()
	}
	ps.lex.close(tokEnd, tokIf, line)
	return s
}

func (ps *parser) repeatStatement(line int) Stmt {
	ps.lex.advance()
	s := &RepeatStmt{Line: line}
	ps.fn.loops++
	ps.scope(func() {
		s.Body = ps.block()
		ps.lex.close(tokUntil, tokRepeat, line)
		s.Cond = markedCondition(ps, ps.lex.line == line)
	})
	ps.fn.loops--
	return s
}

func (ps *parser) forStatement(line int) (s Stmt) {
	ps.lex.advance()
	name := ps.lex.nameToken()
	ps.scope(func() {
		switch ps.lex.tok {
		case '=':
			s = ps.numericFor(name, line)
		case ',', tokIn:
			s = ps.genericFor(name, line)
		default:
			ps.lex.failHere("'=' or 'in' expected")
		}
	})
	return s
}

func (ps *parser) numericFor(name string, line int) Stmt {
	ps.lex.advance()
	s := &NumForStmt{Line: line, Step: ConstExpr{1.0}}
	s.From = ps.expr()
	ps.lex.expect(',')
	s.Limit = ps.expr()
	if ps.lex.accept(',') {
		s.Step = ps.expr()
	}
	ps.lex.expect(tokDo)
	s.DoLine = ps.lex.lastLine
	s.Var = ps.declare(name)
	ps.activate(s.Var)
	s.Body = ps.loopBody()
	s.Body = appendMark(s.Body, ps.mark(line, true))
	ps.lex.close(tokEnd, tokFor, line)
	return s
}

func (ps *parser) genericFor(name string, line int) Stmt {
	s := &GenForStmt{}
	names := []string{name}
	for ps.lex.accept(',') {
		names = append(names, ps.lex.nameToken())
	}
	ps.lex.expect(tokIn)
	s.Line = ps.lex.line
	s.Values = ps.exprList()
	s.Base = ps.declare("(for generator)").Slot
	ps.declare("(for state)")
	ps.declare("(for control)")
	ps.lex.expect(tokDo)
	for _, n := range names {
		s.Vars = append(s.Vars, ps.declare(n))
	}
	ps.activate(s.Vars...)
	s.Body = ps.loopBody()
	s.Body = appendMark(s.Body, ps.mark(line, true))
	ps.lex.close(tokEnd, tokFor, line)
	return s
}

func (ps *parser) functionStatement(line int) Stmt {
	ps.lex.advance()
	target := ps.variable(ps.lex.nameToken())
	method := false
	for links := 0; ps.lex.tok == '.' || ps.lex.tok == ':'; links++ {
		ps.link(links)
		method = ps.lex.tok == ':'
		ps.lex.advance()
		target = &IndexExpr{target, ConstExpr{ps.lex.nameToken()}, ps.lex.lastLine}
		if method {
			break
		}
	}
	return &AssignStmt{[]Expr{ps.target(target)}, []Expr{ps.functionBody(method, line)}, line}
}

func (ps *parser) localStatement(line int) Stmt {
	s := &LocalStmt{Line: line}
	var names []string
	for {
		names = append(names, ps.lex.nameToken())
		if !ps.lex.accept(',') {
			break
		}
	}
	if ps.lex.accept('=') {
		s.Values = ps.exprList()
	}
	for _, n := range names {
		s.Vars = append(s.Vars, ps.declare(n))
	}
	ps.activate(s.Vars...)
	return s
}

func (ps *parser) exprStatement() Stmt {
	e := ps.suffixed()
	switch e.(type) {
	case *CallExpr, *MethodExpr:
		return &CallStmt{e}
	}
	targets := []Expr{ps.target(e)}
	for ps.lex.accept(',') {
		targets = append(targets, ps.target(ps.suffixed()))
		if len(targets) > maxNesting {
			ps.limit(maxNesting, "variables in assignment")
		}
	}
	ps.lex.expect('=')
	values := ps.exprList()
	return &AssignStmt{targets, values, ps.lex.lastLine}
}

// target checks that e can be assigned to, and notes that it is.
func (ps *parser) target(e Expr) Expr {
	switch e := e.(type) {
	case *UpvalueExpr:
		l := ps.fn.p.Upvalues[e.Index].Local
		l.Assigned, l.SetByClosure = true, true
	case *LocalExpr:
		e.Local.Assigned = true
	case *GlobalExpr, *IndexExpr:
	default:
		ps.lex.failHere("syntax error")
	}
	return e
}

func (ps *parser) functionBody(method bool, line int) *FunctionExpr {
	f := &funcState{parent: ps.fn, p: &Function{Line: line}}
	ps.fn = f
	links := ps.links
	if method {
		ps.activate(ps.declare("self"))
	}
	ps.lex.expect('(')
	if ps.lex.tok != ')' {
		for {
			if ps.lex.accept(tokDots) {
				f.p.Vararg = true
				break
			}
			if ps.lex.tok != tokName {
				ps.lex.failHere("<name> or '...' expected")
			}
			ps.activate(ps.declare(ps.lex.nameToken()))
			if !ps.lex.accept(',') {
				break
			}
		}
	}
	ps.lex.expect(')')
	f.p.Params = append([]*Local(nil), f.active...)
	if f.p.Vararg {
		f.p.Body = ps.bodyWithArg()
	} else {
		f.p.Body = ps.block()
	}
	f.p.Body = appendMark(f.p.Body, ps.mark(ps.lex.line, false))
	ps.lex.close(tokEnd, tokFunction, line)
	for _, l := range f.p.Params {
		f.p.ParamCells = append(f.p.ParamCells, l.Cell)
	}
	ps.fn, ps.links = f.parent, links
	ps.addLinks(f.most)
	return &FunctionExpr{f.p}
}

// bodyWithArg parses the body of a vararg function. As in Lua 5.0, the function has a local "arg" with a table of the
// extra arguments. It is nil if the body uses "...".
func (ps *parser) bodyWithArg() []Stmt {
	l, line := ps.declare("arg"), ps.lex.line
	ps.activate(l)
	body := ps.block()
	if !l.Used {
		return body
	}
	var v Expr = ArgExpr{}
	if ps.fn.dots {
		v = ConstExpr{}
	}
	return append([]Stmt{&LocalStmt{Vars: []*Local{l}, Values: []Expr{v}, Line: line}}, body...)
}

// variable resolves a name.
func (ps *parser) variable(name string) Expr {
	if l := ps.fn.lookup(name); l != nil {
		return &LocalExpr{l}
	}
	if i := ps.upvalue(ps.fn, name); i >= 0 {
		return &UpvalueExpr{i, name}
	}
	return &GlobalExpr{name, ps.lex.lastLine}
}

func (f *funcState) lookup(name string) *Local {
	for i := len(f.active) - 1; i >= 0; i-- {
		if f.active[i].Name == name {
			f.active[i].Used = true
			return f.active[i]
		}
	}
	return nil
}

// upvalue finds name in the functions around f and returns its index among f's upvalues, or -1.
func (ps *parser) upvalue(f *funcState, name string) int {
	if f.parent == nil {
		return -1
	}
	l := f.parent.lookup(name)
	if l == nil {
		if outer := ps.upvalue(f.parent, name); outer >= 0 {
			return ps.addUpvalue(f, Upvalue{Index: outer, Local: f.parent.p.Upvalues[outer].Local})
		}
		return -1
	}
	if !l.Captured {
		l.Captured = true
		l.Cell = f.parent.p.Cells
		f.parent.p.Cells++
	}
	return ps.addUpvalue(f, Upvalue{FromLocal: true, Local: l})
}

func (ps *parser) addUpvalue(f *funcState, u Upvalue) int {
	if i, ok := f.upAt[u.Local]; ok {
		return i
	}
	if f.upAt == nil {
		f.upAt = map[*Local]int{}
	}
	i := len(f.p.Upvalues)
	if i >= maxUpvalues {
		ps.limit(maxUpvalues, "upvalues")
	}
	f.upAt[u.Local] = i
	f.p.Upvalues = append(f.p.Upvalues, u)
	return i
}
