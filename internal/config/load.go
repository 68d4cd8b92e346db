package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/base/spelling"
	"sigrun/internal/base/textfile"
	"sigrun/internal/sys/vfs"
)

// A FileError reports an invalid config file line or command-line option.
type FileError struct {
	Version string
	File    string // absolute; empty unless the line is in a file. Like Valkey, Error does not show it.
	Line    int    // 1-based; 0 if the error is in a combination of settings
	Text    string // the line
	Option  string // such as "--port", if the line comes from the command line
	Reason  string
	More    []*FileError // further wrong lines
}

// Error is the whole report, of several lines and with a final newline.
func (e *FileError) Error() string {
	text := fmt.Sprintf("\n*** FATAL CONFIG FILE ERROR (Version %s) ***\n", e.Version)
	if e.Option != "" {
		text = "\n*** FATAL CONFIG ERROR ***\n"
	}
	for _, wrong := range append([]*FileError{e}, e.More...) {
		if wrong.Option != "" {
			text += fmt.Sprintf("Reading the command line, at %s\n>>> '%s'\n", wrong.Option, wrong.Text)
		} else if wrong.Line != 0 {
			text += fmt.Sprintf("Reading the configuration file, at line %d\n>>> '%s'\n", wrong.Line, wrong.Text)
		}
		text += wrong.Reason + "\n"
	}
	return text
}

// An OpenError is a config file that cannot be read.
type OpenError struct {
	Name string
	Err  error
}

// Error is one line for the log.
func (e *OpenError) Error() string {
	return fmt.Sprintf("Fatal error, can't open config file '%s': %s", e.Name, vfs.Reason(e.Err))
}

// Unwrap is the error of the file system.
func (e *OpenError) Unwrap() error { return e.Err }

// Directives holds the lines of a config file that are not settings, in file order.
type Directives struct {
	Renames  []Rename
	Users    [][]string // the words after "user": a name and its rules
	Roles    [][]string // the words after "role": a name and its rules
	Modules  [][]string // the words after "loadmodule": a path and its arguments
	Settings [][]string // a module's setting: its name, with a dot in it, and the value
	Sentinel []SentinelLine
}

// Rename gives a command another name, or removes it if To is "".
type Rename struct{ From, To string }

// SentinelLine is a "sentinel ..." line.
type SentinelLine struct {
	Words []string // after "sentinel"
	Line  int      // line number in the file, from 1
	Text  string   // for error messages, without passwords
	File  string   // see FileError.File
	Hint  string   // to append to the reason of an error in the line
}

// Directives returns the lines of the config file that are not settings.
func (s *Store) Directives() *Directives { return &s.directives }

// Load builds a Store from the arguments of the command line without the name of the
// program: a config file, or "-" for standard input, and after it settings as "--name
// value ...", which count as further lines of that file. The variables of
// Options.Environ override the file, and the arguments override both. The error is a
// *FileError, an *OpenError or an *EnvironError.
func Load(args []string, opt Options) (*Store, error) {
	l := newLoader(args, opt)
	err := l.read(args)
	if len(l.mistakes) > 0 { // these errors came before err, and may have caused it
		l.mistakes[0].More = l.mistakes[1:]
		return nil, l.mistakes[0]
	}
	if err != nil {
		return nil, err
	}
	if conflicts := l.conflicts(); len(conflicts) > 0 {
		return nil, conflicts[0]
	}
	for _, id := range All() {
		if l.s.given[id] && !l.s.IsDefault(id) {
			l.s.warnIneffective(id)
		}
	}
	return l.s, nil
}

func newLoader(args []string, opt Options) *loader {
	opt.Sentinel = opt.Sentinel || slices.Contains(args, "--sentinel")
	s := New(opt)
	s.included, s.moduleArguments, s.users.defined = map[ID]string{}, map[ID]string{}, map[subject]definition{}
	s.inherited = map[ID]string{}
	return &loader{s: s, table: directiveTable()}
}

