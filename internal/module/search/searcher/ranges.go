package searcher

import (
	"math"

	"sigrun/internal/datatype/geo"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/shape"
)

const (
	// maxListed bounds the ids that one query keeps in lists.
	maxListed = 1 << 22
	// listingCost is the cost of collecting and sorting one id, relative to testing one document.
	listingCost = 4
)

// inSpans returns the documents that pass test, all of which are in spans.
func (p *planner) inSpans(q *query.Node, spans []index.Span, exact bool, test func(index.Doc) bool) *node {
	t := &filterIterator{Options: p.Options, exact: exact, test: func(id uint64) bool {
		d := p.Index.Docs.ByID(id)
		return d.Exists() && test(d)
	}}
	n := &node{iter: t, source: q, weight: 1}
	for _, s := range spans {
		n.size += s.Len
	}
	if n.size*listingCost <= p.tries(n.size) && p.listed+n.size <= maxListed {
		t.spans = spans
		p.listed += n.size
	}
	return n
}

// tries estimates how many documents a query must test one by one if it does not list the ids of a range with size
// entries.
func (p *planner) tries(size int) int {
	if p.Batch == 0 || p.Batch >= size {
		return p.Index.Docs.Len()
	}
	return int(float64(p.Index.Docs.Len()) * float64(p.Batch) / float64(size))
}

func anyNumber(f *schema.Field, test func(float64) bool) func(index.Doc) bool {
	return func(d index.Doc) bool {
		numbers := d.Numbers(f)
		for i := range numbers.Len() {
			if test(numbers.At(i)) {
				return true
			}
		}
		return false
	}
}

func (p *planner) numericRange(q *query.Node) *node {
	f, r := p.field(q, schema.Numeric), q.Range
	excludesItsOnlyValue := r.Min == r.Max && (r.OpenMin || r.OpenMax)
	if f == nil || excludesItsOnlyValue {
		return nil
	}
	if r.OpenMin {
		r.Min = math.Nextafter(r.Min, math.Inf(1))
	}
	if r.OpenMax {
		r.Max = math.Nextafter(r.Max, math.Inf(-1))
	}
	inside := func(x float64) bool { return r.Min <= x && x <= r.Max }
	return p.inSpans(q, []index.Span{p.Index.Between(f, r.Min, r.Max)}, true, anyNumber(f, inside))
}

// geoRadius looks in the ranges of geohashes that cover the circle, as GEOSEARCH does.
func (p *planner) geoRadius(q *query.Node) *node {
	f, c := p.field(q, schema.Geo), q.Circle
	if f == nil {
		return nil
	}
	const continent = 1e6 // meters; cells help little beyond it
	meters := c.Radius * c.Meters()
	cells := []geo.Range{{High: math.Inf(1)}}
	if c.Center.Valid() && meters < continent {
		cells = (&geo.Shape{Kind: geo.Circle, Center: c.Center, Radius: meters, Unit: 1}).Cover(nil)
	}
	var spans []index.Span
	for _, cell := range cells {
		spans = append(spans, p.Index.Between(f, cell.Low, cell.High-1))
	}
	inside := func(hash float64) bool { return geo.Distance(c.Center, geo.PointOf(hash)) <= meters }
	return p.inSpans(q, spans, false, anyNumber(f, inside))
}

// geoShape plans a GEOSHAPE clause. The tree orders bounding boxes by their lowest x, so the candidates lie between the
// query's MinX, less the widest box's width, and its MaxX. Bounding boxes rule out most candidates, and the exact
// predicate decides the rest.
func (p *planner) geoShape(q *query.Node) *node {
	f := p.field(q, schema.Shape)
	if f == nil || !p.Time.Check() {
		return nil
	}
	asked, err := shape.Parse(q.Text, f.Is(schema.Flat))
	if err != nil {
		return p.failf("Error querying geoshape index: %v", err)
	}
	box := asked.Box()
	lo, hi := math.Inf(-1), math.Inf(1)
	if q.Relation != shape.Disjoint {
		const roundingMargin = 1.001
		lo, hi = box.MinX-roundingMargin*p.Index.Fields[f.Number].MaxBoxWidth, box.MaxX
	}
	n := p.inSpans(q, []index.Span{p.Index.Between(f, lo, hi)}, false, func(d index.Doc) bool {
		around, encoded := d.Shape(f)
		if encoded == nil || !around.Intersects(box) {
			return encoded != nil && q.Relation == shape.Disjoint
		}
		return p.Time.Check() && shape.Decode(encoded, f.Is(schema.Flat)).Is(q.Relation, asked)
	})
	n.weight = 0
	return n
}
