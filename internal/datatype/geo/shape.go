package geo

import "math"

const (
	// EarthRadius is the radius, in meters, of the sphere on which distances are measured.
	EarthRadius = 6372797.560856
	// worldHalf is half of the extent of the world on a Mercator map, in meters: a
	// search of that radius needs the largest cells.
	worldHalf = 20037726.37
	// sameLon is the value of sin(Δlon/2) up to which two longitudes count as equal.
	sameLon = 1e-15
)

// radian is one degree in radians.
const radian = float64(math.Pi) / 180

// radians rounds its product, which Arm would otherwise fuse with a later sum.
func radians(degrees float64) float64 { return float64(degrees * radian) }

func degrees(radians float64) float64 { return radians / radian }

// latDistance is the distance in meters of two latitudes.
func latDistance(a, b float64) float64 {
	return EarthRadius * math.Abs(radians(b)-radians(a))
}

// Distance is the distance from a to b in meters.
func Distance(a, b Point) float64 { return distance(a, cos(radians(a.Lat)), b) }

// distance is Distance, given the cosine of a's latitude.
func distance(a Point, cosA float64, b Point) float64 {
	v := sin((radians(b.Lon) - radians(a.Lon)) / 2)
	if math.Abs(v) <= sameLon {
		return latDistance(a.Lat, b.Lat)
	}
	lat1, lat2 := radians(a.Lat), radians(b.Lat)
	u := sin((lat2 - lat1) / 2)
	h := float64(u*u) + float64(float64(float64(cosA*cos(lat2))*v)*v)
	return 2 * EarthRadius * asin(math.Sqrt(h))
}

// Shape is the region that a search covers: a circle, a box or a polygon, as Kind says.
type Shape struct {
	Kind          Kind
	Center        Point   // computed by Cover for a polygon
	Radius        float64 // Radius, Width and Height are multiples of Unit
	Width, Height float64
	Corners       []Point
	Unit          float64 // in meters

	bounds   area
	cosine   float64 // cosine of the center's latitude
	lonReach float64 // how many degrees a circle reaches to the east and to the west
}

// Kind is the kind of a Shape.
type Kind uint8

// Kinds of shapes.
const (
	Circle Kind = iota
	Box
	Polygon
)

// Contains reports whether p is in s, and its distance from the center in meters.
// Cover has been called before.
func (s *Shape) Contains(p Point) (meters float64, in bool) {
	switch s.Kind {
	case Circle:
		reach := s.Radius * s.Unit
		// The north-south distance is a cheap lower bound. The margin allows for rounding.
		if latDistance(p.Lat, s.Center.Lat) > reach*(1+1e-9) {
			return 0, false
		}
		if apart := math.Abs(p.Lon - s.Center.Lon); min(apart, 360-apart) > s.lonReach*(1+1e-6)+1e-9 {
			return 0, false
		}
		meters = distance(s.Center, s.cosine, p)
		return meters, meters <= reach
	case Box:
		if latDistance(p.Lat, s.Center.Lat) > s.Height*s.Unit/2 || s.isBeside(p) {
			return 0, false
		}
	case Polygon:
		if !s.encloses(p) {
			return 0, false
		}
	}
	return distance(s.Center, s.cosine, p), true
}

// isBeside reports whether p is too far east or west for a box. The way along the parallel is a cheap upper bound of
// the distance, and with an angle a up to 1, sin(a/2) ≥ a/2 × (1 - a²/24) gives a lower bound. Only between the two
// does it need the exact distance. The margin allows for rounding.
func (s *Shape) isBeside(p Point) bool {
	const margin = 1e-6
	reach, angle := s.Width*s.Unit/2, math.Abs(radians(p.Lon)-radians(s.Center.Lon))
	cosine := cos(radians(p.Lat))
	switch along := EarthRadius * cosine * angle; {
	case along*(1+margin) < reach:
		return false
	case angle <= 1 && along*(1-angle*angle/24-margin) > reach+margin:
		return true
	}
	return distance(p, cosine, Point{s.Center.Lon, p.Lat}) > reach
}

// encloses counts the sides that a ray from p to the east crosses. As in Valkey, the map is flat: no side crosses
// the antimeridian. Taking the shorter way instead would turn a polygon from -180 to 180 into a line.
func (s *Shape) encloses(p Point) (inside bool) {
	b := s.Corners[len(s.Corners)-1]
	for _, a := range s.Corners {
		if (a.Lat > p.Lat) != (b.Lat > p.Lat) &&
			p.Lon < float64((b.Lon-a.Lon)*(p.Lat-a.Lat))/(b.Lat-a.Lat)+a.Lon {
			inside = !inside
		}
		b = a
	}
	return inside
}

