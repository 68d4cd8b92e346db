package syntax

func (ps *parser) exprList() []Expr {
	r := ps.beginRow()
	out := []Expr{ps.expr()}
	for ps.item(&r); ps.lex.accept(','); ps.item(&r) {
		readAt(out[len(out)-1], ps.lex.lastLine)
		out = append(out, ps.expr())
	}
	ps.endRow(r)
	return out
}

func (ps *parser) expr() Expr { return ps.binary(0) }

// priorities of binary operators, left and right.
var priorities = map[token][2]int{
	'+': {6, 6}, '-': {6, 6}, '*': {7, 7}, '/': {7, 7}, '%': {7, 7}, '^': {10, 9}, tokConcat: {5, 4},
	tokNe: {3, 3}, tokEq: {3, 3}, '<': {3, 3}, tokLe: {3, 3}, '>': {3, 3}, tokGe: {3, 3}, tokAnd: {2, 2}, tokOr: {1, 1},
}

const unaryPriority = 8

func (ps *parser) binary(limit int) Expr {
	ps.enter()
	defer ps.leave()
	var left Expr
	switch ps.lex.tok {
	case tokNot, '-', '#':
		left = ps.unary(ps.lex.tok)
	default:
		left = ps.simple()
	}
	for links := 0; ; links++ {
		op := ps.lex.tok
		p, ok := priorities[op]
		if !ok || p[0] <= limit {
			return left
		}
		ps.link(links)
		ps.lex.advance()
		readAt(left, ps.lex.lastLine)
		right := ps.binary(p[1])
		left = makeBinary(op, left, right, ps.lex.lastLine)
	}
}

func (ps *parser) unary(op token) Expr {
	ps.lex.advance()
	a := ps.binary(unaryPriority)
	switch op {
	case tokNot:
		return &NotExpr{a}
	case '-':
		c, _ := a.(ConstExpr)
		if n, ok := c.Value.(float64); ok {
			return ConstExpr{-n}
		}
		return &NegExpr{a, ps.lex.lastLine}
	}
	return &LenExpr{a, ps.lex.lastLine}
}

func makeBinary(op token, a, b Expr, line int) Expr {
	switch op {
	case tokAnd:
		return &AndExpr{a, b}
	case tokOr:
		return &OrExpr{a, b}
	case tokConcat:
		if c, ok := b.(*ConcatExpr); ok {
			return &ConcatExpr{append([]Expr{a}, c.Parts...), c.Line}
		}
		return &ConcatExpr{[]Expr{a, b}, line}
	case tokEq:
		return &BinaryExpr{'=', a, b, line}
	case tokNe:
		return &BinaryExpr{'!', a, b, line}
	case tokLe:
		return &BinaryExpr{'l', a, b, line}
	case tokGe:
		return &BinaryExpr{'g', a, b, line}
	}
	return &BinaryExpr{byte(op), a, b, line}
}

func (ps *parser) simple() Expr {
	var e Expr
	switch ps.lex.tok {
	case tokNumber:
		e = ConstExpr{ps.lex.num}
	case tokString:
		e = ConstExpr{ps.lex.str}
	case tokNil:
		e = ConstExpr{}
	case tokTrue:
		e = ConstExpr{true}
	case tokFalse:
		e = ConstExpr{false}
	case tokDots:
		if !ps.fn.p.Vararg {
			ps.lex.fail("cannot use '...' outside a vararg function", "...")
		}
		ps.fn.dots = true
		e = &VarargExpr{ps.lex.line}
	case '{':
		return ps.table()
	case tokFunction:
		ps.lex.advance()
		return ps.functionBody(false, ps.lex.line)
	default:
		return ps.suffixed()
	}
	ps.lex.advance()
	return e
}

func (ps *parser) primary() Expr {
	switch ps.lex.tok {
	case '(':
		line := ps.lex.line
		ps.lex.advance()
		e := ps.expr()
		ps.lex.close(')', '(', line)
		readAt(e, ps.lex.lastLine)
		return &ParenExpr{e}
	case tokName:
		return ps.variable(ps.lex.nameToken())
	}
	ps.lex.failHere("unexpected symbol")
	return nil
}

func (ps *parser) suffixed() Expr {
	ps.fn.p.Depth = max(ps.fn.p.Depth, ps.depth+ps.links+1)
	e := ps.primary()
	for links := 0; ; links++ {
		switch ps.lex.tok {
		case '.', '[', ':', '(', tokString, '{':
			ps.link(links)
		}
		switch ps.lex.tok {
		case '.':
			ps.lex.advance()
			e = &IndexExpr{e, ConstExpr{ps.lex.nameToken()}, ps.lex.lastLine}
		case '[':
			ps.lex.advance()
			k := ps.expr()
			ps.lex.expect(']')
			e = &IndexExpr{e, k, ps.lex.lastLine}
		case ':':
			ps.lex.advance()
			name := ps.lex.nameToken()
			line := ps.lex.line
			e = &MethodExpr{e, name, ps.args(), line}
		case '(', tokString, '{':
			line := ps.lex.line
			e = &CallExpr{e, ps.args(), line}
		default:
			return e
		}
	}
}

func (ps *parser) args() []Expr {
	switch ps.lex.tok {
	case tokString:
		s := ps.lex.str
		ps.lex.advance()
		return []Expr{ConstExpr{s}}
	case '{':
		return []Expr{ps.table()}
	case '(':
		line := ps.lex.line
		if line != ps.lex.lastLine {
			ps.lex.failHere("ambiguous syntax (function call x new statement)")
		}
		ps.lex.advance()
		if ps.lex.accept(')') {
			return nil
		}
		list := ps.exprList()
		ps.lex.close(')', '(', line)
		readAt(list[len(list)-1], ps.lex.lastLine)
		return list
	}
	ps.lex.failHere("function arguments expected")
	return nil
}

func (ps *parser) table() Expr {
	line := ps.lex.line
	ps.lex.expect('{')
	t := &TableExpr{Line: line}
	r := ps.beginRow()
	for ; ps.lex.tok != '}'; ps.item(&r) {
		switch {
		case ps.lex.tok == tokName && ps.lex.peek() == '=':
			k := ConstExpr{ps.lex.nameToken()}
			ps.lex.expect('=')
			v := ps.expr()
			t.Items = append(t.Items, TableItem{k, v, ps.lex.lastLine})
			t.Hash++
		case ps.lex.tok == '[':
			ps.lex.advance()
			k := ps.expr()
			ps.lex.expect(']')
			ps.lex.expect('=')
			v := ps.expr()
			t.Items = append(t.Items, TableItem{k, v, ps.lex.lastLine})
			t.Hash++
		default:
			t.Items = append(t.Items, TableItem{Value: ps.expr()})
			t.Array++
		}
		if !ps.lex.accept(',') && !ps.lex.accept(';') {
			ps.item(&r)
			break
		}
	}
	ps.endRow(r)
	ps.lex.close('}', '{', line)
	if n := len(t.Items); n > 0 && t.Items[n-1].Key == nil {
		readAt(t.Items[n-1].Value, ps.lex.lastLine)
	}
	return t
}

// readAt moves the read of a global or a field to a later line. C Lua compiles such a read
// only after the token that follows it, and its errors report the line of that token.
func readAt(e Expr, line int) {
	switch e := e.(type) {
	case *GlobalExpr:
		e.Line = line
	case *IndexExpr:
		e.Line = line
	}
}
