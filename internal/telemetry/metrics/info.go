package metrics

import (
	"strconv"
	"strings"
)

// info adds the metrics of the fields of INFO.
func (p *page) info(text string) {
	section := ""
	for line := range strings.SplitSeq(text, "\r\n") {
		if title, ok := strings.CutPrefix(line, "# "); ok {
			section = title
			continue
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			continue
		}
		p.fields[name] = value
		if add := sections[section]; add != nil {
			add(p, name, value)
		} else {
			p.field(name, value)
		}
	}
	p.addOtherDatabases()
}

// sections maps each INFO section that needs special handling to the function that converts its fields.
var sections = map[string]func(p *page, name, value string){
	"Cluster Info":      (*page).cluster,
	"Commandstats":      (*page).command,
	"Databases":         (*page).databaseUsage,
	"Errorstats":        (*page).errors,
	"Keyspace":          (*page).database,
	"Latencystats":      (*page).percentiles,
	"Shards":            (*page).shards,
	"Quorum":            (*page).quorum,
	"Replication":       (*page).replication,
	"Scripting Engines": (*page).engine,
	"Sentinel":          (*page).sentinel,
	"Sigrun":            (*page).own,
	"Tier":              (*page).tier,
	"TLS":               (*page).certificate,
	"Users":             (*page).user,
}

// field adds the metric for a generic INFO field. It ignores unknown fields, and values that are neither numbers nor
// words such as "ok".
func (p *page) field(name, value string) {
	kind := gauge
	metric, ok := gauges[name]
	if !ok {
		metric, ok = counters[name]
		kind = counter
	}
	if thread, is := strings.CutPrefix(name, "used_active_time_io_thread_"); is {
		p.add("redis_active_time_io_thread_seconds_total", counter, labels("thread", thread), number(value))
		return
	}
	v, isNumber := valueOf(value)
	if !ok || !isNumber {
		return
	}
	if name == "latest_fork_usec" {
		v /= 1e6
	}
	p.described("redis_"+metric, "From the field "+name+" of INFO.", kind, v)
}

// cluster adds the metric for a field of CLUSTER INFO. Which fields exist depends on the packets that the node has
// seen, so a field that is not in gauges keeps its own name.
func (p *page) cluster(name, value string) {
	v, isNumber := valueOf(value)
	switch {
	case gauges[name] != "":
		p.field(name, value)
	case isNumber && strings.HasPrefix(name, "cluster_"):
		metric := "redis_" + strings.ReplaceAll(name, "-", "_")
		p.described(metric, "From the field "+name+" of CLUSTER INFO.", gauge, v)
	}
}

// own adds the metrics for a field of INFO sigrun. Most numeric fields become a gauge of the same name.
func (p *page) own(name, value string) {
	if strings.HasPrefix(name, "sigrun_stopper") {
		who := labels("cause", part(value, "cause"), "name", part(value, "name"))
		p.add("sigrun_stopper_stops_total", counter, who, number(part(value, "stops")))
		p.add("sigrun_stopper_seconds_total", counter, who, number(part(value, "usec"))/1e6)
		return
	}
	if v, ok := valueOf(value); ok {
		p.described(name, "From the field "+name+" of INFO sigrun.", gauge, v)
	}
}

// words are values that stand for numbers.
var words = map[string]float64{"ok": 1, "true": 1, "err": 0, "fail": 0, "false": 0}

func valueOf(s string) (v float64, ok bool) {
	if v, ok = words[s]; ok {
		return v, true
	}
	v, err := strconv.ParseFloat(s, 64)
	return v, err == nil
}

// number parses a number that the server itself has formatted, so it ignores errors.
func number(s string) float64 {
	v, _ := valueOf(s)
	return v
}

