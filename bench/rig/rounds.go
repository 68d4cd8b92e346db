package rig

import (
	"fmt"
	"slices"
	"strconv"

	"sigrun/test/harness"
)

// Runner measures a cell.
type Runner = func(r *Rig) Outcome

// Outcome is what a cell measured. A server that has no such figure has none.
type Outcome struct {
	Peer, Ours float64
	Note       string             // for the reader of the table
	More       map[string]float64 // further figures, for the JSON file
	Curve      []Point            // by ascending cores, if the cell varies them
	Workloads  []Workload         // by ascending ratio, if the cell sums up many
}

// Point is the figures of both contenders on some number of cores.
type Point struct {
	Cores int     `json:"cores"`
	Peer  float64 `json:"peer"`
	Ours  float64 `json:"ours"`
}

// Workload is the microseconds of CPU time per command on one of many workloads. A server that refuses it has None.
type Workload struct {
	Name   string  `json:"name"`
	Rounds int     `json:"rounds"`
	Ours   float64 `json:"ours"`
	Valkey float64 `json:"valkey"`
	Redis  float64 `json:"redis"`
}

// BetterPeer returns the lesser of the peers' figures, or None if neither has one.
func (w Workload) BetterPeer() float64 {
	if w.Valkey == None || w.Redis == None {
		return max(w.Valkey, w.Redis)
	}
	return min(w.Valkey, w.Redis)
}

// Ratio returns ours ÷ the better peer, or None if either figure is missing.
func (w Workload) Ratio() float64 {
	if w.Ours == None || w.BetterPeer() == None {
		return None
	}
	return w.Ours / w.BetterPeer()
}

// Add adds a further figure of both contenders.
func (o *Outcome) Add(name string, figures [2]float64) {
	if o.More == nil {
		o.More = map[string]float64{}
	}
	for who, figure := range figures {
		o.More[ContenderNames[who]+"_"+name] = figure
	}
}

// None stands for a figure that a server does not have.
const None = -1

// Samples are the figures of each contender, one per round.
type Samples [2][]float64

// Alternate measures two things in each round, in the order 0 1, 1 0, …, so that noise affects both alike.
func Alternate(rounds int, measure func(which int) float64) (s Samples) {
	for round := range rounds {
		first := round % 2
		for _, which := range []int{first, 1 - first} {
			s[which] = append(s[which], measure(which))
		}
	}
	return s
}

// Sample is alternate for the two contenders. A failure names the one that was measured.
func Sample(rounds int, measure func(who int) float64) Samples {
	return Alternate(rounds, func(who int) (figure float64) {
		if err := harness.Try(func() { figure = measure(who) }); err != nil {
			Failf("%s: %w", ContenderNames[who], err)
		}
		return figure
	})
}

// ForBoth calls f for the peer, and then for ours.
func ForBoth(f func(who int)) {
	Sample(1, func(who int) float64 {
		f(who)
		return None
	})
}

// Least suits costs, to which noise can only add.
func (s Samples) Least() Outcome {
	return Outcome{Peer: slices.Min(s[Peer]), Ours: slices.Min(s[Ours])}
}

// Most suits rates.
func (s Samples) Most() Outcome { return Outcome{Peer: slices.Max(s[Peer]), Ours: slices.Max(s[Ours])} }

// Medians suits figures that noise can move either way. Its note gives their range.
func (s Samples) Medians() Outcome {
	low, high := s.Least(), s.Most()
	note := fmt.Sprintf("rounds %s–%s, %s–%s", Number(low.Peer), Number(high.Peer), Number(low.Ours), Number(high.Ours))
	return Outcome{Peer: Median(s[Peer]), Ours: Median(s[Ours]), Note: note}
}

// Median returns the middle figure, or the higher of two. There must be at least one.
func Median(figures []float64) float64 {
	sorted := slices.Sorted(slices.Values(figures))
	return sorted[len(sorted)/2]
}

// Number writes v with three digits that count.
func Number(v float64) string {
	switch {
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}
