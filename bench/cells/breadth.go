package cells

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"sigrun/bench/breadth"
	"sigrun/bench/rig"
	"sigrun/test/harness"
)

var breadthCells = []Cell{
	{"breadth-mean", "breadth", "× peer", low, Flat(0.68), Flat(0.5), breadthMean,
		"CPU on the workloads in -suites ÷ the better of Valkey and Redis 8.8; geometric mean"},
	{"breadth-worst", "breadth", "× peer", low, Flat(1.1), Flat(1), breadthWorst, "the worst of those workloads"},
}

const (
	surveyRounds = 3  // at most, because there are hundreds of workloads
	repeatRounds = 12 // for a workload that Sigrun seems to lose
)

// survey is the outcome of all workloads.
type survey struct {
	measured []rig.Workload // by ascending ratio
	leftOut  int            // unsuited, equal to another, or refused by all peers
	refused  []string       // the names of those that Sigrun refuses, although a peer accepts them
}

func readWorkloads(r *rig.Rig) (workloads []breadth.Workload, leftOut int) {
	if r.Suites == "" {
		rig.NotRun("-suites names no folder")
	}
	workloads, leftOut, err := breadth.Read(os.DirFS(r.Suites), rig.Checked(regexp.Compile(r.Only)))
	harness.Must(err)
	return workloads, leftOut
}

// profileBreadth runs each workload briefly, so that the profile covers many commands.
func profileBreadth(r *rig.Rig, s *server) {
	const each = 400 * time.Millisecond
	workloads, _ := readWorkloads(r)
	for _, w := range workloads {
		w.Exercise(s, each)
	}
}

var surveyOnce = rig.Once(func(r *rig.Rig) survey {
	workloads, leftOut := readWorkloads(r)
	redis, installed := r.InstalledPeer(rig.Redis)
	if !installed {
		rig.NotRun("`make peers` has not installed Redis 8.8")
	}
	kinds := []harness.Kind{r.Kind(ours), r.Kind(peer), rig.Pinned(redis, r.Cores.Server)}
	s := takeSurvey(workloads, min(r.Rounds, surveyRounds), func(w breadth.Workload, rounds int) rig.Workload {
		var micros []float64
		if err := harness.Try(func() { micros = w.Measure(r, kinds, rounds) }); err != nil {
			rig.Failf("%s: %w", w.Name, err)
		}
		return rig.Workload{Name: w.Name, Rounds: rounds, Ours: micros[0], Valkey: micros[1], Redis: micros[2]}
	})
	if len(s.measured) == 0 {
		rig.NotRun(r.Suites + " has no workload that matches -only and can be measured")
	}
	s.leftOut += leftOut
	return s
})

// takeSurvey measures each workload. Single runs are noisy, so a loss is measured again, and the second figure counts.
func takeSurvey(workloads []breadth.Workload, rounds int, measure func(breadth.Workload, int) rig.Workload) (s survey) {
	for _, w := range workloads {
		got := measure(w, rounds)
		if got.Ratio() > 1 {
			got = measure(w, repeatRounds)
		}
		switch {
		case got.BetterPeer() == rig.None:
			s.leftOut++
		case got.Ours == rig.None:
			s.refused = append(s.refused, w.Name)
		default:
			s.measured = append(s.measured, got)
		}
	}
	slices.SortStableFunc(s.measured, func(a, b rig.Workload) int { return cmp.Compare(a.Ratio(), b.Ratio()) })
	return s
}

func breadthMean(r *rig.Rig) rig.Outcome {
	s := surveyOnce(r)
	var ratios []float64
	for _, w := range s.measured {
		ratios = append(ratios, w.Ratio())
	}
	note := fmt.Sprintf("%d workloads, %d left out, %d refused", len(ratios), s.leftOut, len(s.refused))
	if len(s.refused) > 0 {
		note += ": " + strings.Join(s.refused, ", ")
	}
	return rig.Outcome{Peer: rig.None, Ours: geometricMean(ratios), Note: note, Workloads: s.measured}
}

func breadthWorst(r *rig.Rig) rig.Outcome {
	s := surveyOnce(r)
	above := func(ratio float64) (count int) {
		for _, w := range s.measured {
			if w.Ratio() > ratio {
				count++
			}
		}
		return count
	}
	worst := s.measured[len(s.measured)-1]
	note := fmt.Sprintf("%s; %d above 1.0, %d above 1.1", worst.Name, above(1), above(1.1))
	return rig.Outcome{Peer: rig.None, Ours: worst.Ratio(), Note: note, Workloads: s.measured}
}
