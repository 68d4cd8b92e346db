package cells

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"sigrun/bench/breadth"
	"sigrun/bench/commands"
	"sigrun/bench/rig"
	"sigrun/test/harness"
)

var breadthCells = []Cell{
	{"breadth-mean", "breadth", "× peer", low, Flat(0.65), Flat(0.5), meanOf(publishedSurvey),
		"CPU on the workloads in -suites ÷ the better of Valkey and Redis 8.8; geometric mean"},
	{"breadth-worst", "breadth", "× peer", low, Flat(1.1), Flat(1), worstOf(publishedSurvey),
		"the worst of those workloads"},
	{"commands-mean", "commands", "× peer", low, Flat(0.7), Flat(0.5), meanOf(commandSurvey),
		"CPU on every command, in three sizes ÷ the best of Valkey, Redis 8.8 and Redis Stack; geometric mean"},
	{"commands-worst", "commands", "× peer", low, Flat(1.15), Flat(1), worstOf(commandSurvey),
		"the worst of those workloads"},
}

// valkeyAsShipped is below .cache. Unlike the peer of the tests, it is built with jemalloc.
const valkeyAsShipped = "valkey-tools/bin/valkey-server"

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

// shippedPeer returns the server at a path below .cache, with no allocator but its own.
func shippedPeer(r *rig.Rig, path string) harness.Kind {
	kind, installed := r.InstalledPeer(path)
	if !installed {
		rig.NotRun("`make peers` has not installed " + path)
	}
	kind.Env = nil
	return rig.Pinned(kind, r.Cores.Server)
}

var publishedSurvey = rig.Once(func(r *rig.Rig) survey {
	workloads, leftOut := readWorkloads(r)
	kinds := []harness.Kind{r.Kind(ours), shippedPeer(r, valkeyAsShipped), shippedPeer(r, rig.Redis)}
	var figures []rig.Workload
	for _, w := range workloads {
		figures = append(figures, breadth.Figures(w.Name, r.Rounds, func() []float64 {
			return w.Measure(r, kinds, r.Rounds)
		}))
	}
	s := sumUp(figures)
	s.leftOut += leftOut
	return s
})

var commandSurvey = rig.Once(func(r *rig.Rig) survey {
	kinds := commands.Servers{
		Ours:   r.Kind(ours),
		Valkey: shippedPeer(r, valkeyAsShipped),
		Redis:  shippedPeer(r, rig.Redis),
		Stack:  shippedPeer(r, rig.PeerWithModules),
	}
	kinds.Stack.Env = []string{"SIGRUN_PEER=" + rig.BinaryOf(kinds.Valkey)}
	var figures []rig.Workload
	for _, d := range commands.DataSets(rig.Checked(regexp.Compile(r.Only))) {
		if r.Meaningful() || d.IsSmallest() {
			figures = append(figures, d.Measure(r, kinds, r.Rounds)...)
		}
	}
	return sumUp(figures)
})

// sumUp ends the cell if no workload has a ratio.
func sumUp(figures []rig.Workload) (s survey) {
	for _, w := range figures {
		switch {
		case w.BetterPeer() == rig.None:
			s.leftOut++
		case w.Ours == rig.None:
			s.refused = append(s.refused, w.Name)
		default:
			s.measured = append(s.measured, w)
		}
	}
	if len(s.measured) == 0 {
		rig.NotRun("no workload matches -only and can be measured")
	}
	slices.SortStableFunc(s.measured, func(a, b rig.Workload) int { return cmp.Compare(a.Ratio(), b.Ratio()) })
	return s
}

func meanOf(take func(*rig.Rig) survey) rig.Runner {
	return func(r *rig.Rig) rig.Outcome { return take(r).mean() }
}

func worstOf(take func(*rig.Rig) survey) rig.Runner {
	return func(r *rig.Rig) rig.Outcome { return take(r).worst() }
}

func (s survey) mean() rig.Outcome {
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

func (s survey) worst() rig.Outcome {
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
