// Command bench measures Sigrun against a real Valkey, the peer, and prints one table:
// both results, their ratio, the bar that must hold, and the goal.
//
//	go run ./bench                          everything, about two hours
//	go run ./bench -cells speed,types       some groups of cells; -list shows all
//	go run ./bench -scale 0.05 -rounds 2    a quick first look
//	go run ./bench -cells get-p16,mem-16+16 -json figures.json
//	go run ./bench -cells real -json real.json -chart real.svg
//	go run ./bench -from real.json -chart real.svg
//	go run ./bench -cells cores -chart cores.svg
//	go run ./bench -cells breadth -suites DIR -tsv breadth.tsv -chart breadth.svg
//	go run ./bench -cells cores,clients,stages -report sigrun-report.txt
//	go run ./bench -check                   exit status 1 when a bar is missed
//
// How it measures:
//
//   - Both servers run at once and take turns in alternating order, so that noise on
//     the machine affects both alike.
//   - The server and the load generator are pinned to separate cores. On a single-core
//     machine they share it, and the table says so.
//   - Speed is the CPU time of all the server's threads, divided by the number of
//     operations. It stays meaningful even if the generator is the bottleneck. Each
//     server's best round counts.
//   - Memory is the growth in resident size of a fresh server.
//   - Growth is the cost of one command on 10^3, 10^5 and 10^7 elements. The ratio is
//     for the largest size, and the note shows all three.
//   - Latency is measured in an open loop: requests leave at a fixed rate, whether or
//     not earlier ones were answered. Each is timed from when it was due, so a stall
//     counts for every request that it delayed. Time in which the hypervisor took
//     either core away is excluded. Requests that spent most of their time that way are
//     only counted, in the notes.
//   - Replicas are of their primary's kind and run on the generator's cores, with
//     dual-channel syncs. Where a cell measures how a full sync affects the primary, the
//     generator plays the replica and discards the data.
//   - The real workloads, but for their GETs and large values, leave both sides free on
//     all cores, so that the server runs with the threads that it would choose.
//
// Some of the real workloads need programs and data that bench/inputs/install provides.
// The cells of the tier need memcached and kvrocks in the PATH, and -previous. Without
// them a cell says NOT RUN, and why.
//
// Package cells defines the measurements, rig runs the servers, and traffic and openloop
// send the requests. Package breadth reads and runs the workloads that Redis publishes,
// and package stages times the serial parts of the server.
// This package has the command line and the report.
//
// The servers come from test/harness. A step that fails ends its cell, much as t.Fatal ends a
// test, and the run goes on with the next cell.
//
// The servers keep their files under TMPDIR. On a virtual machine, disk writes often
// stall the cores too. Set TMPDIR=/dev/shm to see only the servers' own latency during
// snapshots.
//
// The default peer is Valkey as it ships, with jemalloc and TLS: conda-forge's build, which
// test/peers installs. Use -peer or SIGRUN_PEER to choose another.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"

	"sigrun/bench/cells"
	"sigrun/bench/rig"
	"sigrun/bench/witness"
)

// flags are the command line.
type flags struct {
	rig.Options
	cells     string
	textFile  string
	jsonFile  string
	tsvFile   string
	chartFile string
	from      string
	profile   string
	check     bool
	list      bool
}

