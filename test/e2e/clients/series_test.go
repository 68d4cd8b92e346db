//go:build clients

package clients

import (
	"testing"

	"sigrun/internal/testkit"
)

func TestTimeSeries(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	checks := []string{"samples", "rules", "labels"}
	for name, start := range moduleServers {
		t.Run(name, func(t *testing.T) {
			said := python("time_series.py").run(t, nil, "redis://"+start(t).Addr)
			t.Log(verdict(t, len(checks), judge(t, checks, said)))
		})
	}
}
