package query

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
)

// Limits on a query. They bound the stack and the memory that it takes.
const (
	maxDepth  = 1000
	maxTokens = 1 << 18
	// MaxBytes bounds the text, and also the parameters, which count at each use.
	MaxBytes = 16 << 20
)

// About how many bytes the tree takes per token and per byte of text, including stems and phonetic codes.
const (
	tokenBytes = 512
	textFactor = 8
)

// Options say how a query is read.
type Options struct {
	Dialect     int
	Params      map[string][]byte
	NoStopWords bool
	Valkey      bool   // the client expects valkey-search, whose tags need no escapes
	Verbatim    bool   // no stems, phonetic codes or synonyms
	Expander    string // SBSTEM, PHONETIC or SYNONYM to use only that expansion
	Language    analysis.Language
}

// grammar has the precedences of a dialect, which reproduce the trees that Redis Search builds. An operator's operand
// goes on for as long as the next token has a higher precedence than the operator. A token that begins an operand
// stands for an implicit AND.
type grammar struct {
	precedence [tokenKinds]int // 0 for a token that ends an expression
	and, field int             // precedences of the implicit AND and of @field:
}

// dialect1Grammar has the precedences of dialect 1, where | binds more tightly than AND.
var dialect1Grammar = grammar{
	precedence: [tokenKinds]int{
		tokTilde:  1,
		tokQuote:  2,
		tokMinus:  3,
		tokNumber: 4, tokStopWord: 4, tokWord: 4, tokAffix: 4, tokPercent: 4, tokOpen: 4, tokField: 4,
		tokOr:    11,
		tokArrow: 12,
	},
	field: 9,
	and:   10,
}

// dialect2Grammar has the precedences of dialect 2 and later.
var dialect2Grammar = grammar{
	precedence: [tokenKinds]int{
		tokOr:    1,
		tokField: 2, tokQuoted: 2, tokWord: 2, tokQuote: 2, tokOpen: 2,
		tokTilde: 3, tokMinus: 3,
		tokArrow:  5,
		tokNumber: 7, tokAffix: 7, tokPercent: 7, tokParam: 7,
	},
	and:   4,
	field: 6,
}

// parser works by precedence climbing. After the first error it sees no more tokens, so its methods need not check for
// one.
type parser struct {
	lexer         lexer
	tok           token
	sinceDialect2 bool // the dialect is 2 or later; they all have the same syntax
	*grammar
	*Options
	schema    *schema.Schema
	budget    *budget.Budget
	shortcuts Shortcuts
	values    resolver

	depth, tokens int
	inField       bool  // parsing the text after @field:
	negations     int   // number of negations around the current clause
	err           error // the first error; parsing stops there
}

// Shortcuts make parsing cheaper, and do not change its result. Each may be nil.
type Shortcuts struct {
	Arena   *Arena // allocates the tree's nodes
	Stemmer interface {
		Stem(l analysis.Language, word string) string
	}
}

// Parse returns the tree of a query, and charges b for its memory. Errors are replies.
func Parse(src string, s *schema.Schema, o *Options, b *budget.Budget) (*Node, error) {
	return Shortcuts{}.Parse(src, s, o, b)
}

// Parse is like the package-level Parse, but uses c's arena and stemmer.
func (c Shortcuts) Parse(src string, s *schema.Schema, o *Options, b *budget.Budget) (*Node, error) {
	p := parser{sinceDialect2: o.Dialect > 1, grammar: &dialect1Grammar, Options: o, schema: s, budget: b, shortcuts: c}
	src = translate(src, o.Valkey, s.Text.Separators)
	p.lexer = lexer{src: src, sinceDialect2: p.sinceDialect2}
	if p.sinceDialect2 {
		p.grammar = &dialect2Grammar
	}
	p.values.parser = &p
	p.charge(textFactor * len(src))
	p.take()

	var root *Node
	switch {
	case p.acceptStar():
		root = New(MatchAll)
	case p.tok.kind == tokEnd:
		root = New(MatchNone)
	default:
		root = p.expression(0)
	}
	if p.sinceDialect2 && p.accept(tokArrow) {
		root = p.knn(root)
	}
	p.expect(tokEnd)

	if p.err == nil {
		root = expander{parser: &p, options: o, schema: s}.expand(root)
	}
	return root, cmp.Or(p.err, p.values.err)
}

func (p *parser) failf(format string, a ...any) { p.fail(command.Errorf(format, a...)) }

// fail keeps the first error, and skips the rest of the input so that all loops end.
func (p *parser) fail(err error) {
	p.err = cmp.Or(p.err, err)
	p.tok.kind = tokEnd
	p.tok.end = len(p.lexer.src)
}

func (p *parser) failAt(t token, what string) {
	p.failf("%s at offset %d near %s", what, t.pos, t.text)
}
func (p *parser) unexpected() { p.failAt(p.tok, "Syntax error") }

// countToken notes one more token or word.
func (p *parser) countToken() {
	p.tokens++
	if p.tokens > maxTokens {
		p.failf("The query is too long")
	}
	p.charge(tokenBytes)
	const tokensPerCheck = 256 // a long query may pause here
	if p.tokens%tokensPerCheck == 0 && !p.budget.Check() {
		p.fail(p.budget.Err())
	}
}

func (p *parser) charge(bytes int) {
	if !p.budget.Take(bytes) {
		p.fail(p.budget.Err())
	}
}

