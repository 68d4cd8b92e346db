package config

import "math"

// commandSize takes a unit, as in Valkey 9.2. A rewrite writes none, so that Valkey 9.1 can read the file.
var commandSize = numberKind{lo: -1, hi: math.MaxInt64, takesUnit: true}

// loggingRows are the settings of the log, the command log and latency.
var loggingRows = []row{
	{id: AlwaysShowLogo, name: "always-show-logo", kind: boolKind{}, def: "no", flags: Immutable},
	{
		id: CommandLogExecutionSlowerThan, name: "commandlog-execution-slower-than", alias: "slowlog-log-slower-than",
		kind: integer(-1, math.MaxInt64), def: "10000", flags: Renamed,
	},
	{
		id: CommandLogLargeReplyMaxLen, name: "commandlog-large-reply-max-len", kind: unsigned(0, math.MaxInt64),
		def: "128",
	},
	{
		id: CommandLogLargeRequestMaxLen, name: "commandlog-large-request-max-len", kind: unsigned(0, math.MaxInt64),
		def: "128",
	},
	{
		id: CommandLogReplyLargerThan, name: "commandlog-reply-larger-than", kind: commandSize,
		def: "1048576",
	},
	{
		id: CommandLogRequestLargerThan, name: "commandlog-request-larger-than", kind: commandSize,
		def: "1048576",
	},
	{
		id: CommandLogSlowExecutionMaxLen, name: "commandlog-slow-execution-max-len", alias: "slowlog-max-len",
		kind: unsigned(0, math.MaxInt64), def: "128", flags: Renamed,
	},
	// Settings from Redis 8.8 and Valkey 9.2 that Valkey 9.1 lacks.
	{
		id: SlowLogEntryMaxArgc, name: "slowlog-entry-max-argc", kind: integer(2, math.MaxInt32), def: "32",
		flags: Hidden,
	},
	{
		id: SlowLogEntryMaxStringLen, name: "slowlog-entry-max-string-len", kind: size(1, math.MaxInt64), def: "128",
		flags: Hidden,
	},
	{id: HotKeysTopK, name: "hotkeys-top-k", kind: integer(0, 1000), def: "0", flags: Hidden},
	{
		id: HotKeysSamplingPercentage, name: "hotkeys-sampling-percentage", kind: integer(1, 100), def: "1",
		flags: Hidden | NoEffect,
	},
	{
		id: HotKeysWindowSeconds, name: "hotkeys-window-seconds", kind: integer(1, 300), def: "1",
		flags: Hidden | NoEffect,
	},

	{id: CrashLogEnabled, name: "crash-log-enabled", kind: boolKind{}, def: "yes", flags: Local},
	{id: CrashMemCheckEnabled, name: "crash-memcheck-enabled", kind: boolKind{}, def: "yes", flags: Local | NoEffect},
	{id: DebugContext, name: "debug-context", kind: text, flags: Local | Hidden | Debug | NoEffect},
	{id: IgnoreWarnings, name: "ignore-warnings", kind: text, flags: NoEffect},
	{id: LatencyMonitorThreshold, name: "latency-monitor-threshold", kind: integer(0, math.MaxInt64), def: "0"},
	{id: LatencyTracking, name: "latency-tracking", kind: boolKind{}, def: "yes"},
	{
		id: LatencyTrackingInfoPercentiles, name: "latency-tracking-info-percentiles", kind: percentilesKind{},
		def: "50 99 99.9", flags: MultiArg,
	},
	{id: LogFormat, name: "log-format", kind: enum("legacy", "logfmt", "json"), def: "legacy", flags: Local},
	{
		id: LogTimestampFormat, name: "log-timestamp-format", kind: enum("legacy", "iso8601", "milliseconds"),
		def:   "legacy",
		flags: Local,
	},
	{id: LogFile, name: "logfile", kind: text, flags: Immutable},
	{
		id: LogLevel, name: "loglevel", kind: enum("debug", "verbose", "notice", "warning", "nothing"), def: "notice",
		flags: Local,
	},
	{id: NotifyKeyspaceEvents, name: "notify-keyspace-events", kind: notifyKind{}},
	{id: SyslogEnabled, name: "syslog-enabled", kind: boolKind{}, def: "no", flags: Immutable},
	{
		id: SyslogFacility, name: "syslog-facility",
		kind: enum("user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"),
		def:  "local0", flags: Immutable,
	},
	{id: SyslogIdent, name: "syslog-ident", kind: text, def: "valkey", flags: Immutable},
	{id: UseExitOnPanic, name: "use-exit-on-panic", kind: boolKind{}, def: "no", flags: Hidden | NoEffect},
	{id: WatchdogPeriod, name: "watchdog-period", kind: integer(0, math.MaxInt32), def: "0", flags: Local | Hidden},
}
