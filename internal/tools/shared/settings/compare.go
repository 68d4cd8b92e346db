package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/tools/shared/remote"
)

// Kind says what a [Difference] is about.
type Kind int

// The kinds of difference.
const (
	Setting Kind = iota // also versions, TLS and disabled commands
	User                // also roles
)

// Difference is something that an application could notice after a move, or something that could not be compared.
type Difference struct {
	Kind Kind
	Name string // such as `maxmemory` or `user "app"`
	Text string // whole sentences for the user, with advice if the difference cannot be copied

	commands []remote.Command // remove the difference when run on the target, in order; may hold password hashes
	from     *comparison
}

// Copyable reports whether [Copy] will try to remove the difference. The target may still refuse.
func (d Difference) Copyable() bool { return len(d.commands) > 0 }

// String returns the text, so that printing a Difference reveals no password hash.
func (d Difference) String() string { return d.Text }

// Options describe the deployments that the two servers belong to.
type Options struct {
	// Resharded says that source and target have different numbers of primaries.
	Resharded bool
}

// comparison collects the differences between two servers.
type comparison struct {
	Options
	source, target *Server
	found          []Difference
}

// Compare returns the differences in the order in which to copy them: roles, users, and then settings.
func Compare(source, target *Server, options Options) []Difference {
	c := &comparison{Options: options, source: source, target: target}
	c.users()
	c.settings()
	c.versions()
	c.productName()
	c.transport()
	c.disabledCommands()
	return c.found
}

// add records a difference, and the commands that remove it if there are any.
func (c *comparison) add(kind Kind, name, text string, commands ...remote.Command) {
	c.found = append(c.found, Difference{Kind: kind, Name: name, Text: text, commands: commands, from: c})
}

// newestRedis is the highest redis-version that is true of Sigrun.
const newestRedis = "8.8.0"

// versions reports a target that claims an older release. Clients look at the version before they use a new command.
func (c *comparison) versions() {
	const format = "The source reports %s %s, and the target only %s. Clients may avoid newer commands."
	source, target := c.source.info["valkey_version"], c.target.info["valkey_version"]
	if target != "" && release(target) < release(source) {
		c.add(Setting, "valkey_version", fmt.Sprintf(format, "valkey_version", source, target))
	}

	source, target = c.source.info["redis_version"], c.target.info["redis_version"]
	if release(target) >= release(source) {
		return
	}
	text := fmt.Sprintf(format, "redis_version", source, target)
	wanted := source
	if release(wanted) > release(newestRedis) {
		wanted = newestRedis
	}
	if !c.target.isSigrun() || release(target) >= release(wanted) {
		c.add(Setting, "redis_version", text)
		return
	}
	text += " Set redis-version " + wanted + " on the target."
	c.add(Setting, "redis-version", text, configSet("redis-version", wanted))
}

// release returns the major and minor version as one number, or 0 if text is no version.
func release(text string) int {
	number, _ := version.Number(text)
	return number >> 8
}

// productName reports a target that no longer calls itself Redis. INFO has redis_mode only on servers that do.
func (c *comparison) productName() {
	const name = "extended-redis-compatibility"
	if c.source.info["redis_mode"] != "" && c.target.info["redis_mode"] == "" {
		c.add(Setting, name, "The source calls itself Redis in HELLO and INFO, and the target Valkey. "+
			"If clients insist on Redis, set "+name+" yes on the target.", configSet(name, "yes"))
	}
}

// transport reports a way to connect that only the source offers.
func (c *comparison) transport() {
	switch {
	case c.target.settingsErr != nil: // the target may have a port that the tool does not use
	case c.source.acceptsTLS() && !c.target.acceptsTLS():
		c.add(Setting, "tls-port", "The source accepts connections with TLS, and the target does not.")
	case c.source.acceptsPlain() && !c.target.acceptsPlain():
		c.add(Setting, "port", "The source accepts connections without TLS, and the target does not.")
	}
}

func (s *Server) acceptsTLS() bool   { return s.overTLS || s.settings["tls-port"].number() != 0 }
func (s *Server) acceptsPlain() bool { return !s.overTLS || s.settings["port"].number() != 0 }

// disabledCommands compares the effects of rename-command, which CONFIG GET does not show.
func (c *comparison) disabledCommands() {
	const name = "rename-command"
	if err := cmp.Or(c.source.disabledErr, c.target.disabledErr); err != nil {
		c.add(Setting, name, fmt.Sprintf("Renamed and disabled commands were not compared (%v).", err))
		return
	}
	report := func(side string, here, there commandTable) {
		onlyHere := slices.DeleteFunc(slices.Clone(here.disabled), func(command string) bool {
			return !there.lists(command) || slices.Contains(there.disabled, command)
		})
		if len(onlyHere) > 0 {
			list := strings.ToUpper(strings.Join(onlyHere, ", "))
			c.add(Setting, name, fmt.Sprintf("Only the %s has renamed or disabled %s (%s).", side, list, name))
		}
	}
	report("source", c.source.commands, c.target.commands)
	report("target", c.target.commands, c.source.commands)
}
