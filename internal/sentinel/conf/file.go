package conf

import (
	"slices"
	"strconv"
	"strings"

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

// Machine answers what Parse cannot tell from the lines.
type Machine struct {
	Executable func(path string) bool
}

func (f *File) options() []Option {
	id := text("myid", &f.ID, func(v string) bool { return len(v) == IDLength && wire.IsWord(v) })
	id.complaint = "Malformed Sentinel id in myid option."
	return append(f.Options(), id, epoch("current-epoch", &f.CurrentEpoch))
}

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
	for pass, read := range []func(name string, args []string) error{p.global, p.monitor, p.detail} {
		for _, l := range lines {
			if name := strings.ToLower(l.Words[0]); passOf(name, l.Words[1:]) == pass {
				if err := read(name, l.Words[1:]); err != nil {
					return File{}, &config.FileError{Version: version.Valkey, Line: l.Line, Text: l.Text, Reason: err.Error()}
				}
			}
		}
	}
	for _, g := range p.Groups {
		p.CurrentEpoch = max(p.CurrentEpoch, g.ConfigEpoch, g.VoteEpoch)
	}
	return p.File, nil
}

func passOf(name string, args []string) int {
	switch {
	case len(args) < 2:
		return 0
	case name == "monitor":
		return 1
	}
	return 2
}

func (p *parser) global(name string, args []string) error { return p.set(p.options(), name, args) }

func (p *parser) set(options []Option, name string, args []string) error {
	switch o, ok := Find(options, name); {
	case !ok || len(args) != 1:
		return errUnknown
	case o.Script != "" && !p.Executable(args[0]):
		return Error(o.Script + " seems non existing or non executable.")
	case !o.Set(args[0]):
		return Error(o.complaint)
	}
	return nil
}

func (p *parser) group(name string) *Group {
	if i := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Name == name }); i >= 0 {
		return &p.Groups[i]
	}
	return nil
}

// addr accepts a name whether or not it resolves. Its machine may not be up yet.
func (p *parser) addr(host, port string) (wire.Addr, error) {
	a, ok := wire.ParseAddr(host, port)
	switch {
	case !wire.IsWord(host), !wire.IsIP(host) && !p.ResolveHostnames:
		return a, errHost
	case !ok:
		return a, ErrPort
	}
	return a, nil
}

func (p *parser) monitor(_ string, args []string) error {
	if len(args) != 4 {
		return errUnknown
	}
	quorum, _ := strconv.ParseInt(args[3], 10, 64)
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

func (p *parser) detail(name string, args []string) error {
	switch g, args := p.group(args[0]), args[1:]; {
	case g == nil:
		return errNoGroup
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
	case name == "parallel-syncs" && slices.Equal(args, []string{"0"}): // Valkey takes that from a file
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
	const always = -1 // a default that no epoch has
	var out lines
	out.addChanged(f.options(), (&File{Settings: DefaultSettings(), CurrentEpoch: always}).options())
	defaults := (&Group{Policy: NewPolicy(DefaultPeriods(), 0), ConfigEpoch: always, VoteEpoch: always}).options()
	for _, g := range f.Groups {
		out.add("monitor", g.Name, g.Primary.Host, strconv.Itoa(g.Primary.Port), strconv.FormatInt(g.Quorum, 10))
		out.addChanged(g.options(), defaults, g.Name)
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
