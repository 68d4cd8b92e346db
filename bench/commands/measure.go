package commands

import (
	"math"
	"slices"
	"strings"
	"time"

	"sigrun/bench/breadth"
	"sigrun/bench/rig"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/test/harness"
)

// A round has as many repetitions as cost the slowest server roundTime, preparations included.
const (
	roundTime      = 10 * time.Millisecond
	maxRepetitions = 4096
)

// Servers are the kinds that are compared.
type Servers struct {
	Ours, Valkey, Redis harness.Kind
	Stack               harness.Kind // Valkey with the modules of Redis Stack; it stands in where a module is needed
}

// server holds a data set.
type server struct {
	*harness.Node
	generator
	refusal error // of the data set
}

func (d DataSet) buildOn(node *harness.Node) *server {
	s := &server{Node: node, generator: newGenerator(d)}
	s.refusal = breadth.SendAll(node, s.requests(d.building(), 1))
	s.dump = node.Client().Do("DUMP", "k").Text
	return s
}

func (d DataSet) needsModule() bool {
	return slices.ContainsFunc(d.setUp, func(line string) bool {
		spec := builtin.CommandsByName()[strings.ToLower(strings.Fields(line)[1])]
		return spec.Is(command.Module)
	})
}

// Measure builds d on a fresh server of each kind, and sends the same requests to all. A figure is the microseconds of
// CPU time per command in a server's best round. A server that answers with an error has none.
func (d DataSet) Measure(r *rig.Rig, kinds Servers, rounds int) (figures []rig.Workload) {
	if d.needsModule() {
		kinds.Valkey = kinds.Stack
	}
	var servers []*server
	for _, kind := range []harness.Kind{kinds.Ours, kinds.Valkey, kinds.Redis} {
		node := r.Start(kind)
		defer rig.Stop(node)
		servers = append(servers, d.buildOn(node))
	}
	for _, line := range d.workloads {
		figures = append(figures, breadth.Figures(d.nameOf(line), rounds, func() []float64 {
			return d.parse(line).measure(servers, rounds)
		}))
	}
	return figures
}

func (w workload) measure(servers []*server, rounds int) []float64 {
	micros := slices.Repeat([]float64{rig.None}, len(servers))
	var willing []*server
	for i, s := range servers {
		if s.refusal == nil && s.try(w, 1) == nil {
			willing, micros[i] = append(willing, s), math.Inf(1)
		}
	}
	repetitions := w.warmUp(willing)
	for rounds > 0 {
		cost := time.Nanosecond
		for i, s := range servers {
			if micros[i] != rig.None {
				cost = max(cost, s.costOf(func() {
					spent := breadth.CPUMicros(s.Node, s.prepare(w, repetitions))
					micros[i] = min(micros[i], spent/float64(repetitions*len(w.measured)))
				}))
			}
		}
		if cost < roundTime/4 && repetitions < maxRepetitions { // a disturbance has misled the warm-up
			repetitions = toFillRound(repetitions, cost)
		} else {
			rounds--
		}
	}
	return micros
}

// try runs w, and returns the first error among the replies.
func (s *server) try(w workload, repetitions int) error {
	preparing := s.requests(w.preparing, repetitions)
	return breadth.SendAll(s.Node, append(preparing, s.requests(w.measured, repetitions)...))
}

// warmUp runs ever longer rounds until one is long enough to tell, and returns the repetitions that fill a round.
func (w workload) warmUp(servers []*server) (repetitions int) {
	const growth = 16
	for repetitions = 1; ; repetitions *= growth {
		cost := time.Nanosecond
		for _, s := range servers {
			cost = max(cost, s.costOf(func() { breadth.Exchange(s.Node, s.prepare(w, repetitions)) }))
		}
		if cost*growth > roundTime || repetitions*growth >= maxRepetitions {
			return toFillRound(repetitions, cost)
		}
	}
}

// toFillRound scales repetitions that have had this cost to roundTime.
func toFillRound(repetitions int, cost time.Duration) int {
	return min(max(1, int(time.Duration(repetitions)*roundTime/cost)), maxRepetitions)
}

// costOf returns the CPU time that s spends during work.
func (s *server) costOf(work func()) time.Duration {
	before := rig.CPUNanos(s.Node)
	work()
	return time.Duration(rig.CPUNanos(s.Node) - before)
}

// prepare makes s ready for a round of w, and returns the pipelines of that round. No pipeline ends inside a
// repetition, which may be a transaction.
func (s *server) prepare(w workload, repetitions int) [][]byte {
	if w.preparing != nil {
		breadth.Exchange(s.Node, breadth.Pipelines(s.requests(w.preparing, repetitions), repetitions))
		breadth.Settle()
	}
	return breadth.Pipelines(s.requests(w.measured, repetitions), breadth.Depth-breadth.Depth%len(w.measured))
}
