package quorum

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// fetch returns the status and the text of a page at a server's metrics-port.
func fetch(n *harness.Node, path string) (status int, text string) {
	return fetchAt(n.T(), n.Do("CONFIG", "GET", "metrics-port").Elems[1].Text, path)
}

func fetchAt(t testing.TB, port, path string) (status int, text string) {
	response, err := http.Get("http://" + harness.Host + ":" + port + path)
	testkit.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(t, err)
	return response.StatusCode, string(body)
}

// sampleOf returns the value of a sample of sigrun_quorum_*, or -1 if there is none.
func sampleOf(m *harness.Member, name string) float64 {
	_, page := fetch(m.Node, "/metrics")
	for line := range strings.Lines(page) {
		if text, found := strings.CutPrefix(line, "sigrun_quorum_"+name+" "); found {
			value, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			testkit.NoError(m.T(), err)
			return value
		}
	}
	return -1
}

func awaitSamples(m *harness.Member, samples map[string]float64) {
	m.T().Helper()
	for name, want := range samples {
		m.Await("the sample "+name, func() bool { return sampleOf(m, name) == want })
	}
}

func TestMetricsAndReadiness(t *testing.T) {
	t.Parallel()
	scraped := func() harness.Kind { return harness.Sigrun.With("metrics-port " + harness.FreePort(t)) }
	g := harness.StartGroup(t, scraped(), scraped(), scraped())
	leader, one, other := g.Members[0], g.Members[1], g.Members[2]
	for _, m := range g.Members {
		awaitSamples(m, map[string]float64{
			`state{state="ok"}`: 1, `state{state="degraded"}`: 0, "voters_up": 3, "has_leader": 1, "problem": 0,
			`member_lag_bytes{addr="` + other.Public.Addr + `"}`: 0,
		})
		m.Await("readiness", func() bool { status, _ := fetch(m.Node, "/readyz"); return status == http.StatusOK })
	}

	const writes = 20
	for range writes {
		leader.Do("INCR", "n")
	}
	leader.Await("the commits", func() bool { return sampleOf(leader, "commit_duration_seconds_count") >= writes })
	quick := sampleOf(leader, `commit_duration_seconds_bucket{le="0.25"}`)
	if all := sampleOf(leader, `commit_duration_seconds_bucket{le="1"}`); quick < 1 || all < quick {
		t.Errorf("%v commits took up to 0.25 s and %v up to 1 s, want 1 <= first <= second", quick, all)
	}

	other.Kill()
	awaitSamples(one, map[string]float64{`state{state="ok"}`: 0, `state{state="degraded"}`: 1, "voters_up": 2})
	one.Await("the role down", func() bool {
		_, page := fetch(one.Node, "/metrics")
		return strings.Contains(page, `sigrun_quorum_member_info{addr="`+other.Public.Addr+`",role="down"`)
	})
	leader.Kill()
	awaitSamples(one, map[string]float64{`state{state="no-leader"}`: 1, "has_leader": 0})
	if status, reason := fetch(one.Node, "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz without a leader = %d %s, want 503", status, reason)
	}
}

func TestServerWithoutAGroupHasNoQuorumMetrics(t *testing.T) {
	t.Parallel()
	n := harness.Sigrun.Start(t, "metrics-port "+harness.FreePort(t))
	if _, page := fetch(n, "/metrics"); strings.Contains(page, "sigrun_quorum") {
		t.Errorf("want no quorum metrics, got:\n%s", page)
	}
}
