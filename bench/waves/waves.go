// Package waves makes the samples that time series are measured with.
package waves

import (
	"fmt"
	"strconv"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// Form gives the value that follows last.
type Form func(chance *rng.Source, last float64) float64

// Gauge draws from 15.0 to 34.9, with one decimal.
func Gauge(chance *rng.Source, _ float64) float64 { return float64(150+chance.Uint64n(200)) / 10 }

// Counter rises by 0 to 99.
func Counter(chance *rng.Source, last float64) float64 { return last + float64(chance.Uint64n(100)) }

// Random draws any double from 0 to 100.
func Random(chance *rng.Source, _ float64) float64 { return float64(chance.Uint64()) / (1 << 64) * 100 }

// Do sends a command to a server.
type Do func(args ...string) (testkit.Reply, error)

// Create creates a series with one sample a second.
func Create(do Do, key, labels string, samples int, next Form) error {
	_, err := do(strings.Fields("TS.CREATE " + key + " LABELS " + labels)...)
	chance, args, v := rng.New(1), []string{"TS.MADD"}, 0.0
	for i := 1; i <= samples && err == nil; i++ {
		v = next(chance, v)
		args = append(args, key, strconv.Itoa(1_700_000_000+i)+"000", fmt.Sprint(v))
		if i%1000 == 0 || i == samples {
			_, err = do(args...)
			args = args[:1]
		}
	}
	return err
}

// CreateHosts creates n gauges of 20 samples, with the labels metric, host and zone.
func CreateHosts(do Do, n int64) (err error) {
	for i := int64(0); i < n && err == nil; i++ {
		err = Create(do, fmt.Sprint("cpu:", i), fmt.Sprint("metric cpu host h", i, " zone z", i%10), 20, Gauge)
	}
	return err
}

// BytesPerSample creates a series and asks the server for its size.
func BytesPerSample(do Do, samples int, next Form) (float64, error) {
	if err := Create(do, "k", "", samples, next); err != nil {
		return 0, err
	}
	reply, err := do("MEMORY", "USAGE", "k")
	return float64(reply.Int()) / float64(samples), err
}
