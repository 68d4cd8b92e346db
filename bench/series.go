package main

import (
	"strings"

	"sigrun/bench/waves"
)

const longSeries, manySeries = 100_000, 10_000

func bytesPerSample(form waves.Form) func(r *rig) (outcome, error) {
	return withModules(func(r *rig) (outcome, error) {
		return r.each(1, nil, func(s *server) (float64, error) { return waves.BytesPerSample(s.control.do, longSeries, form) })
	})
}

// sampleNumbers gives the key, the time and the value of each TS.ADD in turn.
type sampleNumbers struct{ n uint64 }

func (s *sampleNumbers) next() uint64 {
	i, part := s.n/3, s.n%3
	s.n++
	return [...]uint64{i % 1000, i / 1000, i * 2654435761 >> 9 % 10}[part]
}

func addSamples(r *rig) (outcome, error) {
	return r.each(r.opts.rounds, nil, func(s *server) (float64, error) {
		micros, _, err := cpuPerOp(s, closedLoop{args: strings.Fields("TS.ADD sensor:#### 17########000 21.#"), conns: 1, pipeline: 200,
			total: r.scaled(1_100_000), numbers: func(int) numbers { return new(sampleNumbers) }})
		return micros, err
	})
}

func init() {
	dataSets["ts-long"] = func(_ *rig, s *server) error { return waves.Create(s.control.do, "k", "", longSeries, waves.Gauge) }
	dataSets["ts-many"] = func(r *rig, s *server) error { return waves.CreateHosts(s.control.do, r.scaled(manySeries)) }
	loads["ts-avg"] = loadSpec{"TS.RANGE k - + AGGREGATION avg 3600000", 1, 1, 300, "ts-long", false}
	loads["ts-mrange"] = loadSpec{"TS.MRANGE - + AGGREGATION max 10000 FILTER metric=cpu zone!=z0", 1, 1, 50, "ts-many", false}
	cells = append(cells, []cell{
		{"ts-mem-gauge", "series", "B/sample", false, times(0.6), times(0.4), bytesPerSample(waves.Gauge), "MEMORY USAGE of a gauge with one decimal"},
		{"ts-mem-counter", "series", "B/sample", false, times(1), times(0.8), bytesPerSample(waves.Counter), "the same for a counter"},
		{"ts-mem-random", "series", "B/sample", false, times(1), times(0.9), bytesPerSample(waves.Random), "the same for random doubles"},
		{"ts-add", "series", "µs CPU/op", false, times(0.6), times(0.4), withModules(addSamples), "TS.ADD to 1,000 series, in pipelines of 200"},
		{"ts-avg", "series", "µs CPU/op", false, times(0.5), times(0.25), withModules(speed("ts-avg")), "hourly averages of 100,000 samples"},
		{"ts-mrange", "series", "µs CPU/op", false, times(0.5), times(0.25), withModules(speed("ts-mrange")), "TS.MRANGE that selects 9,000 of 10,000 series"},
	}...)
}
