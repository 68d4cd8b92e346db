package main

import (
	"fmt"
	"strconv"
	"strings"

	"sigrun/internal/rng"
)

const longSeries, manySeries = 100_000, 10_000

// waveform gives the value that follows last.
type waveform func(chance *rng.Source, last float64) float64

func decimalGauge(chance *rng.Source, _ float64) float64 {
	return float64(150+chance.Uint64n(200)) / 10
}

func risingCounter(chance *rng.Source, last float64) float64 {
	return last + float64(chance.Uint64n(100))
}

func randomGauge(chance *rng.Source, _ float64) float64 {
	return float64(chance.Uint64()) / (1 << 64) * 100
}

// addSeries creates a series with one sample a second.
func addSeries(s *server, key, labels string, samples int, next waveform) error {
	_, err := s.control.do(strings.Fields("TS.CREATE " + key + " LABELS " + labels)...)
	chance, args, v := rng.New(1), []string{"TS.MADD"}, 0.0
	for i := 1; i <= samples && err == nil; i++ {
		v = next(chance, v)
		if args = append(args, key, strconv.Itoa(1_700_000_000+i)+"000", fmt.Sprint(v)); i%1000 == 0 || i == samples {
			_, err = s.control.do(args...)
			args = args[:1]
		}
	}
	return err
}

func bytesPerSample(next waveform) func(r *rig) (outcome, error) {
	return withModules(func(r *rig) (outcome, error) {
		return r.each(1, nil, func(s *server) (float64, error) {
			if err := addSeries(s, "k", "", longSeries, next); err != nil {
				return 0, err
			}
			reply, err := s.control.do("MEMORY", "USAGE", "k")
			size, _ := strconv.ParseFloat(reply.Text, 64)
			return size / longSeries, err
		})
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
	dataSets["ts-long"] = func(_ *rig, s *server) error { return addSeries(s, "k", "", longSeries, decimalGauge) }
	dataSets["ts-many"] = func(r *rig, s *server) (err error) {
		for i := int64(0); i < r.scaled(manySeries) && err == nil; i++ {
			err = addSeries(s, fmt.Sprint("cpu:", i), fmt.Sprint("metric cpu host h", i, " zone z", i%10), 20, decimalGauge)
		}
		return err
	}
	loads["ts-avg"] = loadSpec{"TS.RANGE k - + AGGREGATION avg 3600000", 1, 1, 300, "ts-long", false}
	loads["ts-mrange"] = loadSpec{"TS.MRANGE - + AGGREGATION max 10000 FILTER metric=cpu zone!=z0", 1, 1, 50, "ts-many", false}
	cells = append(cells, []cell{
		{"ts-mem-gauge", "series", "B/sample", false, times(0.6), times(0.4), bytesPerSample(decimalGauge), "MEMORY USAGE of a gauge with one decimal"},
		{"ts-mem-counter", "series", "B/sample", false, times(1), times(0.8), bytesPerSample(risingCounter), "the same for a counter"},
		{"ts-mem-random", "series", "B/sample", false, times(1), times(0.9), bytesPerSample(randomGauge), "the same for random doubles"},
		{"ts-add", "series", "µs CPU/op", false, times(0.6), times(0.4), withModules(addSamples), "TS.ADD to 1,000 series, in pipelines of 200"},
		{"ts-avg", "series", "µs CPU/op", false, times(0.5), times(0.25), withModules(speed("ts-avg")), "hourly averages of 100,000 samples"},
		{"ts-mrange", "series", "µs CPU/op", false, times(0.5), times(0.25), withModules(speed("ts-mrange")), "TS.MRANGE that selects 9,000 of 10,000 series"},
	}...)
}
