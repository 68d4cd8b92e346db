package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/tools/migrate/definitions"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// The values of Report.Method.
const (
	byReplication = "replication"
	byScan        = "scan"
	byFailover    = "failover" // the operator runs a cluster or Sentinel failover; the tool only checks
)

const howToReplace = "Replace the servers one at a time, and let the cluster or the Sentinels fail over. " +
	"docs/operating/migration.md has the steps."

// checker turns the facts collected from both servers into a report.
//
// Each rule is a method that looks at one subject. It can find three things:
//
//   - A problem (refuse) ends the run before anything has changed.
//   - A warning (warn) is only shown.
//   - A gap is something that cannot be copied or compared. It is a problem unless the user has accepted it by name.
//
// All rules run even after a problem, so the user sees everything at once.
type checker struct {
	Report
	options  Options
	src, dst *serverFacts
	gaps     verify.Gaps
	tookOver bool // the target has taken over from the source in an earlier run
	replaces bool // the target has data that the copy would delete
}

// check looks for all that could prevent a migration or surprise the user. It changes nothing.
func check(ctx context.Context, j *job, src, dst *serverFacts) (*Report, error) {
	c := &checker{options: j.options, src: src, dst: dst, gaps: verify.Gaps{}}
	c.tookOver = j.lastCutOver.shows(src.info, dst.info)
	c.Source = src.summary(j.Source.Addr)
	c.Target = dst.summary(j.Target.Addr)

	missingReads, err := missingCommands(ctx, j.Pair, c.gaps)
	if err != nil {
		return nil, err
	}
	if c.Types, err = countTypes(ctx, j, src, c.gaps); err != nil {
		return nil, err
	}

	// The first two set Method and WayBack, which the others read.
	for _, rule := range []func(){
		c.method, c.wayBack, c.groups, c.roles, c.targetData, c.addresses, c.capacity,
		c.modules, c.types, c.definitions, c.users, c.settings, c.version,
	} {
		rule()
	}
	if c.replaces && len(c.Problems) == 0 {
		if err := c.tryTarget(ctx, j); err != nil {
			return nil, err
		}
	}
	warnings, problems := j.describeGaps(c.gaps)
	c.Warnings = append(c.Warnings, warnings...)
	c.Problems = append(c.Problems, problems...)

	if len(missingReads) > 0 {
		c.warn("The target lacks commands that clients have used: %s.", strings.Join(missingReads, ", "))
	}
	offset := j.Source.Now() - j.Target.Now()
	if skew := max(offset, -offset); skew > maxClockSkew {
		c.warn("The clocks are %d ms apart, so keys will expire that much earlier or later.", skew)
	}
	return &c.Report, nil
}

// maxClockSkew is how many milliseconds the servers' clocks may be apart without a warning.
const maxClockSkew = 1000

func (c *checker) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

func (c *checker) refuse(format string, args ...any) {
	c.Problems = append(c.Problems, fmt.Sprintf(format, args...))
}

// method chooses how to copy.
func (c *checker) method() {
	if c.options.CheckOnly && (inCluster(c.src.info) || c.src.hasSentinels()) {
		c.Method = byFailover
		return
	}
	blockedReason := cmp.Or(c.src.noPsync, c.dst.noReplicaOf, c.dst.noConfig)
	if blockedReason == nil && !c.options.Scan {
		c.Method = byReplication
		return
	}
	c.Method = byScan
	if blockedReason != nil && !inGroup(c.dst.info) { // checker.groups gives better advice
		c.warn("Replication is not possible (%v).", blockedReason)
	}
	c.warn("A copy by SCAN is consistent only once writes have stopped, " +
		"and they must stop for a whole pass over the data.")
}

