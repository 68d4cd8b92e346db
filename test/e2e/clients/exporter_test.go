//go:build clients

package clients

import (
	"context"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// exporter is redis_exporter, whose metrics people's dashboards are made for.
var exporter = program{
	manifest: "exporter/version",
	fetch:    []string{"sh", "-c", "GOFLAGS= GOBIN=$PWD go install $(cat version)"},
	command:  []string{"DIR/redis_exporter", "-include-system-metrics"},
}

// exported are the commands that a server gets before it is looked at, so that each
// kind of metric has something to tell.
var exported = []string{"CONFIG SET latency-monitor-threshold 1", "CONFIG SET commandlog-execution-slower-than 0",
	"DEBUG SLEEP 0.01", "SET k v EX 1000", "HSETEX h EX 1000 FIELDS 1 f v", "GET", "EVAL return(1) 0", "SAVE"}

// aboutItself are the metrics that only an exporter can have: they tell of itself.
var aboutItself = regexp.MustCompile(
	`^redis_(exporter_|target_scrape_request_errors_total|last_key_groups_scrape_duration)`)

// TestExporter: redis_exporter tells of our server what it tells of the real one, and
// /metrics has all of that without it.
func TestExporter(t *testing.T) {
	testkit.NoError(t, exporter.install())
	t.Run("standalone", func(t *testing.T) {
		compareExports(t, func() []string { return []string{"--appendonly", "yes"} })
	})
	t.Run("cluster", func(t *testing.T) {
		compareExports(t, func() []string {
			return []string{"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(testkit.FreePort(t))}
		})
	})
	t.Run("sentinel", compareSentinelExports)
}

// compareSentinelExports has each Sentinel watch a primary, a replica and a peer that do not exist.
func compareSentinelExports(t *testing.T) {
	const config = `sentinel monitor main 127.0.0.1 1 2
		sentinel down-after-milliseconds main 3600000
		sentinel known-replica main 127.0.0.1 2
		sentinel known-sentinel main 127.0.0.1 3 other
		sentinel monitor lonely 127.0.0.1 4 2
		sentinel down-after-milliseconds lonely 3600000`
	port := strconv.Itoa(testkit.FreePort(t))
	ofPeer := export(t, harness.StartSentinel(t, harness.Valkey, config).Process)
	ofOurs := export(t, harness.StartSentinel(t, harness.Sigrun.With("metrics-port "+port), config).Process)
	own := scrape(t, "http://127.0.0.1:"+port+"/metrics")
	lacks(t, "redis_exporter beside our Sentinel", shapes(ofOurs), shapes(ofPeer))
	lacks(t, "/metrics", own, ofOurs)
	lacks(t, "redis_exporter, whose names /metrics has,", shapes(ofOurs), shapes(own))
}

// compareExports starts the peer and Sigrun, each with its own result of args.
func compareExports(t *testing.T, args func() []string) {
	port := strconv.Itoa(testkit.FreePort(t))
	ofPeer := export(t, testkit.StartPeer(t, args()...))
	ofOurs := export(t, testkit.StartSigrun(t, append(args(), "--metrics-port", port)...))
	own := scrape(t, "http://127.0.0.1:"+port+"/metrics")
	t.Logf("%d series of the real server, %d of ours, %d in /metrics", len(ofPeer), len(ofOurs), len(own))
	lacks(t, "redis_exporter beside our server", shapes(ofOurs), shapes(ofPeer))
	// Without a certificate /metrics reports no expiry.
	isExpiry := func(series string) bool { return strings.Contains(series, "_cert_expires_") }
	lacks(t, "/metrics", own, slices.DeleteFunc(slices.Clone(ofOurs), isExpiry))
	lacks(t, "redis_exporter, whose names /metrics has,", shapes(ofOurs), shapes(own))
}

// lacks fails the test for what is in want but not in got.
func lacks(t *testing.T, who string, got, want []string) {
	t.Helper()
	for _, series := range want {
		if !slices.Contains(got, series) {
			t.Errorf("%s lacks %s", who, series)
		}
	}
}

// export returns what redis_exporter tells of s.
func export(t *testing.T, s *testkit.Server) []string {
	t.Helper()
	c := s.Dial(t)
	for _, line := range exported {
		c.Do(strings.Fields(line)...) // one of them is a mistake, to be counted
	}
	addr := "127.0.0.1:" + strconv.Itoa(testkit.FreePort(t))
	words := append(exporter.places(exporter.command), "-redis.addr", "redis://"+s.Addr, "-web.listen-address", addr)
	ctx, cancel := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	testkit.NoError(t, cmd.Start())
	defer func() {
		cancel()
		_ = cmd.Wait() // fails because the exporter was killed
	}()
	testkit.Eventually(t, "redis_exporter listens", func() bool {
		answer, err := http.Get("http://" + addr + "/health")
		if err == nil {
			_ = answer.Body.Close()
		}
		return err == nil
	})
	return scrape(t, "http://"+addr+"/metrics")
}

var (
	sample = regexp.MustCompile(`(?m)^(redis_\w+)(?:\{(.*)\})? \S+$`)
	label  = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// scrape returns the series of a page, with their labels in order. How long commands
// took changes between two pages, and with it the bounds of histograms: these are left
// out.
func scrape(t *testing.T, url string) (series []string) {
	t.Helper()
	answer, err := http.Get(url)
	testkit.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	testkit.NoError(t, err)
	for _, m := range sample.FindAllStringSubmatch(string(text), -1) {
		if aboutItself.MatchString(m[1]) {
			continue
		}
		labels := slices.Sorted(slices.Values(label.FindAllString(m[2], -1)))
		for i, l := range labels {
			if strings.HasPrefix(l, "le=") {
				labels[i] = `le=""`
			}
		}
		series = append(series, m[1]+"{"+strings.Join(labels, ",")+"}")
	}
	if len(series) == 0 {
		t.Fatalf("%s has no metrics:\n%s", url, text)
	}
	return series
}

// shapes are series without the values of their labels.
func shapes(series []string) []string {
	var all []string
	for _, s := range series {
		all = append(all, label.ReplaceAllString(s, "$1"))
	}
	slices.Sort(all)
	return slices.Compact(all)
}
