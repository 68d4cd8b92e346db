package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMain(m *testing.M) {
	harness.SetParallelism(len(setups))
	m.Run()
}

func TestAlertsAndDashboard(t *testing.T) {
	testkit.Long(t, "it needs Prometheus")
	if _, err := exec.LookPath("prometheus"); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		testkit.NotRun(t, err)
	}
	queries := dashboardQueries(t)
	for row := range queries {
		if setups[row] == nil {
			t.Errorf("no set-up tests the dashboard's row %q", row)
		}
	}
	for name, run := range setups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &rig{T: t, queries: queries[name], fired: map[string]bool{}}
			run(r)
			for alert, rule := range r.prometheus.rules() {
				owner := strings.TrimPrefix(rule.group, "sigrun-")
				testedElsewhere := owner != name && setups[owner] != nil
				if !r.fired[alert] && !testedElsewhere {
					t.Errorf("no fault tests %s", alert)
				}
			}
		})
	}
}

// rig is one set-up with its own Prometheus.
type rig struct {
	*testing.T
	prometheus *prometheus
	targets    []string
	queries    []string // the queries in this set-up's dashboard row
	fired      map[string]bool
}

// scraped returns the kind for one more server, which Prometheus will scrape.
func (r *rig) scraped() harness.Kind {
	port := harness.FreePort(r)
	r.targets = append(r.targets, harness.Host+":"+port)
	return harness.Sigrun.With("metrics-port " + port)
}

// instanceOf returns the label of a scraped server, or "" for nil.
func instanceOf(n *harness.Node) string {
	if n == nil {
		return ""
	}
	for _, setting := range n.Kind.Settings {
		if port, ok := strings.CutPrefix(setting, "metrics-port "); ok {
			return harness.Host + ":" + port
		}
	}
	panic("BUG: the server is not scraped")
}

// repeatUntil runs step until done holds. It pauses in between, because Prometheus learns nothing between scrapes.
func (r *rig) repeatUntil(what string, step func(), done func() bool) {
	r.Helper()
	harness.Await(r, what, func() bool {
		if done() {
			return true
		}
		step()
		time.Sleep(200 * time.Millisecond)
		return false
	})
}

// checkHealthy starts Prometheus, and sends commands to primary. The dashboard must have data, and no alert a cause.
func (r *rig) checkHealthy(primary *harness.Node) {
	r.prometheus = startPrometheus(r.T, r.targets)
	traffic := func() {
		for _, line := range []string{"SET b text", "GET b", "GET {b}missing", "INCR b"} {
			primary.Ask(line)
		}
	}
	await := func(query string) {
		r.repeatUntil(query, traffic, func() bool { return r.prometheus.has(query) })
	}
	for _, query := range r.queries {
		await(query)
	}

	// A stall can raise an alert for a while, or hide one by a failed scrape. So each rule has to be silent at a
	// moment when all servers are up, and have enough samples for a rate.
	complete := fmt.Sprintf("count(up == 1 and sum_over_time(up[10s]) >= 3) == %d", len(r.targets))
	for _, rule := range r.prometheus.rules() {
		await(fmt.Sprintf("%s unless on () (%s)", complete, rule.Query))
	}
}

// fires checks that an alert is silent for a server, injects a fault, and waits until the alert fires.
func (r *rig) fires(alert string, at *harness.Node, fault func()) {
	r.Helper()
	r.firesUnder(alert, at, sync.OnceFunc(fault))
}

// firesUnder is fires for a fault that has to be repeated.
func (r *rig) firesUnder(alert string, at *harness.Node, fault func()) {
	r.Helper()
	r.firesAt(alert, instanceOf(at), fault)
}

// firesAt is firesUnder for any target of Prometheus.
func (r *rig) firesAt(alert, instance string, fault func()) {
	r.Helper()
	r.repeatUntil("the silence of "+alert, func() {}, func() bool { return !r.isFiring(alert, instance) })
	fault()
	r.repeatUntil(alert, fault, func() bool { return r.isFiring(alert, instance) })
	r.fired[alert] = true
}

func (r *rig) isFiring(name, instance string) bool {
	for _, alert := range r.prometheus.rules()[name].Alerts {
		if alert.State != "firing" || alert.Labels.Instance != instance {
			continue
		}
		r.Logf("%s: %s", name, alert.Annotations.Summary)
		for _, text := range []string{alert.Labels.Severity, alert.Annotations.Summary, alert.Annotations.Description} {
			if text == "" || strings.Contains(text, "<error") {
				r.Errorf("%s lacks a severity, a summary or advice: %+v", name, alert)
			}
		}
		return true
	}
	return false
}