// wayBack decides whether the source will follow the target. If it will not, somebody has to stop the writes to it.
func (c *checker) wayBack() {
	if c.Method == byFailover {
		c.WayBack = true
		return
	}
	if c.Method == byReplication && !c.options.NoWayBack {
		blockedReason := cmp.Or(c.src.noFailover, c.src.noConfig, c.dst.noPsync)
		if inGroup(c.src.info) {
			blockedReason = errGroupLeads
		}
		c.WayBack = blockedReason == nil
		if !c.WayBack {
			c.refuse("The source would be unable to replicate from the target, so you could not roll back (%v). Pass "+
				"--no-way-back to migrate anyway.", blockedReason)
		} else if c.src.beforeRedis7() {
			c.warn("The source is too old to follow every change to consumer groups after the cutover. " +
				"Its log will show errors.")
		}
		return
	}

	c.warn("The source will not receive the writes that follow the cutover.")
	if c.src.canFence() || c.options.WritersStopped {
		return
	}
	const cannotFence = "This tool cannot stop writes to the source. " +
		"Pass --writers-stopped, and stop them yourself before you confirm the cutover."
	if c.options.Confirm == nil { // this run ends before the cutover
		c.warn(cannotFence)
	} else {
		c.refuse(cannotFence)
	}
}

// roles requires two different standalone primaries. The target may already follow the source.
func (c *checker) roles() {
	src, dst := c.src.info, c.dst.info
	if sameServer(src, dst) {
		c.refuse("The source and the target are the same server.")
	}
	if c.Method == byFailover { // any node may be checked against any Sigrun
		return
	}
	c.primary("source", src, "Migrate from the primary.")
	canResume := c.Method == byReplication && attached(c.options.Source, src, dst)
	if !canResume {
		c.primary("target", dst, "Send it REPLICAOF NO ONE first.")
	}
	c.standalone("source", c.src, "Only --check and verify are supported. "+howToReplace)
	c.standalone("target", c.dst, "The target must be a standalone server.")
}

// standalone refuses a server whose role something else controls: Sentinel, a failover, or an earlier
// cutover that has left it fenced. advice is for Sentinel.
func (c *checker) standalone(name string, s *serverFacts, advice string) {
	if s.hasSentinels() {
		c.refuse("Sentinel watches the %s and would undo the change of roles. %s", name, advice)
	}
	if failingOver(s.info) {
		c.refuse("The %s is in a failover. Wait for it, or send it FAILOVER ABORT.", name)
	}
	switch s.setting(fenceSetting) {
	case fenceClosing:
		c.refuse("The %s refuses writes because a cutover did not finish. %s undoes that.", name, liftFence)
	case fenceClosed:
		c.refuse("The %s has already handed over to another server, so its data is stale. "+
			"To use it again, send it %s.", name, liftFence)
	}
}

// fewKeys is how many keys a new server may hold from being tried out.
const fewKeys = 100

// targetData guards the data on the target. Where the URLs may be swapped, or the target may have newer data than the
// source, even --replace is not enough.
func (c *checker) targetData() {
	empty := c.Target.Keys == 0 && c.Target.Libraries == 0 && c.Target.Search == 0
	nothingToLose := empty && c.dst.info["loading"] != "1"
	if nothingToLose || c.Method == byFailover {
		return
	}

	const ifSure = "If you are sure that the target's data can be deleted, send it FLUSHALL first."
	switch {
	case copying(c.src.info, c.dst.info): // the data is the source's own
	case c.Source.Keys == 0 && c.Target.Keys > 0:
		c.refuse("The source is empty and the target is not. Are the URLs in the wrong order?")
	case c.Target.Keys > 2*c.Source.Keys+fewKeys:
		c.refuse("The target has far more keys than the source. Are the URLs in the wrong order? " + ifSure)
	case c.Target.Keys > 0 && wasPromotedFrom(c.src.info, c.dst.info):
		c.refuse("The target has taken over from the source before, and has had writes since. " + ifSure)
	case c.Target.Keys > 0 && c.tookOver:
		c.refuse("The target has taken over from the source before, and may have had writes since. " + ifSure)
	case c.options.Replace:
		c.replaces = true
		c.warn("The data on the target will be replaced.")
	default:
		c.refuse("The target is not empty. Pass --replace to overwrite all of its data.")
	}
}

