package query

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// This file parses the clauses that name a field, and the two that follow an arrow:
//
//	@title|body:words          text, in some of the fields
//	@color:{red | blue}        tags
//	@year:[1990 (2000]         a range; "(" excludes a bound
//	@year>=2000                a comparison
//	@place:[lon lat 5 km]      a circle
//	@area:[WITHIN $shape]      a relation to a shape
//	@v:[VECTOR_RANGE 0.5 $q]   the vectors within a distance
//	filter=>[KNN 10 @v $q]     the nearest vectors
//	clause=>{$weight: 2}       attributes
//
// The syntax alone decides which of them a clause is. Its field must then have the type that fits.

// fieldTypes are the types that the kinds of clauses ask for.
var fieldTypes = [...]schema.Type{
	Tags:         schema.Tag,
	NumericRange: schema.Numeric,
	GeoRadius:    schema.Geo,
	GeoShape:     schema.Shape,
	KNN:          schema.Vector,
	VectorRange:  schema.Vector,
}

// checkField returns the field that t names, if that has one of the types.
//
// An unknown field or a wrong type is an error, except in dialect 1, where the clause just matches nothing, as in Redis
// Search. Such a clause must not be negated, or a typo would select all documents. Nor may a field with NOINDEX, which
// matches nothing in any dialect.
func (p *parser) checkField(t token, types schema.Type) *schema.Field {
	t.text = p.values.text(t)
	f := p.schema.Field(t.text)
	switch {
	case f != nil && f.Is(schema.NoIndex) && p.negations > 0:
		p.failAt(t, "Cannot negate a field with NOINDEX")
	case f != nil && f.Type&types != 0:
		return f
	case !p.sinceDialect2 && p.negations == 0:
	case f == nil:
		p.failAt(t, "Unknown field")
	default:
		p.failAt(t, "Expected a "+types.String()+" field")
	}
	return nil
}

// setField checks the field that t names, and assigns it to n. n is not a text clause.
func (p *parser) setField(n *Node, t token) {
	n.Field = p.values.text(t)
	if p.checkField(t, fieldTypes[n.Kind]) == nil {
		p.noteIfUnknown(n, t)
	} else {
		p.values.err = cmp.Or(p.values.err, n.Range.check(n.Field))
	}
}

func (p *parser) noteIfUnknown(n *Node, field token) {
	if name := p.values.text(field); p.schema.Field(name) == nil {
		n.UnknownField = name
	}
}

// fieldClause reads what begins with @name.
func (p *parser) fieldClause() *Node {
	if p.inField && p.sinceDialect2 {
		p.unexpected()
	}
	name := p.take()
	f := p.checkField(name, schema.AnyType)
	if p.tok.kind == tokCompare {
		return p.comparison(name)
	}
	names := []token{name}
	for p.accept(tokOr) {
		names = append(names, p.term())
	}
	p.expect(tokColon)

	var n *Node
	switch single := len(names) == 1; {
	case single && p.tok.kind == tokOpenBrace:
		n = p.tags(f)
	case single && p.accept(tokOpenBracket):
		n = p.bracketed()
		p.expect(tokCloseBracket)
	default:
		return p.textIn(names)
	}
	p.setField(n, name)
	return n
}

// textIn reads a text, and restricts it to the named fields.
func (p *parser) textIn(names []token) *Node {
	p.inField = true
	n := p.expression(p.field)
	p.inField = false

	var mask schema.Mask
	for _, name := range names {
		if f := p.checkField(name, schema.Text); f != nil {
			mask = mask.Or(f.Mask)
		} else {
			p.noteIfUnknown(n, name)
		}
	}
	if !n.stopWords {
		n.restrict(mask)
	}
	return n
}

// missing reads the rest of ismissing(@field).
func (p *parser) missing() *Node {
	name := p.expect(tokField)
	f := p.checkField(name, schema.AnyType)
	p.expect(tokClose)
	if f != nil && !f.Is(schema.IndexMissing) {
		p.failAt(name, "'ismissing' requires defining the field with 'INDEXMISSING'")
	}
	n := New(Missing)
	n.Field = p.values.text(name)
	return n
}

