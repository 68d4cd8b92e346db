package cli

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/clustermgr"
	"sigrun/internal/tools/cli/modes"
	"sigrun/internal/tools/shared/format"
	"sigrun/internal/tools/shared/syntax"
)

// options is the command line.
type options struct {
	given      map[string]string // the options by name, with their last values
	withValues [][2]string       // the name and value of each option that has a value, including repeats
	command    []string          // the arguments after the options

	server            client.Flags
	format            format.Format
	modes             modes.Options
	cluster           clustermgr.Options
	repeat            int64
	interval, timeout time.Duration
	showPushes        bool

	warnings io.Writer // for mistakes that do not end the run
}

// The characters of numbers.
const (
	intCharacters   = "+-0123456789"
	floatCharacters = intCharacters + ".eE"
)

// option describes one option. Most are only looked up in options.given, and need no set.
type option struct {
	hasValue bool
	set      func(value string) error
}

// switchOptions take no value.
const switchOptions = `-2 -3 -4 -6 -c -e -x -v --version --help --verbose --askpass --no-auth-warning --quoted-input
	--latency --latency-history --latency-dist --mono --replica --slave --stat --scan --pipe
	--bigkeys --memkeys --hotkeys --ldb --ldb-sync-mode --production`

func (o *options) table() map[string]option {
	style := func(s format.Style) option { return constant(&o.format.Style, s) }
	table := map[string]option{
		"--raw":               style(format.Raw),
		"--no-raw":            style(format.Standard),
		"--csv":               style(format.CSV),
		"--json":              style(format.JSON),
		"--quoted-json":       style(format.QuotedJSON),
		"-d":                  text(&o.format.Between),
		"-D":                  text(&o.format.After),
		"--pattern":           text(&o.modes.Pattern),
		"-n":                  {true, o.server.SetDB},
		"-r":                  number(&o.repeat),
		"--count":             number(&o.modes.Count),
		"--memkeys-samples":   number(&o.modes.MemKeysSamples),
		"--hotkeys-count":     number(&o.modes.HotKeysCount),
		"--lru-test":          number(&o.modes.LRUKeys),
		"--pipe-timeout":      number(&o.modes.PipeTimeout),
		"--intrinsic-latency": number(&o.modes.IntrinsicSeconds),
		"-i":                  {true, o.setInterval},
		"-t":                  {true, o.setTimeout},
		"--quoted-pattern":    {true, o.setQuotedPattern},
		"--show-pushes":       {true, o.setShowPushes},
	}

	for name := range strings.FieldsSeq("-X --rdb --functions-rdb --eval --test_hint --test_hint_file") {
		table[name] = option{hasValue: true}
	}
	for name := range strings.FieldsSeq(switchOptions) {
		table[name] = option{}
	}
	addBulkOptions(table)
	addClusterOptions(table, &o.cluster)
	return table
}

// text is an option that stores its value.
func text(to *string) option {
	return option{hasValue: true, set: func(value string) error {
		*to = value
		return nil
	}}
}

// on is an option without a value that sets a flag.
func on(to *bool) option { return constant(to, true) }

// constant is an option without a value that stores value.
func constant[T any](to *T, value T) option {
	return option{set: func(string) error {
		*to = value
		return nil
	}}
}

// number is an option that reads the digits at the start of its value and ignores the rest, as valkey-cli does.
func number[T int | int64](to *T) option {
	return option{hasValue: true, set: func(value string) error {
		n, _ := strconv.ParseInt(leading(value, intCharacters), 10, 64)
		*to = T(n)
		return nil
	}}
}

// leading returns the longest prefix of value that consists of the characters, after any white space.
func leading(value, characters string) string {
	value = strings.TrimSpace(value)
	return strings.TrimSuffix(value, strings.TrimLeft(value, characters))
}

func parseSeconds(value string) (d time.Duration, ok bool) {
	const longest = 1e9 // fits a Duration
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && seconds >= 0 {
		return time.Duration(min(seconds, longest) * float64(time.Second)), true
	}
	return 0, false
}

