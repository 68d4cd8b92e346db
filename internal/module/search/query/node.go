// Package query parses the query language of FT.SEARCH, in all dialects, into a tree. It also
// adds stems, phonetic codes and synonyms to the tree, and prints it for FT.EXPLAIN.
package query

import (
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/search/arena"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

// Kind says what a node matches.
type Kind uint8

// The kinds of nodes. Those from Term to Fuzzy use Text, and those from Tags on use Field.
const (
	MatchNone Kind = iota
	MatchAll       // *
	And            // a b
	Phrase         // "a b"
	Or             // a | b
	Not            // -a
	Optional       // ~a

	Term     // a
	Synonyms // any word of the group in Text
	Prefix   // a*
	Suffix   // *a
	Infix    // *a*
	Wildcard // w'a?b*'
	Fuzzy    // %a%

	Tags         // @f:{a | b}, with a child for each tag
	Missing      // ismissing(@f)
	NumericRange // @f:[1 2]
	GeoRadius    // @f:[lon lat radius unit]
	GeoShape     // @f:[WITHIN $wkt], with the shape in Text
	KNN          // filter=>[KNN k @f $vector], with the filter as its child if there is one
	VectorRange  // @f:[VECTOR_RANGE radius $vector]
)

func (k Kind) isText() bool { return Term <= k && k <= Fuzzy }

// IsPattern reports whether a node of that kind stands for all terms that match its text.
func (k Kind) IsPattern() bool { return Prefix <= k && k <= Fuzzy }

// AnySlop is the slop of terms that may be any distance apart.
const AnySlop = -1

// phoneticMode is the attribute $phonetic.
type phoneticMode int8

const (
	phoneticAsDefined phoneticMode = iota // follow each field's PHONETIC option
	phoneticOn
	phoneticOff
)

// Node is a part of a query.
type Node struct {
	Kind         Kind
	InOrder      bool
	Expanded     bool // added by query expansion, not written by the user
	IsStem       bool // Text is a stem, so the node must not match NOSTEM fields
	verbatim     bool // exempt from query expansion
	stopWords    bool // the clause consists only of stop words; see join
	severalWords bool // the query has this tag as more than one word
	phonetic     phoneticMode
	Relation     shape.Relation
	Edits        uint8 // maximum edit distance, for Fuzzy
	Slop         int   // how many other words may stand between the children, or AnySlop
	Weight       float64
	Mask         schema.Mask
	Text         string // folded, except in GeoShape and in case-sensitive tags
	Field        string
	UnknownField string // a field that a query of dialect 1 names and the schema lacks
	Children     []*Node
	Range        Range
	Circle       *Circle
	Vector       *Vector
}

// New returns a node without attributes.
func New(k Kind, children ...*Node) *Node {
	n := newIn(nil, k, "")
	n.Children = children
	return n
}

// Arena is memory for nodes.
type Arena = arena.Of[Node]

func newIn(a *Arena, k Kind, text string) *Node {
	n := a.New()
	n.Kind, n.Text = k, text
	n.Slop, n.Weight, n.Mask = AnySlop, 1, schema.AllFields
	return n
}

func leaf(k Kind, text string) *Node { return newIn(nil, k, text) }

// restrict limits n and all below it to the fields in m.
func (n *Node) restrict(m schema.Mask) {
	n.Mask = n.Mask.And(m)
	for _, c := range n.Children {
		c.restrict(m)
	}
}

// DependsOn reports whether the matches of n depend on a field.
func (n *Node) DependsOn(f *schema.Field) bool {
	switch {
	case n.Kind >= Tags && n.Field == f.Name:
		return true
	case n.Kind == Tags:
		return false
	case n.Kind.isText():
		return n.Mask.Intersects(f.Mask)
	}
	return slices.ContainsFunc(n.Children, func(c *Node) bool { return c.DependsOn(f) })
}

// stopWords returns the node of a clause that has only stop words. No document has those, so all documents meet the
// clause or none.
func stopWords(isMet bool) *Node {
	n := New(MatchNone)
	if isMet {
		n.Kind = MatchAll
	}
	n.stopWords = true
	return n
}

// isPlain reports whether n has neither fields nor attributes of its own.
func (n *Node) isPlain() bool {
	hasAttributes := n.Weight != 1 || n.Slop != AnySlop || n.InOrder || n.phonetic != phoneticAsDefined
	return n.Mask == schema.AllFields && !hasAttributes
}

// join combines two nodes with And or Or. Stop words drop out beside any other clause.
func join(k Kind, left, right *Node) *Node {
	switch {
	case left.stopWords && right.stopWords && k == And:
		return stopWords(left.Kind == MatchAll && right.Kind == MatchAll)
	case left.stopWords && right.stopWords:
		return stopWords(left.Kind == MatchAll || right.Kind == MatchAll)
	case left.stopWords:
		return right
	case right.stopWords:
		return left
	case left.Kind == k && left.isPlain():
		left.Children = append(left.Children, right)
		return left
	}
	return New(k, left, right)
}

// apply puts Not or Optional before a node.
func apply(k Kind, n *Node) *Node {
	switch {
	case n.stopWords:
		return stopWords(k == Optional || n.Kind == MatchNone)
	case k == Not && n.Kind == Not && n.phonetic == phoneticAsDefined: // cancel a double negation
		return n.Children[0]
	}
	return New(k, n)
}

// WithFilters returns the root of a query that matches n and all the conditions. It may change n.
func (n *Node) WithFilters(conditions []*Node) *Node {
	switch {
	case n.Kind == KNN:
		n.Children = []*Node{New(And, slices.Concat(conditions, n.Children)...)}
	case n.Kind == And && n.isPlain():
		n.Children = slices.Concat(conditions, n.Children)
	default:
		n = New(And, append(slices.Clone(conditions), n)...)
	}
	return n
}

// CheckFilter returns the reply error for a range or a circle that was not part of a query's text, such as that of the
// option FILTER. In dialect 1, its field may be unknown or of another type, and it then matches nothing.
func (n *Node) CheckFilter(s *schema.Schema, dialect int) error {
	want := schema.Numeric
	if n.Kind == GeoRadius {
		want = schema.Geo
	}
	switch f := s.Field(n.Field); {
	case f != nil && f.Type == want:
		return n.Range.check(n.Field)
	case dialect > 1 && f == nil:
		return command.Errorf("Unknown Field '%s'", n.Field)
	case dialect > 1:
		return command.Errorf("Field is not a %s field, field: %s", strings.ToLower(want.String()), n.Field)
	case f == nil:
		n.UnknownField = n.Field
	}
	return nil
}

// Range is an interval of numbers.
type Range struct {
	Min, Max         float64
	OpenMin, OpenMax bool
}

// check returns a reply error that names field if Min is greater than Max.
func (r Range) check(field string) error {
	if r.Min > r.Max {
		return command.Errorf("Invalid numeric range (min > max): @%s:[%s %s]", field, fixed(r.Min), fixed(r.Max))
	}
	return nil
}

// ParseBound reads an end of a range. side is "lower" or "upper".
func ParseBound(s, side string) (f float64, open bool, err error) {
	s, open = strings.CutPrefix(s, "(")
	f, ok := args.ParseFloat([]byte(s))
	if !ok {
		err = command.Errorf("Bad %s range: %s", side, s)
	}
	return f, open, err
}

// Circle is an area on the earth.
type Circle struct {
	Center geo.Point
	Radius float64
	Unit   string // in lower case
}

// Meters is the length of the unit, or 0 if it is unknown.
func (c *Circle) Meters() float64 {
	return metersPer[c.Unit]
}

var metersPer = map[string]float64{"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}

// Check returns the reply error for an impossible circle.
func (c *Circle) Check() error {
	switch p := c.Center; {
	case c.Meters() == 0:
		return command.Errorf("Invalid GeoFilter unit")
	case max(p.Lat, -p.Lat) > 90 || max(p.Lon, -p.Lon) > 180:
		return command.Errorf("Invalid GeoFilter lat/lon")
	case c.Radius <= 0:
		return command.Errorf("Invalid GeoFilter radius")
	}
	return nil
}

// Vector is a search by distance.
type Vector struct {
	Blob         []byte // the query vector; points into the parameter's value
	K            int
	Radius       float64
	DistanceName string // the name of the distance in results, if it has one
	Options      []Attribute

	param string // the name of the parameter, for FT.EXPLAIN
}

// Attribute is an option of a vector search, as it was written.
type Attribute struct{ Name, Value string }
