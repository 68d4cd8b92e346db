package sentinel

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestMetricsShowAnOutage(t *testing.T) {
	t.Parallel()
	port := harness.FreePort(t)
	s := harness.StartSentinel(t, sigrun, `metrics-port `+port+`
		sentinel monitor main 127.0.0.1 1 2
		sentinel down-after-milliseconds main 10
		sentinel known-replica main 127.0.0.1 2
		sentinel known-sentinel main 127.0.0.1 3 other`)
	harness.Await(t, "the outage", func() bool {
		return s.Shows("SENTINEL MASTERS", "s_down") && s.Shows("SENTINEL SLAVES main", "s_down") &&
			s.Shows("SENTINEL SENTINELS main", "s_down")
	})

	answer, err := http.Get("http://127.0.0.1:" + port + "/metrics")
	testkit.NoError(t, err)
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	testkit.NoError(t, err)
	const who = `{master_name="main",master_address="127.0.0.1:1"`
	for _, want := range []string{
		"redis_sentinel_masters 1",
		"redis_sentinel_master_status" + who + `,master_status="sdown"} 0`,
		"redis_sentinel_master_slaves" + who + "} 1",
		"redis_sentinel_master_ok_slaves" + who + "} 0",
		"redis_sentinel_master_sentinels" + who + "} 2",
		"redis_sentinel_master_ok_sentinels" + who + "} 1",
		"redis_sentinel_master_setting_down_after_milliseconds" + who + "} 10",
		`authorize a failover"} 0`,
	} {
		if !strings.Contains(string(page), want+"\n") {
			t.Errorf("/metrics lacks %s", want)
		}
	}
}
