package conf

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
)

// Error says what is wrong with a line or a command.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// The errors that the file shares with SENTINEL MONITOR.
const (
	ErrQuorum    = Error("Quorum must be 1 or greater.")
	ErrPort      = Error("Invalid port number.")
	ErrDuplicate = Error("Duplicate master name.")
	ErrName      = Error("Master name must not contain blanks, commas or control characters.")
)

const (
	errHost    = Error("Can't resolve instance hostname.")
	errNoGroup = Error("No such master with specified name.")
	errUnknown = Error("Unrecognized sentinel configuration statement.")
)

// Machine lets Parse check facts about the local host.
type Machine struct {
	Executable func(path string) bool
}

// options returns all options that a file may set for the whole Sentinel.
func (f *File) options() []Option {
	id := text("myid", &f.ID, func(v string) bool { return len(v) == IDLength && wire.IsWord(v) })
	id.errorText = "Malformed Sentinel id in myid option."
	return append(f.Options(), id, epoch("current-epoch", &f.CurrentEpoch))
}

// options returns all options that a file may set for a group.
func (g *Group) options() []Option {
	return append(g.Options(), epoch("config-epoch", &g.ConfigEpoch), epoch("leader-epoch", &g.VoteEpoch))
}

type parser struct {
	File
	Machine
}

// Parse reads the lines of a file, which may come in any order. The error is a
// *config.FileError.
func Parse(lines []config.SentinelLine, m Machine) (File, error) {
	p := parser{File{Settings: DefaultSettings()}, m}
	for _, stage := range []pass{globals, monitors, details} {
		for _, l := range lines {
			if err := p.parseLine(stage, l.Words); err != nil {
				return File{}, &config.FileError{
					Version: version.Valkey, File: l.File, Line: l.Line, Text: l.Text, Reason: err.Error() + l.Hint,
				}
			}
		}
	}
	for _, g := range p.Groups {
		p.CurrentEpoch = max(p.CurrentEpoch, g.ConfigEpoch, g.VoteEpoch)
	}
	return p.File, nil
}

// pass is one round over the lines. Each needs the results of those before it.
type pass int

const (
	globals  pass = iota // "name value", such as resolve-hostnames
	monitors             // "monitor group ...", which creates the group
	details              // "name group ..."
)

func passOf(name string, args []string) pass {
	switch {
	case len(args) < 2:
		return globals
	case name == "monitor":
		return monitors
	}
	return details
}

// parseLine skips a line that belongs to another pass.
func (p *parser) parseLine(stage pass, words []string) error {
	name, args := strings.ToLower(words[0]), words[1:]
	switch {
	case passOf(name, args) != stage:
		return nil
	case stage == globals:
		return p.set(p.options(), name, args)
	case stage == monitors:
		return p.monitor(args)
	}
	g := p.group(args[0])
	if g == nil {
		return errNoGroup
	}
	return p.detail(g, name, args[1:])
}

func (p *parser) set(options []Option, name string, args []string) error {
	switch o, ok := Find(options, name); {
	case !ok || len(args) != 1:
		return errUnknown
	case o.Script != "" && !p.Executable(args[0]):
		return Error(o.Script + " seems non existing or non executable.")
	case o.Is(milliseconds) && o.Set(inMilliseconds(args[0])):
	case o.Is(numeric) && o.Set(strconv.FormatInt(leadingNumber(args[0]), 10)):
	case !o.Set(args[0]):
		return Error(o.errorText)
	}
	return nil
}

// inMilliseconds converts a time with a unit, or returns "". Valkey and Redis read 5s as 5 ms, and then fail over all
// the time.
func inMilliseconds(word string) string {
	d, err := time.ParseDuration(word)
	if err != nil {
		return ""
	}
	return strconv.FormatInt(d.Milliseconds(), 10)
}

// leadingNumber reads a number in a file as Valkey and Redis do: it ignores what follows the digits, such as a unit,
// and is 0 without any.
func leadingNumber(word string) int64 {
	word = strings.TrimSpace(word)
	rest := strings.TrimLeft(strings.TrimLeft(word, "+-"), "0123456789")
	n, _ := strconv.ParseInt(strings.TrimSuffix(word, rest), 10, 64) // too large a number is capped
	return n
}

func (p *parser) group(name string) *Group {
	if i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &p.Groups[i]
	}
	return nil
}

