package benchmark

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
)

const (
	defaultRequests = 100_000
	maxThreads      = 500
	maxCount        = 1 << 20 // upper limit for the numbers of clients, keys, functions and rounds
	maxDataSize     = 1 << 30
)

// options are the command line.
type options struct {
	server   serverOptions
	load     loadOptions
	work     workOptions
	fuzz     fuzzOptions
	warnings []string

	quiet, csv, json bool
	precision        int // significant digits of the histogram

	compare string
	rounds  int

	loop, idle, help, version bool
}

// serverOptions say where connections go and how they begin.
type serverOptions struct {
	client.Flags
	resp3, tracking, cluster bool
	readFrom                 string // --rfr: no, yes or all
}

// loadOptions say how much is sent, and when.
type loadOptions struct {
	clients, threads, keepAlive int
	requests                    int
	duration, warmup            int // seconds
	rps, rate                   int // requests per second: closed loop (rps), open loop (rate)
}

// workOptions say what is sent.
type workOptions struct {
	tests                   string
	command                 []string
	lastFromStdin           bool
	pipeline, dataSize      int
	keyspace                int // -1 leaves the placeholders as they are
	sequential              bool
	seed                    int
	functions, functionKeys int
}

// invalidOption is the error for an invalid command-line argument.
type invalidOption string

func (e invalidOption) Error() string {
	return `Invalid option "` + string(e) + `" or option argument missing`
}

func parseOptions(args []string) (*options, error) {
	o := &options{
		server: serverOptions{readFrom: "no"},
		load:   loadOptions{clients: 50, keepAlive: 1},
		work: workOptions{
			pipeline:     1,
			dataSize:     3,
			keyspace:     -1,
			functions:    10,
			functionKeys: 1,
			seed:         int(rng.NewRandom().Uint64n(math.MaxInt32)),
		},
		fuzz:      fuzzOptions{level: "info"},
		precision: 3,
		rounds:    4,
	}

	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		if args[0] == "--" {
			args = args[1:]
			break
		}
		used, err := o.server.Parse(args)
		if used == 0 {
			used, err = o.parse(args)
		}
		if err != nil {
			return nil, err
		}
		args = args[used:]
	}
	o.work.command = args
	return o, o.check()
}

// parse consumes the first option of args, and returns how many words it had.
func (o *options) parse(args []string) (used int, err error) {
	name := args[0]
	if name == "-e" {
		o.warn("-e has no effect: any error ends the benchmark.")
		return 1, nil
	}

	if on := o.switches()[name]; on != nil {
		*on = true
		return 1, nil
	}
	set := o.setters()[name]
	if set == nil || len(args) < 2 {
		return 0, invalidOption(name)
	}
	if !set(args[1]) {
		return 0, invalidOption(args[1])
	}
	return 2, nil
}

func (o *options) switches() map[string]*bool {
	return map[string]*bool{
		"-3":                &o.server.resp3,
		"--enable-tracking": &o.server.tracking,
		"--cluster":         &o.server.cluster,
		"-x":                &o.work.lastFromStdin,
		"--sequential":      &o.work.sequential,
		"-q":                &o.quiet,
		"--csv":             &o.csv,
		"--json":            &o.json,
		"-l":                &o.loop,
		"-I":                &o.idle,
		"--fuzz":            &o.fuzz.on,
		"--help":            &o.help,
		"-v":                &o.version,
		"--version":         &o.version,
	}
}

// setter stores the value of an option, and reports whether it is valid.
type setter func(value string) bool

func (o *options) setters() map[string]setter {
	return map[string]setter{
		"--dbnum":             number(&o.server.DB, math.MinInt, math.MaxInt),
		"--rfr":               choice(&o.server.readFrom, "no", "yes", "all"),
		"-c":                  number(&o.load.clients, 1, maxCount),
		"--threads":           number(&o.load.threads, 0, math.MaxInt),
		"-k":                  number(&o.load.keepAlive, 0, math.MaxInt),
		"-n":                  number(&o.load.requests, 1, math.MaxInt),
		"--duration":          number(&o.load.duration, 0, math.MaxInt32),
		"--warmup":            number(&o.load.warmup, 0, math.MaxInt32),
		"--rps":               number(&o.load.rps, 0, math.MaxInt32),
		"--rate":              number(&o.load.rate, 0, math.MaxInt32),
		"-t":                  text(&o.work.tests),
		"-P":                  number(&o.work.pipeline, 1, math.MaxInt32),
		"-d":                  number(&o.work.dataSize, 1, maxDataSize),
		"-r":                  number(&o.work.keyspace, 1, math.MaxInt),
		"--seed":              number(&o.work.seed, math.MinInt, math.MaxInt),
		"--num-functions":     number(&o.work.functions, 0, maxCount),
		"--num-keys-in-fcall": number(&o.work.functionKeys, 0, maxCount),
		"--precision":         number(&o.precision, 1, 4),
		"--compare":           text(&o.compare),
		"--rounds":            number(&o.rounds, 1, maxCount),
		"--fuzz-mode":         o.fuzz.setModes,
		"--fuzz-loglevel":     choice(&o.fuzz.level, fuzzLevels...),
	}
}

// number moves a value that is out of range to the nearest bound, as valkey-benchmark does.
func number(to *int, least, most int) setter {
	return func(value string) bool {
		n, err := strconv.Atoi(value)
		*to = min(max(n, least), most)
		return err == nil
	}
}

func text(to *string) setter {
	return func(value string) bool {
		*to = value
		return true
	}
}

func choice(to *string, choices ...string) setter {
	return func(value string) bool {
		*to = value
		return slices.Contains(choices, value)
	}
}

func (o *options) passwordHint() string {
	hint := client.PasswordSource{}.Hint()
	if o.compare != "" {
		hint += " The second server's password goes into the URL of --compare."
	}
	return hint
}

func (o *options) warn(text string) { o.warnings = append(o.warnings, text) }

// check looks at the options together, and fills in what depends on others.
func (o *options) check() error {
	for _, pair := range []struct {
		names string
		both  bool
	}{
		{"-n and --duration", o.load.requests > 0 && o.load.duration > 0},
		{"--rate and --rps", o.load.rate > 0 && o.load.rps > 0},
		{"--rate and -k 0", o.load.rate > 0 && o.load.keepAlive == 0},
		{"--csv and --json", o.csv && o.json},
	} {
		if pair.both {
			return errors.New("Options " + pair.names + " are mutually exclusive.")
		}
	}

	if o.server.Multipath && o.server.Socket != "" {
		return errors.New("Options --mptcp is only supported by TCP")
	}
	if o.load.duration == 0 {
		o.load.requests = cmp.Or(o.load.requests, defaultRequests)
	}

	if o.load.threads > maxThreads {
		o.load.threads = maxThreads
		o.warn(fmt.Sprintf("Too many threads, limiting threads to %d.", maxThreads))
	}
	if o.load.keepAlive == 0 {
		o.warn("Keepalive disabled. A long run may use up the local ports; on Linux, set net.ipv4.tcp_tw_reuse to 1.")
	}
	if o.work.tests != "" && len(o.work.command) > 0 {
		o.warn("Option -t is ignored.")
	}
	return nil
}
