package server_test

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/telemetry/metrics"
	"sigrun/internal/testkit"
)

func scrape(t *testing.T, port int, path string) (status int, body string) {
	t.Helper()
	answer, err := http.Get("http://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) + path)
	testkit.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	b, err := io.ReadAll(answer.Body)
	testkit.NoError(t, err)
	return answer.StatusCode, string(b)
}

// names are the names of the metrics in a text.
func names(text string) map[string]bool {
	all := map[string]bool{}
	for line := range strings.SplitSeq(text, "\n") {
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, _, _ := strings.Cut(rest, " ")
			all[name] = true
		}
	}
	return all
}

// TestMetrics checks that /metrics has every metric that can be derived from Valkey's INFO.
func TestMetrics(t *testing.T) {
	port := testkit.FreePort(t)
	peer := testkit.StartPeer(t, "--appendonly", "yes").Dial(t)
	ours := testkit.StartSigrun(t, "--appendonly", "yes", "--metrics-port", strconv.Itoa(port)).Dial(t)
	for _, c := range []*testkit.Client{peer, ours} {
		c.MustDo("SET", "k", "v", "EX", "100")
		c.Do("GET")
	}
	report := metrics.Report{Info: peer.MustDo("INFO", "everything").Text, Setting: func(name string) string {
		return peer.MustDo("CONFIG", "GET", name).Elems[1].Text
	}}
	testkit.Eventually(t, "a single client", func() bool { return ours.Info("connected_clients") == "1" })
	status, text := scrape(t, port, "/metrics")
	got := names(text)
	if strings.Contains(text, "_cert_expires_") || strings.Contains(text, " \n# TYPE") {
		t.Errorf("an expiry without TLS, or a metric without help:\n%s", text)
	}
	for name := range names(string(metrics.Append(nil, &report))) {
		// Per-thread CPU time is available only if the driver gives each loop its own thread.
		if !got[name] && !(testkit.Portable && strings.HasSuffix(name, "main_thread_seconds_total")) {
			t.Errorf("the metric %s is missing", name)
		}
	}
	for _, line := range []string{
		"redis_db_keys{db=\"db0\"} 1\n", "redis_commands_total{cmd=\"set\"} 1\n",
		"redis_commands_latencies_usec_count{cmd=\"set\"} 1\n", "redis_connected_clients 1\n",
		"redis_commands_rejected_calls_total{cmd=\"get\"} 1\n",
	} {
		if status != 200 || !strings.Contains(text, line) {
			t.Errorf("the text, with status %d, lacks %s", status, line)
		}
	}
	if status, body := scrape(t, port, "/debug/pprof/"); status != 403 {
		t.Errorf("/debug/pprof/ by default = %d %s, want 403", status, body)
	}
	ours.MustDo("CONFIG", "SET", "metrics-pprof", "yes")
	if status, body := scrape(t, port, "/debug/pprof/"); status != 200 {
		t.Errorf("/debug/pprof/ with metrics-pprof = %d %s, want 200", status, body)
	}
}

// TestReadiness checks that a loading server is live, but not ready.
func TestReadiness(t *testing.T) {
	t.Parallel()
	port := testkit.FreePort(t)
	s := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(port), "--key-load-delay", "0")
	c := s.Dial(t)
	if status, body := scrape(t, port, "/readyz"); status != 200 {
		t.Errorf("/readyz = %d %s, want 200", status, body)
	}
	c.MustDo("DEBUG", "POPULATE", "2000")
	c.MustDo("DEBUG", "RELOAD")
	if status, body := scrape(t, port, "/readyz"); status != 200 {
		t.Errorf("/readyz after loading = %d %s, want 200", status, body)
	}
	c.MustDo("CONFIG", "SET", "key-load-delay", "100000") // the load lasts for the rest of the test
	c.Send("DEBUG", "RELOAD")
	testkit.Eventually(t, "to be told that it loads", func() bool {
		status, body := scrape(t, port, "/readyz")
		return status == 503 && strings.Contains(body, "loading")
	})
	if status, _ := scrape(t, port, "/healthz"); status != 200 {
		t.Errorf("/healthz while loading = %d, want 200", status)
	}
}

func TestInfoSigrunIsDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs", "reference", "metrics.md"))
	testkit.NoError(t, err)
	for field := range testkit.StartSigrun(t).Dial(t).ReadInfo("sigrun") {
		if !strings.Contains(string(page), "`"+field+"`") {
			t.Errorf("docs/reference/metrics.md does not explain %s", field)
		}
	}
}

func TestTierIsDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs", "reference", "metrics.md"))
	testkit.NoError(t, err)
	port := testkit.FreePort(t)
	s := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(port), "--maxmemory", "100mb", "--tier-dir", "tier")
	wanted := slices.Collect(maps.Keys(s.Dial(t).ReadInfo("tier")))
	fields := len(wanted)
	_, text := scrape(t, port, "/metrics")
	for name := range names(text) {
		if strings.HasPrefix(name, "sigrun_tier_") {
			wanted = append(wanted, name)
		}
	}
	if fields == 0 || len(wanted) != 2*fields {
		t.Errorf("each field should have one metric: %v", wanted)
	}
	for _, name := range wanted {
		if !regexp.MustCompile("`" + name + "[`{]").Match(page) {
			t.Errorf("docs/reference/metrics.md does not explain %s", name)
		}
	}
}

func TestReplicationMetrics(t *testing.T) {
	t.Parallel()
	ports := [2]int{testkit.FreePort(t), testkit.FreePort(t)}
	primary := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(ports[0]))
	replica := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(ports[1]))
	c := primary.Dial(t)
	c.MustDo("CONFIG", "SET", "repl-diskless-sync-delay", "0", "repl-ping-replica-period", "3600")
	replica.Do("REPLICAOF", "127.0.0.1", strconv.Itoa(primary.Port))
	c.MustDo("WAIT", "1", "0")
	c.MustDo("SET", "k", "v")
	c.MustDo("WAIT", "1", "0")
	offset := c.MustDo("ROLE").Elems[1].Int()
	down := fmt.Sprintf(`{slave_ip="127.0.0.1",slave_port="%d",slave_state="online"} `, replica.Port)
	up := fmt.Sprintf(`{master_host="127.0.0.1",master_port="%d"} `, primary.Port)
	shows := func(port int, samples ...string) {
		for _, sample := range samples {
			testkit.Eventually(t, sample, func() bool {
				_, page := scrape(t, port, "/metrics")
				return strings.Contains(page, "\nredis_"+sample)
			})
		}
	}
	shows(ports[0], "connected_slaves 1\n", "replica_resyncs_full 1\n", fmt.Sprint("master_repl_offset ", offset, "\n"),
		fmt.Sprint("connected_slave_offset_bytes", down, offset, "\n"), "connected_slave_lag_seconds"+down)
	shows(ports[1], "master_link_up"+up+"1", "master_sync_in_progress"+up+"0",
		fmt.Sprint("slave_repl_offset", up, offset, "\n"))
	primary.Kill9()
	shows(ports[1], "master_link_up"+up+"0", "master_last_io_seconds_ago"+up+"-1")
}

// The standard alerts for a cluster look at these metrics.
func TestHealthOfAClusterNode(t *testing.T) {
	testkit.Slow(t)
	port := testkit.FreePort(t)
	c := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(port),
		"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(testkit.FreePort(t))).Dial(t)
	expect := func(status int, samples ...string) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint("/readyz to give ", status, " and /metrics to have ", samples), func() bool {
			got, _ := scrape(t, port, "/readyz")
			_, text := scrape(t, port, "/metrics")
			return got == status && !slices.ContainsFunc(samples, func(s string) bool {
				return !strings.Contains(text, s+"\n")
			})
		})
	}
	expect(503, "redis_cluster_state 0", "redis_cluster_slots_fail 0", "redis_cluster_slots_pfail 0")
	c.MustDo("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	expect(200, "redis_cluster_state 1", "redis_cluster_slots_ok 16384", "redis_cluster_messages_sent_total 0")
	c.MustDo("CLUSTER", "DELSLOTS", "0")
	expect(503, "redis_cluster_state 0")
	c.MustDo("CONFIG", "SET", "cluster-allow-reads-when-down", "yes")
	expect(200, "redis_cluster_state 0")
}

func TestNotReadyWhileReadsArePaused(t *testing.T) {
	port := testkit.FreePort(t)
	c := testkit.StartSigrun(t, "--metrics-port", strconv.Itoa(port)).Dial(t)
	c.MustDo("CLIENT", "PAUSE", "600000", "WRITE")
	testkit.Eventually(t, "readiness while writes are paused", func() bool {
		status, _ := scrape(t, port, "/readyz")
		return status == 200
	})
	c.MustDo("CLIENT", "PAUSE", "600000", "ALL")
	if status, body := scrape(t, port, "/readyz"); status != 503 || !strings.Contains(body, "paused") {
		t.Errorf("/readyz = %d %s, want 503 because clients are paused", status, body)
	}
}