// tags reads {a | b | …} for a field, which may be nil.
func (p *parser) tags(f *schema.Field) *Node {
	n := New(Tags)
	for more := true; more; more = p.tok.kind == tokOr {
		opener := p.take() // the brace or a bar
		tag := p.tag(opener.end)
		if f != nil && !f.Is(schema.CaseSensitive) {
			tag.Text = analysis.Fold(tag.Text)
		}
		n.Children = append(n.Children, tag)
		for !p.sinceDialect2 && p.accept(tokCloseBrace) { // in dialect 1, the list may continue after the brace
		}
	}
	if p.sinceDialect2 {
		p.expect(tokCloseBrace)
	}
	return n
}

// tag reads one tag that begins at start. Plain words are taken as written, with the
// punctuation around them.
func (p *parser) tag(start int) *Node {
	if p.tok.kind == tokAffix {
		t := p.take()
		return leaf(t.affix, p.values.termText(t))
	}
	var words []string
	plain := true
	for more := true; more; more = p.atTerm() {
		t := p.term()
		words = append(words, p.values.termText(t))
		plain = plain && t.kind != tokQuoted && t.kind != tokParam && t.text != ""
	}
	n := leaf(Term, strings.Join(words, " "))
	if plain && p.tok.kind != tokEnd {
		n.Text = unescape(collapseSpace(p.lexer.src[start:p.tok.pos]))
	}
	n.severalWords = len(words) > 1 && strings.Contains(n.Text, " ")
	return n
}

// operand is a number or numeric parameter in a query, before its role (bound, coordinate, radius) is known.
type operand struct {
	token
	open bool
	sign float64
}

// numeric reads a number or a parameter. With mayBeOpen, a parenthesis before it excludes it from a range.
func (p *parser) numeric(mayBeOpen bool) operand {
	o := operand{open: mayBeOpen && p.accept(tokOpen), sign: 1}
	signs := 0
	for ; p.accept(tokMinus); signs++ {
		o.sign = -o.sign
	}
	atParam := p.tok.kind == tokParam && p.sinceDialect2 && signs <= 1
	if p.tok.kind != tokNumber && !atParam {
		p.unexpected()
	}
	o.token = p.take()
	return o
}

// comparison reads an operator and a number, as in @year>=2000.
func (p *parser) comparison(field token) *Node {
	t := p.take()
	op := p.lexer.src[t.pos:t.end]
	x := p.values.number(p.numeric(false))
	if op == "!=" {
		p.negations++
		defer func() { p.negations-- }()
	}

	n := New(NumericRange)
	p.setField(n, field)
	n.Range = Range{Min: x, Max: x, OpenMin: op == ">", OpenMax: op == "<"}
	switch op {
	case "<", "<=":
		n.Range.Min = math.Inf(-1)
	case ">", ">=":
		n.Range.Max = math.Inf(1)
	case "!=":
		return New(Not, n)
	}
	return n
}

// bracketed reads a range, a circle, or something that begins with a keyword. A range and a circle both begin with two
// numbers, so their values are worked out only when it is clear which of the two it is.
func (p *parser) bracketed() *Node {
	if p.sinceDialect2 && p.tok.kind == tokWord {
		return p.keywordClause(p.take())
	}
	n := New(NumericRange)
	first := p.numeric(true)
	if p.sinceDialect2 && !first.open && p.tok.kind == tokCloseBracket {
		x := p.values.number(first)
		n.Range = Range{Min: x, Max: x}
		return n
	}
	second := p.numeric(true)
	hasOpenBound := first.open || second.open
	isRange := p.tok.kind == tokCloseBracket || p.sinceDialect2 && hasOpenBound
	if isRange {
		n.Range.Min, n.Range.OpenMin = p.values.bound(first, "lower")
		n.Range.Max, n.Range.OpenMax = p.values.bound(second, "upper")
		return n
	}
	center := geo.Point{Lon: p.values.number(first), Lat: p.values.number(second)}
	radius := p.values.number(p.numeric(!p.sinceDialect2))
	unit := strings.ToLower(p.values.text(p.term()))
	n.Kind = GeoRadius
	n.Circle = &Circle{Center: center, Radius: radius, Unit: unit}
	p.values.err = cmp.Or(p.values.err, n.Circle.Check())
	return n
}

