package metrics_test

import (
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"sigrun/internal/telemetry/metrics"
	"sigrun/internal/telemetry/metrics/metricstest"
	"sigrun/internal/testkit"
)

// Prometheus' parser must read the text, and its encoder must write the same again. Every metric must have help.
func TestTextIsWellFormed(t *testing.T) {
	text := string(metrics.Append(nil, metricstest.Report()))
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	testkit.NoError(t, err)
	for name, f := range families {
		if f.GetHelp() == "" {
			t.Errorf("%s has no help", name)
		}
		var again strings.Builder
		_, err := expfmt.MetricFamilyToText(&again, f)
		testkit.NoError(t, err)
		if !strings.Contains(text, again.String()) {
			t.Errorf("the text lacks these lines, as Prometheus writes them:\n%s", &again)
		}
	}
}
