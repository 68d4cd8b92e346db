package metrics_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"sigrun/internal/telemetry/metrics"
	"sigrun/internal/telemetry/metrics/metricstest"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// source is a fake metrics.Source with preset answers.
type source struct {
	report    metrics.Report
	stuck     chan struct{} // if not nil, Report blocks until the channel is closed
	ready     error
	profiling atomic.Bool
}

func (s *source) Report() *metrics.Report {
	if s.stuck != nil {
		<-s.stuck
	}
	return &s.report
}
func (s *source) Ready() error    { return s.ready }
func (s *source) Profiling() bool { return s.profiling.Load() }

func TestText(t *testing.T) {
	text := string(metrics.Append(nil, metricstest.Report()))
	for _, want := range []string{
		"redis_up 1", "redis_uptime_in_seconds 10", "redis_start_time_seconds 990", `os="a \"b\" \\c"`,
		`redis_connected_slave_lag_seconds{slave_ip="1.2.3.4",slave_port="1",slave_state="online"} 2`,
		"redis_latest_fork_seconds 5e-06", "redis_rdb_last_bgsave_status 1", "redis_keyspace_hits_total 4",
		`redis_commands_total{cmd="config|get"} 2`, `redis_commands_duration_seconds_total{cmd="config|get"} 3e-05`,
		`redis_errors_total{err="ERR"} 6`, `redis_latency_percentiles_usec{cmd="config|get",quantile="99.9"} 2`,
		`redis_latency_percentiles_usec_sum{cmd="config|get"} 30`,
		`redis_latency_percentiles_usec_count{cmd="config|get"} 2`,
		`redis_db_keys{db="db1"} 3`, `redis_db_keys{db="db2"} 0`, `redis_db_avg_ttl_seconds{db="db1"} 2.5`,
		`redis_db_keys_with_expiring_items{db="db1"} 2`, `redis_mode="standalone"`,
		`redis_tls_certificate_info{certificate="server",serial="0A1B"} 1`,
		"redis_tls_server_cert_expires_in_seconds 77",
		"redis_scripting_engines_count 1", `redis_scripting_engine_info{engine="LUA",module="lua",abi_version="4"} 1`,
		`redis_scripting_engine_memory_used_bytes{engine="LUA",module="lua",abi_version="4"} 40`, "sigrun_loops 2",
		`redis_commands_latencies_usec_bucket{cmd="config|get",le="1"} 1`,
		`redis_commands_latencies_usec_bucket{cmd="config|get",le="+Inf"} 2`,
		`redis_commands_latencies_usec_sum{cmd="config|get"} 30`,
		`redis_latency_spike_duration_seconds{event_name="command"} 1.5`,
		"redis_slowlog_length 5", "redis_slowlog_last_id 8", "redis_last_slow_execution_duration_seconds 2",
		"redis_config_maxclients 7",
		`redis_config_client_output_buffer_limit_bytes{class="replica",limit="soft"} 64`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the text lacks %s", want)
		}
	}
	for _, never := range []string{"unknown_field", "sigrun_version", "tls_ca_cert_expires"} {
		if strings.Contains(text, never) {
			t.Errorf("the output contains %s, want it omitted", never)
		}
	}
}

// serve starts a server of src and returns its address.
func serve(t *testing.T, src metrics.Source) (addr string, s *metrics.Server) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	testkit.NoError(t, err)
	s = metrics.NewServer(src)
	s.Serve(ln)
	t.Cleanup(func() { testkit.NoError(t, s.Close()) })
	return ln.Addr().String(), s
}

// get asks with a client of the standard library, over one connection.
func get(t *testing.T, client *http.Client, url string) (status int, body string) {
	t.Helper()
	answer, err := client.Get(url)
	testkit.NoError(t, err)
	defer func() { _ = answer.Body.Close() }()
	b, err := io.ReadAll(answer.Body)
	testkit.NoError(t, err)
	return answer.StatusCode, string(b)
}

func TestAnswers(t *testing.T) {
	src := &source{report: *metricstest.Report()}
	addr, _ := serve(t, src)
	client := &http.Client{}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		path   string
		ready  error
		pprof  bool
		status int
		has    string
	}{
		{"/metrics", nil, false, 200, "redis_up 1\n"},
		{"/metrics?x=y", nil, false, 200, "redis_up 1\n"},
		{"/healthz", io.EOF, false, 200, "ok"},
		{"/livez", io.EOF, false, 200, "ok"},
		{"/readyz", nil, false, 200, "ok"},
		{"/readyz", fmt.Errorf("loading data"), false, 503, "loading data"},
		{"/nothing", nil, false, 404, "/metrics"},
		{"/debug/pprof/goroutine?debug=1", nil, false, 403, "metrics-pprof"},
		{"/debug/pprof/", nil, true, 200, "goroutine"},
		{"/debug/pprof/goroutine?debug=1", nil, true, 200, "goroutine profile"},
		{"/debug/pprof/nothing", nil, true, 404, "no such"},
	} {
		src.ready = c.ready
		src.profiling.Store(c.pprof)
		status, body := get(t, client, "http://"+addr+c.path)
		if status != c.status || !strings.Contains(body, c.has) {
			t.Errorf("GET %s: %d %q, want %d %q", c.path, status, body, c.status, c.has)
		}
	}
}