// part is the value of a name in "name=value,name=value".
func part(list, name string) string {
	for pair := range strings.SplitSeq(list, ",") {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

func (p *page) command(name, value string) {
	cmd := labels("cmd", strings.TrimPrefix(name, "cmdstat_"))
	p.add("redis_commands_total", counter, cmd, number(part(value, "calls")))
	p.add("redis_commands_duration_seconds_total", counter, cmd, number(part(value, "usec"))/1e6)
	p.add("redis_commands_rejected_calls_total", counter, cmd, number(part(value, "rejected_calls")))
	p.add("redis_commands_failed_calls_total", counter, cmd, number(part(value, "failed_calls")))
}

func (p *page) errors(name, value string) {
	p.add("redis_errors_total", counter, labels("err", strings.TrimPrefix(name, "errorstat_")),
		number(part(value, "count")))
}

func (p *page) percentiles(name, value string) {
	cmd := strings.TrimPrefix(name, "latency_percentiles_usec_")
	calls := p.fields["cmdstat_"+cmd] // Commandstats precedes Latencystats in INFO
	f := p.family("redis_latency_percentiles_usec", summary)
	for pair := range strings.SplitSeq(value, ",") {
		if percentile, v, ok := strings.Cut(pair, "="); ok && percentile != "" {
			quantile := formatFloat(number(percentile[1:]))
			f.sample("", labels("cmd", cmd, "quantile", quantile), number(v))
		}
	}
	f.totals(labels("cmd", cmd), number(part(calls, "usec")), number(part(calls, "calls")))
}

func (p *page) database(name, value string) {
	db := labels("db", name)
	p.add("redis_db_keys", gauge, db, number(part(value, "keys")))
	p.add("redis_db_keys_expiring", gauge, db, number(part(value, "expires")))
	p.add("redis_db_keys_with_expiring_items", gauge, db, number(part(value, "keys_with_volatile_items")))
	p.add("redis_db_avg_ttl_seconds", gauge, db, number(part(value, "avg_ttl"))/1e3)
}

// engine adds the metrics for a field of the Scripting Engines section of INFO.
func (p *page) engine(name, value string) {
	if !strings.HasPrefix(name, "engine_") {
		p.field(name, value)
		return
	}
	which := labels("engine", part(value, "name"), "module", part(value, "module"),
		"abi_version", part(value, "abi_version"))
	p.add("redis_scripting_engine_info", gauge, which, 1)
	p.add("redis_scripting_engine_memory_used_bytes", gauge, which, number(part(value, "used_memory")))
	p.add("redis_scripting_engine_memory_overhead_bytes", gauge, which, number(part(value, "memory_overhead")))
}

// certificate adds the metric for a field of INFO tls. A serial number becomes a label instead of a value.
func (p *page) certificate(name, value string) {
	if whose, ok := strings.CutSuffix(strings.TrimPrefix(name, "tls_"), "_cert_serial"); ok {
		p.add("redis_tls_certificate_info", gauge, labels("certificate", whose, "serial", value), 1)
		return
	}
	// INFO shows 0 seconds for a certificate that does not exist, which would trigger alerts.
	if cert, ok := strings.CutSuffix(name, "_expires_in_seconds"); ok && p.fields[cert+"_serial"] == "none" {
		return
	}
	p.field(name, value)
}

// databases adds zero key counts for the empty databases, which INFO omits.
func (p *page) databases(count string) {
	n, _ := strconv.Atoi(count)
	for i := range min(n, maxEmpty) {
		name := "db" + strconv.Itoa(i)
		if _, ok := p.fields[name]; !ok {
			p.add("redis_db_keys", gauge, labels("db", name), 0)
			p.add("redis_db_keys_expiring", gauge, labels("db", name), 0)
		}
	}
}

// maxEmpty bounds how many empty databases are reported.
const maxEmpty = 1024

// replication adds the metrics for a field of INFO replication.
func (p *page) replication(name, value string) {
	if strings.HasPrefix(name, "slave") && strings.Contains(value, "offset=") {
		who := labels("slave_ip", part(value, "ip"), "slave_port", part(value, "port"),
			"slave_state", part(value, "state"))
		p.add("redis_connected_slave_offset_bytes", gauge, who, number(part(value, "offset")))
		p.add("redis_connected_slave_lag_seconds", gauge, who, number(part(value, "lag")))
		return
	}
	p.field(name, value)
}

// ofPrimary lists the INFO fields of a replica that are labelled with its primary's address.
var ofPrimary = []string{"master_last_io_seconds_ago", "master_sync_in_progress", "slave_repl_offset"}

// instance adds the metrics for the server's start time, its identity and, on a replica, its primary.
func (p *page) instance() {
	fields := p.fields
	p.one("redis_start_time_seconds", gauge,
		float64(int64(number(fields["server_time_usec"])/1e6))-number(fields["uptime_in_seconds"]))
	if fields["redis_mode"] == "" { // INFO has redis_mode only with extended-redis-compatibility
		fields["redis_mode"] = fields["server_mode"]
	}
	var pairs []string
	for _, name := range []string{
		"role", "redis_version", "redis_build_id", "redis_mode", "os", "maxmemory_policy", "tcp_port", "run_id",
		"process_id", "master_replid", "valkey_version", "valkey_release_stage",
	} {
		pairs = append(pairs, name, fields[name])
	}
	p.add("redis_instance_info", gauge, labels(pairs...), 1)
	if fields["role"] != "slave" {
		return
	}
	host, port := fields["master_host"], fields["master_port"]
	primary := labels("master_host", host, "master_port", port)
	up := 0.0
	if fields["master_link_status"] == "up" {
		up = 1
	}
	p.add("redis_master_link_up", gauge, primary, up)
	for _, name := range ofPrimary {
		p.add("redis_"+name, gauge, primary, number(fields[name]))
	}
	p.add("redis_slave_info", gauge,
		labels("master_host", host, "master_port", port, "read_only", fields["slave_read_only"]), 1)
}

// settings adds gauges for selected configuration settings.
func (p *page) settings(setting func(string) string) {
	p.one("redis_config_maxmemory", gauge, number(p.fields["maxmemory"])) // from INFO, which always uses bytes
	for _, name := range configured {
		p.described("redis_config_"+strings.ReplaceAll(name, "-", "_"), "The setting "+name+".", gauge,
			number(setting(name)))
	}
	for _, name := range commandLog {
		p.described("redis_"+strings.ReplaceAll(name, "-", "_"), "The setting "+name+".", gauge, number(setting(name)))
	}
	limits := strings.Fields(setting("client-output-buffer-limit"))
	for ; len(limits) >= 4; limits = limits[4:] {
		for i, limit := range []string{"hard", "soft"} {
			p.add("redis_config_client_output_buffer_limit_bytes", gauge, labels("class", limits[0], "limit", limit),
				number(limits[1+i]))
		}
		p.add("redis_config_client_output_buffer_limit_overcome_seconds", gauge,
			labels("class", limits[0], "limit", "soft"), number(limits[3]))
	}
}

var (
	configured = []string{"io-threads", "maxclients", "repl-backlog-size"}
	commandLog = []string{
		"commandlog-execution-slower-than", "commandlog-slow-execution-max-len", "commandlog-request-larger-than",
		"commandlog-large-request-max-len", "commandlog-reply-larger-than", "commandlog-large-reply-max-len",
	}
)
