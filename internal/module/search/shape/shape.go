// Package shape reads points and polygons in WKT and relates them to each other.
//
// On the sphere, edges are arcs of great circles. A gnomonic projection turns those into straight
// lines, so the planar predicates decide there too. It shows one hemisphere; shapes that do not
// fit into one are related by their plain longitudes and latitudes.
package shape

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/peterstace/simplefeatures/geom"
)

// Relation is how a document's shape lies to that of a query.
type Relation uint8

// The relations, with the numbers that FT.EXPLAIN prints.
const (
	Contains Relation = iota + 1
	Within
	Disjoint
	Intersects
)

// ParseRelation reads the keyword of a relation in any case.
func ParseRelation(s string) (Relation, bool) {
	i := slices.Index([]string{"contains", "within", "disjoint", "intersects"}, strings.ToLower(s))
	return Relation(i + 1), i >= 0
}

// maxPoints bounds the time of validation, which is quadratic at worst.
const maxPoints = 20_000

// Box encloses a shape: its lowest and highest x and y. On the sphere, these are coordinates of
// unit vectors, which have no seam at the poles or the date line.
type Box [4]float64

// Intersects reports whether the boxes touch.
func (b Box) Intersects(o Box) bool {
	return b[0] <= o[1] && o[0] <= b[1] && b[2] <= o[3] && o[2] <= b[3]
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

// bounded reports whether s has points, and products of their coordinates are finite.
func (s Shape) bounded() bool {
	points := s.points()
	return len(points) > 0 && !slices.ContainsFunc(points, func(p geom.XY) bool { return !(p.Length() < 1e100) })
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

// Box returns a box around s.
func (s Shape) Box() Box {
	if s.flat {
		lo, hi, _ := s.g.Envelope().MinMaxXYs()
		return Box{lo.X, hi.X, lo.Y, hi.Y}
	}
	c, cos := enclose(s.points())
	chord := 2.0
	if cos > horizon {
		chord = math.Sqrt(2-2*cos) + 1e-7
	}
	return Box{c[1] - chord, c[1] + chord, c[2] - chord, c[2] + chord}
}

// Is reports whether s has relation r to other.
func (s Shape) Is(r Relation, other Shape) bool {
	a, b := s.g, other.g
	if !s.flat {
		if center, cos := enclose(append(s.points(), other.points()...)); cos > horizon {
			project := gnomonic(center)
			a, b = a.TransformXY(project), b.TransformXY(project)
		}
	}
	if meet := geom.Intersects(a, b); !meet || r == Disjoint || r == Intersects {
		return meet != (r == Disjoint)
	}
	if r == Contains {
		a, b = b, a
	}
	return within(a, b)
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
	// The overlay asserts its topology, which rounding can break. That must not stop the server.
	defer func() { _ = recover() }()
	inside, _ = geom.Within(a, b)
	return inside
}

type vector [3]float64

func (v vector) dot(w vector) float64 { return v[0]*w[0] + v[1]*w[1] + v[2]*w[2] }

func unit(p geom.XY) vector {
	sinLon, cosLon := math.Sincos(p.X * math.Pi / 180)
	sinLat, cosLat := math.Sincos(p.Y * math.Pi / 180)
	return vector{cosLat * cosLon, cosLat * sinLon, sinLat}
}

// horizon is the cosine of the widest angle that the projection is used for.
const horizon = 1e-3

// enclose returns the center of a spherical cap around the points, and the cosine of its radius.
func enclose(points []geom.XY) (center vector, cos float64) {
	lo, hi := vector{1, 1, 1}, vector{-1, -1, -1}
	for _, p := range points {
		for i, x := range unit(p) {
			lo[i], hi[i] = min(lo[i], x), max(hi[i], x)
			center[i] = lo[i] + hi[i]
		}
	}
	length := max(math.Sqrt(center.dot(center)), 1e-9)
	center, cos = vector{center[0] / length, center[1] / length, center[2] / length}, 1
	for _, p := range points {
		cos = min(cos, center.dot(unit(p)))
	}
	return center, cos
}

// gnomonic returns the projection onto the plane that touches the sphere at center.
func gnomonic(center vector) func(geom.XY) geom.XY {
	sin, cos := math.Sincos(math.Atan2(center[1], center[0]))
	east, north := vector{-sin, cos, 0}, vector{-center[2] * cos, -center[2] * sin, math.Hypot(center[0], center[1])}
	return func(p geom.XY) geom.XY {
		v := unit(p)
		return geom.XY{X: v.dot(east), Y: v.dot(north)}.Scale(1 / v.dot(center))
	}
}
