package config

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Row describes a setting of a module.
type Row struct {
	Name    string // in lower case
	Alias   string // another name for it, or ""
	Kind    Kind
	Default string // as a config file would spell it, without quotes
	Flags   Flags
}

// Kind says which values a setting takes, and how they are spelled.
type Kind struct{ kind kind }

// YesOrNo is the kind of a switch. [Store.Bool] reads it.
var YesOrNo = Kind{boolKind{}}

// Integer is the kind of a number from lo to hi inclusive. [Store.Int] reads it.
func Integer(lo, hi int64) Kind { return Kind{integer(lo, hi)} }

// Size is like [Integer] for a number of bytes, which may have a unit.
func Size(lo, hi uint64) Kind { return Kind{size(lo, hi)} }

// Enum is the kind of a choice of names. [Store.Int] reads its position, from 0, and [Store.Text] its name.
func Enum(names ...string) Kind { return Kind{enum(names...)} }

// Checked is the kind of a string that check accepts. A client gets the text of its error. [Store.String] reads it.
func Checked(check func(string) error) Kind { return Kind{checked(check)} }

// Define adds a setting to the table, and returns the ID by which to read it. Like a flag of package flag, a setting is
// defined by initializing a package's variable:
//
//	var settingLimit = config.Define(config.Row{Name: "x-limit", Kind: config.Integer(1, 100), Default: "10"})
//
// It panics if the name is taken, or if a Store exists already.
func Define(r Row) ID {
	if tableInUse.Load() || len(table) == maxSettings {
		panic("BUG: setting " + r.Name + " is defined too late, or the table is full")
	}
	id := ID(len(table))
	table = append(table, row{id: id, name: r.Name, alias: r.Alias, kind: r.Kind.kind, def: r.Default, flags: r.Flags})
	addNames(table[id])
	return id
}

// Module says how the loadmodule line of another server's config file applies to a built-in module.
type Module struct {
	File   string // the module's file name without its vendor, in lower case; "" if no server loads it from a file
	Prefix string // common prefix of the module's setting names
	// Renamed has the settings whose names differ from the module's old arguments by more than the prefix and the
	// punctuation. Its keys are those arguments, in lower case and without punctuation.
	Renamed map[string]string
	// Clamped has the settings whose old arguments take any integer. One outside the range, such as -1, asks for the
	// highest value.
	Clamped []ID
}

// coreModules are what other servers may load from a file, and Sigrun's core has or does not need.
var coreModules = []Module{
	{File: "compat", Prefix: "compat-"}, // only serves the other modules of Redis Stack
	{File: "lua", Prefix: "lua-"}, {File: "tls", Prefix: "tls-"}, {File: "vset", Prefix: "vset-"},
}

// vendors begin the names of the files of Redis and Valkey, such as rejson.so or libvalkey_bloom.so.
var vendors = []string{"", "re", "redi", "redis", "valkey"}

// moduleInFile returns the module that other servers load from path. A third party's tairbloom.so is none.
func moduleInFile(modules []Module, path string) (m Module, builtIn bool) {
	file := strings.TrimPrefix(strings.ToLower(filepath.Base(path)), "lib")
	for _, vendor := range vendors {
		rest, ok := strings.CutPrefix(file, vendor)
		words := strings.FieldsFunc(rest, func(r rune) bool { return r < 'a' || r > 'z' })
		for _, m := range slices.Concat(modules, coreModules) {
			if ok && len(words) > 0 && m.File == words[0] {
				return m, true
			}
		}
	}
	return Module{}, false
}

var unpunctuated = strings.NewReplacer("-", "", "_", "", ".", "").Replace

// Setting finds a setting by the name that it had as an argument of the module. For the prefix "search-" and
// MINPREFIX, that is search-min-prefix.
func (m Module) Setting(argument string) (id ID, ok bool) {
	argument = unpunctuated(strings.ToLower(argument))
	id, ok = byBareName[unpunctuated(cmp.Or(m.Renamed[argument], m.Prefix+argument))]
	return id, ok
}

