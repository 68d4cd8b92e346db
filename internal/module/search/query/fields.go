package query

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// fielded reads what begins with @name.
func (p *parser) fielded() *Node {
	if p.inField && p.modern {
		p.unexpected()
	}
	name := p.value(p.take())
	if p.tok.kind == tCompare {
		return p.comparison(name)
	}
	mask, single := p.schema.MaskOf(name), true
	for p.accept(tOr) {
		mask, single = mask.Or(p.schema.MaskOf(p.value(p.term()))), false
	}
	p.expect(tColon)
	var n *Node
	switch {
	case single && p.tok.kind == tOpenBrace:
		n = p.tags(p.schema.Field(name))
		n.Field = name
	case single && p.accept(tOpenBracket):
		n = p.bracketed()
		n.Field = name
		p.expect(tCloseBracket)
	default:
		p.inField = true
		n = p.expression(p.field)
		if n != nil {
			n.restrict(mask)
			if p.schema.Field(name) == nil {
				n.UnknownField = name
			}
		}
		p.inField = false
	}
	return n
}

func (p *parser) tags(f *schema.Field) *Node {
	n := New(Tags)
	for more := true; more; more = p.tok.kind == tOr {
		tag := p.tag(p.take().end)
		if f != nil && !f.Is(schema.CaseSensitive) {
			tag.Text = analysis.Fold(tag.Text)
		}
		n.Children = append(n.Children, tag)
		for !p.modern && p.accept(tCloseBrace) { // in dialect 1, the list may go on behind the brace
		}
	}
	if p.modern {
		p.expect(tCloseBrace)
	}
	return n
}

// tag reads one tag that begins at start. Plain words are taken as written, with the
// punctuation around them.
func (p *parser) tag(start int) *Node {
	if t := p.tok; p.accept(tAffix) {
		return leaf(t.affix, p.value(t))
	}
	var words []string
	plain := true
	for more := true; more; more = p.atTerm() {
		t := p.term()
		words = append(words, p.value(t))
		plain = plain && t.kind != tQuoted && t.kind != tParam && t.text != ""
	}
	if plain && p.tok.kind != tEnd {
		return leaf(Term, unescape(squeeze(p.lexer.src[start:p.tok.pos])))
	}
	return leaf(Term, strings.Join(words, " "))
}

// operand is a number in a query, before it is known what for.
type operand struct {
	token
	open bool
	sign float64
}

func (p *parser) numeric(mayBeOpen bool) operand {
	o := operand{open: mayBeOpen && p.accept(tOpen), sign: 1}
	for p.accept(tMinus) {
		o.sign = -o.sign
	}
	if p.tok.kind != tNumber && (p.tok.kind != tParam || !p.modern) {
		p.unexpected()
	}
	o.token = p.take()
	return o
}

func (p *parser) badNumber(t token) {
	p.paramErr = cmp.Or(p.paramErr, command.Errorf("Invalid numeric value (%s) for parameter `%s`", p.value(t), t.text))
}

func (p *parser) number(o operand) float64 {
	if !o.param {
		f, _ := strconv.ParseFloat(o.text, 64) // what is too large becomes infinite
		return o.sign * f
	}
	f, ok := args.ParseFloat(p.param(o.text))
	if !ok {
		p.badNumber(o.token)
	}
	return o.sign * f
}

func (p *parser) bound(o operand, side string) (f float64, open bool) {
	if !o.param {
		return p.number(o), o.open
	}
	f, open, err := ParseBound(p.value(o.token), side)
	p.paramErr = cmp.Or(p.paramErr, err)
	return o.sign * f, open || o.open
}

func (p *parser) comparison(field string) *Node {
	t := p.take()
	op, x := p.lexer.src[t.pos:t.end], p.number(p.numeric(false))
	n := New(NumericRange)
	n.Field, n.Range = field, Range{x, x, op == ">", op == "<"}
	switch op[0] {
	case '<':
		n.Range.Min = math.Inf(-1)
	case '>':
		n.Range.Max = math.Inf(1)
	case '!':
		return New(Not, n)
	}
	return n
}

