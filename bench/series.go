package main

import (
	"strings"

	"sigrun/bench/waves"
)

var seriesCells = []cell{
	{"ts-mem-gauge", "series", "B/sample", low, times(0.6), times(0.4), bytesPerSample(waves.Gauge),
		"MEMORY USAGE of a gauge with one decimal"},
	{"ts-mem-counter", "series", "B/sample", low, times(1), times(0.8), bytesPerSample(waves.Counter),
		"the same for a counter"},
	{"ts-mem-random", "series", "B/sample", low, times(1), times(0.9), bytesPerSample(waves.Random),
		"the same for random doubles"},
	{"ts-add", "series", cpuPerOpUnit, low, times(0.6), times(0.4), withModules(addSamples),
		"TS.ADD to 1,000 series, in pipelines of 200"},
	moduleSpeedCell("ts-avg", "series", 0.5, 0.25, "hourly averages of 100,000 samples"),
	moduleSpeedCell("ts-mrange", "series", 0.5, 0.25, "TS.MRANGE that selects 9,000 of 10,000 series"),
}

const (
	longSeries = 100_000 // samples
	manySeries = 10_000
)

func fillLongSeries(s *server, _ options) { waves.Create(s, "k", "", longSeries, waves.Gauge) }
func fillManySeries(s *server, o options) { waves.CreateHosts(s, o.scaled(manySeries)) }

func bytesPerSample(form waves.Form) runner {
	return withModules(func(r *rig) outcome {
		return r.each(1, nil, func(_ int, s *server) float64 {
			waves.Create(s, "k", "", longSeries, form)
			return float64(s.Run("MEMORY USAGE k").Int()) / longSeries
		})
	})
}

// sampleNumbers gives the key, the time and the value of each TS.ADD in turn.
type sampleNumbers struct{ n uint64 }

func (s *sampleNumbers) next() uint64 {
	const series = 1000
	const scramble = 2654435761 // Knuth's multiplicative hash
	i, part := s.n/3, s.n%3
	s.n++
	return [...]uint64{i % series, i / series, i * scramble >> 9 % 10}[part]
}

func addSamples(r *rig) outcome {
	return r.each(r.rounds, nil, func(_ int, s *server) float64 {
		micros, _ := cpuPerOp(s, closedLoop{
			args:     strings.Fields("TS.ADD sensor:#### 17########000 21.#"),
			conns:    1,
			pipeline: 200,
			total:    r.scaled(1_100_000),
			numbers:  func(int) numbers { return new(sampleNumbers) },
		})
		return micros
	})
}