func parseFlags() flags {
	var o flags
	flag.StringVar(&o.cells, "cells", "all",
		"what to measure, comma-separated: cells, groups, or \"real\" for the real workloads")
	flag.IntVar(&o.Rounds, "rounds", 5, "rounds per server; the best one counts")
	flag.Float64Var(&o.Scale, "scale", 1,
		"scale factor for operation counts, and for key counts in memory and latency cells")
	flag.Int64Var(&o.Keys, "keys", 1_000_000,
		"number of keys in the speed cells; too few fit in the CPU caches and flatter both servers")
	flag.StringVar(&o.Traces, "traces", "",
		"`folder` with traces for the cells of hits: NAME.txt.xz, with one key on each line")
	flag.StringVar(&o.Records, "records", "",
		"`file` with the records for the groups records and compression (default: the output of apt-cache dumpavail)")
	flag.StringVar(&o.Suites, "suites", "",
		"`folder` with the workloads for the group breadth: test-suites of redis-benchmarks-specification")
	flag.StringVar(&o.Only, "only", "",
		"in the groups breadth and commands, measure only the workloads whose names match this `regexp`")
	flag.StringVar(&o.tsvFile, "tsv", "", "also write the figures of each of those workloads to this `file`")
	flag.StringVar(&o.textFile, "report", "", "also write the environment and the table to this `file`")
	flag.StringVar(&o.jsonFile, "json", "", "also write figures and environment to this `file`")
	flag.StringVar(&o.chartFile, "chart", "",
		"also draw the real workloads into this SVG `file`, or the group cores, breadth or commands if measured alone")
	flag.StringVar(&o.from, "from", "",
		"instead of measuring, draw the chart from these JSON `files`, comma-separated; a cell's last figures count")
	flag.StringVar(&o.profile, "profile", "",
		"instead of measuring, write Sigrun's CPU profile under loads that no cell measures to this `file`")
	flag.BoolVar(&o.check, "check", false, "exit with status 1 if a bar is missed or a cell is not run")
	flag.BoolVar(&o.list, "list", false, "list the cells and exit")
	flag.StringVar(&o.Peer, "peer", "", "valkey-server to compare with (default: conda-forge's, from test/peers)")
	flag.StringVar(&o.Ours, "ours", "", "sigrun to measure (default: built from this tree)")
	flag.StringVar(&o.Previous, "previous", "", "an earlier sigrun, for the cells that compare two builds")
	flag.StringVar(&o.ServerCores, "server-cores", "", "cores for the server, such as 0,2 (default: the first)")
	flag.StringVar(&o.ClientCores, "client-cores", "", "cores for the load generator (default: all others)")
	flag.Parse()
	return o
}

func main() {
	if file := os.Getenv(profiledEnv); file != "" {
		if err := serveProfiled(file, os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
			os.Exit(1)
		}
		return
	}
	if os.Getenv(witness.Env) != "" {
		fmt.Fprintln(os.Stderr, "bench:", witness.Testify(os.Stdout))
		os.Exit(1)
	}
	if err := run(parseFlags()); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// errMissed is the outcome of a run that measured everything, with -check.
var errMissed = errors.New("a bar is missed")

func run(o flags) error {
	if o.list {
		printCells(os.Stdout)
		return nil
	}
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	if o.from != "" {
		return redraw(o)
	}
	if o.Rounds < 1 || o.Scale <= 0 || o.Keys < 1 {
		return errors.New("-rounds, -scale and -keys must be positive")
	}
	chosen, err := chooseCells(o.cells)
	if err != nil {
		return err
	}
	r, err := rig.New(o.Options)
	if err != nil {
		return err
	}
	defer r.Close()
	go cleanUpOn(os.Interrupt, r)
	if o.profile != "" {
		return r.Try(func() { recordProfile(r, o.profile) })
	}
	rep := newReport(r, os.Stdout)
	rep.head()
	for _, c := range chosen {
		rep.begin(c)
		rep.add(c, c.Measure(r))
	}
	rep.foot()
	return errors.Join(rep.save(o), rep.verdict(o.check))
}

// redraw draws the chart from the figures of earlier runs.
func redraw(o flags) error {
	if o.chartFile == "" {
		return errors.New("-from needs -chart")
	}
	earlier, err := readFigures(strings.Split(o.from, ",")...)
	if err != nil {
		return err
	}
	return writeChart(o.chartFile, earlier)
}

// cleanUpOn removes what the servers wrote when the run is interrupted. The
// servers themselves go with this process.
func cleanUpOn(sig os.Signal, r *rig.Rig) {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, sig)
	<-interrupted
	r.CleanUp()
	os.Exit(1)
}

// chooseCells returns the cells that the comma-separated list names, in the
// order of the table. A name stands for a cell or for a group of cells.
func chooseCells(list string) ([]*cells.Cell, error) {
	wanted := map[string]bool{} // name → found
	for name := range strings.SplitSeq(list, ",") {
		wanted[strings.TrimSpace(name)] = false
	}
	var chosen []*cells.Cell
	for i := range cells.All {
		c := &cells.All[i]
		take := false
		names := []string{"all", c.Name, c.Group}
		if isReal(c) {
			names = append(names, realWorkloads)
		}
		for _, name := range names {
			if _, ok := wanted[name]; ok {
				wanted[name], take = true, true
			}
		}
		if take {
			chosen = append(chosen, c)
		}
	}
	for name, found := range wanted {
		if !found {
			return nil, fmt.Errorf("no cell or group %q; -list shows them", name)
		}
	}
	return chosen, nil
}
