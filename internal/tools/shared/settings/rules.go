package settings

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/config"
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

// ignored reports whether a setting is left out of the comparison. requirepass is compared as a part of its user.
func ignored(name string) bool {
	matches := func(pattern string) bool {
		matched, _ := path.Match(pattern, name) // the patterns are valid
		return matched
	}
	return config.IsSecret(name) || rules[name] == nil && slices.ContainsFunc(deploymentOnly, matches)
}

// pair is one setting on the source and on the target.
type pair struct {
	*comparison
	from, to setting
}

// verdict is what a rule makes of a pair.
type verdict struct {
	noticeable bool
	manual     bool   // copying could do harm
	remark     string // a sentence for the user, or ""
}

// when limits a verdict to the cases in which cond holds.
func (v verdict) when(cond bool) verdict {
	v.noticeable = v.noticeable && cond
	return v
}

// byHand forbids copying, and says why.
func (v verdict) byHand(reason string) verdict {
	v.manual, v.remark = true, reason
	return v
}

// rules has the settings that need more than a test for equality, and the exceptions to deploymentOnly. A rule may
// replace the values of its pair with those that are in effect. These are then shown and copied.
var rules = map[string]func(*pair) verdict{
	"appendonly":                 (*pair).appendOnly,
	"appendfsync":                (*pair).appendFsync,
	"no-appendfsync-on-rewrite":  (*pair).skipsSyncs,
	"save":                       (*pair).savePoints,
	"rdb-version-check":          (*pair).differs, // applies to RESTORE too
	"databases":                  (*pair).databases,
	"maxclients":                 (*pair).lower,
	"maxmemory":                  (*pair).maxMemory,
	"lua-memory-limit":           (*pair).scriptMemory,
	"client-output-buffer-limit": (*pair).outputLimits,
	"notify-keyspace-events":     (*pair).keyspaceEvents,
	"protected-mode":             (*pair).protectedMode,
	"tls-auth-clients":           (*pair).tlsLogin,
	"tls-auth-clients-user":      (*pair).tlsLogin,
	"tls-protocols":              (*pair).tlsLogin,
	"min-replicas-to-write":      (*pair).minReplicas,
	"min-replicas-max-lag":       (*pair).maxLag,
	"replica-serve-stale-data":   (*pair).differs,
	"replica-read-only":          (*pair).replicaReadOnly,

	"cluster-enabled":                     (*pair).clusterMode,
	"cluster-cross-slot":                  (*pair).crossSlot,
	"cluster-allow-pubsubshard-when-down": (*pair).betweenClusters,
	"cluster-allow-reads-when-down":       (*pair).betweenClusters,
	"cluster-require-full-coverage":       (*pair).betweenClusters,
	"cluster-preferred-endpoint-type":     (*pair).endpointType,
}

func (p *pair) differs() verdict { return verdict{noticeable: p.from.value != p.to.value} }
func (p *pair) lower() verdict   { return verdict{noticeable: p.to.number() < p.from.number()} }

// logsWrites reports whether a server has an AOF, or a group's log in its place.
func (s *Server) logsWrites() bool { return s.inGroup() || s.settings["appendonly"].value == "yes" }

// persistence applies a rule if the source logs its writes and the target heeds the settings of the AOF. inGroup is the
// value that describes a group.
func (p *pair) persistence(inGroup string, rule func() verdict) verdict {
	if p.source.inGroup() {
		p.from.value = inGroup
	}
	v := rule().when(p.source.logsWrites() && !p.target.inGroup())
	if p.source.inGroup() {
		v.remark = "The source is a quorum group, which syncs every write to disk."
	}
	return v
}

func (p *pair) appendOnly() verdict { return p.persistence("yes", p.differs) }

func (p *pair) skipsSyncs() verdict { return p.persistence("no", p.differs).when(p.to.value == "yes") }

func (p *pair) appendFsync() verdict {
	weakestFirst := []string{"no", "everysec", "always"}
	return p.persistence("always", func() verdict {
		return verdict{noticeable: slices.Index(weakestFirst, p.to.value) < slices.Index(weakestFirst, p.from.value)}
	})
}

func (p *pair) savePoints() verdict {
	return p.differs().when(p.from.value != "" && !p.target.logsWrites())
}

func (p *pair) databases() verdict {
	if p.source.inCluster() {
		p.from.value = p.source.settings["cluster-databases"].value
	}
	if !p.target.inCluster() {
		return p.lower()
	}
	p.to.value = p.target.settings["cluster-databases"].value
	return p.lower().byHand("In a cluster, cluster-databases sets the number.")
}

