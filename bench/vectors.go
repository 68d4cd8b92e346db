package main

import "sigrun/bench/vectorload"

func init() {
	const micros = "µs CPU/op"
	index, large, set := vectorCells(vectorload.Index, withModules), vectorCells(vectorload.Filtered, withModules), vectorCells(vectorload.Set, withRedis)
	cells = append(cells, []cell{
		{"knn", "vectors", micros, false, times(0.6), times(0.4), index(vectorload.Search), "the 10 nearest of 20,000 × 128, EF 50"},
		{"knn-add", "vectors", micros, false, times(0.8), times(0.5), index(vectorload.Add), "HSET of a vector, with its place in the graph"},
		{"knn-add-max", "vectors", "ms", false, flat(5), flat(2), index(vectorload.Longest), "longest reply of another client meanwhile"},
		{"knn-mem", "vectors", "B/key", false, times(0.6), times(0.45), index(vectorload.Bytes), "used_memory per vector, with its hash"},
		{"knn-1m", "vectors-1m", micros, false, times(0.6), times(0.4), large(vectorload.Search), "the 10 nearest of 1 M × 128, half filtered out"},
		{"vsim", "vectorsets", micros, false, times(0.7), times(0.5), set(vectorload.Search), "VSIM in 20,000 × 128 with Q8, EF 50"},
		{"vadd", "vectorsets", micros, false, times(1), times(0.5), set(vectorload.Add), "VADD to that set"},
		{"vadd-mem", "vectorsets", "B/key", false, times(0.7), times(0.5), set(vectorload.Bytes), "used_memory per element"},
		{"groupby", "search", micros, false, times(0.4), times(0.2), vectorCells(vectorload.Groups, withModules)(vectorload.Search), "GROUPBY over 20,000 hashes"},
	}...)
}

// vectorCells makes cells that share one run of a load.
func vectorCells(l vectorload.Load, with func(runner) runner) func(vectorload.Figure) runner {
	runs := map[string][]vectorload.Figures{} // by the rig's folder: the peer's, ours
	return func(which vectorload.Figure) runner {
		return with(func(r *rig) (outcome, error) {
			if len(runs[r.dir]) < 2 {
				runs[r.dir] = nil
				if _, err := r.each(1, nil, func(s *server) (float64, error) {
					f, err := l.Run(s.addr, func() (int64, error) { return cpuNanos(s.pid) }, r.scaled(l.Size), r.opts.rounds)
					if err == nil {
						runs[r.dir] = append(runs[r.dir], f)
					}
					return 0, err
				}); err != nil {
					return outcome{}, err
				}
			}
			f := runs[r.dir]
			return outcome{peer: f[peer][which], ours: f[ours][which], note: l.Note(which, f[peer], f[ours])}, nil
		})
	}
}
