package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"sigrun/internal/base/clock"
	"sigrun/internal/persist/rdbstat"
	"sigrun/internal/storage/rdb/rdbcheck"
	"sigrun/internal/sys/vfs"
)

// rdbOptions are those of check-rdb.
type rdbOptions struct {
	path    string
	stats   bool
	format  rdbstat.Format
	output  string // file for the figures; "" for the standard output
	biggest int    // how many of the biggest keys to list
}

// biggestInJSON is the default of --biggest for the JSON format.
const biggestInJSON = 10

const checkRDBUsage = "Usage: %s <rdb-file-name> " +
	"[--format table|info|csv|json] [--stats] [--biggest <n>] [--output <file>]\n"

// parseRDBOptions reads the path and the options after it. ok is false if they make no sense.
func parseRDBOptions(args []string) (o rdbOptions, ok bool) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.BoolVar(&o.stats, "stats", false, "")
	set.StringVar(&o.output, "output", "", "")
	set.IntVar(&o.biggest, "biggest", 0, "")
	format := set.String("format", "table", "")
	if len(args) == 0 || set.Parse(args[1:]) != nil || set.NArg() > 0 || o.biggest < 0 {
		return o, false
	}
	o.path, o.stats = args[0], o.stats || o.biggest > 0
	o.format, ok = rdbstat.Formats[*format]
	if o.format == rdbstat.JSON && !set.Changed("biggest") {
		o.biggest = biggestInJSON
	}
	return o, ok
}

// runCheckRDB checks a file. It returns 0 if the file is valid.
func runCheckRDB(name string, args []string) int {
	if len(args) > 0 && isVersion(args[0]) {
		printVersion("valkey-check-rdb")
		return 0
	}
	if len(args) > 0 && isHelp(args[0]) {
		fmt.Printf(checkRDBUsage+"\nReads the whole file and reports any corruption. The file is not modified.\n", name)
		return 0
	}
	o, ok := parseRDBOptions(args)
	if !ok {
		fmt.Fprintf(os.Stderr, checkRDBUsage, name)
		return 1
	}

	stats := rdbstat.NewStats(clock.Millis(clock.Real), o.biggest)
	values, err := rdbstat.New(clock.Real, nil)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer values.Close()

	if o.stats || o.format == rdbstat.JSON {
		values.Stats = stats
	}
	ok, err = o.check(values, stats)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	if !ok || err != nil {
		return 1
	}
	return 0
}

// check checks the file and prints what it found.
func (o *rdbOptions) check(values *rdbstat.Values, stats *rdbstat.Stats) (ok bool, err error) {
	report := io.Writer(os.Stdout)
	switch {
	case o.output != "":
	case o.format == rdbstat.JSON:
		report = io.Discard // the document has it all
	case o.format == rdbstat.CSV && o.biggest > 0: // without that option, scripts expect valkey-check-rdb's output
		report = os.Stderr
	}
	f, err := vfs.Open(filesWithProgress(), o.path)
	if err != nil {
		fmt.Fprintf(report, "[offset 0] Checking RDB file %s\n", o.path)
		fmt.Fprintln(report, "[offset 0] Check RDB returned error code 1 (0 means success)")
		return false, fmt.Errorf("Cannot open file %s: %s", o.path, vfs.Reason(err))
	}
	defer f.Close()

	// Tables stand in the middle of the report, as in valkey-check-rdb's.
	printTables := func() {
		if !o.stats || o.format == rdbstat.JSON {
			return
		}
		err = o.print(func(w io.Writer) error { return stats.Print(w, o.format) })
	}
	found := rdbcheck.Check(f, report, rdbcheck.Options{Name: o.path, Values: values, Counted: printTables})
	if o.format == rdbstat.JSON {
		err = o.print(func(w io.Writer) error { return stats.PrintJSON(w, o.path, found) })
	}
	return found.OK, err
}

// print writes figures to the file of --output, or else to standard output.
func (o *rdbOptions) print(write func(w io.Writer) error) error {
	if o.output == "" {
		return write(os.Stdout)
	}
	f, err := vfs.Create(vfs.OS(""), o.output, 0o600)
	if err != nil {
		return fmt.Errorf("Cannot open output file: '%s': %s", o.output, vfs.Reason(err))
	}
	return errors.Join(write(f), f.Close())
}
