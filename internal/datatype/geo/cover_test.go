package geo

import (
	"math"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// edgyPoint returns a place that is often at an end of the map, or near one.
func edgyPoint(r *rng.Source) Point {
	pick := func(limit float64) float64 {
		sign := float64(r.Uint64n(2))*2 - 1
		switch r.Uint64n(8) {
		case 0:
			return sign * limit
		case 1:
			return 0
		case 2, 3:
			return sign * limit * (1 - math.Pow(10, -9*r.Float64()))
		}
		return sign * limit * r.Float64()
	}
	return Point{pick(LonMax), pick(LatMax)}
}

// anyLength returns meters from none to far more than the earth has.
func anyLength(r *rng.Source) float64 {
	switch r.Uint64n(20) {
	case 0:
		return 0
	case 1:
		return []float64{math.Pi * EarthRadius, 1e300, math.Inf(1)}[r.Uint64n(3)]
	case 2, 3, 4, 5, 6, 7, 8, 9:
		return math.Pow(10, 5+2.7*r.Float64())
	}
	return math.Pow(10, 9*r.Float64()-1)
}

// nearby returns a place up to so many degrees of latitude from p, and up to 12 times as many of longitude.
func nearby(r *rng.Source, p Point, span float64) Point {
	span = min(span, 180)
	lon := p.Lon + (2*r.Float64()-1)*span*math.Pow(12, r.Float64())
	lat := p.Lat + (2*r.Float64()-1)*span
	if r.Uint64n(8) == 0 {
		lon = min(max(lon, LonMin), LonMax)
	}
	return Point{math.Remainder(lon, 360), min(max(lat, LatMin), LatMax)}
}

// By brute force: each place in a shape is in exactly one range, and no other place is in two.
func TestCoverOfTheWholeGlobe(t *testing.T) {
	r := rng.New(6)
	var inside [3]int
	for i := range testkit.Cases(9000, 150_000) {
		center, length := edgyPoint(r), anyLength(r)
		if i%2 == 0 {
			center = PointOf(center.Score()) // as with FROMMEMBER
		}
		span := degrees(length / EarthRadius)
		s := Shape{Kind: Kind(i % 3), Center: center, Unit: 1, Radius: length, Width: anyLength(r), Height: 2 * length}
		for range 3 + i%4 {
			s.Corners = append(s.Corners, nearby(r, center, span))
		}
		ranges := s.Cover(nil)
		if len(ranges) > 50 {
			t.Fatalf("%+v has %d ranges, want at most 50", s, len(ranges))
		}
		for range 40 {
			for _, p := range []Point{edgyPoint(r), nearby(r, center, span)} {
				n := countRanges(ranges, p.Score())
				_, in := s.Contains(PointOf(p.Score()))
				if n > 1 || in && n == 0 {
					t.Fatalf("%v (inside: %v) is in %d ranges of %+v, want 1, or 0 if outside", p, in, n, s)
				}
				if in {
					inside[s.Kind]++
				}
			}
		}
	}
	if min(inside[Circle], inside[Box], inside[Polygon]) < 1000 {
		t.Errorf("too few places were in the shapes: %v", inside)
	}
}

func countRanges(ranges []Range, score float64) (n int) {
	for _, x := range ranges {
		if score >= x.Low && score < x.High {
			n++
		}
	}
	return n
}