// switchWords maps the boolean values of module arguments to "yes" or "no".
var switchWords = map[string]string{"true": "yes", "1": "yes", "yes": "yes", "false": "no", "0": "no", "no": "no"}

// Value converts the value of a loadmodule argument to a value for setting id. An unrecognized word is returned
// unchanged.
func (m Module) Value(id ID, word string) string {
	switch k := table[id].kind.(type) {
	case boolKind:
		return cmp.Or(switchWords[strings.ToLower(word)], word)
	case numberKind:
		n, err := strconv.ParseInt(word, 10, 64)
		inRange := k.lo <= n && n <= k.hi
		if err == nil && !inRange && slices.Contains(m.Clamped, id) {
			return strconv.FormatInt(k.hi, 10)
		}
	}
	return word
}

// argument takes the first argument of a loadmodule line with its value. ok is false if it stands for no setting.
func (m Module) argument(words []string) (id ID, value string, rest []string, ok bool) {
	id, ok = m.Setting(words[0])
	rest = words[1:]
	if !ok {
		return 0, "", rest, false
	}
	_, isSwitch := table[id].kind.(boolKind)
	if isSwitch && (len(rest) == 0 || switchWords[strings.ToLower(rest[0])] == "") {
		return id, "yes", rest, true // such as NOGC, which has no value
	}
	if len(rest) == 0 {
		return 0, "", nil, false
	}
	return id, m.Value(id, rest[0]), rest[1:], true
}

// passwordArgument is the argument of several modules whose value must stay out of the log.
const passwordArgument = "OSS_GLOBAL_PASSWORD"

func (l *loader) loadModule(ln *line) error {
	d := &l.s.directives
	d.Modules = append(d.Modules, ln.words[1:])
	module, builtIn := moduleInFile(l.s.opt.Modules, ln.words[1])
	if !builtIn {
		l.unknownModules = append(l.unknownModules, ln)
		return nil
	}
	l.warn(ln, LevelNotice, "The module "+ln.words[1]+" is built in, so its file is not needed.")
	var skipped []string
	for args := ln.words[2:]; len(args) > 0; {
		name := args[0]
		id, value, rest, ok := module.argument(args)
		args = rest
		if !ok {
			skipped = append(skipped, name)
			if strings.EqualFold(name, passwordArgument) && len(args) > 0 {
				args = args[1:]
			}
			continue
		}
		if l.again[id] { // as in Redis, the setting's own line wins, wherever it is
			continue
		}
		setting := *ln
		setting.words = []string{name, value}
		if err := l.set(id, &setting); err != nil {
			return err
		}
		l.again[id] = false
		if l.originOf(ln) != fromArguments {
			l.s.moduleArguments[id] = l.s.Text(id)
		}
	}
	if len(skipped) > 0 {
		l.warn(ln, LevelWarning, "These arguments of "+ln.words[1]+" have no effect here: "+strings.Join(skipped, " "))
	}
	return nil
}

func (l *loader) moduleSetting(ln *line) error {
	if len(ln.words) < 2 {
		return l.wrong(ln, "Module config specified without value"+l.suggestLine(ln))
	}
	d := &l.s.directives
	d.Settings = append(d.Settings, ln.words)
	l.note(ln, "No built-in module has the setting '"+ln.words[0]+"', so it has no effect.")
	if l.unknownModuleLine == nil {
		l.unknownModuleLine = ln
	}
	return nil
}

// refuseUnknownModules returns an error for each module that is not built in, unless the operator can do without them.
func (l *loader) refuseUnknownModules() (errs []error) {
	for _, ln := range l.unknownModules {
		if l.s.Bool(SkipUnknownModules) {
			l.warn(ln, LevelWarning, "Modules can't be loaded: "+ln.redacted()+" has no effect.")
			continue
		}
		errs = append(errs, l.wrong(ln, "This module is not built in, and Sigrun can't load modules. "+
			"To start without it, remove the line or set skip-unknown-modules yes"))
	}
	return errs
}