// keywordClause reads the rest of [WITHIN $shape] or of [VECTOR_RANGE radius $vector].
func (p *parser) keywordClause(keyword token) *Node {
	if p.tok.kind == tokParam && p.lexer.after(p.tok).kind == tokCloseBracket {
		t := p.take()
		n := leaf(GeoShape, p.values.text(t))
		var ok bool
		if n.Relation, ok = shape.ParseRelation(keyword.text); !ok {
			p.failf("Syntax error: Expecting a geoshape predicate at offset %d", t.pos)
		}
		return n
	}
	n := New(VectorRange)
	radius := p.values.number(p.numeric(false))
	n.Vector = p.blob()
	n.Vector.Radius = radius
	if !strings.EqualFold(keyword.text, "VECTOR_RANGE") {
		p.failAt(keyword, "Syntax error: expecting vector similarity range command")
	}
	return n
}

// blob reads the parameter that holds a query vector.
func (p *parser) blob() *Vector {
	name := p.expect(tokParam).text
	return &Vector{Blob: p.values.param(name), param: name}
}

// knn reads [KNN …] and its attributes.
func (p *parser) knn(filter *Node) *Node {
	n := New(KNN)
	if filter.Kind != MatchAll {
		n.Children = []*Node{filter}
	}
	p.expect(tokOpenBracket)
	keyword := p.expect(tokWord)
	count := p.term()
	k, err := strconv.ParseUint(p.values.text(count), 10, 63)
	if err != nil && count.param {
		p.values.badNumber(count)
	} else if err != nil {
		p.failAt(count, "Syntax error")
	}
	field := p.expect(tokField)
	v := p.blob()
	p.setField(n, field)
	v.K = int(min(k, math.MaxInt32))
	n.Vector = v
	if !strings.EqualFold(keyword.text, "KNN") {
		p.failAt(keyword, "Syntax error: Expecting Vector Similarity command")
	}
	for p.tok.kind == tokWord {
		name := p.take().text
		value := p.values.text(p.term())
		if strings.EqualFold(name, "AS") {
			v.DistanceName = value
		} else if !p.Valkey || !valkeyIgnores(name, p.schema.Field(n.Field)) {
			v.Options = append(v.Options, Attribute{name, value})
		}
	}
	p.expect(tokCloseBracket)
	if p.accept(tokArrow) {
		p.attributes(n)
	}
	if v.DistanceName == "" {
		v.DistanceName = "__" + n.Field + "_score"
	}
	return n
}

// attributes reads {$name: value; …} for n.
func (p *parser) attributes(n *Node) {
	p.expect(tokOpenBrace)
	for more := true; more; more = p.accept(tokSemicolon) {
		name := p.tok.text
		if !p.accept(tokParam) {
			continue
		}
		p.expect(tokColon)
		value := p.values.text(p.term())
		if !n.stopWords && p.values.err == nil && !p.setAttribute(n, name, value) {
			p.failf("Invalid value (%s) for `%s`", value, name)
		}
	}
	p.expect(tokCloseBrace)
}

// vectorOptions are the attributes that go to the vector search, which checks them.
var vectorOptions = []string{"ef_runtime", "epsilon", "hybrid_policy", "batch_size", "search_window_size"}

func parseBool(s string) (yes, ok bool) {
	yes = s == "1" || strings.EqualFold(s, "true")
	return yes, yes || s == "0" || strings.EqualFold(s, "false")
}

// setAttribute sets one attribute and reports whether its value is valid.
func (p *parser) setAttribute(n *Node, name, value string) (ok bool) {
	switch key, v := strings.ToLower(name), n.Vector; {
	case key == "weight":
		n.Weight, ok = args.ParseFloat([]byte(value))
		return ok && n.Weight >= 0
	case key == "slop":
		slop, err := strconv.Atoi(value)
		n.Slop = slop
		return err == nil && slop >= AnySlop
	case key == "inorder":
		n.InOrder, ok = parseBool(value)
		return ok
	case key == "phonetic":
		on, ok := parseBool(value)
		n.phonetic = phoneticOff
		if on {
			n.phonetic = phoneticOn
		}
		return ok
	case v != nil && key == "yield_distance_as":
		if v.DistanceName != "" {
			p.failf("Distance field was specified twice for vector query: %s and %s", v.DistanceName, value)
		}
		v.DistanceName = value
	case v != nil && key == "shard_k_ratio": // no effect: each cluster shard sends K
	case v != nil && slices.Contains(vectorOptions, key):
		v.Options = append(v.Options, Attribute{name, value})
	default:
		p.failf("Invalid attribute %s", name)
	}
	return value != ""
}
