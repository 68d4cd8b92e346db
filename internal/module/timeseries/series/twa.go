package series

import "math"

// The time-weighted average (TWA) weighs each value by how long it held, so that a burst of samples counts no more
// than a quiet stretch. It joins the samples by straight lines, and divides the area under them by its width. The
// trapezoidal rule gives that area exactly.
//
// The lines continue to the samples on both sides of a bucket, so the area reaches the bucket's edges. On a side
// without such a sample, it ends at the bucket's outermost sample. NaN samples are skipped.

// maxHeight is the largest value whose area cannot overflow, however wide it is.
const maxHeight = 0x1p800

// makeRoom scales t down if an area under the value v could overflow.
func (t *total) makeRoom(v float64) {
	if math.Abs(v) > maxHeight {
		t.shrink()
	}
}

// heightAt returns the value at a time on the line from p to q, in the scale of t.
func (t *total) heightAt(time int64, p, q Sample) compensated {
	t.makeRoom(p.Value)
	t.makeRoom(q.Value)
	start, end := t.heightOf(p), t.heightOf(q)
	rise := end.minus(start).times(float64(time - p.Time)).over(float64(q.Time - p.Time))
	return start.plus(rise)
}

func (t *total) heightOf(s Sample) compensated { return exact(float64(s.Value * t.scale())) }

// addTrapezoid adds the area under a line between two heights, which are width milliseconds apart.
func (t *total) addTrapezoid(left, right compensated, width int64) {
	t.sum = t.sum.plus(left.plus(right).times(float64(width) / 2))
}

// averageOfLine returns the time-weighted average over [from, to] of the straight line from p to q. Both times lie
// between the two samples.
func averageOfLine(p, q Sample, from, to int64) float64 {
	var t total
	left, right := t.heightAt(from, p, q), t.heightAt(to, p, q)
	t.sum = left.plus(right)
	return t.over(2)
}

// setSampleBefore records s as the last non-NaN sample before a TWA bucket that starts at edge.
func (a *Accumulator) setSampleBefore(s Sample, edge int64) {
	a.kept = s
	a.from = edge
	a.preceded = true
}

// addArea extends the area to the last of the samples.
func (a *Accumulator) addArea(samples []Sample) {
	if a.n == 0 {
		a.beginArea(samples[0])
		samples = samples[1:]
	}
	a.total.makeRoom(a.kept.Value)
	for _, s := range samples {
		a.total.makeRoom(s.Value)
	}

	// This is addTrapezoid, with everything in registers.
	area, scale, previous := a.total.sum, a.total.scale(), a.kept
	for _, s := range samples {
		heights := exact(float64(previous.Value * scale)).add(float64(s.Value * scale))
		area = area.plus(heights.times(float64(s.Time-previous.Time) / 2))
		previous = s
	}
	a.total.sum, a.kept = area, previous
}

// beginArea takes the first sample of the bucket.
func (a *Accumulator) beginArea(s Sample) {
	if a.preceded {
		atEdge := a.total.heightAt(a.from, a.kept, s)
		a.total.addTrapezoid(atEdge, a.total.heightOf(s), s.Time-a.from)
	} else {
		a.from = s.Time
	}
	a.kept = s
}

// averageBefore returns the time-weighted average of a non-empty bucket that ends at edge. next is the first non-NaN
// sample after the bucket.
func (a Accumulator) averageBefore(next Sample, edge int64) float64 {
	atEdge := a.total.heightAt(edge, a.kept, next)
	a.total.addTrapezoid(a.total.heightOf(a.kept), atEdge, edge-a.kept.Time)
	return a.averageUntil(edge)
}

// averageUntil divides the area, which ends at time t, by its width.
func (a *Accumulator) averageUntil(t int64) float64 {
	if a.from == t {
		return a.kept.Value
	}
	return a.total.over(float64(t - a.from))
}
