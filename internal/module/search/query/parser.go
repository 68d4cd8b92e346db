package query

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/sys/budget"
)

// Limits on a query. They bound the stack and the memory that it takes.
const (
	maxDepth  = 1000
	maxTokens = 1 << 18
	// MaxBytes bounds the text, and also the parameters, which count at each use.
	MaxBytes = 16 << 20
)

// About how many bytes the tree takes for a token and for a byte of text, with stems and sounds.
const (
	tokenBytes = 512
	textFactor = 8
)

// Options say how a query is read.
type Options struct {
	Dialect     int
	Params      map[string][]byte
	NoStopWords bool
	Verbatim    bool   // no stems, sounds or synonyms
	Expander    string // SBSTEM, PHONETIC or SYNONYM for only one of those
	Language    analysis.Language
}

// grammar is what the dialects differ in. An operator's operand goes on for as long as the next
// token binds more tightly than the operator.
type grammar struct {
	binds      [tokenKinds]int // 0 for a token that ends an expression
	and, field int
}

var (
	legacyGrammar = grammar{and: 10, field: 9, binds: [tokenKinds]int{
		tTilde: 1, tQuote: 2, tMinus: 3, tNumber: 4, tStopWord: 4, tWord: 4, tAffix: 4, tPercent: 4, tOpen: 4, tField: 4, tOr: 11, tArrow: 12,
	}}
	modernGrammar = grammar{and: 4, field: 6, binds: [tokenKinds]int{
		tOr: 1, tField: 2, tQuoted: 2, tWord: 2, tQuote: 2, tOpen: 2, tTilde: 3, tMinus: 3, tArrow: 5, tNumber: 7, tAffix: 7, tPercent: 7, tParam: 7,
	}}
)

type parser struct {
	lexer  lexer
	tok    token
	modern bool // dialect 2 or later
	*grammar
	*Options
	schema *schema.Schema
	budget *budget.Budget

	depth, tokens, copied int
	inField               bool
	err                   error // it ends the input
	paramErr              error // it counts only if the syntax is right
}

// Parse returns the tree of a query, and charges b for its memory. Errors are replies.
func Parse(src string, s *schema.Schema, o *Options, b *budget.Budget) (*Node, error) {
	p := parser{lexer: lexer{src: src, modern: o.Dialect > 1}, modern: o.Dialect > 1, grammar: &legacyGrammar, Options: o, schema: s}
	p.budget = b
	if p.modern {
		p.grammar = &modernGrammar
	}
	p.charge(textFactor * len(src))
	p.take()
	var root *Node
	if p.star() {
		root = New(MatchAll)
	} else if p.tok.kind != tEnd {
		root = p.expression(0)
	}
	if p.modern && p.accept(tArrow) {
		root = p.nearest(root)
	}
	p.expect(tEnd)
	if root == nil {
		root = New(MatchNone)
	}
	if !o.Verbatim && p.err == nil {
		root = p.expand(root)
	}
	return root, cmp.Or(p.err, p.paramErr)
}

func (p *parser) failf(format string, a ...any) { p.fail(command.Errorf(format, a...)) }

func (p *parser) fail(err error) {
	p.err = cmp.Or(p.err, err)
	p.tok.kind, p.tok.end = tEnd, len(p.lexer.src)
}

func (p *parser) failAt(t token, what string) {
	p.failf("%s at offset %d near %s", what, t.pos, t.text)
}
func (p *parser) unexpected() { p.failAt(p.tok, "Syntax error") }

// count notes one more token or word.
func (p *parser) count() {
	p.tokens++
	if p.tokens > maxTokens {
		p.failf("The query is too long")
	}
	p.charge(tokenBytes)
}

func (p *parser) charge(bytes int) {
	if !p.budget.Take(bytes) {
		p.fail(p.budget.Err())
	}
}

func (p *parser) take() token {
	t := p.tok
	p.count()
	p.tok = p.lexer.after(p.tok)
	if !p.modern && p.tok.kind == tWord && p.isStopWord(p.tok.text) {
		p.tok.kind = tStopWord
	}
	return t
}

func (p *parser) accept(k tokenKind) bool {
	if p.tok.kind != k {
		return false
	}
	p.take()
	return true
}

func (p *parser) expect(k tokenKind) token {
	if p.tok.kind != k {
		p.unexpected()
	}
	return p.take()
}

func (p *parser) isStopWord(word string) bool {
	var buf [32]byte
	return !p.NoStopWords && p.schema.StopWords.Has(analysis.AppendFold(buf[:0], []byte(word)))
}

// star takes a lone *, which may stand in parentheses.
func (p *parser) star() bool {
	start, open := p.tok, 0
	for p.modern && open < maxDepth && p.accept(tOpen) {
		open++
	}
	if !p.accept(tStar) {
		p.tok = start
		return false
	}
	for range open {
		p.expect(tClose)
	}
	return true
}