// addr parses a host and port. A host name need not resolve, because its machine may not be up yet.
func (p *parser) addr(host, port string) (wire.Addr, error) {
	a, ok := wire.ParseAddr(host, strconv.FormatInt(leadingNumber(port), 10))
	switch {
	case !wire.IsWord(host), !wire.IsIP(host) && !p.ResolveHostnames:
		return a, errHost
	case !ok:
		return a, ErrPort
	}
	return a, nil
}

// monitor reads "monitor name host port quorum".
func (p *parser) monitor(args []string) error {
	if len(args) != 4 {
		return errUnknown
	}
	quorum := leadingNumber(args[3])
	switch {
	case quorum < 1:
		return ErrQuorum
	case !wire.IsWord(args[0]):
		return ErrName
	case p.group(args[0]) != nil:
		return ErrDuplicate
	}
	a, err := p.addr(args[1], args[2])
	p.Groups = append(p.Groups, Group{Name: args[0], Primary: a, Policy: NewPolicy(DefaultPeriods(), quorum)})
	return err
}

// detail reads any other line about g. args follow the group's name.
func (p *parser) detail(g *Group, name string, args []string) error {
	switch {
	case name == "rename-command" && len(args) == 2:
		if g.Command(args[0]) != args[0] {
			return Error("Same command renamed multiple times with rename-command.")
		}
		g.Rename(args[0], args[1])
		return nil
	case (name == "known-replica" || name == "known-slave") && len(args) == 2:
		a, err := p.addr(args[0], args[1])
		g.Replicas = append(g.Replicas, a)
		return err
	case name == "parallel-syncs" && len(args) == 1 && leadingNumber(args[0]) < 1: // Valkey accepts that in a file
		return nil
	case name == "known-sentinel" && len(args) == 2: // an old form without the ID
		return nil
	case name == "known-sentinel" && len(args) == 3:
		a, err := p.addr(args[0], args[1])
		g.Peers = append(g.Peers, Peer{a, args[2]})
		return err
	default:
		return p.set(g.options(), name, args)
	}
}

const prefix = "sentinel "

// Directives returns the names of all lines that Lines replaces, for config.Store.OnRewrite.
func Directives() []string {
	names := []string{"monitor", "rename-command", "known-replica", "known-slave", "known-sentinel"}
	for _, o := range append(new(File).options(), new(Group).options()...) {
		names = append(names, o.Name)
	}
	for i := range names {
		names[i] = prefix + names[i]
	}
	return names
}

// Lines is the inverse of Parse. It leaves out settings that have their default, so Valkey
// can read the file unless one of Sigrun's own was changed.
func (f *File) Lines() []config.RewriteLine {
	const always = -1 // a default that no epoch has, so that epochs are always written
	defaultFile := File{Settings: DefaultSettings(), CurrentEpoch: always}
	defaultGroup := Group{Policy: NewPolicy(DefaultPeriods(), 0), ConfigEpoch: always, VoteEpoch: always}

	var out lines
	out.addChanged(f.options(), defaultFile.options())
	for _, g := range f.Groups {
		out.add("monitor", g.Name, g.Primary.Host, strconv.Itoa(g.Primary.Port), strconv.FormatInt(g.Quorum, 10))
		out.addChanged(g.options(), defaultGroup.options(), g.Name)
		for _, a := range g.Replicas {
			out.add("known-replica", g.Name, a.Host, strconv.Itoa(a.Port))
		}
		for _, p := range g.Peers {
			out.add("known-sentinel", g.Name, p.Addr.Host, strconv.Itoa(p.Addr.Port), p.ID)
		}
		for _, r := range g.renames {
			out.add("rename-command", g.Name, r.from, r.to)
		}
	}
	return out
}

type lines []config.RewriteLine

// addChanged adds the options whose values differ from defaults. group is empty, or the name of their group.
func (l *lines) addChanged(options, defaults []Option, group ...string) {
	for i, o := range options {
		if !o.Is(unwritten) && o.Get() != defaults[i].Get() {
			l.add(o.Name, append(group, o.Get())...)
		}
	}
}

func (l *lines) add(name string, words ...string) {
	text := []byte(prefix + name)
	for _, w := range words {
		text = append(text, ' ')
		if wire.IsWord(w) {
			text = append(text, config.Word(w)...)
		} else {
			text = resp.AppendQuoted(text, []byte(w))
		}
	}
	*l = append(*l, config.RewriteLine{Name: prefix + name, Text: string(text)})
}
