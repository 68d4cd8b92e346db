package config

import "math"

// guardRows are Sigrun's own settings that watch and bound what clients do: the audit file,
// metrics, and the limits of commands and scripts. CONFIG GET shows them only under their full
// names.
var guardRows = []row{
	{
		id: AuditEvents, name: "audit-events", kind: auditEvents, def: "auth denied admin",
		flags: Local | Hidden | Protected | MultiArg,
	},
	{id: AuditFile, name: "audit-file", kind: optional, flags: Local | Hidden | Protected | Volatile},
	{id: BusyScriptTimeout, name: "busy-script-timeout", kind: integer(0, math.MaxInt32), def: "30000", flags: Hidden},
	{id: CommandWorkLimit, name: "command-work-limit", kind: integer(0, math.MaxInt64), def: "50000000", flags: Hidden},
	{id: LuaMemoryLimit, name: "lua-memory-limit", kind: size(0, math.MaxInt64), def: "256mb", flags: Hidden},
	{id: MemoryLimit, name: "memory-limit", kind: size(0, math.MaxInt64/4), def: "0", flags: Local | Hidden},
	{
		id: MetricsBind, name: "metrics-bind", kind: bindKind{}, def: "127.0.0.1 -::1",
		flags: Immutable | Hidden | MultiArg,
	},
	{id: MetricsPort, name: "metrics-port", kind: integer(0, 65535), def: "0", flags: Immutable | Hidden},
	{id: MetricsPprof, name: "metrics-pprof", kind: boolKind{}, def: "no", flags: Local | Hidden},
	{id: ModuleReplies, name: "module-replies", kind: enum("auto", "redis", "valkey"), def: "auto", flags: Hidden},
	{id: SkipUnknownModules, name: "skip-unknown-modules", kind: boolKind{}, def: "no", flags: Immutable | Hidden},
}

// The values of ModuleReplies.
const (
	RepliesByLibrary int64 = iota
	RepliesOfRedis
	RepliesOfValkey
)

// The bits of AuditEvents.
const (
	AuditAuth   int64 = 1 << iota // attempts to log in
	AuditDenied                   // refused commands
	AuditAdmin                    // commands of the category admin, writes without keys, and changed users
	AuditWrite                    // commands that change data
	AuditRead                     // commands that read data
)

var auditEvents = flagEnum(nil, "none", "auth", "denied", "admin", "write", "read")