// descend notes that the tree gets deeper.
func (p *parser) descend() {
	p.depth++
	if p.depth > maxDepth {
		p.failf("Parser stack overflow. Try moving nested parentheses more to the left")
	}
}

// expression reads on while tokens bind more tightly than floor (precedence climbing).
func (p *parser) expression(floor int) *Node {
	defer func(depth int) { p.depth = depth }(p.depth)
	p.descend()
	n := p.primary()
	for p.binds[p.tok.kind] > floor {
		left := n
		switch {
		case p.tok.kind == tArrow && p.modern && p.lexer.after(p.tok).kind == tOpenBracket:
			return n
		case p.accept(tArrow):
			p.attributes(n)
		case p.accept(tOr):
			n = join(Or, n, p.expression(p.binds[tOr]))
		default:
			n = join(And, n, p.expression(p.and))
		}
		if n != left {
			p.descend()
		}
	}
	return n
}

func (p *parser) primary() *Node {
	switch p.tok.kind {
	case tOpen:
		p.take()
		defer p.expect(tClose)
		return p.expression(0)
	case tMinus:
		return p.unary(Not)
	case tTilde:
		return p.unary(Optional)
	case tField:
		return p.fielded()
	case tPercent:
		return p.fuzzy()
	case tAffix:
		t := p.take()
		return leaf(t.affix, analysis.Fold(p.value(t)))
	case tQuoted:
		return p.phrase(p.take().text)
	case tQuote:
		return p.legacyPhrase()
	case tStopWord:
		p.take()
		return nil
	}
	return p.words()
}

func (p *parser) unary(k Kind) *Node {
	if n := p.expression(p.binds[p.take().kind]); n != nil {
		return New(k, n)
	}
	return nil
}

func (p *parser) atTerm() bool {
	k := p.tok.kind
	return k == tWord || k == tNumber || k == tStopWord || k == tQuoted || k == tParam && p.modern
}

func (p *parser) term() token {
	if !p.atTerm() {
		p.unexpected()
	}
	return p.take()
}

func (p *parser) param(name string) []byte {
	v, ok := p.Params[name]
	if !ok && p.paramErr == nil {
		p.paramErr = command.Errorf("No such parameter `%s`", name)
	}
	p.copied += len(v)
	if p.copied > MaxBytes {
		p.failf("The query is too long")
		return nil
	}
	p.charge(textFactor * len(v))
	return v
}

// value is the text that t stands for.
func (p *parser) value(t token) string {
	switch {
	case t.param:
		return string(p.param(t.text))
	case t.affix == Wildcard:
		return t.text
	}
	return unescape(t.text)
}

func (p *parser) word(t token) *Node {
	n := leaf(Term, analysis.Fold(p.value(t)))
	n.verbatim = p.modern && t.kind == tNumber
	if t.param {
		_, n.verbatim = args.ParseFloat([]byte(n.Text))
	}
	return n
}

// words reads one word. In dialect 1, adjacent words are one operand.
func (p *parser) words() *Node {
	t := p.term()
	n := p.word(t)
	switch {
	case p.modern && t.kind == tWord && n.Text == "ismissing" && !p.inField && p.accept(tOpen):
		n.Kind, n.Field = Missing, p.value(p.expect(tField))
		p.expect(tClose)
	case p.modern && t.kind == tWord && p.isStopWord(t.text):
		return nil
	}
	for !p.modern && (p.tok.kind == tWord || p.tok.kind == tNumber && n.Kind == Term) {
		n = join(And, n, p.word(p.take()))
	}
	return n
}

func (p *parser) fuzzy() *Node {
	n := New(Fuzzy)
	for n.Edits < 3 && p.accept(tPercent) {
		n.Edits++
	}
	n.Text = analysis.Fold(p.value(p.term()))
	for range n.Edits {
		p.expect(tPercent)
	}
	return n
}

// phrase splits s the way documents are split.
func (p *parser) phrase(s string) *Node {
	n := New(Phrase)
	var t analysis.Tokenizer
	for t.Reset([]byte(s), p.Language); p.err == nil && t.Next(); p.count() {
		n.Children = append(n.Children, leaf(Term, string(t.Word)))
	}
	return n
}

func (p *parser) legacyPhrase() *Node {
	p.take()
	if p.modern {
		p.unexpected()
	}
	n := New(Phrase)
	for p.err == nil && (len(n.Children) == 0 || !p.accept(tQuote)) {
		if p.tok.kind == tStopWord && len(n.Children) < 2 {
			p.unexpected()
		} else if !p.accept(tStopWord) {
			n.Children = append(n.Children, p.word(p.term()))
		}
	}
	if len(n.Children) == 1 {
		n = n.Children[0]
	}
	n.verbatim = true
	return n
}
