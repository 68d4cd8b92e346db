package geo

import (
	"math"
	"testing"

	"sigrun/internal/base/rng"
)

func TestBoundsOfABoxAgreeWithTheDistance(t *testing.T) {
	chance := rng.New(1)
	around := func(x float64) float64 { return (2*chance.Float64() - 1) * x }
	for range 100_000 {
		scale := math.Pow(10, -15*chance.Float64())
		center := Point{around(LonMax), 0}
		p := Point{max(LonMin, min(center.Lon+around(360*scale), LonMax)), around(LatMax)}
		meters := Distance(p, Point{center.Lon, p.Lat})
		s := Shape{Kind: Box, Center: center, Unit: 1, Width: 2 * meters * (1 + around(math.Pow(10, -around(8)-8)))}
		if got, want := s.isBeside(p), meters > s.Width/2; got != want {
			t.Fatalf("%v beside %+v: got %t, want %t", p, s, got, want)
		}
	}
}

func TestBoundsOfACircleAgreeWithTheDistance(t *testing.T) {
	chance := rng.New(1)
	around := func(x float64) float64 { return (2*chance.Float64() - 1) * x }
	for range 20_000 {
		center, scale := Point{around(LonMax), around(LatMax)}, math.Pow(10, -8*chance.Float64())
		p := Point{
			math.Remainder(center.Lon+around(360*scale), 360),
			max(LatMin, min(center.Lat+around(LatMax*scale*chance.Float64()), LatMax)),
		}
		s := Shape{Kind: Circle, Center: center, Unit: 1, Radius: Distance(center, p)}
		s.Cover(nil)
		if _, in := s.Contains(p); !in {
			t.Fatalf("%v is not in %+v", p, s)
		}
	}
}
