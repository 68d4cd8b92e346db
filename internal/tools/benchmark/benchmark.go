// Package benchmark is sigrun benchmark: the options, tests and reports of valkey-benchmark 9.1,
// with an open loop, comparisons and JSON added. Package loadgen sends the load.
//
// The options give a list of tests and one or two targets. A target is a server or a cluster.
// Running a test on a target gives a measurement, which a report prints.
package benchmark

import (
	"cmp"
	_ "embed" // for the usage
	"errors"
	"fmt"
	"io"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/version"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/loadgen"
)

//go:embed usage.txt
var usage string

// program is one run of the tool.
type program struct {
	opts           *options
	stdin          io.Reader
	stdout, stderr io.Writer
	progress       progressLine
}

// Run runs the tool under the given name and returns its exit status, 0 or 1.
func Run(name string, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	opts, err := parseOptions(args)
	if _, invalid := errors.AsType[invalidOption](err); invalid {
		fmt.Fprintf(stdout, "%v\n\n", err)
		printUsage(stdout, name)
		return 1
	}

	switch {
	case err != nil:
	case opts.help:
		printUsage(stdout, name)
	case opts.version:
		fmt.Fprintf(stdout, "valkey-benchmark %s (sigrun %s)\n", version.Valkey, version.Sigrun)
	default:
		p := &program{opts: opts, stdin: stdin, stdout: stdout, stderr: stderr, progress: progressLine{out: stdout}}
		if opts.csv || opts.json {
			p.progress.out = io.Discard
		}
		err = client.WithHint(p.run(), opts.passwordHint())
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	return 0
}

func printUsage(w io.Writer, name string) {
	fmt.Fprintf(w, usage, name, client.AddressUsage+client.LoginUsage)
}

func (p *program) warn(text string) { fmt.Fprintln(p.stderr, "WARNING:", text) }

func (p *program) run() error {
	for _, text := range p.opts.warnings {
		p.warn(text)
	}
	tests, err := p.opts.work.chooseTests(p.opts.server.cluster, p.stdin)
	if err != nil {
		return err
	}

	targets, err := p.findTargets()
	switch {
	case err != nil:
		return err
	case p.opts.idle:
		return p.idle(targets[0])
	case p.opts.fuzz.on:
		return p.fuzz(targets[0])
	}

	if p.opts.csv {
		p.printCSVHeader()
	}
	for again := true; again; again = p.opts.loop {
		for _, t := range tests {
			if err := p.runTest(t, targets); err != nil {
				return err
			}
		}
		if len(p.opts.work.command) == 0 && !p.opts.csv && !p.opts.json {
			fmt.Fprintln(p.stdout)
		}
	}
	return nil
}

// runTest measures and reports. Two targets take turns as A B B A, so that a machine that gets
// steadily slower or faster favours neither.
func (p *program) runTest(t test, targets []*target) error {
	rounds := 1
	if len(targets) > 1 {
		rounds = p.opts.rounds
	}
	var results []*measurement
	for _, target := range targets {
		results = append(results, newMeasurement(t, target, p.opts.precision))
	}

	for round := range rounds {
		for i := range results {
			if err := p.measure(results[(round+i)%len(results)]); err != nil {
				return err
			}
		}
	}
	p.progress.clear()
	return p.report(results)
}

// idle holds the connections open until the server ends one.
func (p *program) idle(t *target) error {
	clients := p.opts.load.clients
	fmt.Fprintf(p.stdout, "Creating %d idle connections and waiting forever (Ctrl+C when done)\n", clients)
	ended := make(chan error, clients)
	for i := range clients {
		c, err := t.nodeOf(i).connect()
		if err != nil {
			return err
		}
		defer c.Close()
		go func() {
			reply, _ := c.Receive()
			ended <- cmp.Or(reply.Err, loadgen.ErrClosed)
		}()
	}

	ticks := clock.NewTicker(progressInterval)
	defer ticks.Stop()
	for {
		fmt.Fprintf(p.stdout, "clients: %d\r", clients)
		select {
		case err := <-ended:
			return fmt.Errorf("Error: %w", err)
		case <-ticks.C:
		}
	}
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
