package settings

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/net/client"
)

// deploymentOnly has patterns for the settings that concern only the machine, its operator, or how servers work
// together. A setting with an entry in rules is compared even if it matches.
var deploymentOnly = strings.Fields(strings.Join([]string{
	// addresses, files and the process
	`bind* port unixsocket* socket-mark-id tcp-backlog mptcp rdma-* tls-* metrics-* dir dbfilename pidfile aclfile
	daemonize supervised *proc-title* shutdown-* oom-score-* availability-zone hash-seed priority-* backup*`,
	// threads and memory management
	`*io-threads* *cpulist max-new-*-per-cycle min-string-size-avoid-* prefetch-* lookahead events-per-io-thread
	dynamic-hz active-defrag-* activedefrag activerehashing jemalloc-* disable-thp lazyfree-* list-compress-depth
	array-slice-size array-sparse-* hash-*-template-* memory-limit tier-* value-compression*`,
	// logs, statistics and debugging
	`log* syslog-* always-show-logo hide-user-data-from-log ignore-warnings crash-* commandlog-* slowlog-* latency-*
	acllog-max-len audit-* hotkeys-* key-memory-histograms off-cpu-tracking debug-* enable-debug-assert
	use-exit-on-panic watchdog-period key-load-delay`,
	// how data gets to the disk and back
	`aof-* auto-aof-* append* rdb* bgsave-* forkless-* loading-process-* sanitize-dump-payload`,
	// replication, clusters and groups; a migration sets import-mode
	`repl-* replica-* replicaof dual-channel-* propagation-error-behavior stop-writes-when-replaced
	save-unreplicated-writes import-mode cluster-* slot-migration-* quorum-*`,
	// the threads and garbage collection of modules
	`*-threads *-threaded-* search-*workers* search-*gc* search-_* search-bg-index-* search-conn* search-topology-*
	search-cursor-reply-threshold search-indexer-* search-max-doctablesize search-no-mem-pools search-raw-docid-*
	search-partial-indexed-docs search-tiered-* search-union-iterator-heap search-vss-max-resize`,
	// Redis's defaults would bring partial results back, and cannot be told from a choice
	`search-on-timeout search-on-oom`,
	// compared by their effect on INFO
	`redis-version extended-redis-compatibility`,
}, " "))

// exceptions match deploymentOnly, and are compared all the same. rdb-version-check applies to RESTORE too.
var exceptions = strings.Fields(`appendonly appendfsync rdb-version-check replica-serve-stale-data replica-read-only
	tls-auth-clients tls-auth-clients-user tls-protocols cluster-enabled cluster-cross-slot cluster-require-full-coverage
	cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down cluster-preferred-endpoint-type`)

// ignored reports whether a setting is left out of the comparison. requirepass is compared as a part of its user.
func ignored(name string) bool {
	matches := func(pattern string) bool {
		matched, _ := path.Match(pattern, name) // the patterns are valid
		return matched
	}
	return config.IsSecret(name) || !slices.Contains(exceptions, name) && slices.ContainsFunc(deploymentOnly, matches)
}

// pair is one setting on the source and on the target.
type pair struct {
	*comparison
	name     string
	from, to setting
}

func (c *comparison) pairOf(name string) pair {
	return pair{c, name, c.source.settings[name], c.target.settings[name]}
}

// matters reports whether an application or an operator could notice a difference.
func (p pair) matters() bool {
	differs := p.from.value != p.to.value
	switch p.name {
	case "appendonly", "appendfsync", "no-appendfsync-on-rewrite", "save":
		return p.risk() != ""
	case "databases", "maxclients":
		return p.to.number() < p.from.number()
	case databaseLimits:
		return differs || p.Resharded && p.from.value != ""
	case "maxmemory":
		return differs || p.Resharded && p.from.number() != 0
	case "lua-memory-limit": // only a tighter limit, because the default depends on the machine; 0 means none
		return p.to.shown() && p.to.number() != 0 && (p.from.number() == 0 || p.to.number() < p.from.number())
	case "notify-keyspace-events":
		if p.hidesEvents() {
			return p.from.value != strings.NewReplacer("n", "", "o", "", "c", "").Replace(p.to.value)
		}
	case "protected-mode":
		return differs && p.source.isOpen() && p.target.isOpen()
	case "tls-auth-clients", "tls-auth-clients-user", "tls-protocols":
		return differs && p.source.acceptsTLS() && p.target.acceptsTLS()
	case "min-replicas-max-lag":
		return differs && p.source.settings[minReplicas].number() > 0
	case "cluster-cross-slot":
		differs = differs && p.from.value == "yes"
		fallthrough
	case "cluster-allow-pubsubshard-when-down", "cluster-allow-reads-when-down", "cluster-require-full-coverage",
		"cluster-preferred-endpoint-type":
		return differs && p.source.info.InCluster() && p.target.info.InCluster()
	}
	return differs
}

// hidesEvents reports whether the source leaves out the classes n, o and c beside A, as Valkey and Redis do.
func (p pair) hidesEvents() bool {
	return p.name == "notify-keyspace-events" && !p.source.info.IsSigrun() && strings.Contains(p.from.value, "A")
}