// bound estimates the bounds of s as Valkey does, and finds the center of a polygon.
func (s *Shape) bound() {
	if s.Kind == Polygon {
		s.boundPolygon()
		return
	}
	height, width := s.Unit*s.Radius, s.Unit*s.Radius
	if s.Kind == Box {
		height, width = s.Unit*s.Height/2, s.Unit*s.Width/2
	}
	c := s.Center
	up := degrees(height / EarthRadius)
	widest := c.Lat + up // the side nearer to the pole spans more degrees
	if c.Lat < 0 {
		widest = c.Lat - up
	}
	halfWidth := degrees(width / EarthRadius / math.Cos(radians(widest)))
	s.bounds = area{Point{c.Lon - halfWidth, c.Lat - up}, Point{c.Lon + halfWidth, c.Lat + up}}
}

// boundPolygon computes a polygon's bounding box and its center, which is the mean of its corners as 3D vectors.
func (s *Shape) boundPolygon() {
	low, high := Point{LonMax, LatMax}, Point{LonMin, LatMin}
	var x, y, z float64
	for _, p := range s.Corners {
		low = Point{min(low.Lon, p.Lon), min(low.Lat, p.Lat)}
		high = Point{max(high.Lon, p.Lon), max(high.Lat, p.Lat)}
		lon, lat := radians(p.Lon), radians(p.Lat)
		x += float64(cos(lat) * cos(lon))
		y += float64(cos(lat) * sin(lon))
		z += sin(lat)
	}
	s.bounds = area{low, high}
	s.Center.Lon = degrees(atan2(y, x))
	s.Center.Lat = degrees(atan2(z, math.Sqrt(float64(x*x)+float64(y*y))))
}

// reach is the radius in meters of a circle around the center that s lies in.
func (s *Shape) reach() float64 {
	switch s.Kind {
	case Circle:
		return s.Radius * s.Unit
	case Box:
		w, h := s.Width/2, s.Height/2
		return math.Sqrt(float64(w*w)+float64(h*h)) * s.Unit
	}
	b, far := s.bounds, 0.0
	for _, p := range [4]Point{{b.low.Lon, b.high.Lat}, b.high, b.low, {b.high.Lon, b.low.Lat}} {
		far = max(far, Distance(s.Center, p))
	}
	return far
}

// stepFor returns the geohash precision, in bits per axis, for a search of radius meters at latitude lat.
func stepFor(radius, lat float64) uint {
	if radius == 0 {
		return Steps
	}
	step := -1
	for ; radius < worldHalf; radius *= 2 {
		step++
	}
	lat = math.Abs(lat)
	if lat > 66 { // towards the poles cells are narrow
		step--
	}
	if lat > 80 {
		step--
	}
	return uint(min(max(step, 1), Steps))
}

// around lists the (east, north) offsets of a cell and its eight neighbours, in search order.
var around = [...][2]int{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}}

// appendNeighbours appends the ranges that Valkey searches, in its order: the cell of the center, and the neighbours
// that its estimate of the bounds reaches. It also returns the step of these cells.
func (s *Shape) appendNeighbours(dst []Range) (_ []Range, step uint) {
	step = stepFor(s.reach(), s.Center.Lat)
	c := cellAt(s.Center, step)
	if step > 1 && s.exceeds(c) {
		step--
		c = cellAt(s.Center, step)
	}
	a := c.area()
	var last cell
	for i, d := range around {
		if step >= 2 && s.missesNeighbour(a, d) {
			continue
		}
		n := c.moved(d[0], d[1])
		// With very large cells, several directions wrap around to the same cell.
		if i > 0 && last.step != 0 && n == last {
			continue
		}
		dst = append(dst, rangeOf(n))
		if i > 0 {
			last = n
		}
	}
	return dst, step
}

func rangeOf(c cell) Range {
	low, high := c.scores()
	return Range{low, high}
}

// exceeds reports whether s reaches farther than the neighbours of c.
func (s *Shape) exceeds(c cell) bool {
	return c.moved(0, 1).area().high.Lat < s.bounds.high.Lat ||
		c.moved(0, -1).area().low.Lat > s.bounds.low.Lat ||
		c.moved(1, 0).area().high.Lon < s.bounds.high.Lon ||
		c.moved(-1, 0).area().low.Lon > s.bounds.low.Lon
}

// missesNeighbour reports whether the neighbour in direction d can be skipped because s does not reach it. a is the
// area of the center cell.
func (s *Shape) missesNeighbour(a area, d [2]int) bool {
	return d[1] < 0 && a.low.Lat < s.bounds.low.Lat ||
		d[1] > 0 && a.high.Lat > s.bounds.high.Lat ||
		d[0] < 0 && a.low.Lon < s.bounds.low.Lon ||
		d[0] > 0 && a.high.Lon > s.bounds.high.Lon
}
