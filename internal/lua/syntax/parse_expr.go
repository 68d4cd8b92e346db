package syntax

func (ps *parser) exprList() []Expr {
	r := ps.beginRow()
	out := []Expr{ps.expr()}
	for ps.item(&r); ps.accept(','); ps.item(&r) {
		readAt(out[len(out)-1], ps.lastLine)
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
	switch ps.tok {
	case tokNot, '-', '#':
		left = ps.unary(ps.tok)
	default:
		left = ps.simple()
	}
	for links := 0; ; links++ {
		op := ps.tok
		p, ok := priorities[op]
		if !ok || p[0] <= limit {
			return left
		}
		ps.link(links)
		ps.advance()
		readAt(left, ps.lastLine)
		right := ps.binary(p[1])
		left = makeBinary(op, left, right, ps.lastLine)
	}
}

func (ps *parser) unary(op token) Expr {
	ps.advance()
	a := ps.binary(unaryPriority)
	switch op {
	case tokNot:
		return &NotExpr{a}
	case '-':
		c, _ := a.(ConstExpr)
		if n, ok := c.Value.(float64); ok {
			return ConstExpr{-n}
		}
		return &NegExpr{a, ps.lastLine}
	}
	return &LenExpr{a, ps.lastLine}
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
	switch ps.tok {
	case tokNumber:
		e = ConstExpr{ps.num}
	case tokString:
		e = ConstExpr{ps.str}
	case tokNil:
		e = ConstExpr{}
	case tokTrue:
		e = ConstExpr{true}
	case tokFalse:
		e = ConstExpr{false}
	case tokDots:
		if !ps.fn.p.Vararg {
			ps.fail("cannot use '...' outside a vararg function", "...")
		}
		ps.fn.dots = true
		e = &VarargExpr{ps.line}
	case '{':
		return ps.table()
	case tokFunction:
		ps.advance()
		return ps.functionBody(false, ps.line)
	default:
		return ps.suffixed()
	}
	ps.advance()
	return e
}

func (ps *parser) primary() Expr {
	switch ps.tok {
	case '(':
		line := ps.line
		ps.advance()
		e := ps.expr()
		ps.close(')', '(', line)
		readAt(e, ps.lastLine)
		return &ParenExpr{e}
	case tokName:
		return ps.variable(ps.nameToken())
	}
	ps.failHere("unexpected symbol")
	return nil
}

func (ps *parser) suffixed() Expr {
	ps.fn.p.Depth = max(ps.fn.p.Depth, ps.depth+ps.links+1)
	e := ps.primary()
	for links := 0; ; links++ {
		switch ps.tok {
		case '.', '[', ':', '(', tokString, '{':
			ps.link(links)
		}
		switch ps.tok {
		case '.':
			ps.advance()
			e = &IndexExpr{e, ConstExpr{ps.nameToken()}, ps.lastLine}
		case '[':
			ps.advance()
			k := ps.expr()
			ps.expect(']')
			e = &IndexExpr{e, k, ps.lastLine}
		case ':':
			ps.advance()
			name := ps.nameToken()
			line := ps.line
			e = &MethodExpr{e, name, ps.args(), line}
		case '(', tokString, '{':
			line := ps.line
			e = &CallExpr{e, ps.args(), line}
		default:
			return e
		}
	}
}

func (ps *parser) args() []Expr {
	switch ps.tok {
	case tokString:
		s := ps.str
		ps.advance()
		return []Expr{ConstExpr{s}}
	case '{':
		return []Expr{ps.table()}
	case '(':
		line := ps.line
		if line != ps.lastLine {
			ps.failHere("ambiguous syntax (function call x new statement)")
		}
		ps.advance()
		if ps.accept(')') {
			return nil
		}
		list := ps.exprList()
		ps.close(')', '(', line)
		readAt(list[len(list)-1], ps.lastLine)
		return list
	}
	ps.failHere("function arguments expected")
	return nil
}

func (ps *parser) table() Expr {
	line := ps.line
	ps.expect('{')
	t := &TableExpr{Line: line}
	r := ps.beginRow()
	for ; ps.tok != '}'; ps.item(&r) {
		switch {
		case ps.tok == tokName && ps.peek() == '=':
			k := ConstExpr{ps.nameToken()}
			ps.expect('=')
			v := ps.expr()
			t.Items = append(t.Items, TableItem{k, v, ps.lastLine})
			t.Hash++
		case ps.tok == '[':
			ps.advance()
			k := ps.expr()
			ps.expect(']')
			ps.expect('=')
			v := ps.expr()
			t.Items = append(t.Items, TableItem{k, v, ps.lastLine})
			t.Hash++
		default:
			t.Items = append(t.Items, TableItem{Value: ps.expr()})
			t.Array++
		}
		if !ps.accept(',') && !ps.accept(';') {
			ps.item(&r)
			break
		}
	}
	ps.endRow(r)
	ps.close('}', '{', line)
	if n := len(t.Items); n > 0 && t.Items[n-1].Key == nil {
		readAt(t.Items[n-1].Value, ps.lastLine)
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