func (o *options) setInterval(value string) error {
	o.interval, _ = parseSeconds(leading(value, floatCharacters))
	return nil
}

func (o *options) setTimeout(value string) error {
	var ok bool
	if o.timeout, ok = parseSeconds(value); !ok {
		return errors.New("Invalid connection timeout for -t.")
	}
	return nil
}

// unquote reads one word that may have quotes and escapes.
func unquote(value string) (string, bool) {
	words, ok := syntax.Split(value)
	return strings.Join(words, ""), ok && len(words) == 1
}

func (o *options) setQuotedPattern(value string) error {
	var ok bool
	if o.modes.Pattern, ok = unquote(value); !ok {
		return errors.New("Invalid quoted string specified for --quoted-pattern.")
	}
	return nil
}

func (o *options) setShowPushes(value string) error {
	if answer := leading(strings.ToLower(value), "yn"); answer != "" {
		o.showPushes = answer[0] == 'y'
	} else {
		fmt.Fprintf(o.warnings, "Unknown --show-pushes value '%s' (valid: '[y]es', '[n]o')\n", value)
	}
	return nil
}

// has reports whether any of the options was given.
func (o *options) has(names ...string) bool {
	for _, name := range names {
		if _, ok := o.given[name]; ok {
			return true
		}
	}
	return false
}

// defaultOptions returns the options of an empty command line. Some depend on whether the output is a terminal.
func defaultOptions(terminal bool) *options {
	o := &options{
		given:      map[string]string{},
		format:     format.Format{Style: format.Raw, Between: "\n", After: "\n"},
		modes:      modes.Options{Pattern: "*", Count: 10, HotKeysCount: 16, PipeTimeout: 30},
		cluster:    clustermgr.Defaults(),
		repeat:     1,
		showPushes: terminal,
	}
	if terminal {
		o.format.Style = format.Standard
	}
	return o
}

// parseOptions reads the command line. It stops at an option that asks for the help or the version.
func parseOptions(args []string, terminal bool, warnings io.Writer) (*options, error) {
	o := defaultOptions(terminal)
	o.warnings = warnings
	table := o.table()
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		if len(args) == 1 && args[0] == "-h" { // with a value, it names the host
			args = []string{"--help"}
		}
		used, err := o.server.Parse(args)
		if used == 0 {
			used, err = parseOption(table, args)
		}
		if err != nil {
			return nil, err
		}

		name := args[0]
		o.given[name] = args[used-1]
		if used == 2 {
			o.withValues = append(o.withValues, [2]string(args))
		}
		args = o.takeClusterWords(name, args[used:])
		if o.has("--help", "--version", "-v") {
			return o, nil
		}
	}

	o.command = append(o.command, args...)
	o.modes.Mono = o.has("--mono")
	return o, o.checkConflicts()
}

// parseOption consumes the option at the start of args, and returns how many words it had.
func parseOption(table map[string]option, args []string) (used int, err error) {
	option, known := table[args[0]]
	used = 1
	if option.hasValue {
		used++
	}
	if !known || used > len(args) {
		return 0, fmt.Errorf("Unrecognized option or bad number of args for: '%s'", args[0])
	}
	if option.set != nil {
		err = option.set(args[used-1])
	}
	return used, err
}

func (o *options) checkConflicts() error {
	for _, pair := range [][2]string{{"-c", "-s"}, {"-2", "-3"}, {"-x", "-X"}, {"-4", "-6"}} {
		if o.has(pair[0]) && o.has(pair[1]) {
			return fmt.Errorf("Options %s and %s are mutually exclusive.", pair[0], pair[1])
		}
	}
	switch {
	case o.has("--functions-rdb") && o.has("--rdb"):
		return errors.New("Option --functions-rdb and --rdb are mutually exclusive.")
	case o.has("--mptcp") && o.has("-s"):
		return errors.New("Options --mptcp is only supported by TCP.")
	}
	return nil
}