// read applies all that args name. It collects wrong lines in l.mistakes, and returns an error only if it can't go on.
func (l *loader) read(args []string) error {
	s, cmd := l.s, parseCommandLine(args)
	var config strings.Builder
	if cmd.file != "" {
		s.file = s.machine().absolute(cmd.file)
		data, err := s.machine().readFile(s.file)
		if err != nil {
			return &OpenError{s.file, err}
		}
		config.Write(textfile.Decode(data))
		l.mainLines = 1 + strings.Count(strings.TrimSuffix(config.String(), "\n"), "\n")
	}
	if cmd.stdin {
		s.log(LevelNotice, "Reading config from stdin")
		data, err := s.opt.readStdin()
		if err != nil {
			return &OpenError{"-", err}
		}
		if config.Len() > 0 && !strings.HasSuffix(config.String(), "\n") {
			config.WriteByte('\n')
		}
		config.Write(textfile.Decode(data))
	}
	return l.loadAll(config.String(), cmd.options)
}

func (o *Options) readStdin() ([]byte, error) {
	if o.Stdin == nil {
		return nil, nil
	}
	return io.ReadAll(o.Stdin)
}

// maxIncludeDepth ends a chain of files that include each other.
const maxIncludeDepth = 64

var errIncludeDepth = errors.New("too many levels of include")

// loader reads a config file into a Store that nobody else sees yet.
type loader struct {
	s     *Store
	table map[string]directive
	// again marks the settings that an earlier line has set. Further lines of a list then append to it.
	again             [maxSettings]bool
	mainLines         int  // how many lines the main file has
	inOptions         bool // now reading command-line options
	mistakes          []*FileError
	unknownModuleLine *line   // the first line that looks like an unknown module's setting
	unknownModules    []*line // the loadmodule lines for modules that are not built in
	passwords         passwordLines

	lines    [maxSettings]*line // the last line for each setting, or nil
	notes    []Finding
	checking bool // Check is running, which goes on after more errors than Load
}

// line is one line of a config file.
type line struct {
	words []string // words[0] is in lower case
	file  string   // absolute; empty for the command line and standard input
	num   int      // 1-based line number
	text  string   // without white space around
	depth int      // include nesting depth

	isOption bool // the line comes from the command line
}

// loadAll reads the config file, the environment and the options of the command line.
func (l *loader) loadAll(config, options string) error {
	if err := l.load(l.s.file, config, 0, 1); err != nil {
		return err
	}
	if err := l.loadEnviron(l.s.opt.Environ); err != nil {
		return err
	}
	l.inOptions = true
	return l.load("", options, 0, 2+strings.Count(config, "\n")) // line numbers continue from the file
}

// maxMistakes cuts the report short for a file that is not a config file at all.
const maxMistakes = 50

