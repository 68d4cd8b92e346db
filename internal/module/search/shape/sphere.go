package shape

import (
	"math"

	"github.com/peterstace/simplefeatures/geom"
)

// vector is a 3D vector from the center of the earth. Its axes point to longitude 0, longitude 90 and the north pole.
type vector [3]float64

func (v vector) dot(w vector) float64 { return v[0]*w[0] + v[1]*w[1] + v[2]*w[2] }

// unitVector returns the vector of a longitude and a latitude in degrees.
func unitVector(p geom.XY) vector {
	sinLon, cosLon := math.Sincos(p.X * math.Pi / 180)
	sinLat, cosLat := math.Sincos(p.Y * math.Pi / 180)
	return vector{cosLat * cosLon, cosLat * sinLon, sinLat}
}

// horizon is the cosine of the widest angle from its center that the projection is used for: almost 90 degrees.
const horizon = 1e-3

// boundingCap returns a spherical cap around the points, as its center and the cosine of its angular radius. The center
// lies above that of the box around their vectors, so the cap need not be the smallest.
func boundingCap(points []geom.XY) (center vector, cos float64) {
	lo, hi := vector{1, 1, 1}, vector{-1, -1, -1}
	for _, p := range points {
		for i, x := range unitVector(p) {
			lo[i] = min(lo[i], x)
			hi[i] = max(hi[i], x)
			center[i] = lo[i] + hi[i]
		}
	}

	const minLength = 1e-9 // avoids dividing by zero if the points surround the earth
	length := max(math.Sqrt(center.dot(center)), minLength)
	center = vector{center[0] / length, center[1] / length, center[2] / length}

	cos = 1
	for _, p := range points {
		cos = min(cos, center.dot(unitVector(p)))
	}
	return center, cos
}

// gnomonic returns the projection from the center of the earth onto the plane that touches it at center (Snyder, "Map
// Projections: A Working Manual", 1987).
func gnomonic(center vector) func(geom.XY) geom.XY {
	sinLon, cosLon := math.Sincos(math.Atan2(center[1], center[0]))
	east := vector{-sinLon, cosLon, 0}
	north := vector{-center[2] * cosLon, -center[2] * sinLon, math.Hypot(center[0], center[1])}
	return func(p geom.XY) geom.XY {
		v := unitVector(p)
		return geom.XY{X: v.dot(east), Y: v.dot(north)}.Scale(1 / v.dot(center))
	}
}
