package breadth

import (
	"math"
	"slices"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/test/harness"
)

// A round has as many pipelines as the slowest server answers in roundTime.
const (
	roundTime    = 40 * time.Millisecond
	maxPipelines = 250
)

// Measure runs w on a fresh server of each kind, and sends the same requests to all. It returns the microseconds of
// CPU time per command in each server's best round, or rig.None for a server that has answered with an error.
func (w Workload) Measure(r *rig.Rig, kinds []harness.Kind, rounds int) []float64 {
	measured, chance := w.measuredLoad(), rng.New(traffic.Seed)
	everyCommand := measured.requests(max(Depth, len(measured.commands)), chance) // an error costs next to nothing
	setUp := slices.Concat(w.fill.requests(w.fill.count, nil), w.setUp, everyCommand)
	trial := Pipelines(measured.requests(Depth, chance), Depth)

	micros := slices.Repeat([]float64{rig.None}, len(kinds))
	servers := make([]*harness.Node, len(kinds))
	slowest := roundTime / maxPipelines
	for i, kind := range kinds {
		servers[i] = r.Start(kind)
		defer rig.Stop(servers[i])
		if accepts(servers[i], w.settings, setUp) {
			began := time.Now()
			Exchange(servers[i], trial)
			slowest = max(slowest, time.Since(began))
			micros[i] = math.Inf(1)
		}
	}

	commands := Depth * max(1, int(roundTime/slowest))
	for range rounds {
		work := Pipelines(measured.requests(commands, chance), Depth)
		for i, s := range servers {
			if micros[i] == rig.None {
				continue
			}
			micros[i] = min(micros[i], CPUMicros(s, work)/float64(commands))
		}
	}
	return micros
}

// accepts sends the settings and the commands, and reports whether all the commands have succeeded.
func accepts(s *harness.Node, settings, commands [][]string) bool {
	s.Client().Pipeline(settings...)
	return SendAll(s, commands) == nil
}
