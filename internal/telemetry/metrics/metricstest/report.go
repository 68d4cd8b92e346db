// Package metricstest has the sample report that the tests of the metrics share with those of their text format.
package metricstest

import "sigrun/internal/telemetry/metrics"

// Report returns a new report with every kind of metric, and with labels that need escaping.
func Report() *metrics.Report {
	steps := []metrics.Step{{Micros: 1, Calls: 1}, {Micros: 2, Calls: 2}}
	r := &metrics.Report{
		Info: info, Setting: setting, Logs: map[string]int{"commandlog_slow_length": 5},
		Latencies: []metrics.Latency{{Command: "config|get", Calls: 2, Steps: steps}},
		Delays:    []metrics.Delay{{Event: "command", Time: 99, Millis: 1500}},
	}
	r.Slow.ID, r.Slow.Micros = 8, 2_000_000
	return r
}

func setting(name string) string {
	return map[string]string{
		"databases": "3", "maxclients": "7", "client-output-buffer-limit": "normal 0 0 0 replica 256 64 60",
	}[name]
}

const info = "# Server\r\nserver_mode:standalone\r\nuptime_in_seconds:10\r\nserver_time_usec:1000000000\r\n" +
	"os:a \"b\" \\c\r\n\r\n" +
	"# TLS\r\ntls_server_cert_serial:0A1B\r\ntls_server_cert_expires_in_seconds:77\r\ntls_ca_cert_serial:none\r\ntls_ca_cert_expires_in_seconds:0\r\n\r\n" +
	"# Scripting Engines\r\nengines_count:1\r\nengine_0:name=LUA,module=lua,abi_version=4,used_memory=40,memory_overhead=2\r\n\r\n" +
	"# Replication\r\nrole:master\r\nslave0:ip=1.2.3.4,port=1,state=online,offset=9,lag=2\r\n\r\n" +
	"# Stats\r\nlatest_fork_usec:5\r\nrdb_last_bgsave_status:ok\r\nunknown_field:3\r\nkeyspace_hits:4\r\n\r\n" +
	"# Commandstats\r\ncmdstat_config|get:calls=2,usec=30,usec_per_call=15.00,rejected_calls=1,failed_calls=0\r\n\r\n" +
	"# Errorstats\r\nerrorstat_ERR:count=6\r\nerrorstat_\xe4:count=1\r\n\r\n" +
	"# Latencystats\r\nlatency_percentiles_usec_config|get:p50=1.5,p99.9=2\r\n\r\n" +
	"# Keyspace\r\ndb1:keys=3,expires=1,avg_ttl=2500,keys_with_volatile_items=2\r\n\r\n# Sigrun\r\nsigrun_loops:2\r\nsigrun_version:1.2.3\r\n"
