package settings

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
)

// Kind says what a [Difference] is about.
type Kind int

// The kinds of difference.
const (
	Setting Kind = iota // also versions, TLS and disabled commands
	User                // also roles
)

// Risk says in what way the target protects the data less than the source. It is a name for the user.
type Risk string

// The risks.
const (
	Access      Risk = "access"          // more clients get in, or they may do more
	Persistence Risk = "persistence"     // a crash loses more
	Replication Risk = "replicas"        // the loss of a machine loses more
	Eviction    Risk = "eviction-policy" // a full server does something else
	Unknown     Risk = "hidden-settings" // a server does not say
)

func (r Risk) when(condition bool) Risk {
	if condition {
		return r
	}
	return ""
}

// Difference is something that an application could notice after a move, or something that could not be compared.
type Difference struct {
	Kind Kind
	Name string // such as `maxmemory` or `user "app"`
	Text string // whole sentences for the user, with advice if the difference cannot be copied
	Risk Risk   // "" if the data is as safe as on the source
	// NewLogin says that after a copy, those who needed no password must log in as the tool does on the source.
	NewLogin bool

	commands []remote.Command // remove the difference when run on the target, in order; may hold passwords
	from     *comparison
}

// Copyable reports whether [Copy] will try to remove the difference. The target may still refuse.
func (d Difference) Copyable() bool { return len(d.commands) > 0 }

// String returns the text, so that printing a Difference reveals no password.
func (d Difference) String() string { return d.Text }

// Options describe the deployments that the two servers belong to.
type Options struct {
	Resharded     bool // they have different numbers of primaries
	SourceFollows bool // the source will be a replica of the target, and brings its own replicas along
	GetsLimit     bool // the target will get a maxmemory like the source's anyway
	InMigration   bool // the target has temporary settings, such as a replicaof that would later replace its data
	MayLogInAnew  bool // the caller can deal with Difference.NewLogin
	WholeSource   bool // Keys is the only database of the source, so the source's maxmemory is that database's
	// Keys are those that move. Unless that is all, other applications use the target. A copy then only adds users
	// that have a password, and confines them to these keys. A whole database can also get its own memory limit.
	Keys dataset.Selection
}

// comparison collects the differences between two servers.
type comparison struct {
	Options
	source, target *Server
	found          []Difference
}

func (c *comparison) isShared() bool { return !c.Keys.IsAll() }

// Compare returns the differences in the order in which to copy them: roles, users, and then settings.
func Compare(source, target *Server, options Options) []Difference {
	c := &comparison{Options: options, source: source, target: target}
	c.users()
	c.settings()
	c.replicas()
	c.versions()
	c.transport()
	return c.found
}

func (c *comparison) add(d Difference) {
	d.from = c
	c.found = append(c.found, d)
}

// replicas reports a primary with fewer copies of its data. A group loses less than any number of replicas.
func (c *comparison) replicas() {
	source, target := c.source.info, c.target.info
	had, has := len(Replicas(source)), len(Replicas(target))
	switch {
	case c.SourceFollows, target.IsReplica(), had == 0, target.InGroup() && has > 0:
	case has < had:
		c.setting("replicas", Replication, fmt.Sprintf("The source has %d replicas, and the target %d.", had, has))
	case source.InGroup():
		c.setting("replicas", Replication, "Unlike the source's, a failover of the target can lose writes.")
	}
}

// newestRedis is the highest redis-version that is true of Sigrun.
const newestRedis = "8.8.0"

// versions reports a target that claims an older release, or another product. Clients look before they use a command.
func (c *comparison) versions() {
	for _, field := range []string{"valkey_version", "redis_version"} {
		source, target := c.source.info[field], c.target.info[field]
		if target == "" || release(target) >= release(source) {
			continue
		}
		text := fmt.Sprintf("The source reports %s %s, and the target only %s. Clients may avoid newer commands.",
			field, source, target)
		wanted := source
		if release(wanted) > release(newestRedis) {
			wanted = newestRedis
		}
		if field == "redis_version" && c.target.info.IsSigrun() && release(target) < release(wanted) {
			text += " Set redis-version " + wanted + " on the target."
			c.setting("redis-version", "", text, configSet("redis-version", wanted))
		} else {
			c.setting(field, "", text)
		}
	}

	const name = "extended-redis-compatibility"
	if c.source.info["redis_mode"] != "" && c.target.info["redis_mode"] == "" { // only a "Redis" has the field
		c.setting(name, "", "The source calls itself Redis in HELLO and INFO, and the target Valkey. "+
			"If clients insist on Redis, set "+name+" yes on the target.", configSet(name, "yes"))
	}
}

// release returns the major and minor version as one number, or 0 if text is no version.
func release(text string) int {
	number, _ := version.Number(text)
	return number >> 8
}

// transport reports a way to connect that only one side offers.
func (c *comparison) transport() {
	switch {
	case c.source.acceptsTLS() && !c.target.acceptsTLS():
		c.setting("tls-port", Access, "The source accepts connections with TLS, and the target does not.")
	case !c.source.acceptsPlain() && c.target.acceptsPlain():
		c.setting("port", Access, "Only the target accepts connections without TLS, which port 0 turns off.")
	case c.source.acceptsPlain() && !c.target.acceptsPlain() && c.target.settingsErr == nil:
		c.setting("port", "", "The source accepts connections without TLS, and the target does not.")
	}
}

func (s *Server) acceptsTLS() bool   { return s.login.TLS != nil || s.settings["tls-port"].number() != 0 }
func (s *Server) acceptsPlain() bool { return s.login.TLS == nil || s.settings["port"].number() != 0 }

// disabledCommands reports the commands that rename-command has taken from one side only. CONFIG GET does not show it.
func (c *comparison) disabledCommands(side string, risk Risk, here, there Commands) {
	onlyHere := slices.DeleteFunc(slices.Clone(here.disabled), func(command string) bool {
		return !there.lists(command) || slices.Contains(there.disabled, command)
	})
	if list := strings.ToUpper(strings.Join(onlyHere, ", ")); list != "" {
		c.setting("rename-command", risk, "Only the "+side+" has renamed or disabled "+list+" (rename-command).")
	}
}