// load reads a file's content, whose lines are numbered from first. It notes wrong lines
// and goes on, so that one report shows them all.
func (l *loader) load(file, config string, depth, first int) error {
	for i, text := range strings.Split(config, "\n") {
		text = strings.Trim(text, " \t\r\n")
		ln := &line{num: first + i, text: text, depth: depth, isOption: l.inOptions && depth == 0}
		if l.originOf(ln) != fromArguments {
			ln.file = file
		}
		err := l.loadLine(ln)
		if wrong, ok := errors.AsType[*FileError](err); ok && (l.checking || len(l.mistakes) < maxMistakes) {
			l.mistakes = append(l.mistakes, wrong)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) loadLine(ln *line) error {
	if reason := notText(ln.text); reason != "" {
		ln.text = "(not shown)" // nobody knows where a secret is in it
		return l.wrong(ln, reason)
	}
	if ln.text == "" || ln.text[0] == '#' {
		if l.originOf(ln) == fromMainFile {
			l.passwords.noteComment(ln.text)
		}
		return nil
	}
	words, ok := SplitWords(ln.text)
	if !ok {
		return l.wrong(ln, "Unbalanced quotes in configuration line")
	}
	if len(words) == 0 {
		return nil
	}
	words[0] = strings.ToLower(words[0])
	ln.words = words
	return l.do(ln)
}

func (l *loader) originOf(ln *line) origin {
	switch {
	case ln.depth > 0:
		return fromInclude
	case ln.num <= l.mainLines:
		return fromMainFile
	}
	return fromArguments
}

func (l *loader) wrong(ln *line, reason string) error {
	return &FileError{
		Version: l.s.opt.Version, File: ln.file, Line: ln.num, Text: ln.redacted(), Option: ln.option(),
		Reason: reason + ln.hint(),
	}
}

// beforePassword lists the strings that may precede a password or its hash: ACL rule prefixes, and endings of setting
// names.
var beforePassword = []string{">", "<", "#", "!", "-pass", "_pass", "requirepass"}

// redacted returns the text of the line up to its first secret. In a malformed line, nobody knows where a secret ends.
func (ln *line) redacted() string {
	if words := strings.Fields(ln.text); len(words) > 1 && IsSecret(words[0]) {
		return words[0] + " (redacted)"
	}
	for end := range len(ln.text) {
		shown := ln.text[:end]
		endsWith := func(mark string) bool { return strings.EqualFold(shown[max(end-len(mark), 0):], mark) }
		beginsComment := endsWith("#") && ln.text[end] == ' '
		if slices.ContainsFunc(beforePassword, endsWith) && !beginsComment {
			return shown + " (redacted)"
		}
	}
	return ln.text
}

// option returns the argument of the command line that began the line, or "" for a line of a file.
func (ln *line) option() string {
	name, _, _ := strings.Cut(ln.text, " ")
	switch {
	case !ln.isOption:
		return ""
	case strings.HasPrefix(name, `"`): // the argument had no leading "--"
		return name
	}
	return "--" + name
}

// badDirective is the error text for an unknown directive.
const badDirective = "Bad directive or wrong number of arguments"

// ignored are settings of older versions. They take one word and do nothing.
var ignored = map[string]bool{
	"list-max-ziplist-entries": true,
	"list-max-ziplist-value":   true,
	"lua-replicate-commands":   true,
	"io-threads-do-reads":      true,
	"dynamic-hz":               true,
	"events-per-io-thread":     true,
}

// directive is a line other than a setting. It takes at least min and at most
// max words after its name.
type directive struct {
	min, max int
	run      func(l *loader, ln *line) error
}

const anyNumber = int(^uint(0) >> 1)

// directiveTable returns the directives by name. A variable would form an initialization cycle through include.
func directiveTable() map[string]directive {
	return map[string]directive{
		"include":        {1, 1, (*loader).include},
		"rename-command": {2, 2, (*loader).renameCommand},
		"user":           {1, anyNumber, (*loader).defineUser},
		"role":           {1, anyNumber, (*loader).defineRole},
		"loadmodule":     {1, anyNumber, (*loader).loadModule},
		"sentinel":       {0, anyNumber, (*loader).sentinel},
	}
}

// do applies one line.
func (l *loader) do(ln *line) error {
	name, args := ln.words[0], ln.words[1:]
	if ignored[name] && len(args) == 1 {
		l.note(ln, "'"+name+"' is obsolete and has no effect.")
		return nil
	}
	if id, found := byName[name]; found {
		return l.set(id, ln)
	}
	if d, found := l.table[name]; found && len(args) >= d.min && len(args) <= d.max {
		return d.run(l, ln)
	}
	if strings.Contains(name, ".") {
		return l.moduleSetting(ln)
	}
	if why := WhySkipped(name); why != "" {
		l.warn(ln, LevelWarning, why)
		return nil
	}
	return l.wrong(ln, cmp.Or(unsafeToSkip[name], badDirective+l.suggestLine(ln)))
}

func (l *loader) set(id ID, ln *line) error {
	s := l.s
	in := s.machine().input(ln.words[1:], s.value(id))
	in.more = l.again[id]
	v, err := table[id].parse(in)
	if err != nil {
		return l.wrong(ln, err.Error())
	}
	if isVariable := s.given[id] && l.lines[id] == nil; id == RequirePass && isVariable && v.str == "" {
		return l.wrong(ln, "This empty password would replace that of the environment. Remove one of the two.")
	}
	s.given[id], l.again[id], l.lines[id] = true, true, ln
	s.publish(id, v)
	delete(s.moduleArguments, id)
	s.inherit(id, l.originOf(ln) == fromInclude)
	if l.originOf(ln) == fromInclude {
		s.included[id] = s.Text(id)
	}
	if id == RequirePass && l.originOf(ln) != fromArguments {
		l.passwords.lines = append(l.passwords.lines, ln)
	}
	return nil
}

func (l *loader) include(ln *line) error {
	name := ln.words[1]
	if ln.depth == maxIncludeDepth {
		return &OpenError{name, errIncludeDepth}
	}
	l.s.includes = append(l.s.includes, l.s.machine().absolute(name))
	names, err := l.s.machine().expand(name)
	if err != nil {
		return l.wrong(ln, (&OpenError{name, err}).Error())
	}
	for _, n := range names {
		file := l.s.machine().absolute(n)
		data, err := l.s.machine().readFile(file)
		if err != nil && l.checking {
			return l.wrong(ln, (&OpenError{n, err}).Error())
		}
		if err != nil {
			return &OpenError{n, err}
		}
		if err := l.load(file, string(textfile.Decode(data)), ln.depth+1, 1); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) renameCommand(ln *line) error {
	r := Rename{ln.words[1], ln.words[2]}
	if ask := l.s.opt.RenameCommand; ask != nil {
		if err := ask(r.From, r.To); err != nil {
			return l.wrong(ln, err.Error())
		}
	}
	d := &l.s.directives
	d.Renames = append(d.Renames, r)
	return nil
}

func (l *loader) defineUser(ln *line) error {
	words := ln.words[1:]
	if !l.s.users.define(&l.s.directives.Users, ln.words, l.originOf(ln)) {
		return l.wrong(ln, "Error in user declaration '"+words[0]+
			"': Duplicate user found. A user can only be defined once in config files")
	}
	if ask := l.s.opt.DefineUser; ask != nil {
		if err := ask(words); err != nil {
			return l.wrong(ln, err.Error())
		}
	}
	return nil
}

func (l *loader) defineRole(ln *line) error {
	if !l.s.users.define(&l.s.directives.Roles, ln.words, l.originOf(ln)) {
		return l.wrong(ln, "Error in role declaration '"+ln.words[1]+
			"': Duplicate role found. A role can only be defined once in config files")
	}
	return nil
}

// NeedsSentinelMode is the reason why a server refuses the lines of a Sentinel.
const NeedsSentinelMode = "sentinel directive while not in sentinel mode"

// sentinel stores a "sentinel ..." line. The bare word only selects Sentinel mode, and is skipped.
func (l *loader) sentinel(ln *line) error {
	if len(ln.words) == 1 {
		return nil
	}
	if !l.s.opt.Sentinel {
		return l.wrong(ln, NeedsSentinelMode)
	}
	d := &l.s.directives
	d.Sentinel = append(d.Sentinel, SentinelLine{ln.words[1:], ln.num, ln.redacted(), ln.file, ln.hint()})
	return nil
}

// conflicts settles what shows only once all lines have been read, and returns the errors. Each is a *FileError.
func (l *loader) conflicts() (errs []error) {
	s := l.s
	errs = l.refuseUnknownModules()
	if err := l.settlePassword(); err != nil {
		errs = append(errs, err)
	}
	if s.Bool(ClusterEnabled) && s.Primary() != (Primary{}) {
		const reason = "replicaof directive not allowed in cluster mode"
		errs = append(errs, &FileError{Version: s.opt.Version, Reason: reason})
	}
	if err := s.CheckGroup(); err != nil {
		errs = append(errs, &FileError{Version: s.opt.Version, Reason: err.Error()})
	}
	if err := s.DatabaseLimits().Check(s.DatabaseCount(), s.roomUnder(s.Uint(MaxMemory))); err != nil {
		errs = append(errs, &FileError{Version: s.opt.Version, Reason: err.Error()})
	}
	if l.unknownModuleLine != nil && len(s.directives.Modules) == 0 {
		const reason = "Module Configuration detected without loadmodule directive or no ApplyConfig call: aborting"
		errs = append(errs, l.wrong(l.unknownModuleLine, reason+l.suggestLine(l.unknownModuleLine)))
	}
	// A comment after bind parses as addresses, and would only fail when the server listens on them.
	listens := s.Int(Port) != 0 || s.Int(TLSPort) != 0
	if ln := l.lines[Bind]; ln != nil && listens && ln.endsWithComment() {
		errs = append(errs, l.wrong(ln, "Invalid bind address"))
	}
	return errs
}

// suggestLine returns a further line for the report of an unknown name, or "" if no known name is like it.
func (l *loader) suggestLine(ln *line) string {
	names := slices.Concat(slices.Sorted(maps.Keys(byName)), slices.Sorted(maps.Keys(l.table)))
	typed, _, hasEquals := strings.Cut(ln.words[0], "=")
	name := spelling.Closest(typed, names)
	if name == "" || name == ln.words[0] {
		return ""
	}
	if ln.isOption {
		name = "--" + name
	}
	if hasEquals {
		return "\nDid you mean '" + name + "', with a space before its value?"
	}
	return "\nDid you mean '" + name + "'?"
}
