// Package geo encodes locations for sorted sets. A location is a 52-bit geohash, stored
// as its member's score.
//
// The world between 85 degrees south and north is halved 26 times by longitude and by
// latitude in turn, and each bit selects one half. The first 2n bits therefore identify
// one of 4^n cells, and the locations in a cell form one range of scores:
//
//	bits 51 50 49 48 … 1 0     a place, Steps pairs of bits: longitude, latitude
//	bits  1  0                 its cell at step 1, one of four
//
// A search covers its shape with one cell and those of the eight neighbours that the
// shape may reach, and with further cells where these do not suffice (cover.go). It then
// tests each location in these cells.
//
// Distances follow great circles on a sphere. Clients see them, and the order of nearby
// locations depends on them. To match C libraries, they use more accurate sines than
// those of package math. See trig.go.
package geo

import "sigrun/internal/base/num"

// Steps is how often the world is halved in each direction.
const Steps = 26

// The range of coordinates that a geohash can encode, in degrees.
const (
	LonMin, LonMax = -180.0, 180.0
	LatMin, LatMax = -85.05112878, 85.05112878
)

// Point is a location, in degrees.
type Point struct{ Lon, Lat float64 }

// Valid reports whether p is within the range that a geohash can encode.
func (p Point) Valid() bool {
	return p.Lon >= LonMin && p.Lon <= LonMax && p.Lat >= LatMin && p.Lat <= LatMax
}

// Score returns the geohash of p as a sorted set score. p must be valid.
func (p Point) Score() float64 { return float64(cellAt(p, Steps).bits) }

// PointOf decodes a score into the center of its geohash cell. It accepts any score, even one that is not a valid
// geohash.
func PointOf(score float64) Point {
	c := cell{bits: toBits(score), step: Steps}
	a := c.area()
	return Point{
		Lon: min(max((a.low.Lon+a.high.Lon)/2, LonMin), LonMax),
		Lat: min(max((a.low.Lat+a.high.Lat)/2, LatMin), LatMax),
	}
}

// toBits converts a score to geohash bits. An out-of-range score converts as it does in C on x86.
func toBits(score float64) uint64 {
	const half = 1 << 63
	if score < half {
		return uint64(num.ToInt64(score))
	}
	return uint64(num.ToInt64(score-half)) ^ half
}

// cell is a rectangle of the map, identified by a geohash prefix of 2*step bits.
type cell struct {
	bits uint64
	step uint
}

// cellAt returns the cell that contains p, at a precision of step bits per axis.
func cellAt(p Point, step uint) cell {
	p = Point{min(max(p.Lon, LonMin), LonMax), min(max(p.Lat, LatMin), LatMax)}
	return cell{encode(p, step, area{Point{LonMin, LatMin}, Point{LonMax, LatMax}}), step}
}

// encode returns the geohash of p within the bounds world, with step bits per axis.
func encode(p Point, step uint, world area) uint64 {
	scale := float64(uint64(1) << step)
	lat := (p.Lat - world.low.Lat) / (world.high.Lat - world.low.Lat) * scale
	lon := (p.Lon - world.low.Lon) / (world.high.Lon - world.low.Lon) * scale
	return spread(uint32(int64(lat))) | spread(uint32(int64(lon)))<<1
}

// spread puts zeros between the bits of x.
func spread(x uint32) uint64 {
	v := uint64(x)
	v = (v | v<<16) & 0x0000ffff0000ffff
	v = (v | v<<8) & 0x00ff00ff00ff00ff
	v = (v | v<<4) & 0x0f0f0f0f0f0f0f0f
	v = (v | v<<2) & 0x3333333333333333
	return (v | v<<1) & 0x5555555555555555
}

// gather takes every other bit of v, from the lowest on.
func gather(v uint64) uint32 {
	v &= 0x5555555555555555
	v = (v | v>>1) & 0x3333333333333333
	v = (v | v>>2) & 0x0f0f0f0f0f0f0f0f
	v = (v | v>>4) & 0x00ff00ff00ff00ff
	v = (v | v>>8) & 0x0000ffff0000ffff
	return uint32(v | v>>16)
}

// area is a rectangle, given by its south-west and north-east corners.
type area struct{ low, high Point }

// area returns the bounds of c.
func (c cell) area() (a area) {
	part := 1 / float64(uint64(1)<<c.step)
	lat, lon := gather(c.bits), gather(c.bits>>1)
	a.low.Lat = LatMin + float64(float64(lat)*part*(LatMax-LatMin))
	a.high.Lat = LatMin + float64(float64(lat+1)*part*(LatMax-LatMin))
	a.low.Lon = LonMin + float64(float64(lon)*part*(LonMax-LonMin))
	a.high.Lon = LonMin + float64(float64(lon+1)*part*(LonMax-LonMin))
	return a
}

const (
	evenBits = 0x5555555555555555
	oddBits  = 0xaaaaaaaaaaaaaaaa
)

// moved returns a neighbour of c. The offsets east and north are each -1, 0 or 1. It wraps around at the edges of the
// map.
func (c cell) moved(east, north int) cell {
	c.bits = step(c.bits, oddBits, 64-2*c.step, east) | step(c.bits, evenBits, 64-2*c.step, north)
	return c
}

// step adds d (-1, 0 or 1) to the coordinate that mask selects from an interleaved geohash. It returns only that
// coordinate's bits. unused is the number of high bits that are not part of the geohash.
func step(bits, mask uint64, unused uint, d int) uint64 {
	v, others := bits&mask, ^mask>>unused
	switch d {
	case 1:
		v += others + 1
	case -1:
		v = (v | others) - (others + 1)
	default:
		return v
	}
	return v & (mask >> unused)
}

// scores is the range [low, high) of the scores of places in c.
func (c cell) scores() (low, high float64) {
	shift := 2*Steps - 2*c.step
	return float64(c.bits << shift), float64((c.bits + 1) << shift)
}

// textDigits are the digits of the text that GEOHASH answers.
const textDigits = "0123456789bcdefghjkmnpqrstuvwxyz"

// TextLen is the length of a GEOHASH string. Its last digit is always 0.
const TextLen = 11

// Text returns the standard geohash string of p. Unlike a score, it is based on latitudes from -90 to 90.
func (p Point) Text() (text [TextLen]byte) {
	bits := encode(p, Steps, area{Point{-180, -90}, Point{180, 90}})
	for i := range TextLen - 1 {
		text[i] = textDigits[bits>>(2*Steps-5*(i+1))&31]
	}
	text[TextLen-1] = textDigits[0]
	return text
}
