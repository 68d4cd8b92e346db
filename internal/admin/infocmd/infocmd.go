// Package infocmd implements INFO. Sections and fields are rows in tables
// (sections_*.go), with Valkey's names and order. Fields for features that Sigrun lacks
// report 0.
//
// The extra section Sigrun appears only when requested by name or with "everything", so
// parsers of the default report find nothing unexpected.
package infocmd

import (
	"bytes"
	"slices"

	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/measure"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/repl/link"
	"sigrun/internal/sentinel/daemon"
)

// Server gives INFO access to the server's services.
type Server interface {
	Persist() *persist.Manager
	Replication() *link.Service
	Cluster() *bus.Service    // nil without cluster-enabled
	Sentinel() *daemon.Daemon // nil unless the server is a Sentinel
	Slots() *slots.Service    // nil without cluster-enabled
	Group() *member.Member
	Sharding() *sharding.Service // nil except in a quorum group with cluster-enabled
	HasTier() bool
	Network() *netio.Server
	MigrateSockets() int // connections that MIGRATE keeps open
	Certificates() (server, client, ca tlsconfig.Info)
	ModuleSections() []Section
}

// Section is a module's part of INFO. Clients get it by its name, or with "modules" or "everything".
type Section struct {
	Name  string // in lower case
	Title string
	// Append appends the lines that follow the title, each as "name:value\r\n". All worker locks are held, but slow
	// commands may still hold partitions. Append must not wait for those partitions.
	Append func(dst []byte) []byte
}

// Handlers are the commands of this package.
func Handlers(s Server) map[string]command.Handler {
	return map[string]command.Handler{
		"info": func(c *command.Ctx) error { return info(c, s) },
	}
}

// INFO [section ...]

func info(c *command.Ctx, s Server) error {
	in := exec.InspectionOf(c)
	r := newReport(s, c.Argv[1:])
	defer r.release()
	r.observe(exec.EngineOf(c), in, s)
	if s.Group().TurnsAway(exec.SessionOf(c)) {
		r.pretendToLoad()
	}
	in.Resume()
	r.complete(in)
	c.W.Verbatim("txt", r.format())
	return nil
}

// scope says which arguments of INFO select a section, besides its own names.
type scope uint8

const (
	byDefault    scope = iota // selected by "default", "all" and "everything"
	inAll                     // selected by "all" and "everything"
	inEverything              // selected by "everything"
	whenNamed                 // selected only by the section's name
)

// Everything returns the reply to INFO everything, and the counts of all commands by Spec.ID.
func Everything(e *exec.Engine, in exec.Inspection, s Server) (text string, commands []measure.CommandTotal) {
	r := newReport(s, [][]byte{[]byte("everything")})
	defer r.release()
	r.chosen.needs |= commandCounts | latencies // needed even on a Sentinel, which has no sections on commands
	r.observe(e, in, s)
	in.Resume()
	r.complete(in)
	text = string(r.format())
	commands, r.commands = r.commands, nil
	return text, commands
}

// choice holds the sections selected for one report, and the statistics that they need.
type choice struct {
	sections []*section
	modules  []byte // the text of the modules' sections, each with an empty line before it
	needs    figures
}

func (c *choice) need(f figures) bool { return c.needs&f != 0 }

// figures is a bit set of the costly statistics, which are collected only if a selected section needs them.
type figures uint16

const (
	groupStatus   figures = 1 << iota // fills in report.group
	shardStatus                       // fills in report.shards
	commandCounts                     // fills in the counts of report.commands
	latencies                         // fills in the histograms of report.commands
	keyCounts                         // fills in report.data.databases and report.clients.watchedKeys
	memoryUse                         // fills in report.mem
	accounts                          // fills in report.balances; needs memoryUse
	cpuTimes                          // fills in report.cpu
	loopCounts                        // fills in report.traffic
	replication                       // fills in report.repl
	totals                            // fills in report.totals
	worldStops                        // fills in report.stops and report.stoppers
	userAccounts                      // fills in report.users
)

// choose selects the sections that the arguments of INFO ask for. The sections of modules are rendered immediately.
func (c *choice) choose(server Server, args [][]byte) {
	asked := parseRequest(args)
	for i := range sections {
		if s := &sections[i]; asked.includes(s) && s.existsIn(server) {
			c.sections = append(c.sections, s)
			c.needs |= s.needs
		}
	}
	for _, m := range server.ModuleSections() {
		s := section{name: m.Name, alias: "modules", scope: inEverything}
		if asked.includes(&s) && s.existsIn(server) {
			c.modules = m.Append(appendTitle(c.modules, m.Title))
		}
	}
}

