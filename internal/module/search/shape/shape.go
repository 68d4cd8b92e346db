// Package shape reads points and polygons in WKT (well-known text) and relates them to each other, by the predicates of
// the OGC's Simple Features.
//
// On the sphere, edges are arcs of great circles. A gnomonic projection turns those into straight lines, so the planar
// predicates decide there too. It shows one hemisphere; shapes that do not fit into one are related by their plain
// longitudes and latitudes.
package shape

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/peterstace/simplefeatures/geom"
)

// Relation is a spatial relation between a document's shape and a query's shape.
type Relation uint8

// The relations, with the numbers that FT.EXPLAIN prints.
const (
	Contains Relation = iota + 1
	Within
	Disjoint
	Intersects
)

var relations = map[string]Relation{
	"contains":   Contains,
	"within":     Within,
	"disjoint":   Disjoint,
	"intersects": Intersects,
}

// ParseRelation reads the keyword of a relation in any case.
func ParseRelation(keyword string) (Relation, bool) {
	r, ok := relations[strings.ToLower(keyword)]
	return r, ok
}

const (
	// maxPoints bounds the time of validation, which is quadratic at worst.
	maxPoints = 20_000
	// maxCoordinate keeps the products of coordinates finite.
	maxCoordinate = 1e100
)

// Box is a bounding box. On the sphere, its x and y are two coordinates of unit vectors, which have no seam at the
// poles or the date line.
type Box struct{ MinX, MaxX, MinY, MaxY float64 }

// Intersects reports whether the boxes overlap or touch.
func (b Box) Intersects(o Box) bool {
	return b.MinX <= o.MaxX && o.MinX <= b.MaxX && b.MinY <= o.MaxY && o.MinY <= b.MaxY
}

// Shape is a valid point or polygon.
type Shape struct {
	g    geom.Geometry
	flat bool
}

// Parse reads WKT. Unless flat, the coordinates are longitude and latitude in degrees.
func Parse(wkt string, flat bool) (Shape, error) {
	kind, _, _ := strings.Cut(wkt, "(")
	kind = strings.ToUpper(strings.TrimSpace(kind))
	if kind != "POINT" && kind != "POLYGON" {
		return Shape{}, errors.New("unknown geometry type")
	}
	if strings.Count(wkt, ",") >= maxPoints {
		return Shape{}, errors.New("too many points")
	}
	g, err := geom.UnmarshalWKT(wkt, geom.NoValidate{})
	s := Shape{g, flat}
	if err != nil || !s.bounded() || g.Validate() != nil {
		return Shape{}, errors.New("invalid geometry")
	}
	return s, nil
}

// bounded reports whether s has points, and none of them is NaN or too far out.
func (s Shape) bounded() bool {
	points := s.points()
	tooFar := func(p geom.XY) bool { return !(p.Length() < maxCoordinate) }
	return len(points) > 0 && !slices.ContainsFunc(points, tooFar)
}

// Append appends s in the form that Decode reads.
func (s Shape) Append(dst []byte) []byte { return s.g.AppendWKB(dst) }

// Decode returns a copy of the shape that Append wrote.
func Decode(b []byte, flat bool) Shape {
	g, _ := geom.UnmarshalWKB(slices.Clone(b), geom.NoValidate{})
	return Shape{g, flat}
}

func (s Shape) points() []geom.XY {
	seq := s.g.DumpCoordinates()
	points := make([]geom.XY, seq.Length())
	for i := range points {
		points[i] = seq.GetXY(i)
	}
	return points
}

// Box returns a bounding box of s.
func (s Shape) Box() Box {
	if s.flat {
		lo, hi, _ := s.g.Envelope().MinMaxXYs()
		return Box{MinX: lo.X, MaxX: hi.X, MinY: lo.Y, MaxY: hi.Y}
	}

	// No point of a spherical cap is farther from its center than the chord to its rim.
	const diameter, roundingError = 2.0, 1e-7
	center, cos := boundingCap(s.points())
	chord := diameter
	if cos > horizon {
		chord = math.Sqrt(2-2*cos) + roundingError
	}
	return Box{MinX: center[1] - chord, MaxX: center[1] + chord, MinY: center[2] - chord, MaxY: center[2] + chord}
}

// Is reports whether s has relation r to other.
func (s Shape) Is(r Relation, other Shape) bool {
	a, b := s.inOnePlane(other)
	intersects := geom.Intersects(a, b)
	switch r {
	case Disjoint:
		return !intersects
	case Intersects:
		return intersects
	case Contains:
		return intersects && within(b, a)
	}
	return intersects && within(a, b)
}

// inOnePlane returns the geometries of two shapes such that their edges are straight lines.
func (s Shape) inOnePlane(other Shape) (a, b geom.Geometry) {
	if s.flat {
		return s.g, other.g
	}
	center, cos := boundingCap(append(s.points(), other.points()...))
	if cos <= horizon {
		return s.g, other.g
	}
	project := gnomonic(center)
	return s.g.TransformXY(project), other.g.TransformXY(project)
}

// within reports whether a, which intersects b, lies in it.
func within(a, b geom.Geometry) (inside bool) {
	if !b.Envelope().Covers(a.Envelope()) {
		return false
	}
	touches := geom.Intersects(a, b.Boundary())
	if !touches || a.IsPoint() {
		return !touches
	}
	// geom.Within can panic if rounding breaks its assumptions about topology. That must not stop the server.
	defer func() { _ = recover() }()
	inside, _ = geom.Within(a, b)
	return inside
}