// TestQuestions sends malformed and unusual HTTP requests.
func TestQuestions(t *testing.T) {
	addr, _ := serve(t, &source{report: *metricstest.Report()})
	const tooLarge = "HTTP/1.1 431 Request Header Fields Too Large"
	for question, want := range map[string]string{
		"GET /healthz HTTP/1.0\r\n\r\n":                                          "HTTP/1.0 200 OK",
		"HEAD /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n":         "HTTP/1.1 200 OK",
		"GET /healthz HTTP/1.1\nHost: x\nconnection: Close\n\n":                  "HTTP/1.1 200 OK",
		"POST /metrics HTTP/1.1\r\nHost: x\r\n\r\n":                              "HTTP/1.1 405 Method Not Allowed",
		"POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello":    "HTTP/1.1 400 Bad Request",
		"GET /metrics HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n": "HTTP/1.1 400 Bad Request",
		"PING\r\n":                            "HTTP/1.1 400 Bad Request",
		"*1\r\n$4\r\nPING\r\n":                "HTTP/1.1 400 Bad Request",
		"GET /" + strings.Repeat("x", 20_000): tooLarge,
		"GET / HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("a: "+strings.Repeat("b", 100)+"\r\n", 200): tooLarge,
	} {
		c, err := net.Dial("tcp", addr)
		testkit.NoError(t, err)
		_, _ = io.WriteString(c, question) // the server may close the connection early
		in := bufio.NewReader(c)
		got, err := in.ReadString('\n')
		if strings.TrimSpace(got) != want {
			t.Errorf("%.40q: %q, %v, want %q", question, got, err, want)
		}
		rest, _ := io.ReadAll(in) // returns when the server closes the connection
		head, body, _ := strings.Cut(string(rest), "\r\n\r\n")
		if strings.HasPrefix(question, "HEAD") && (body != "" || head == "") {
			t.Errorf("HEAD gets a body: %q", body)
		}
		_ = c.Close()
	}
}

// A health probe succeeds even while many connections wait for a report that is stuck.
func TestProbeGetsThrough(t *testing.T) {
	src := &source{report: *metricstest.Report(), stuck: make(chan struct{})}
	addr, _ := serve(t, src)
	defer close(src.stuck)
	for range 200 {
		c, err := net.Dial("tcp", addr)
		testkit.NoError(t, err)
		defer c.Close()
		_, err = io.WriteString(c, "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n")
		testkit.NoError(t, err)
	}
	c, err := net.Dial("tcp", addr)
	testkit.NoError(t, err)
	defer c.Close()
	_, err = io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
	testkit.NoError(t, err)
	if got, err := bufio.NewReader(c).ReadString('\n'); got != "HTTP/1.1 200 OK\r\n" {
		t.Errorf("status line = %q, %v, want 200 OK", got, err)
	}
}

func TestOldestConnectionMakesRoom(t *testing.T) {
	addr, _ := serve(t, &source{})
	var conns []net.Conn
	for range 65 {
		c, err := net.Dial("tcp", addr)
		testkit.NoError(t, err)
		defer c.Close()
		conns = append(conns, c)
	}
	testkit.NoError(t, conns[0].SetDeadline(time.Now().Add(30*time.Second)))
	if _, err := conns[0].Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest connection got %v, want EOF", err)
	}
}

// Neither an idle connection nor a running profile blocks Close.
func TestClose(t *testing.T) {
	src := &source{}
	src.profiling.Store(true)
	addr, s := serve(t, src)
	silent, err := net.Dial("tcp", addr)
	testkit.NoError(t, err)
	defer func() { _ = silent.Close() }()
	profile, err := net.Dial("tcp", addr)
	testkit.NoError(t, err)
	defer func() { _ = profile.Close() }()
	_, err = io.WriteString(profile, "GET /debug/pprof/trace?seconds=200 HTTP/1.1\r\nHost: x\r\n\r\n")
	testkit.NoError(t, err)
	testkit.NoError(t, s.Close())
	if b, err := io.ReadAll(silent); len(b) > 0 {
		t.Errorf("an idle connection got %q, %v, want no data", b, err)
	}
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	testkit.NoError(t, err)
	s.Serve(ln)
	if _, err := ln.Accept(); err == nil {
		t.Error("a closed server listens")
	}
}
