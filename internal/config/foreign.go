package config

import "path/filepath"

// relatives lists the settings of related servers that Valkey does not know. A config file
// may contain them. Names are patterns.
//
// The prefixes of Redis 8's modules are a fact about that server's files. So they belong here, and
// stay whichever modules Sigrun is built with.
var relatives = []struct {
	server   string
	settings []string
}{
	{"older versions of Redis", []string{
		"glueoutputbuf", "gopher-enabled", "hash-max-zipmap-entries", "hash-max-zipmap-value", "really-use-vm",
		"shareobjects", "shareobjectspoolsize", "vm-enabled", "vm-max-memory", "vm-max-threads", "vm-page-size",
		"vm-pages", "vm-swap-file",
	}},
	{"Redis 8", []string{
		"aof-load-corrupt-tail-max-size", "array-slice-size", "array-sparse-kmax", "array-sparse-kmin",
		"cluster-bus-port-protected-mode",
		"cluster-compatibility-sample-ratio", "cluster-slot-migration-handoff-max-lag-bytes",
		"cluster-slot-migration-max-archived-tasks", "cluster-slot-migration-sync-buffer-drain-timeout",
		"cluster-slot-migration-write-pause-timeout", "key-memory-histograms", "lazyexpire-nested-arbitrary-keys",
		"lookahead", "repl-rdb-channel", "replica-full-sync-buffer-limit",
	}},
	{"Redis 8.10 or later", []string{
		"backup*", "bitmap-default-roaring", "hash-*-template-*", "off-cpu-tracking", "tls-groups",
	}},
	{"Valkey 9.2", []string{
		"bgsave-default-method", "forkless-*", "maxmemory-scripts", "priority-preemptive-*",
		"repl-compression", "repl-throttling-enabled", "tls-alt-*",
	}},
	{"the modules of Redis 8", []string{"bf-*", "cf-*", "search-*", "ts-*", "vset-*"}},
	{"KeyDB", []string{
		"active-client-balancing", "active-replica", "allow-rdb-resize-op", "allow-write-during-load",
		"delete-on-evict", "enable-async-commands", "enable-async-rehash", "enable-keydb-fastsync", "enable-motd",
		"flash-disable-key-cache", "force-backlog-disk-reserve", "force-eviction-percent", "is-flash-enabled",
		"loading-process-events-interval-keys", "max-rand-count", "max-snapshot-slip",
		"maxstorage", "min-clients-per-thread", "multi-master", "multi-master-no-forward", "multithread-load-enabled",
		"overload-protect-percent", "prefetch-enabled", "repl-backlog-disk-reserve", "replica-quorum",
		"replica-weighting-factor", "scratch-file-path", "semi-ordered-set-bucket-size", "server-thread-affinity",
		"server-threads", "soft-shutdown", "storage-cache-mode", "storage-flush-period", "storage-provider-options",
		"testmode", "time-thread-priority", "tls-auditlog-blocklist", "tls-rotation", "use-fork", "version-override",
	}},
}

// removed has the settings of earlier releases, each with what to do instead, if anything. Those releases have written
// them into config files and into the logs of groups, which must open.
var removed = map[string]string{
	"audit-queue-bytes":    "",
	"command-extra-memory": "",
	"maxmemory-uncompressed": " To keep the data small enough for a Valkey or Redis server, use that server's " +
		"maxmemory, with value-compression no and tier-max-size 0.",
}

// WhySkipped returns a sentence or two about a setting that only a related server or an earlier release has, or "".
func WhySkipped(name string) string {
	server := relativeWith(name)
	if server == "" {
		return ""
	}
	return "Skipping '" + name + "': it is a setting of " + server + " and has no effect here." + removed[name]
}

// IsRemoved reports whether only earlier releases have the named setting.
func IsRemoved(name string) bool {
	_, found := removed[name]
	return found
}

// unsafeToSkip maps the settings of related servers that must abort startup to their error messages.
var unsafeToSkip = map[string]string{
	"db-s3-object": "Sigrun can't read or write KeyDB's snapshots in S3. " +
		"Copy the RDB file into dir and remove this line",
	"preload-file": "Sigrun can't preload a file. Copy the file into dir, set dbfilename to its name, " +
		"and remove this line",
	"storage-provider": "Sigrun can't read KeyDB's FLASH storage. Have KeyDB save an RDB file and remove this line",
	"tls-allowlist": "Sigrun has no list of allowed certificates and would admit more clients than KeyDB. " +
		"Use tls-auth-clients-user and ACL rules instead",
}

// relativeWith names the related server that has a setting, or returns "".
func relativeWith(name string) string {
	if IsRemoved(name) {
		return "earlier releases of Sigrun"
	}
	for _, r := range relatives {
		for _, pattern := range r.settings {
			if matches, _ := filepath.Match(pattern, name); matches {
				return r.server
			}
		}
	}
	return ""
}
