// Package waves makes the samples that time series are measured with.
package waves

import (
	"fmt"
	"strconv"

	"sigrun/internal/base/rng"
	"sigrun/test/harness"
)

// Form gives the value that follows last.
type Form func(chance *rng.Source, last float64) float64

// Gauge draws from 15.0 to 34.9, with one decimal.
func Gauge(chance *rng.Source, _ float64) float64 { return float64(150+chance.Uint64n(200)) / 10 }

// Counter rises by 0 to 99.
func Counter(chance *rng.Source, last float64) float64 { return last + float64(chance.Uint64n(100)) }

// Random draws any double from 0 to 100.
func Random(chance *rng.Source, _ float64) float64 { return float64(chance.Uint64()) / (1 << 64) * 100 }

// Create creates a series with one sample a second.
func Create(s *harness.Node, key, labels string, samples int, next Form) {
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

// CreateHosts creates n gauges of 20 samples, with the labels metric, host and zone.
func CreateHosts(s *harness.Node, n int64) {
	for i := range n {
		Create(s, fmt.Sprint("cpu:", i), fmt.Sprint("metric cpu host h", i, " zone z", i%10), 20, Gauge)
	}
}