// bracketed reads a range, a circle, or something that begins with a keyword.
func (p *parser) bracketed() *Node {
	if p.modern && p.tok.kind == tWord {
		return p.keyworded(p.take())
	}
	n := New(NumericRange)
	first := p.numeric(true)
	if p.modern && !first.open && p.tok.kind == tCloseBracket {
		x := p.number(first)
		n.Range = Range{Min: x, Max: x}
		return n
	}
	second := p.numeric(true)
	if p.tok.kind == tCloseBracket || p.modern && (first.open || second.open) {
		n.Range.Min, n.Range.OpenMin = p.bound(first, "lower")
		n.Range.Max, n.Range.OpenMax = p.bound(second, "upper")
		return n
	}
	center := geo.Point{Lon: p.number(first), Lat: p.number(second)}
	n.Kind, n.Circle = GeoRadius, &Circle{center, p.number(p.numeric(!p.modern)), strings.ToLower(p.value(p.term()))}
	p.paramErr = cmp.Or(p.paramErr, n.Circle.Check())
	return n
}

func (p *parser) keyworded(keyword token) *Node {
	if p.tok.kind == tParam && p.lexer.after(p.tok).kind == tCloseBracket {
		t := p.take()
		n := leaf(GeoShape, p.value(t))
		var ok bool
		if n.Relation, ok = shape.ParseRelation(keyword.text); !ok {
			p.failf("Syntax error: Expecting a geoshape predicate at offset %d", t.pos)
		}
		return n
	}
	n := New(VectorRange)
	radius := p.number(p.numeric(false))
	n.Vector = p.blob()
	n.Vector.Radius = radius
	if !strings.EqualFold(keyword.text, "VECTOR_RANGE") {
		p.failAt(keyword, "Syntax error: expecting vector similarity range command")
	}
	return n
}

func (p *parser) blob() *Vector {
	name := p.expect(tParam).text
	return &Vector{Blob: p.param(name), param: name}
}

// nearest reads [KNN …] and its attributes.
func (p *parser) nearest(filter *Node) *Node {
	n := New(KNN)
	if filter != nil && filter.Kind != MatchAll {
		n.Children = []*Node{filter}
	}
	p.expect(tOpenBracket)
	keyword := p.expect(tWord)
	count := p.term()
	k, err := strconv.ParseUint(p.value(count), 10, 63)
	if err != nil && count.param {
		p.badNumber(count)
	} else if err != nil {
		p.failAt(count, "Syntax error")
	}
	n.Field = p.value(p.expect(tField))
	v := p.blob()
	n.Vector, v.K = v, int(min(k, math.MaxInt32))
	if !strings.EqualFold(keyword.text, "KNN") {
		p.failAt(keyword, "Syntax error: Expecting Vector Similarity command")
	}
	for p.tok.kind == tWord {
		if name, value := p.take().text, p.value(p.term()); strings.EqualFold(name, "AS") {
			v.DistanceName = value
		} else {
			v.Options = append(v.Options, [2]string{name, value})
		}
	}
	p.expect(tCloseBracket)
	if p.accept(tArrow) {
		p.attributes(n)
	}
	if v.DistanceName == "" {
		v.DistanceName = "__" + n.Field + "_score"
	}
	return n
}

// attributes reads {$name: value; …} for n, which may be nil.
func (p *parser) attributes(n *Node) {
	p.expect(tOpenBrace)
	for more := true; more; more = p.accept(tSemicolon) {
		if name := p.tok.text; p.accept(tParam) {
			p.expect(tColon)
			if value := p.value(p.term()); n != nil && p.paramErr == nil && !p.attribute(n, name, value) {
				p.failf("Invalid value (%s) for `%s`", value, name)
			}
		}
	}
	p.expect(tCloseBrace)
}

// attribute sets one attribute and reports whether its value is valid.
func (p *parser) attribute(n *Node, name, value string) (ok bool) {
	yes := value == "1" || strings.EqualFold(value, "true")
	boolean := yes || value == "0" || strings.EqualFold(value, "false")
	switch key, v := strings.ToLower(name), n.Vector; {
	case key == "weight":
		n.Weight, ok = args.ParseFloat([]byte(value))
		return ok && n.Weight >= 0
	case key == "slop":
		slop, err := strconv.Atoi(value)
		n.Slop = slop
		return err == nil && slop >= -1
	case key == "inorder":
		n.InOrder = yes
		return boolean
	case key == "phonetic":
		n.phonetic = -1
		if yes {
			n.phonetic = 1
		}
		return boolean
	case v != nil && key == "yield_distance_as":
		if v.DistanceName != "" {
			p.failf("Distance field was specified twice for vector query: %s and %s", v.DistanceName, value)
		}
		v.DistanceName = value
	case v != nil && key == "shard_k_ratio":
	case v != nil && (key == "ef_runtime" || key == "epsilon" || key == "hybrid_policy" || key == "batch_size" || key == "search_window_size"):
		v.Options = append(v.Options, [2]string{name, value})
	default:
		p.failf("Invalid attribute %s", name)
	}
	return value != ""
}