func (p *pair) maxMemory() verdict {
	limit, machine := p.from.number(), p.target.info.Int("total_system_memory")
	v := p.differs()
	switch {
	case p.Resharded:
		v.noticeable = limit != 0 || p.to.number() != 0
		return v.byHand("The limit is per primary, and the number of primaries changes.")
	case p.source.info.TierCapacity() > 0 || p.target.info.TierCapacity() > 0:
		return v.byHand("The limit does not count the values in a tier.")
	case limit == 0 || machine > 0 && limit > machine:
		return v.byHand("The target's machine may need its limit.")
	case limit < p.target.info.Int("used_memory"):
		return v.byHand("The target already uses more than the source's limit.")
	}
	return v
}

// scriptMemory reports only a tighter limit, because the default depends on the machine. 0 means no limit.
func (p *pair) scriptMemory() verdict {
	limited := p.to.shown() && p.to.number() != 0
	return verdict{noticeable: limited && (p.from.number() == 0 || p.to.number() < p.from.number())}
}

// outputLimits leaves out the limits of replicas. Each class of clients has a name and three numbers.
func (p *pair) outputLimits() verdict {
	for _, s := range []*setting{&p.from, &p.to} {
		classes := slices.Collect(slices.Chunk(strings.Fields(s.value), 4))
		classes = slices.DeleteFunc(classes, func(class []string) bool { return class[0] == "slave" })
		s.value = strings.Join(slices.Concat(classes...), " ")
	}
	return p.differs()
}

// keyspaceEvents allows for Valkey and Redis, which do not show the classes n, o and c beside A.
func (p *pair) keyspaceEvents() verdict {
	if p.source.isSigrun() || !strings.Contains(p.from.value, "A") {
		return p.differs()
	}
	visible := strings.NewReplacer("n", "", "o", "", "c", "").Replace(p.to.value)
	return verdict{
		noticeable: p.from.value != visible,
		remark:     "The source does not show the classes n, o and c beside A, so look for them in its config file.",
	}
}

// protectedMode matters only while the default user needs no password.
func (p *pair) protectedMode() verdict {
	user := p.target.users[acl.DefaultName]
	return p.differs().when(user == nil || user.noPass).byHand("It decides who can connect without a password.")
}

func (p *pair) tlsLogin() verdict {
	bothUseTLS := p.source.acceptsTLS() && p.target.acceptsTLS()
	return p.differs().when(bothUseTLS).byHand("A change could lock this tool out.")
}

// FenceStep is what a migration adds to min-replicas-to-write, once or more, to make a server refuse writes.
const FenceStep = 1_000_000

func (s *Server) fenced() bool { return s.settings["min-replicas-to-write"].number() >= FenceStep }

// minReplicas returns the user's value of min-replicas-to-write.
func (s *Server) minReplicas() int64 { return s.settings["min-replicas-to-write"].number() % FenceStep }

func (p *pair) minReplicas() verdict {
	p.from.value = strconv.FormatInt(p.source.minReplicas(), 10)
	p.to.value = strconv.FormatInt(p.target.minReplicas(), 10)
	if p.target.info.Int("connected_slaves") < p.source.minReplicas() {
		return p.differs().byHand("The target has too few replicas for that, and would refuse writes.")
	}
	return p.keepFence()
}

func (p *pair) maxLag() verdict { return p.keepFence().when(p.source.minReplicas() > 0) }

func (p *pair) keepFence() verdict {
	if p.target.fenced() {
		return p.differs().byHand("A migration uses the setting to keep writes off the target.")
	}
	return p.differs()
}

func (p *pair) replicaReadOnly() verdict {
	return p.differs().byHand("The target must not accept writes while it follows the source.")
}

func (p *pair) clusterMode() verdict {
	return p.differs().byHand("Clients need their cluster mode for a cluster, and only there." +
		" In a cluster, each command, transaction or script must stay within one slot.")
}

func (p *pair) crossSlot() verdict { return p.betweenClusters().when(p.from.value == "yes") }

func (p *pair) betweenClusters() verdict {
	return p.differs().when(p.source.inCluster() && p.target.inCluster())
}

func (p *pair) endpointType() verdict {
	return p.betweenClusters().byHand("The target's nodes must announce such endpoints first.")
}
