package infocmd

import (
	"runtime"
	"strconv"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/net/tlsconfig"
)

var serverRows = []row{
	{"redis_version", setting(config.RedisVersion)},
	{"server_name", constant(version.Server)},
	{"valkey_version", constant(version.Valkey)},
	{"valkey_release_stage", constant("ga")},
	{"redis_git_sha1", constant("00000000")},
	{"redis_git_dirty", zero},
	{"redis_build_id", constant("0000000000000000")},
	{"server_mode", when(func(r *report) bool { return !r.cfg.Bool(config.ExtendedRedisCompatibility) }, mode)},
	{"redis_mode", when(func(r *report) bool { return r.cfg.Bool(config.ExtendedRedisCompatibility) }, mode)},
	{"os", text(func(r *report) string { return r.host.Machine.OS })},
	{"arch_bits", num(func(*report) int64 { return strconv.IntSize })},
	{"monotonic_clock", constant("Go runtime")},
	{"multiplexing_api", text(func(*report) string { return multiplexing })},
	{"gcc_version", constant("0.0.0")},
	{"process_id", num(func(r *report) int64 { return int64(r.host.PID) })},
	{"process_supervised", text(func(r *report) string { return r.host.Supervisor })},
	{"run_id", text(func(r *report) string { return r.host.RunID })},
	{"tcp_port", num(func(r *report) int64 {
		if port := r.cfg.Int(config.Port); port != 0 {
			return port
		}
		return r.cfg.Int(config.TLSPort)
	})},
	{"server_time_usec", num(func(r *report) int64 { return int64(r.wall) })},
	{"uptime_in_seconds", num(func(r *report) int64 { return r.uptime() })},
	{"uptime_in_days", num(func(r *report) int64 { return r.uptime() / (24 * 3600) })},
	{"hz", setting(config.Hz)},
	{"configured_hz", setting(config.Hz)},
	{"clients_hz", setting(config.Hz)},
	{"lru_clock", num(func(r *report) int64 { return r.wall.Unix() & (1<<24 - 1) })},
	{"executable", text(func(r *report) string { return r.host.Executable })},
	{"config_file", text(func(r *report) string { return r.cfg.File() })},
	{"io_threads_active", flag(func(r *report) bool { return r.net.Active() > 1 })},
	{"availability_zone", setting(config.AvailabilityZone)},
	{"shutdown_in_milliseconds", when(func(r *report) bool { return r.repl.DrainLeft > 0 }, num(func(r *report) int64 {
		return r.repl.DrainLeft.Milliseconds()
	}))},
}

// multiplexing names the API that the server uses to poll sockets.
var multiplexing = map[bool]string{true: "epoll", false: "net"}[runtime.GOOS == "linux"]

var mode = text(func(r *report) string { return r.cfg.Mode() })

// listeners appends one line for each kind of listener: TCP, Unix socket and TLS.
func listeners(r *report) {
	var n int64
	add := func(name string, addresses []string, port int64) {
		b := appendField(r.b, "listener", n)
		b = append(append(b, ":name="...), name...)
		b = append(append(b, ",bind="...), strings.Join(addresses, ",bind=")...)
		if port != 0 {
			b = appendField(b, ",port=", port)
		}
		r.b = append(b, crlf...)
		n++
	}
	if port := r.cfg.Int(config.Port); port != 0 {
		add("tcp", r.cfg.Words(config.Bind), port)
	}
	if path := r.cfg.String(config.UnixSocket); path != "" {
		add("unix", []string{path}, 0)
	}
	if port := r.cfg.Int(config.TLSPort); port != 0 {
		add("tls", r.cfg.Words(config.Bind), port)
	}
}

var tlsRows = []row{
	{"tls_server_cert_serial", serial(func(r *report) tlsconfig.Info { return r.certs.server })},
	{"tls_server_cert_expires_in_seconds", expires(func(r *report) tlsconfig.Info { return r.certs.server })},
	{"tls_client_cert_serial", serial(func(r *report) tlsconfig.Info { return r.certs.client })},
	{"tls_client_cert_expires_in_seconds", expires(func(r *report) tlsconfig.Info { return r.certs.client })},
	{"tls_ca_cert_serial", serial(func(r *report) tlsconfig.Info { return r.certs.ca })},
	{"tls_ca_cert_expires_in_seconds", expires(func(r *report) tlsconfig.Info { return r.certs.ca })},
}

func serial(of func(r *report) tlsconfig.Info) formatted {
	return text(func(r *report) string {
		if c := of(r); c.Serial != "" {
			return c.Serial
		}
		return "none"
	})
}

