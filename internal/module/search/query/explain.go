package query

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/schema"
)

// Explain returns the tree as FT.EXPLAIN prints it. It stops early if b is spent.
func Explain(n *Node, s *schema.Schema, b *budget.Budget) string {
	p := printer{schema: s, budget: b}
	p.node(n, 0)
	return p.String()
}

// printer prints one line for each leaf, and braces around the indented children of any other node.
type printer struct {
	strings.Builder
	schema  *schema.Schema
	budget  *budget.Budget
	charged int // bytes of output already charged to the budget
}

func (p *printer) printf(format string, a ...any) { fmt.Fprintf(p, format, a...) }

// indent stops at some depth, so that the text stays proportional to the query.
func (p *printer) indent(depth int) { p.WriteString(strings.Repeat("  ", min(depth, 64))) }

// labels are the node names in Redis Search's FT.EXPLAIN. The label of a pattern is a format string for its text.
var labels = [...]string{
	MatchNone: "<empty>",
	MatchAll:  "<WILDCARD>",
	And:       "INTERSECT ",
	Phrase:    "EXACT ",
	Or:        "UNION ",
	Not:       "NOT",
	Optional:  "OPTIONAL",
	Prefix:    "PREFIX{%s*}",
	Suffix:    "SUFFIX{*%s}",
	Infix:     "INFIX{*%s*}",
	Wildcard:  "WILDCARD{%s}",
	Fuzzy:     "FUZZY{%s}",
}

// node prints n and all below it. Each call first charges for the text that has been added since the last one.
func (p *printer) node(n *Node, depth int) {
	if !p.budget.Take(2 * (p.Len() - p.charged)) {
		return
	}
	p.charged = p.Len()
	p.indent(depth)
	p.fields(n)
	switch n.Kind {
	case Term, Synonyms:
		p.word(n, depth)
		return
	case MatchNone, MatchAll:
		p.WriteString(labels[n.Kind])
	case And, Phrase, Or, Not, Optional:
		p.WriteString(labels[n.Kind])
		p.children(n, depth)
	case Tags:
		p.printf("TAG:@%s ", n.Field)
		p.children(n, depth)
	case Missing:
		p.printf("ISMISSING{%s}", n.Field)
	case NumericRange:
		r := n.Range
		p.printf("NUMERIC {%s %s @%s %s %s}", fixed(r.Min), less(r.OpenMin), n.Field, less(r.OpenMax), fixed(r.Max))
	case GeoRadius:
		c := n.Circle
		p.printf("GEO %s:{%f,%f --> %s %s}", n.Field, c.Center.Lon, c.Center.Lat, fixed(c.Radius), c.Unit)
	case GeoShape:
		p.printf("GEOSHAPE{%d %s}", n.Relation, n.Text)
	case KNN, VectorRange:
		p.vector(n, depth)
	default:
		p.printf(labels[n.Kind], n.Text)
	}
	p.attributes(n)
	p.WriteByte('\n')
}

func less(open bool) string {
	if open {
		return "<"
	}
	return "<="
}

// fixed formats a number like C's %f.
func fixed(f float64) string {
	if math.IsInf(f, 0) {
		return strings.TrimPrefix(strings.ToLower(fmt.Sprint(f)), "+")
	}
	return fmt.Sprintf("%f", f)
}

// fields prints the text fields to which n is restricted.
func (p *printer) fields(n *Node) {
	isRange := n.Kind == NumericRange || n.Kind == GeoRadius
	if n.Mask == schema.AllFields || isRange && !n.Mask.IsEmpty() {
		return
	}
	var names []string
	for _, f := range p.schema.Fields {
		if f.Mask.Intersects(n.Mask) {
			names = append(names, f.Name)
		}
	}
	p.printf("@%.1024s:", cmp.Or(strings.Join(names, "|"), "NULL"))
}

func (p *printer) children(n *Node, depth int) {
	p.WriteString("{\n")
	for _, c := range n.Children {
		p.node(c, depth+1)
	}
	p.indent(depth)
	p.WriteByte('}')
}

// word prints a term. Redis Search shows a tag with blanks as the intersection of its words.
func (p *printer) word(n *Node, depth int) {
	if n.severalWords {
		p.WriteString(labels[And] + "{\n")
		for word := range strings.SplitSeq(n.Text, " ") {
			p.node(leaf(Term, word), depth+1)
		}
		p.indent(depth)
		p.WriteString("}\n")
		return
	}
	if n.Kind == Synonyms {
		p.WriteByte(analysis.SynonymMark)
	}
	p.WriteString(cmp.Or(n.Text, `""`))
	if n.Expanded {
		p.WriteString("(expanded)")
	} else if n.Weight != 1 {
		p.printf(" => {$weight: %.6g;}", n.Weight)
	}
	p.WriteByte('\n')
}

func (p *printer) vector(n *Node, depth int) {
	v := n.Vector
	p.WriteString("VECTOR ")
	if len(n.Children) > 0 {
		p.children(n, depth)
		p.WriteString(" => ")
	}
	if n.Kind == KNN {
		p.printf("{K=%d nearest vectors to", v.K)
	} else {
		p.printf("{Vectors that are within %.6g distance radius from", v.Radius)
	}
	p.printf(" `$%s` in vector index associated with field @%s", v.param, n.Field)
	for _, o := range v.Options {
		p.printf(", %s = %s", o.Name, o.Value)
	}
	if v.DistanceName != "" {
		p.printf(", yields distance as `%s`", v.DistanceName)
	}
	p.WriteByte('}')
}

// attributes prints the attributes of n that differ from their defaults. $slop is always printed with $inorder.
func (p *printer) attributes(n *Node) {
	list := ""
	if n.Weight != 1 {
		list += fmt.Sprintf(" $weight: %.6g;", n.Weight)
	}
	if n.Slop >= 0 {
		list += fmt.Sprintf(" $slop: %d;", n.Slop)
	}
	if n.Slop >= 0 || n.InOrder {
		list += fmt.Sprintf(" $inorder: %t;", n.InOrder)
	}
	if list != "" {
		p.printf(" => {%s }", list)
	}
}
