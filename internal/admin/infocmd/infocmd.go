// Package infocmd implements INFO. Sections and fields are rows in tables
// (sections_*.go), with Valkey's names and order. Fields for features that Sigrun lacks
// report 0.
//
// The extra section Sigrun appears only when requested by name or with "everything", so
// parsers of the default report find nothing unexpected.
package infocmd

import (
	"slices"
	"strings"

	"sigrun/internal/cluster/bus"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/repl/link"
	"sigrun/internal/sentinel/daemon"
)

// Server is what INFO asks the server for.
type Server interface {
	Persist() *persist.Manager
	Replication() *link.Service
	Cluster() *bus.Service    // nil without cluster-enabled
	Sentinel() *daemon.Daemon // nil in a server with data
	Slots() *slots.Service    // likewise
	Group() *member.Member
	Network() *netio.Server
	MigrateSockets() int // connections that MIGRATE keeps open
	Certificates() (server, client, ca tlsconfig.Info)
	ModuleSections() []Section
}

// Section is a module's part of INFO. Clients get it by its name, or with "modules" or "everything".
type Section struct {
	Name  string // in lower case
	Title string
	// Append appends the lines that follow the title, each as "name:value\r\n". All gates are held, but slow
	// commands may be using their shards. It must not wait for those.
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
	r := gather(exec.WorkerOf(c), s, c.Argv[1:])
	if s.Group().TurnsAway(exec.SessionOf(c)) {
		r.pretendToLoad()
	}
	exec.StopObserving(c)
	r.tell()
	c.W.Verbatim("txt", r.b)
	return nil
}

// scope says which arguments of INFO select a section, besides its own names.
type scope uint8

const (
	byDefault    scope = iota // with all of the words below
	inAll                     // "all" and "everything"
	inEverything              // "everything"
	whenNamed                 // none
)

// words are the words that stand for several sections: each for those of a
// scope up to its own.
var words = map[string]scope{"default": byDefault, "all": inAll, "everything": inEverything}

// Gather collects what INFO would reply for these section names, and returns a function that makes the
// text. w observes (shardlock.Locks.Observe) and runs no command. For the function it only has to hold its gate.
func Gather(w *exec.Worker, s Server, words ...string) (text func() string) {
	names := make([][]byte, len(words))
	for i, word := range words {
		names[i] = []byte(word)
	}
	r := gather(w, s, names)
	return func() string {
		r.tell()
		return string(r.b)
	}
}

// choice is the sections of one report.
type choice []section

// newChoice finds the sections of server that the words name. It has the modules write theirs at once.
func newChoice(server Server, words [][]byte) (chosen choice) {
	all, modules := slices.Clone(sections), server.ModuleSections()
	for _, m := range modules {
		all = append(all, section{name: m.Name, alias: "modules", title: m.Title, scope: inEverything})
	}
	for i, wanted := range choose(all, words) {
		s := all[i]
		if !wanted || !s.existsIn(server) {
			continue
		}
		if i >= len(sections) {
			text := modules[i-len(sections)].Append(nil)
			s.lines = func(r *report) { r.b = append(r.b, text...) }
		}
		chosen = append(chosen, s)
	}
	return chosen
}

func (c choice) has(name string) bool {
	return slices.ContainsFunc(c, func(s section) bool { return s.name == name })
}

// tell appends the chosen sections.
func (r *report) tell() {
	for i := range r.chosen {
		r.section(&r.chosen[i])
	}
}

// existsIn reports whether this kind of server has the section.
func (s *section) existsIn(server Server) bool {
	if s.name == "quorum" {
		return server.Group().Exists()
	}
	if server.Sentinel() == nil {
		return !s.ofSentinel
	}
	return s.ofSentinel || slices.Contains([]string{"server", "clients", "stats", "cpu"}, s.name)
}

func sentinelLines(r *report) {
	for field := range slices.Chunk(r.sentinel.Info(), 2) {
		r.line(field[0], []byte(field[1]))
	}
}

// choose tells which sections the given words name; without words the default
// ones.
func choose(sections []section, names [][]byte) []bool {
	wanted := make([]bool, len(sections))
	if len(names) == 0 {
		names = [][]byte{[]byte("default")}
	}
	for _, b := range names {
		name := strings.ToLower(string(b))
		upTo, several := words[name]
		for i := range sections {
			s := &sections[i]
			if several && s.scope <= upTo || s.name == name || s.alias == name && name != "" {
				wanted[i] = true
			}
		}
	}
	return wanted
}

// section is a part of the report.
type section struct {
	name, alias string // as clients ask for it
	title       string
	scope       scope
	ofSentinel  bool // no other server has it
	rows        []row
	lines       func(r *report) // what stands behind the rows, if not nil
}

// row is a field.
type row struct {
	name  string
	value func(r *report) []byte // nil: there is no such field now
}

var sections = []section{
	{name: "server", title: "Server", rows: serverRows, lines: listeners},
	{name: "tls", title: "TLS", scope: inAll, rows: tlsRows},
	{name: "clients", title: "Clients", rows: clientRows},
	{name: "memory", title: "Memory", rows: memoryRows},
	{name: "persistence", title: "Persistence", rows: persistenceRows},
	{name: "stats", title: "Stats", rows: statsRows},
	{name: "replication", title: "Replication", rows: replicationRows, lines: replicaLines},
	{name: "quorum", title: "Quorum", rows: quorumRows, lines: memberLines},
	{name: "cpu", title: "CPU", rows: cpuRows, lines: loopTimes},
	{name: "modules", alias: "module_list", title: "Modules", lines: moduleLines},
	{name: "commandstats", title: "Commandstats", scope: inAll, lines: commandStats},
	{name: "errorstats", title: "Errorstats", lines: errorStats},
	{name: "latencystats", title: "Latencystats", scope: inAll, lines: latencyStats},
	{name: "cluster", title: "Cluster", rows: clusterRows},
	{name: "cluster_info", title: "Cluster Info", scope: inAll, lines: clusterInfo},
	{name: "scriptingengines", title: "Scripting Engines", scope: inAll, rows: engineRows},
	{name: "keyspace", title: "Keyspace", lines: databases},
	{name: "sentinel", title: "Sentinel", ofSentinel: true, lines: sentinelLines},
	{name: "debug", title: "Debug", scope: whenNamed, rows: debugRows},
	{name: "sigrun", title: "Sigrun", scope: inEverything, rows: append(sigrunRows, ledgerRows()...), lines: purposes},
	{name: "sigrun", title: "Sigrun", scope: whenNamed, ofSentinel: true, rows: []row{versionRow}},
}
