package syntax

import "slices"

// Mark is a place where a debugger may stop. It stands as a statement, or as an expression that
// is always true. Only ParseMarked makes marks.
type Mark struct {
	Line   int
	Locals []*Local // the locals in scope, in order of declaration
}

// ParseMarked is Parse for a debugger. It marks each line on which a statement or a condition
// starts, each new round of a loop, and the end of each function.
func ParseMarked(src, name string) (*Chunk, error) { return parse(src, nil, name, true) }

// mark returns a mark for a line, or nil if none is wanted. A line gets only one, except
// where a loop comes back to it.
func (ps *parser) mark(line int, loops bool) *Mark {
	f := ps.fn
	if !ps.marking || f.marked.Line == line && !loops {
		return nil
	}
	f.marked.Line = line
	if !slices.Equal(f.marked.Locals, f.active) {
		f.marked.Locals = slices.Clone(f.active)
	}
	for _, l := range f.active {
		l.Used = true // a debugger may read it
	}
	return new(f.marked)
}

func appendMark(block []Stmt, m *Mark) []Stmt {
	if m == nil {
		return block
	}
	return append(block, m)
}

// markedStatement parses a statement and appends it to block, after its mark.
func markedStatement(ps *parser, block []Stmt) (out []Stmt, last bool) {
	var m *Mark
	first := ps.lex.tok
	if first != tokDo && first != tokRepeat && first != tokWhile { // these words do nothing by themselves
		m = ps.mark(ps.lex.line, false)
	}
	s, last := ps.statement()
	if _, local := s.(*LocalFunctionStmt); m != nil && local {
		m.Line = ps.lex.lastLine // C Lua makes a closure at its "end"
	}
	return append(appendMark(block, m), s), last
}

// markedCondition parses the condition of a branch or a loop.
func markedCondition(ps *parser, loops bool) Expr {
	if m := ps.mark(ps.lex.line, loops); m != nil {
		return &AndExpr{m, ps.expr()}
	}
	return ps.expr()
}
