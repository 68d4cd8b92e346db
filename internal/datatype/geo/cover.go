package geo

import "math"

// Range is the half-open range of scores [Low, High).
type Range struct{ Low, High float64 }

// Cover appends disjoint ranges of scores that hold all locations in s.
//
// The ranges that Valkey searches come first and in its order, which unsorted replies show. They can leave out a part
// of s: at the ends of the map, towards the poles, and if s is huge. Further ranges then make up for that.
func (s *Shape) Cover(dst []Range) []Range {
	s.bound()
	s.cosine = cos(radians(s.Center.Lat))
	first := len(dst)
	dst, step := s.appendNeighbours(dst)
	var room [2]area
	extent := s.extent()
	s.lonReach = extent.high.Lon - s.Center.Lon
	for _, a := range extent.split(room[:0]) {
		b := blockOf(a, step)
		for x := b.west; x <= b.east; x++ {
			for y := b.south; y <= b.north; y++ {
				dst = appendUncovered(dst, first, rangeOf(cell{spread(y) | spread(x)<<1, b.step}))
			}
		}
	}
	return dst
}

// appendUncovered appends the parts of r that are in none of the ranges dst[first:].
func appendUncovered(dst []Range, first int, r Range) []Range {
	if r.Low >= r.High {
		return dst
	}
	for _, covered := range dst[first:] {
		if covered.Low < r.High && r.Low < covered.High {
			dst = appendUncovered(dst, first, Range{r.Low, covered.Low})
			return appendUncovered(dst, first, Range{covered.High, r.High})
		}
	}
	return append(dst, r)
}

// extent returns a bounding box of s. Its longitudes may reach across the antimeridian.
func (s *Shape) extent() area {
	if s.Kind == Polygon {
		return s.bounds
	}
	c := s.Center
	var up, halfWidth float64 // half the height and half the width, in radians
	if s.Kind == Circle {
		up = angle(s.Radius * s.Unit)
		halfWidth = widening(up, s.cosine)
	} else {
		// A box measures its width at the latitude of each place, so it spans the most degrees nearest to a pole.
		up = angle(s.Height * s.Unit / 2)
		nearestToPole := min(radians(math.Abs(c.Lat))+up, radians(LatMax))
		halfWidth = 2 * widening(angle(s.Width*s.Unit/2)/2, math.Cos(nearestToPole))
	}
	up, halfWidth = degrees(up), degrees(halfWidth)
	return area{Point{c.Lon - halfWidth, c.Lat - up}, Point{c.Lon + halfWidth, c.Lat + up}}
}

// angle returns the radians of an arc of a great circle, and a little more for the rounding in Contains.
func angle(meters float64) float64 { return meters/EarthRadius*(1+1e-9) + 1e-12 }

// widening returns how many radians of longitude a circle reaches to each side. Its radius is in radians, and cosine
// is that of its center's latitude. A circle around a pole reaches all longitudes.
func widening(radius, cosine float64) float64 {
	sine := math.Sin(min(radius, math.Pi/2)) / cosine
	if sine >= 1 {
		return math.Pi
	}
	return math.Asin(sine)
}

// split appends a to dst, and a wrapped-around second area if a reaches the antimeridian. The areas may extend beyond
// the map's edges.
func (a area) split(dst []area) []area {
	dst = append(dst, a)
	switch {
	case a.high.Lon >= LonMax:
		a.low.Lon, a.high.Lon = LonMin, a.high.Lon-360
	case a.low.Lon <= LonMin:
		a.low.Lon, a.high.Lon = a.low.Lon+360, LonMax
	default:
		return dst
	}
	return append(dst, a)
}

// block is a rectangle of cells, by their columns and rows, inclusive. Places exactly at LonMax or LatMax have a
// column or row of their own, one past the last of the map.
type block struct {
	west, east, south, north uint32
	step                     uint
}

// maxSide is the most columns or rows of a block.
const maxSide = 4

// blockOf returns the cells that a touches at precision step. It uses larger cells if a side would have more than
// maxSide.
func blockOf(a area, step uint) block {
	step = min(step, Steps-1) // the scores at LonMax are so high that a float64 rounds their last bit away
	low, high := cellAt(a.low, step).bits, cellAt(a.high, step).bits
	b := block{gather(low >> 1), gather(high >> 1), gather(low), gather(high), step}
	for b.east-b.west >= maxSide || b.north-b.south >= maxSide {
		b = block{b.west / 2, b.east / 2, b.south / 2, b.north / 2, b.step - 1}
	}
	return b
}
