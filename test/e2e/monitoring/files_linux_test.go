package monitoring

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

func shipped(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "packaging/helm/sigrun/monitoring", name))
	testkit.NoError(t, err)
	return string(text)
}

// quickRules returns the alerts with shorter delays and rates. Their thresholds stay.
func quickRules(t *testing.T) string {
	rules := strings.ReplaceAll(shipped(t, "alerts.yaml"), "[5m]", "[10s]")
	return regexp.MustCompile(`(?m) for: \w+$`).ReplaceAllString(rules, " for: 1s")
}

type panel struct {
	Type, Title string
	Targets     []struct{ Expr string }
	Panels      []panel // set for a collapsed row; an open row's panels come after it
}

// dashboardQueries returns the queries of each row by its title in lower case, with the variables filled in.
func dashboardQueries(t *testing.T) map[string][]string {
	variables := strings.NewReplacer("$job", job, "$instance", ".*", "$__rate_interval", "10s")
	var dashboard panel
	testkit.NoError(t, json.Unmarshal([]byte(variables.Replace(shipped(t, "dashboard.json"))), &dashboard))
	queries, row := map[string][]string{}, ""
	for _, outer := range dashboard.Panels {
		if outer.Type == "row" {
			row = strings.ToLower(outer.Title)
		}
		for _, p := range append(outer.Panels, outer) {
			for _, target := range p.Targets {
				queries[row] = append(queries[row], target.Expr)
			}
		}
	}
	return queries
}

// Without the selector, a rule of one Helm release would also fire for all others.
func TestEveryMetricHasTheSelector(t *testing.T) {
	metric := regexp.MustCompile(`\b(?:redis|sigrun)_\w+(\{job=~"sigrun\.\*")?`)
	for _, match := range metric.FindAllStringSubmatch(shipped(t, "alerts.yaml"), -1) {
		if match[1] == "" {
			t.Errorf("%s has no selector", match[0])
		}
	}
}
