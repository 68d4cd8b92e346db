package main

import (
	"fmt"
	"slices"
	"strconv"

	"sigrun/test/harness"
)

// runner measures a cell.
type runner = func(r *rig) outcome

// outcome is what a cell measured. A server that has no such figure has none.
type outcome struct {
	peer, ours float64
	note       string             // for the reader of the table
	more       map[string]float64 // further figures, for the JSON file
}

// add adds a further figure of both contenders.
func (o *outcome) add(name string, figures [2]float64) {
	if o.more == nil {
		o.more = map[string]float64{}
	}
	for who, figure := range figures {
		o.more[contenderNames[who]+"_"+name] = figure
	}
}

// none stands for a figure that a server does not have.
const none = -1

// samples are the figures of each contender, one per round.
type samples [2][]float64

// alternate measures two things in each round, in the order 0 1, 1 0, …, so that noise affects both alike.
func alternate(rounds int, measure func(which int) float64) (s samples) {
	for round := range rounds {
		first := round % 2
		for _, which := range []int{first, 1 - first} {
			s[which] = append(s[which], measure(which))
		}
	}
	return s
}

// sample is alternate for the two contenders. A failure names the one that was measured.
func sample(rounds int, measure func(who int) float64) samples {
	return alternate(rounds, func(who int) (figure float64) {
		if err := harness.Try(func() { figure = measure(who) }); err != nil {
			failf("%s: %w", contenderNames[who], err)
		}
		return figure
	})
}

// forBoth calls f for the peer, and then for ours.
func forBoth(f func(who int)) {
	sample(1, func(who int) float64 {
		f(who)
		return none
	})
}

// least suits costs, to which noise can only add.
func (s samples) least() outcome {
	return outcome{peer: slices.Min(s[peer]), ours: slices.Min(s[ours])}
}

// most suits rates.
func (s samples) most() outcome { return outcome{peer: slices.Max(s[peer]), ours: slices.Max(s[ours])} }

// medians suits figures that noise can move either way. Its note gives their range.
func (s samples) medians() outcome {
	low, high := s.least(), s.most()
	note := fmt.Sprintf("rounds %s–%s, %s–%s", number(low.peer), number(high.peer), number(low.ours), number(high.ours))
	return outcome{peer: median(s[peer]), ours: median(s[ours]), note: note}
}

func median(figures []float64) float64 {
	sorted := slices.Sorted(slices.Values(figures))
	return sorted[len(sorted)/2]
}

// number writes v with three digits that count.
func number(v float64) string {
	switch {
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}
