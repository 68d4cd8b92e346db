package expr

import (
	"math"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/datatype/geo"
)

// maxPointText is the longest text of a point, in bytes.
const maxPointText = 128

const (
	errBadPoint  = command.ReplyError("Invalid geo string")
	errLongPoint = command.ReplyError("Geo string cannot be longer than 128 bytes")
)

// geoDistance returns the distance between two points in metres, rounded to centimetres. It is NaN unless the arguments
// begin with two points. Out-of-range coordinates wrap around the earth.
func geoDistance(f *frame, args []Value) Value {
	var points [2]geo.Point
	for i := range points {
		var taken int
		points[i], taken = f.point(args)
		if taken == 0 {
			return Number(math.NaN())
		}
		args = args[taken:]
	}
	return Number(math.Round(100*geo.Distance(points[0], points[1])) / 100)
}

// point reads two numbers, or one string "lon,lat". It returns how many arguments it has taken, or
// 0 if they begin with neither. A string that is no point fails the evaluation.
func (f *frame) point(args []Value) (p geo.Point, taken int) {
	if len(args) >= 2 {
		if p, ok := pointOf(args[0], args[1]); ok {
			return p, 2
		}
	}
	if len(args) == 0 || args[0].Kind() != KindString {
		return p, 0
	}
	p, err := parsePoint(args[0].text)
	if err != nil {
		f.fail(err)
		return p, 0
	}
	return p, 1
}

func pointOf(lon, lat Value) (geo.Point, bool) {
	x, okX := lon.Float()
	y, okY := lat.Float()
	return geo.Point{Lon: x, Lat: y}, okX && okY
}

// parsePoint reads a longitude and a latitude that a comma or a space separates.
func parsePoint(text string) (geo.Point, error) {
	if len(text) > maxPointText {
		return geo.Point{}, errLongPoint
	}
	separator := strings.IndexAny(text, ", ")
	if separator < 0 {
		return geo.Point{}, errBadPoint
	}
	p, ok := pointOf(String(text[:separator]), String(strings.TrimLeft(text[separator+1:], " ")))
	if !ok {
		return geo.Point{}, errBadPoint
	}
	return p, nil
}
