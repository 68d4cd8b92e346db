package series

import "math"

// The time-weighted average (TWA) weighs each value by how long it held, so that a burst of samples counts no more
// than a quiet stretch. It joins the samples by straight lines, and divides the area under them by its width. The
// trapezoidal rule gives that area exactly.
//
// The lines continue to the samples on both sides of a bucket, so the area reaches the bucket's edges. On a side
// without such a sample, it ends at the bucket's outermost sample.

// interpolate returns the point at time t on the line through p and q.
func interpolate(p, q Sample, t int64) Sample {
	if q.Time < p.Time {
		p, q = q, p
	}
	rise := float64(t-p.Time) * (q.Value - p.Value) / float64(q.Time-p.Time)
	return Sample{Time: t, Value: p.Value + rise}
}

// trapezoid is the area under the line from p to q.
func trapezoid(p, q Sample) float64 {
	width := math.Abs(float64(q.Time - p.Time))
	return float64((p.Value + q.Value) * width / 2)
}

// addArea extends the area to the last of the samples.
func (a *Accumulator) addArea(samples []Sample) {
	previous := a.Previous
	switch {
	case a.N != 0:
	case a.Preceded:
		previous = interpolate(previous, samples[0], a.From)
	default:
		previous = samples[0]
		a.From = previous.Time
		samples = samples[1:]
	}

	area := a.X
	for _, s := range samples {
		area += trapezoid(previous, s)
		previous = s
	}
	a.X = area
	a.Previous = previous
	a.To = previous.Time
}

// setSampleBefore tells a TWA of the sample before its bucket, which starts at edge.
func (a *Accumulator) setSampleBefore(s Sample, edge int64) {
	a.Previous = s
	a.From = edge
	a.Preceded = true
}

// setSampleAfter tells a TWA of the sample after its bucket, which ends at edge. Other aggregators ignore it.
func (a *Accumulator) setSampleAfter(s Sample, edge int64) {
	if a.Kind == TWA && !math.IsNaN(s.Value) {
		a.X += trapezoid(a.Previous, interpolate(a.Previous, s, edge))
		a.To = edge
	}
}

func (a *Accumulator) timeWeightedAverage() float64 {
	if a.From == a.To {
		return a.Previous.Value
	}
	return a.X / math.Abs(float64(a.To-a.From))
}