// format returns the text of the chosen sections.
func (r *report) format() []byte {
	for _, s := range r.chosen.sections {
		r.section(s)
	}
	r.b = append(r.b, r.chosen.modules...)
	return bytes.TrimPrefix(r.b, []byte(crlf)) // the first section has no empty line before it
}

// existsIn reports whether this kind of server has the section.
func (s *section) existsIn(server Server) bool {
	if s.name == "quorum" {
		return server.Group().Exists()
	}
	if s.name == "shards" {
		return server.Sharding() != nil && server.Sharding().IsSharded()
	}
	if s.name == "tier" {
		return server.HasTier()
	}
	if server.Sentinel() == nil {
		return !s.sentinelOnly
	}
	return s.sentinelOnly || slices.Contains([]string{"server", "clients", "stats", "cpu"}, s.name)
}

func sentinelLines(r *report) {
	for field := range slices.Chunk(r.sentinel.Info(), 2) {
		r.line(field[0], []byte(field[1]))
	}
}

// request is the sections that the arguments of INFO ask for.
type request struct {
	below scope    // sections with a lower scope are selected
	names [][]byte // all arguments, of which some may name a section
}

func parseRequest(args [][]byte) request {
	r := request{names: args}
	if len(args) == 0 || r.has("default") {
		r.below = byDefault + 1
	}
	if r.has("all") {
		r.below = inAll + 1
	}
	if r.has("everything") {
		r.below = inEverything + 1
	}
	return r
}

// has reports whether name is one of the arguments.
func (r request) has(name string) bool {
	return slices.ContainsFunc(r.names, func(arg []byte) bool { return command.Is(arg, name) })
}

func (r request) includes(s *section) bool {
	return s.scope < r.below || r.has(s.name) || s.alias != "" && r.has(s.alias)
}

// section is a part of the report.
type section struct {
	name, alias  string // arguments of INFO that select the section
	title        string
	scope        scope
	sentinelOnly bool // only a Sentinel has the section
	needs        figures
	rows         []row
	lines        func(r *report) // if not nil, appends more lines after the rows
}

// row is one "name:value" field of INFO.
type row struct {
	name  string
	value value
}

var sections = []section{
	{name: "server", title: "Server", needs: replication, rows: serverRows, lines: listeners},
	{name: "tls", title: "TLS", scope: inAll, rows: tlsRows},
	{name: "clients", title: "Clients", needs: keyCounts | replication, rows: clientRows},
	{name: "memory", title: "Memory", needs: memoryUse | replication, rows: memoryRows},
	{name: "tier", title: "Tier", rows: tierRows},
	{name: "persistence", title: "Persistence", needs: groupStatus, rows: persistenceRows},
	{name: "stats", title: "Stats", needs: loopCounts | replication | totals, rows: statsRows},
	{name: "replication", title: "Replication", needs: replication, rows: replicationRows, lines: replicaLines},
	{name: "quorum", title: "Quorum", needs: groupStatus, rows: quorumRows, lines: memberLines},
	{name: "shards", title: "Shards", needs: shardStatus, rows: shardRows, lines: shardLines},
	{name: "cpu", title: "CPU", needs: cpuTimes | loopCounts, rows: cpuRows, lines: loopTimes},
	{name: "modules", alias: "module_list", title: "Modules", lines: moduleLines},
	{name: "commandstats", title: "Commandstats", scope: inAll, needs: commandCounts, lines: commandStats},
	{name: "errorstats", title: "Errorstats", needs: totals, lines: errorStats},
	{name: "latencystats", title: "Latencystats", scope: inAll, needs: latencies, lines: latencyStats},
	{name: "cluster", title: "Cluster", rows: clusterRows},
	{name: "cluster_info", title: "Cluster Info", scope: inAll, needs: shardStatus, lines: clusterInfo},
	{name: "scriptingengines", title: "Scripting Engines", scope: inAll, rows: engineRows},
	{name: "keyspace", title: "Keyspace", needs: keyCounts, lines: databases},
	{name: "users", title: "Users", scope: inEverything, needs: userAccounts, lines: userLines},
	{name: "databases", title: "Databases", scope: inEverything, needs: keyCounts, rows: sharedRows,
		lines: databaseLines},
	{name: "sentinel", title: "Sentinel", sentinelOnly: true, lines: sentinelLines},
	{name: "debug", title: "Debug", scope: whenNamed, rows: debugRows},
	{name: "sigrun", title: "Sigrun", scope: inEverything,
		needs: memoryUse | accounts | cpuTimes | keyCounts | replication | totals | worldStops,
		rows:  append(sigrunRows, accountRows()...), lines: func(r *report) { purposes(r); stops(r) }},
	{name: "sigrun", title: "Sigrun", scope: whenNamed, sentinelOnly: true, rows: []row{versionRow}},
}
