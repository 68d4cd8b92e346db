package sketch

import "math"

// Summary estimates a distribution from sorted centroids. Half of a centroid's weight lies
// on each side of its mean and is spread evenly up to the next mean. A centroid of weight 1
// is an exact value. All methods return NaN if there are no values.
//
// Products are converted before they are added, so that no machine fuses the two operations.
type Summary struct {
	centroids        []Centroid
	min, max, weight float64
}

// exact returns the weight on each side of c that sits exactly at its mean and is not interpolated: 0.5 for a single
// value, otherwise 0.
func (c Centroid) exact() float64 {
	if c.Weight == 1 {
		return 0.5
	}
	return 0
}

// Quantile is the value below which the share q of all values lies, for q in [0, 1].
func (s Summary) Quantile(q float64) float64 {
	if len(s.centroids) == 0 {
		return math.NaN()
	}
	rank := float64(q * s.weight)
	if rank < 1 {
		return s.min
	}
	if rank >= s.weight-1 {
		return s.max
	}

	// from and to are the ranks of the means of left and right.
	left := s.centroids[0]
	from := float64(left.Weight / 2)
	if rank < from {
		return blend(s.min, from-rank, left.Mean, rank-1)
	}
	for _, right := range s.centroids[1:] {
		to := from + float64((left.Weight+right.Weight)/2)
		past := rank - from - left.exact()
		short := to - rank - right.exact()
		switch {
		case rank >= to:
			left, from = right, to
		case past < 0:
			return left.Mean
		case short <= 0:
			return right.Mean
		default:
			return blend(left.Mean, short, right.Mean, past)
		}
	}
	return blend(left.Mean, s.weight-1-rank, s.max, rank-from)
}

// blend is the weighted mean of two values in ascending order.
func blend(low, lowWeight, high, highWeight float64) float64 {
	weight := lowWeight + highWeight
	mean := (float64(low*lowWeight) + float64(high*highWeight)) / weight
	if math.IsInf(mean, 0) || math.IsNaN(mean) { // a product has overflowed
		mean = float64(lowWeight/weight*low) + float64(highWeight/weight*high)
	}
	return max(low, min(mean, high))
}

// CDF is the share of the values below x, plus half the share of those equal to it.
func (s Summary) CDF(x float64) float64 {
	switch {
	case len(s.centroids) == 0:
		return math.NaN()
	case x < s.min:
		return 0
	case x > s.max:
		return 1
	}

	left, right := Centroid{Mean: s.min}, Centroid{Mean: s.max} // the neighbors of x
	var below, equal float64                                    // total weight of the centroids below x, and at x
	for _, c := range s.centroids {
		if c.Mean > x {
			right = c
			break
		}
		if c.Mean == x {
			equal += c.Weight
		} else {
			left = c
			below += c.Weight
		}
	}
	switch {
	case x == s.max && equal <= 1:
		return 1 - 0.5/s.weight
	case equal > 0:
		return (below + equal/2) / s.weight
	}

	// Interpolate in the weight that is spread between the two means.
	lower, upper := left.Weight/2-left.exact(), right.Weight/2-right.exact()
	passed := (lower + upper) * (x - left.Mean) / (right.Mean - left.Mean)
	if math.IsInf(passed, 0) || math.IsInf(right.Mean-left.Mean, 0) { // on overflow, compute again with halved values
		passed = float64((x/2 - left.Mean/2) / (right.Mean/2 - left.Mean/2) * (lower + upper))
	}
	return (below - lower + passed) / s.weight
}

// TrimmedMean is the mean of the values between two quantiles, for 0 ≤ low < high ≤ 1.
func (s Summary) TrimmedMean(low, high float64) float64 {
	from, to := math.Floor(s.weight*low), math.Ceil(s.weight*high)
	var before, sum, count float64
	for _, c := range s.centroids {
		trimmed := max(0, from-before)
		if n := min(c.Weight-trimmed, to-before); n > 0 {
			sum += float64(c.Mean * n)
			count += n
		}
		before += c.Weight
	}
	if count == 0 {
		return math.NaN()
	}
	return sum / count
}