// expires returns a field that shows the seconds until a certificate expires. The value is negative after expiry, and 0
// if there is no certificate.
func expires(of func(r *report) tlsconfig.Info) num {
	return num(func(r *report) int64 {
		if c := of(r); c.Serial != "" {
			return c.Expires - r.wall.Unix()
		}
		return 0
	})
}

// hasPriority reports whether INFO has Valkey 9.2's fields about priority-subnets. The release that Sigrun reports
// lacks them.
func hasPriority(r *report) bool { return r.cfg.Text(config.PrioritySubnets) != "" }

var clientRows = []row{
	{"connected_clients", num(func(r *report) int64 {
		counts := &r.engine.Sessions.Counts
		return counts.Clients.Load() - counts.Replicas.Load()
	})},
	{"connected_priority_clients", when(hasPriority, num(func(r *report) int64 {
		return r.engine.Sessions.Counts.Priority.Load()
	}))},
	{"cluster_connections", num(func(r *report) int64 { links, _ := r.cluster.Usage(); return links })},
	{"maxclients", setting(config.MaxClients)},
	{"client_recent_max_input_buffer", num(func(r *report) int64 { return int64(r.clients.Unread) })},
	{"client_recent_max_output_buffer", num(func(r *report) int64 { return int64(r.clients.Unsent) })},
	{"blocked_clients", num(func(r *report) int64 { return r.engine.Sessions.Waits.Blocked.Load() })},
	{"tracking_clients", num(func(r *report) int64 { return r.engine.Sessions.Tracking.Clients.Len() })},
	{"pubsub_clients", num(func(r *report) int64 { return int64(r.hub().Clients()) })},
	{"watching_clients", num(func(r *report) int64 { return r.clients.Watching })},
	{"clients_in_timeout_table", num(func(r *report) int64 { return r.engine.Sessions.Waits.Timeouts.Load() })},
	{"total_watched_keys", num(func(r *report) int64 { return int64(r.clients.watchedKeys) })},
	{"total_blocking_keys", num(func(r *report) int64 { return r.engine.Keyspace.BlockingKeys() })},
	{"total_blocking_keys_on_nokey", num(func(r *report) int64 { return r.engine.Keyspace.BlockingKeysOnNoKey() })},
	{"paused_reason", text(func(r *report) string { return r.clients.pause.reason })},
	{"paused_actions", text(func(r *report) string { return r.clients.pause.actions })},
	{"paused_timeout_milliseconds", num(func(r *report) int64 { return r.clients.pause.millis })},
}

var cpuRows = []row{
	{"used_cpu_sys", micros(func(r *report) int64 { return r.cpu.System })},
	{"used_cpu_user", micros(func(r *report) int64 { return r.cpu.User })},
	{"used_cpu_sys_children", micros(func(r *report) int64 { return r.cpu.ChildrenSystem })},
	{"used_cpu_user_children", micros(func(r *report) int64 { return r.cpu.ChildrenUser })},
}

// loopTimes appends the busy time of each event loop. The first loop is reported as the main thread.
func loopTimes(r *report) {
	if thread := r.host.Machine.Thread; thread != nil {
		if system, user, ok := thread(r.net.Loops()[0].Thread()); ok {
			r.line("used_cpu_sys_main_thread", appendMicros(r.scratch[:0], system))
			r.line("used_cpu_user_main_thread", appendMicros(r.scratch[:0], user))
		}
	}
	for i, busy := range r.traffic.busy {
		name := "used_active_time_main_thread"
		if i > 0 {
			name = "used_active_time_io_thread_" + strconv.Itoa(i)
		}
		r.line(name, appendMicros(r.scratch[:0], busy))
	}
}

var clusterRows = []row{
	{"cluster_enabled", flag(func(r *report) bool { return r.cfg.Bool(config.ClusterEnabled) })},
}

func clusterInfo(r *report) {
	if r.cluster != nil {
		r.b = r.cluster.AppendInfo(r.b)
	}
	r.b = append(r.b, r.shardsSummary...)
}

var engineRows = []row{
	{"engines_count", num(func(*report) int64 { return 1 })},
	{"engines_total_used_memory", num(vmBytes)},
	{"engines_total_memory_overhead", zero},
	{"engine_0", formatted(func(r *report) []byte {
		b := appendField(r.scratch[:0], "name=LUA,module=lua,abi_version=4,used_memory=", vmBytes(r))
		return append(b, ",memory_overhead=0"...)
	})},
}

func moduleLines(r *report) {
	for _, m := range r.engine.Table.Modules() {
		b := append(append(r.scratch[:0], "name="...), m.Name...)
		b = strconv.AppendInt(append(b, ",ver="...), int64(m.Version), 10)
		r.line("module", append(b, ",api=1,filters=0,usedby=[],using=[],options=[]"...))
	}
}