func (p *parser) take() token {
	t := p.tok
	p.countToken()
	p.tok = p.lexer.after(p.tok)
	if !p.sinceDialect2 && p.tok.kind == tokWord && p.isStopWord(p.tok.text) {
		p.tok.kind = tokStopWord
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

// acceptStar takes a lone *, which may stand in parentheses.
func (p *parser) acceptStar() bool {
	start, open := p.tok, 0
	for p.sinceDialect2 && open < maxDepth && p.accept(tokOpen) {
		open++
	}
	if !p.accept(tokStar) {
		p.tok = start
		return false
	}
	for range open {
		p.expect(tokClose)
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
	for p.precedence[p.tok.kind] > floor {
		left := n
		mayBeKNN := p.sinceDialect2 && p.tok.kind == tokArrow
		switch {
		case mayBeKNN && p.lexer.after(p.tok).kind == tokOpenBracket:
			return n // a KNN clause, which only Parse takes
		case p.accept(tokArrow):
			p.attributes(n)
		case p.accept(tokOr):
			n = join(Or, n, p.expression(p.precedence[tokOr]))
		default:
			n = join(And, n, p.expression(p.and))
		}
		if n != left {
			p.descend()
		}
	}
	return n
}

// primary reads one operand of AND or OR.
func (p *parser) primary() *Node {
	switch p.tok.kind {
	case tokOpen:
		p.take()
		defer p.expect(tokClose)
		return p.expression(0)
	case tokMinus:
		return p.unary(Not)
	case tokTilde:
		return p.unary(Optional)
	case tokField:
		return p.fieldClause()
	case tokPercent:
		return p.fuzzy()
	case tokAffix:
		t := p.take()
		return leaf(t.affix, analysis.Fold(p.values.termText(t)))
	case tokQuoted:
		return p.phrase(p.take().text)
	case tokQuote:
		return p.dialect1Phrase()
	case tokStopWord:
		p.take()
		return stopWords(false)
	}
	return p.words()
}

func (p *parser) unary(k Kind) *Node {
	operator := p.take()
	if k == Not {
		p.negations++
		defer func() { p.negations-- }()
	}
	return apply(k, p.expression(p.precedence[operator.kind]))
}

func (p *parser) atTerm() bool {
	k := p.tok.kind
	isLiteral := k == tokWord || k == tokNumber || k == tokStopWord || k == tokQuoted
	return isLiteral || k == tokParam && p.sinceDialect2
}

func (p *parser) term() token {
	if !p.atTerm() {
		p.unexpected()
	}
	return p.take()
}

// word returns the node of a term. Numbers are not stemmed.
func (p *parser) word(t token) *Node {
	n := newIn(p.shortcuts.Arena, Term, analysis.Fold(p.values.termText(t)))
	n.verbatim = p.sinceDialect2 && t.kind == tokNumber
	if t.param {
		_, n.verbatim = args.ParseFloat([]byte(n.Text))
	}
	return n
}

// words reads one word, or ismissing(@field) from dialect 2 on. In dialect 1, adjacent words are one operand.
func (p *parser) words() *Node {
	t := p.term()
	n := p.word(t)
	isDialect2Word := p.sinceDialect2 && t.kind == tokWord
	mayBeIsMissing := isDialect2Word && n.Text == "ismissing" && !p.inField
	switch {
	case mayBeIsMissing && p.accept(tokOpen): // without the parenthesis, it is an ordinary word
		return p.missing()
	case isDialect2Word && p.isStopWord(t.text): // in dialect 1, take has marked the stop words
		return stopWords(false)
	case t.param && p.isStopWord(n.Text):
		return stopWords(false)
	}
	for !p.sinceDialect2 {
		isSecondAndNumber := p.tok.kind == tokNumber && n.Kind == Term // a later number is an operand of its own
		if p.tok.kind != tokWord && !isSecondAndNumber {
			break
		}
		n = join(And, n, p.word(p.take()))
	}
	return n
}

// fuzzy reads %word%, with one pair of percent signs for each edit.
func (p *parser) fuzzy() *Node {
	const maxEdits = 3
	n := New(Fuzzy)
	for n.Edits < maxEdits && p.accept(tokPercent) {
		n.Edits++
	}
	n.Text = analysis.Fold(p.values.termText(p.term()))
	for range n.Edits {
		p.expect(tokPercent)
	}
	return n
}

// phrase splits s the way documents are split. Their positions do not count stop words, so it drops those too.
func (p *parser) phrase(s string) *Node {
	n, hasStopWords := New(Phrase), false
	t := analysis.Tokenizer{Separators: p.schema.Text.Separators}
	for t.Reset([]byte(s), p.Language); p.err == nil && t.Next(); p.countToken() {
		if word := string(t.Word); p.isStopWord(word) {
			hasStopWords = true
		} else {
			n.Children = append(n.Children, leaf(Term, word))
		}
	}
	if hasStopWords && len(n.Children) == 0 {
		return stopWords(false)
	}
	return n
}

// dialect1Phrase reads a phrase of dialect 1, in which the quotes are tokens of their own.
func (p *parser) dialect1Phrase() *Node {
	p.take()
	if p.sinceDialect2 {
		p.unexpected()
	}
	n := New(Phrase)
	for p.err == nil && (len(n.Children) == 0 || !p.accept(tokQuote)) {
		if p.tok.kind == tokStopWord && len(n.Children) < 2 {
			p.unexpected()
		} else if !p.accept(tokStopWord) {
			n.Children = append(n.Children, p.word(p.term()))
		}
	}
	if len(n.Children) == 1 {
		n = n.Children[0]
	}
	n.verbatim = true
	return n
}
