package cells

import (
	"fmt"
	"strconv"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
)

var seriesCells = []Cell{
	{"ts-mem-gauge", "series", "B/sample", low, Times(0.6), Times(0.4), bytesPerSample(gaugeWave),
		"MEMORY USAGE of a gauge with one decimal"},
	{"ts-mem-counter", "series", "B/sample", low, Times(1), Times(0.8), bytesPerSample(counterWave),
		"the same for a counter"},
	{"ts-mem-random", "series", "B/sample", low, Times(1), Times(0.9), bytesPerSample(randomWave),
		"the same for random doubles"},
	{"ts-add", "series", CPUPerOpUnit, low, Times(0.6), Times(0.4), rig.WithModules(addSamples),
		"TS.ADD to 1,000 series, in pipelines of 200"},
	moduleSpeedCell("ts-avg", "series", 0.5, 0.25, "hourly averages of 100,000 samples"),
	moduleSpeedCell("ts-mrange", "series", 0.5, 0.25, "TS.MRANGE that selects 9,000 of 10,000 series"),
}

const (
	longSeries = 100_000 // samples
	manySeries = 10_000
)

func fillLongSeries(s *server, _ rig.Options) { createSeries(s, "k", "", longSeries, gaugeWave) }

// fillManySeries creates gauges of 20 samples, with the labels metric, host and zone.
func fillManySeries(s *server, o rig.Options) {
	for i := range o.Scaled(manySeries) {
		createSeries(s, fmt.Sprint("cpu:", i), fmt.Sprint("metric cpu host h", i, " zone z", i%10), 20, gaugeWave)
	}
}

func bytesPerSample(form waveform) rig.Runner {
	return rig.WithModules(func(r *rig.Rig) rig.Outcome {
		return r.Each(1, nil, func(_ int, s *server) float64 {
			createSeries(s, "k", "", longSeries, form)
			return float64(s.Run("MEMORY USAGE k").Int()) / longSeries
		})
	})
}

// sampleNumbers gives the key, the time and the value of each TS.ADD in turn.
type sampleNumbers struct{ n uint64 }

func (s *sampleNumbers) Next() uint64 {
	const series = 1000
	const scramble = 2654435761 // Knuth's multiplicative hash
	i, part := s.n/3, s.n%3
	s.n++
	return [...]uint64{i % series, i / series, i * scramble >> 9 % 10}[part]
}

func addSamples(r *rig.Rig) rig.Outcome {
	return r.Each(r.Rounds, nil, func(_ int, s *server) float64 {
		micros, _ := cpuPerOp(s, traffic.ClosedLoop{
			Args:     strings.Fields("TS.ADD sensor:#### 17########000 21.#"),
			Conns:    1,
			Pipeline: 200,
			Total:    r.Scaled(1_100_000),
			Numbers:  func(int) traffic.Numbers { return new(sampleNumbers) },
		})
		return micros
	})
}

// waveform gives the value that follows last.
type waveform func(chance *rng.Source, last float64) float64

// gaugeWave draws from 15.0 to 34.9, with one decimal.
func gaugeWave(chance *rng.Source, _ float64) float64 { return float64(150+chance.Uint64n(200)) / 10 }

// counterWave rises by 0 to 99.
func counterWave(chance *rng.Source, last float64) float64 {
	return last + float64(chance.Uint64n(100))
}

// randomWave draws any double from 0 to 100.
func randomWave(chance *rng.Source, _ float64) float64 {
	return float64(chance.Uint64()) / (1 << 64) * 100
}

// createSeries creates a series with one sample a second.
func createSeries(s *server, key, labels string, samples int, next waveform) {
	const firstSecond, samplesPerCall = 1_700_000_000, 1000
	s.Run("TS.CREATE %s LABELS %s", key, labels)
	chance := rng.New(1)
	args := []string{"TS.MADD"}
	value := 0.0
	for i := 1; i <= samples; i++ {
		value = next(chance, value)
		args = append(args, key, strconv.Itoa(firstSecond+i)+"000", fmt.Sprint(value))
		if i%samplesPerCall == 0 || i == samples {
			s.Do(args...)
			args = args[:1]
		}
	}
}