// addresses refuses a loopback address that a server on another machine would have to connect to.
func (c *checker) addresses() {
	if c.Method != byReplication {
		return
	}
	src, dst := c.options.Source, c.options.Target
	if src.PeerAddr == "" && isLoopback(src) && !isLoopback(dst) {
		c.refuse("The target may not reach the source at %s. Pass --source-address.", src.Addr)
	}
	if dst.PeerAddr == "" && isLoopback(dst) && !isLoopback(src) && c.WayBack {
		c.refuse("The source may not reach the target at %s. Pass --target-address.", dst.Addr)
	}
}

func isLoopback(s Side) bool {
	host, _ := s.hostPort()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// capacity compares the source's memory and databases with the target's limits.
func (c *checker) capacity() {
	limit := cmp.Or(c.dst.info.Int("maxmemory"), c.dst.info.Int("total_system_memory")) + c.dst.info.TierCapacity()
	if limit > 0 && c.Source.Memory > limit {
		c.warn("The data may not fit: the source uses %s and the target has %s.",
			megabytes(c.Source.Memory), megabytes(limit))
	}

	highest := 0
	for db := range c.src.info.Databases() {
		highest = max(highest, db)
	}
	setting := "databases"
	if inCluster(c.dst.info) {
		setting = "cluster-databases"
	}
	if n := c.dst.settings.Field(setting).Int(); n > 0 && int64(highest) >= n {
		c.refuse("The source uses database %d, but the target has only %d databases.", highest, n)
	}
}

// knownModules are the modules whose data the comparison can see. "lua" is Valkey's script engine, and has no data.
var knownModules = []string{"ReJSON", "json", "bf", "search", "timeseries", "vectorset", "lua"}

func addUnknownModules(gaps verify.Gaps, modules []string) {
	for _, name := range modules {
		if !slices.Contains(knownModules, name) {
			gaps["module:"+name] = "The module " + name + " may keep data outside of keys. " + verify.LeftOut
		}
	}
}

// modules looks for module data that the comparison could miss, or that the target could not load.
func (c *checker) modules() {
	addUnknownModules(c.gaps, c.src.modules)
	if c.dst.setting("rdb-skip-modules") == "yes" && c.Method == byReplication && c.options.Sample > 0 {
		c.gaps["skipped-modules"] = "The target leaves out module data that it cannot load, and a sample may miss that."
	}
	for _, name := range c.src.modules {
		if !slices.Contains(c.dst.modules, name) && name != "lua" {
			c.warn("The target lacks the module %s. The copy fails if the module holds data.", name)
		}
	}
}

// randomTypes are the types whose copies on a replica may differ by chance.
var randomTypes = []string{"TDIS-TYPE", "TopK-TYPE"}

func (c *checker) types() {
	for _, kind := range randomTypes {
		if c.Types[kind] > 0 && c.Method == byReplication {
			c.warn("Values of the type %s may differ on a replica. The run then needs --accept type:%[1]s.", kind)
		}
	}
}

// definitions checks function libraries and search.
func (c *checker) definitions() {
	c.definitionsOf("source", c.src)
	if !c.dst.info.IsReplica() { // a replica may be loading, and answer nothing; the comparison will ask again
		c.definitionsOf("target", c.dst)
	}
	if c.dst.hasSearch {
		return
	}
	for name := range c.src.search.Objects {
		c.gaps[name] = fmt.Sprintf("%q cannot be copied, because the target has no search.", name)
	}
}

// definitionsOf notes what one server does not reveal about its functions and its search. If a snapshot can show the
// rest about search, that is a warning about its cost instead of a gap.
func (c *checker) definitionsOf(side string, s *serverFacts) {
	// A server that is too old for functions matters only if there are some to copy.
	if err := s.libraries.Err; err != nil && (!remote.Unknown(err) || c.Source.Libraries > 0) {
		c.gaps.AddFunctions(err)
	}

	onlyOutline := s.search.Gaps[definitions.Details] != ""
	mayHideDictionaries := s.hasSearch && !s.isSigrun() && c.Method == byScan
	canSnapshot := s.noPsync == nil && !c.options.accepts(definitions.Details)
	if canSnapshot && (onlyOutline || mayHideDictionaries) {
		c.warn("The %s may have to fork, because full search definitions can only be read from a snapshot. --accept "+
			"%s avoids the fork.",
			side, definitions.Details)
		return
	}
	maps.Copy(c.gaps, s.search.Gaps)
}

// users compares the ACL users, which are not copied.
func (c *checker) users() {
	if err := cmp.Or(c.src.users.Err, c.dst.users.Err); err != nil {
		c.warn("Users were not compared (%v).", err)
		return
	}
	src, dst := c.src.rules(), c.dst.rules()
	for _, name := range slices.Sorted(maps.Keys(src)) {
		if rules, ok := dst[name]; !ok {
			c.warn("User %q is missing on the target. Users are not copied.", name)
		} else if rules != src[name] {
			c.warn("User %q has different passwords or rules on the target.", name)
		}
	}
}

// comparedSettings are those that applications notice, or that protect data. None is a secret.
const comparedSettings = `appendfsync appendonly databases lua-time-limit maxclients maxmemory maxmemory-policy
	min-replicas-to-write notify-keyspace-events proto-max-bulk-len client-query-buffer-limit save
	stop-writes-on-bgsave-error timeout`

// settings compares the settings, which are not copied either.
func (c *checker) settings() {
	if err := cmp.Or(c.src.settings.Err, c.dst.settings.Err); err != nil {
		c.warn("Settings were not compared (%v).", err)
		return
	}
	names := strings.Fields(comparedSettings)
	if inGroup(c.dst.info) {
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(groupIgnores, name) })
	}
	for name := range strings.FieldsSeq(moduleSettings) {
		if !c.src.settings.Field(name).Nil && !c.dst.settings.Field(name).Nil {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if src, dst := c.src.setting(name), c.dst.setting(name); src != dst {
			c.warn("%s is %q on the source and %q on the target.", name, src, dst)
		}
	}
}

