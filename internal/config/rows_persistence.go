package config

import "math"

// persistenceRows are the settings of snapshots, the append-only file and where they live.
var persistenceRows = []row{
	{id: AOFChecksum, name: "aof-checksum", kind: boolKind{}, def: "yes", flags: Local | Hidden}, // Sigrun's own
	{id: AOFDisableAutoGC, name: "aof-disable-auto-gc", kind: boolKind{}, def: "no", flags: Local | Hidden},
	{id: AOFLoadTruncated, name: "aof-load-truncated", kind: boolKind{}, def: "yes", flags: Local},
	{
		id: AOFRewriteCPUList, name: "aof-rewrite-cpulist", alias: "aof_rewrite_cpulist", kind: optional,
		flags: Immutable | NoEffect | Renamed,
	},
	{id: AOFRewriteIncrementalFsync, name: "aof-rewrite-incremental-fsync", kind: boolKind{}, def: "yes", flags: Local},
	{id: AOFSkipUnknownCommands, name: "aof-skip-unknown-commands", kind: boolKind{}, def: "no", flags: Local | Hidden},
	{id: AOFTimestampEnabled, name: "aof-timestamp-enabled", kind: boolKind{}, def: "no", flags: Local},
	{id: AOFUseRDBPreamble, name: "aof-use-rdb-preamble", kind: boolKind{}, def: "yes", flags: Local},
	{
		id: AppendDirName, name: "appenddirname", kind: checked(baseName("appenddirname", "dirname")),
		def: "appendonlydir", flags: Immutable,
	},
	{
		id: AppendFilename, name: "appendfilename", kind: checked(baseName("appendfilename", "filename")),
		def: "appendonly.aof", flags: Immutable,
	},
	{id: AppendFsync, name: "appendfsync", kind: enum("everysec", "always", "no"), def: "everysec", flags: Local},
	{id: AppendOnly, name: "appendonly", kind: boolKind{}, def: "no", flags: Local | DenyLoading},
	{id: AutoAOFRewriteMinSize, name: "auto-aof-rewrite-min-size", kind: offset(0, math.MaxInt64), def: "67108864"},
	{id: AutoAOFRewritePercentage, name: "auto-aof-rewrite-percentage", kind: integer(0, math.MaxInt32), def: "100"},
	{
		id: BGSaveCPUList, name: "bgsave-cpulist", alias: "bgsave_cpulist", kind: optional,
		flags: Immutable | NoEffect | Renamed,
	},
	{
		id: DBFilename, name: "dbfilename", kind: checked(baseName("dbfilename", "filename")), def: "dump.rdb",
		flags: Local | Protected,
	},
	{id: Dir, name: "dir", kind: dirKind{}, flags: Local | Protected | DenyLoading},
	{
		id: KeyLoadDelay, name: "key-load-delay", kind: integer(math.MinInt32, math.MaxInt32), def: "0",
		flags: Local | Hidden,
	},
	{
		id: LoadingProcessEventsIntervalBytes, name: "loading-process-events-interval-bytes",
		kind: integer(1024, math.MaxInt32), def: "2097152", flags: Hidden,
	},
	{id: NoAppendFsyncOnRewrite, name: "no-appendfsync-on-rewrite", kind: boolKind{}, def: "no", flags: Local},
	{id: RDBDelSyncFiles, name: "rdb-del-sync-files", kind: boolKind{}, def: "no"},
	{
		id: RDBKeySaveDelay, name: "rdb-key-save-delay", kind: integer(math.MinInt32, math.MaxInt32), def: "0",
		flags: Local | Hidden,
	},
	{id: RDBSaveIncrementalFsync, name: "rdb-save-incremental-fsync", kind: boolKind{}, def: "yes"},
	{id: RDBSkipModules, name: "rdb-skip-modules", kind: boolKind{}, def: "no", flags: Hidden},
	{id: RDBVersion, name: "rdb-version", kind: rdbVersions, def: "auto", flags: Hidden}, // Sigrun's own
	{id: RDBVersionCheck, name: "rdb-version-check", kind: enum("strict", "relaxed"), def: "strict"},
	{id: RDBChecksum, name: "rdbchecksum", kind: boolKind{}, def: "yes", flags: Immutable},
	{
		id: RDBCompression, name: "rdbcompression", def: "yes",
		kind: withSynonyms{boolKind{}, map[string]string{"lzf": "yes", "lz4": "yes", "zstd": "yes"}},
	},
	{id: Save, name: "save", kind: saveKind{}, def: "3600 1 300 100 60 10000", flags: MultiArg},
	{id: StopWritesOnBGSaveError, name: "stop-writes-on-bgsave-error", kind: boolKind{}, def: "yes"},
}

// rdbVersions are the versions of the format that can be written. Each but auto stands for its number.
var rdbVersions = enumKind{
	names:   []string{"auto", "81", "80", "79", "14", "13", "12", "11", "10", "9"},
	numbers: []int64{RDBVersionAuto, 81, 80, 79, 14, 13, 12, 11, 10, 9},
}
