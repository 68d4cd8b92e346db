package cli

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/clustermgr"
	"sigrun/internal/tools/cli/format"
	"sigrun/internal/tools/cli/modes"
	"sigrun/internal/tools/cli/syntax"
)

// options is the command line.
type options struct {
	given   map[string]string // the options by name, with their last values
	command []string          // what follows them

	server            client.Flags
	format            format.Format
	modes             modes.Options
	cluster           clustermgr.Options
	repeat            int64
	interval, timeout time.Duration
	showPushes        bool
}

// option describes one option. Most are only looked up in options.given, and need no set.
type option struct {
	hasValue bool
	set      func(value string) error
}

const switches = `-2 -3 -4 -6 -c -e -x -v --version --help --verbose --askpass --no-auth-warning --quoted-input
	--latency --latency-history --latency-dist --mono --replica --slave --stat --scan --pipe
	--bigkeys --memkeys --hotkeys --ldb --ldb-sync-mode --production`

func (o *options) table() map[string]option {
	style := func(s format.Style) option {
		return option{set: func(string) error { o.format.Style = s; return nil }}
	}
	table := map[string]option{
		"--raw": style(format.Raw), "--no-raw": style(format.Standard), "--csv": style(format.CSV),
		"--json": style(format.JSON), "--quoted-json": style(format.QuotedJSON),

		"-d":                  text(&o.format.Between),
		"-D":                  text(&o.format.After),
		"--pass":              text(&o.server.Password),
		"--pattern":           text(&o.modes.Pattern),
		"-n":                  number(&o.server.DB),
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
	for name := range strings.FieldsSeq(switches) {
		table[name] = option{}
	}
	addClusterOptions(table, &o.cluster)
	return table
}

func text(to *string) option {
	return option{true, func(value string) error { *to = value; return nil }}
}

// number reads the digits at the start of a value and ignores the rest, as valkey-cli does.
func number[T int | int64](to *T) option {
	return option{true, func(value string) error {
		n, _ := strconv.ParseInt(leading(value, "+-0123456789"), 10, 64)
		*to = T(n)
		return nil
	}}
}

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
	o.interval, _ = parseSeconds(leading(value, "+-0123456789.eE"))
	return nil
}

func (o *options) setTimeout(value string) error {
	var ok bool
	if o.timeout, ok = parseSeconds(value); !ok {
		return errors.New("Invalid connection timeout for -t.")
	}
	return nil
}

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
		fmt.Fprintf(os.Stderr, "Unknown --show-pushes value '%s' (valid: '[y]es', '[n]o')\n", value)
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

// parseOptions reads the command line. Some defaults depend on whether the output is a terminal.
func parseOptions(args []string, terminal bool) (*options, error) {
	o := &options{
		given: map[string]string{}, repeat: 1, showPushes: terminal, cluster: clustermgr.Defaults(),
		format: format.Format{Style: format.Raw, Between: "\n", After: "\n"},
		modes:  modes.Options{Pattern: "*", Count: 10, HotKeysCount: 16, PipeTimeout: 30},
	}
	if terminal {
		o.format.Style = format.Standard
	}
	for table := o.table(); len(args) > 0 && strings.HasPrefix(args[0], "-"); {
		if len(args) == 1 && args[0] == "-h" {
			args = []string{"--help"}
		}
		used, err := o.server.Parse(args)
		if used == 0 {
			used, err = parseOption(table, args)
		}
		if err != nil {
			return nil, err
		}
		o.given[args[0]] = args[used-1]
		args = o.takeClusterWords(args[0], args[used:])
		if o.has("--help", "--version", "-v") {
			return o, nil
		}
	}
	o.command, o.modes.Mono = append(o.command, args...), o.has("--mono")
	return o, o.checkConflicts()
}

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