// newestRedis is the highest redis-version that is true of Sigrun.
const newestRedis = "8.8.0"

// version suggests the setting redis-version. Clients of Redis 8 may look at the version before they use a command.
func (c *checker) version() {
	const redis8 = 8 << 16
	wanted := c.src.info["redis_version"]
	src, _ := version.Number(wanted)
	if newest, _ := version.Number(newestRedis); src > newest {
		src, wanted = newest, newestRedis
	}
	if dst, _ := version.Number(c.dst.info["redis_version"]); c.dst.isSigrun() && src >= redis8 && dst < src {
		c.warn("The target calls itself Redis %s. If your clients look at the version, set redis-version %s there.",
			c.dst.info["redis_version"], wanted)
	}
}

// failedCommands is the field of INFO that counts the commands from a primary that have failed.
const failedCommands = "unexpected_error_replies"

// recheck reports the gaps that clients have caused since the checks.
func recheck(ctx context.Context, j *job) error {
	gaps := verify.Gaps{}
	if _, err := missingCommands(ctx, j.Pair, gaps); err != nil {
		return err
	}
	stats, err := j.Target.Info(ctx, "stats")
	if err != nil {
		return err
	}
	if n := stats.Int(failedCommands) - j.failedBefore; n > 0 {
		gaps["failed-commands"] = fmt.Sprintf("%d commands of the source have failed on the target; see its log.", n)
	}
	return j.reportGaps(CuttingOver, gaps)
}
