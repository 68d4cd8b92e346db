package main

import "sigrun/bench/vectorload"

var (
	ofIndex  = sharedRun(vectorload.Index, withModules)
	ofLarge  = sharedRun(vectorload.Filtered, withModules)
	ofSet    = sharedRun(vectorload.Set, withRedis)
	ofGroups = sharedRun(vectorload.Groups, withModules)
)

var vectorCells = []cell{
	{"knn", "vectors", cpuPerOpUnit, low, times(0.6), times(0.4), ofIndex(vectorload.Search),
		"the 10 nearest of 20,000 × 128, EF 50"},
	{"knn-add", "vectors", cpuPerOpUnit, low, times(0.8), times(0.5), ofIndex(vectorload.Add),
		"HSET of a vector, with its place in the graph"},
	{"knn-add-max", "vectors", "ms", low, flat(5), flat(2), ofIndex(vectorload.Longest),
		"longest reply of another client meanwhile"},
	{"knn-mem", "vectors", "B/key", low, times(0.6), times(0.45), ofIndex(vectorload.Bytes),
		"used_memory per vector, with its hash"},
	{"knn-1m", "vectors-1m", cpuPerOpUnit, low, times(0.6), times(0.4), ofLarge(vectorload.Search),
		"the 10 nearest of 1 M × 128, half filtered out"},
	{"vsim", "vectorsets", cpuPerOpUnit, low, times(0.7), times(0.5), ofSet(vectorload.Search),
		"VSIM in 20,000 × 128 with Q8, EF 50"},
	{"vadd", "vectorsets", cpuPerOpUnit, low, times(1), times(0.5), ofSet(vectorload.Add), "VADD to that set"},
	{"vadd-mem", "vectorsets", "B/key", low, times(0.7), times(0.5), ofSet(vectorload.Bytes),
		"used_memory per element"},
	{"groupby", "search", cpuPerOpUnit, low, times(0.4), times(0.2), ofGroups(vectorload.Search),
		"GROUPBY over 20,000 hashes"},
}

// sharedRun makes cells that each show one figure of the same run of a load.
func sharedRun(l vectorload.Load, withPeer func(runner) runner) func(vectorload.Figure) runner {
	run := once(func(r *rig) (figures [2]vectorload.Figures) {
		r.each(1, nil, func(who int, s *server) float64 {
			figures[who] = l.Run(s, func() int64 { return cpuNanos(s) }, r.scaled(l.Size), r.rounds)
			return 0
		})
		return figures
	})
	return func(which vectorload.Figure) runner {
		return withPeer(func(r *rig) outcome {
			figures := run(r)
			note := l.Note(which, figures[peer], figures[ours])
			return outcome{peer: figures[peer][which], ours: figures[ours][which], note: note}
		})
	}
}
