package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate"
	"sigrun/internal/tools/migrate/shadow"
)

const shadowUsage = `Usage: %[1]s shadow [OPTION]... OLD NEW

While NEW follows OLD, sample the traffic of OLD with MONITOR, repeat its reads on both, and compare the replies.
Other commands are only checked for what NEW would refuse. Nothing is written. The report quotes keys and values.

  --duration 1m           how long to sample
  --reads 100000          stop after this many reads; 0 for no limit
  --max-lag 10s           how long a write may take to reach NEW, unless NEW is a replica
  --json                  print one JSON object per line; the last one has the report
  --timeout 30s           how long a server may be silent or make no progress

OLD is the source and NEW is the target. '%[1]s --help' says how to connect to them and select keys.

Exit status: 0 all equal, 1 a reply differs or a command would be refused, 2 failure, 3 nothing was compared.
`

var shadowStatuses = map[shadow.Verdict]int{
	shadow.Equal: 0, shadow.Different: exitDifferent, shadow.Undecided: exitUndecided,
}

// shadowFlags is the command line of migrate shadow.
type shadowFlags struct {
	pairFlags
	sampling shadow.Options
}

// runShadow compares two servers on real traffic, and returns one of the statuses in shadowUsage.
func runShadow(name string, args []string) int {
	var f shadowFlags
	if err := f.parse(args); err != nil {
		return reportUsage(name+" shadow", fmt.Sprintf(shadowUsage, name), err, exitTrouble)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	report, err := f.run(ctx)
	if report != nil {
		f.print(os.Stdout, "report", report)
	}
	if err != nil {
		f.print(os.Stderr, "error", err.Error())
		return exitTrouble
	}
	return shadowStatuses[report.Verdict]
}

func (f *shadowFlags) parse(args []string) error {
	o := &f.sampling
	set := f.pairFlags.define()
	set.DurationVar(&o.Duration, "duration", time.Minute, "")
	set.Int64Var(&o.MaxReads, "reads", 100_000, "")
	set.DurationVar(&o.MaxLag, "max-lag", shadow.DefaultMaxLag, "")

	urls, err := client.ParseAnywhere(set, args)
	switch {
	case err != nil:
		return err
	case len(urls) != 2:
		return errors.New("expected two URLs, the old server and the new one")
	case o.Duration <= 0 || o.MaxReads < 0 || o.MaxLag <= 0 || f.options.Timeout <= 0:
		return errors.New("--duration, --reads, --max-lag and --timeout must be positive")
	}
	return f.resolve(urls)
}

func (f *shadowFlags) run(ctx context.Context) (*shadow.Report, error) {
	f.sampling.Progress = func(p shadow.Progress) { f.print(os.Stdout, "progress", p) }
	f.print(os.Stdout, "message", shadow.Cost)
	return migrate.Shadow(ctx, f.options, f.sampling)
}

// print writes a value as text to out, or as the only field of a JSON object to standard output.
func (f *shadowFlags) print(out io.Writer, field string, value any) {
	if !f.json {
		fmt.Fprintln(out, value)
		return
	}
	line, _ := json.Marshal(map[string]any{field: value}) // the values hold only strings, integers and booleans
	fmt.Printf("%s\n", line)
}