// risk says how the target's value protects the data less than the source's, or returns "".
func (p pair) risk() Risk {
	falls := func(weakestFirst ...string) bool {
		return slices.Index(weakestFirst, p.to.value) < slices.Index(weakestFirst, p.from.value)
	}
	logs := p.source.logsWrites()
	switch p.name {
	case "appendonly", "appendfsync":
		return Persistence.when(logs && falls("no", "everysec", "always", "yes"))
	case "no-appendfsync-on-rewrite":
		return Persistence.when(logs && falls("yes", "no"))
	case "save":
		return Persistence.when(!p.target.logsWrites() && !savesAsOften(p.to.value, p.from.value))
	case "stop-writes-on-bgsave-error":
		return Persistence.when(!p.target.logsWrites() && p.source.settings["save"].value != "" && falls("no", "yes"))
	case minReplicas:
		isWeaker := p.to.number() < p.from.number() && !p.target.InGroup()
		return Replication.when(isWeaker || p.target.lacksReplicas(p.to.number()))
	case "min-replicas-max-lag": // 0 turns the limit off
		isWeaker := p.from.number() != 0 && (p.to.number() == 0 || p.to.number() > p.from.number())
		return Replication.when(isWeaker && !p.target.InGroup())
	case "maxmemory":
		return Eviction.when(p.source.sharedLimit().growsUnder(p.target.sharedLimit()) && !p.GetsLimit)
	case "maxmemory-policy":
		return Eviction.when(p.source.sharedLimit().evictsUnlike(p.target.sharedLimit()))
	case databaseLimits, databasePolicies:
		return p.riskToDatabases()
	case "protected-mode", "tls-auth-clients":
		return Access.when(falls("no", "private", "optional", "yes"))
	case "enable-debug-command", "enable-module-command", "enable-protected-configs", "lua-enable-insecure-api":
		return Access.when(falls("yes", "local", "no"))
	}
	return ""
}

// savesAsOften reports whether the save points in have are due whenever one of those in want is.
func savesAsOften(have, want string) bool {
	atMost := func(a, b string) bool { return setting{value: a}.number() <= setting{value: b}.number() }
	points := slices.Collect(slices.Chunk(strings.Fields(have), 2))
	for w := range slices.Chunk(strings.Fields(want), 2) {
		if !slices.ContainsFunc(points, func(h []string) bool { return slices.EqualFunc(h, w, atMost) }) {
			return false
		}
	}
	return true
}

// remarks has the settings that are never copied, with the reason.
var remarks = map[string]string{
	"protected-mode":        "It decides who can connect without a password.",
	"tls-auth-clients":      "A change could lock this tool out.",
	"tls-auth-clients-user": "A change could lock this tool out.",
	"tls-protocols":         "A change could lock this tool out.",
	"replica-read-only":     "The target must not accept writes while it follows the source.",
	"cluster-enabled": "Clients need their cluster mode for a cluster, and only there. " +
		"In a cluster, each command, transaction or script must stay within one slot.",
	"cluster-preferred-endpoint-type": "The target's nodes must announce such endpoints first.",
}

// byHand says why copying the setting could do harm, or returns "".
func (p pair) byHand() string {
	wanted, target := p.from.number(), p.target.info
	switch {
	case p.name == "databases" && target.InCluster():
		return "In a cluster, cluster-databases sets the number."
	case p.name == minReplicas && p.target.lacksReplicas(wanted):
		return "The target has too few replicas for that, and would refuse writes."
	case strings.HasPrefix(p.name, "min-replicas-") && p.target.isFenced:
		return "A migration uses the setting to keep writes off the target."
	case strings.HasPrefix(p.name, "user-") && p.isShared():
		return "Other applications may have a user of the same name there."
	case p.name == databaseLimits || p.name == databasePolicies:
		return p.whyLimitMeansOther()
	case p.name != "maxmemory":
		return remarks[p.name]
	case p.whyLimitMeansOther(p.source.info, target) != "":
		return p.whyLimitMeansOther(p.source.info, target)
	case wanted == 0 || wanted > target.Int("total_system_memory"):
		return "The target's machine may need its limit."
	case wanted < target.Int("used_memory"):
		return "The target already uses more than the source's limit."
	}
	return ""
}

// whyLimitMeansOther says why the same memory limit would hold another amount of data on the target, or returns "".
// It considers the tiers of the servers with these INFOs.
func (c *comparison) whyLimitMeansOther(infos ...client.Info) string {
	switch {
	case c.Resharded:
		return "The limit is per primary, and the number of primaries changes."
	case slices.ContainsFunc(infos, func(info client.Info) bool { return info.TierCapacity() > 0 }):
		return "The limit does not count the values in a tier."
	}
	return ""
}

// FenceStep is what a migration adds to min-replicas-to-write, once or more, to make a server refuse writes.
const FenceStep = 1_000_000

const minReplicas = "min-replicas-to-write"

// useEffectiveValues replaces the values that do not say what the server does for an application.
func (s *Server) useEffectiveValues() {
	use := func(name, value string) { s.settings[name] = setting{value, s.settings[name].setter} }
	if s.InGroup() { // its log takes the place of the AOF
		use("appendonly", "yes")
		use("appendfsync", "always")
		use("no-appendfsync-on-rewrite", "no")
	}
	if s.info.InCluster() {
		use("databases", s.settings["cluster-databases"].value)
	}
	s.isFenced = s.settings[minReplicas].number() >= FenceStep
	use(minReplicas, strconv.FormatInt(s.settings[minReplicas].number()%FenceStep, 10))

	const limits = "client-output-buffer-limit" // each class of clients has a name and three numbers
	classes := slices.Collect(slices.Chunk(strings.Fields(s.settings[limits].value), 4))
	classes = slices.DeleteFunc(classes, func(class []string) bool { return class[0] == "slave" })
	use(limits, strings.Join(slices.Concat(classes...), " "))
}

func (s *Server) logsWrites() bool { return s.settings["appendonly"].value == "yes" }

func (s *Server) lacksReplicas(wanted int64) bool {
	return !s.info.IsReplica() && int64(len(Replicas(s.info))) < wanted
}
