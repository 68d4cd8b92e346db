package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is one line of `go test -json`. `go doc test2json` describes the fields.
type event struct {
	Action, Package, Test, Output string
	Key, Value                    string // an attribute of the test
}

// pending is a test or a package that has no result yet.
type pending struct {
	output []string
	peers  map[string]bool // the values of the attribute "peer", which package harness sets
}

// report prints results as they arrive, and counts them. A subtest counts as a test.
type report struct {
	out     io.Writer
	verbose bool

	// running is indexed by package, and then by test. The empty name stands for the package itself.
	running map[string]map[string]*pending

	packages, passed, skipped int
	failed                    []string        // the names of tests, and of packages that failed outside any test
	failedPackages            map[string]bool // the packages that have an entry in failed
	passedByPeer              map[string]int
	skippedByReason           map[string]int
}

func newReport(out io.Writer, verbose bool) *report {
	return &report{
		out:             out,
		verbose:         verbose,
		running:         map[string]map[string]*pending{},
		failedPackages:  map[string]bool{},
		passedByPeer:    map[string]int{},
		skippedByReason: map[string]int{},
	}
}

// read handles all events. It copies any other lines to the output.
func (r *report) read(events io.Reader) error {
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil {
			r.handle(e)
		} else {
			r.print(string(line))
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (r *report) handle(e event) {
	p := r.pendingOf(e)
	switch e.Action {
	case "build-output":
		r.print(e.Output)
	case "output":
		p.output = append(p.output, e.Output)
		if r.verbose {
			r.print(e.Output)
		}
	case "attr":
		if e.Key == "peer" {
			p.peers[e.Value] = true
		}
	case "pass", "fail", "skip":
		delete(r.running[e.Package], e.Test)
		if e.Test == "" {
			r.endPackage(e, p)
		} else {
			r.endTest(e, p)
		}
	}
}

func (r *report) pendingOf(e event) *pending {
	if r.running[e.Package] == nil {
		r.running[e.Package] = map[string]*pending{}
	}
	tests := r.running[e.Package]
	if tests[e.Test] == nil {
		tests[e.Test] = &pending{peers: map[string]bool{}}
	}
	return tests[e.Test]
}

func (r *report) endTest(e event, test *pending) {
	switch e.Action {
	case "pass":
		r.passed++
		for peer := range test.peers {
			r.passedByPeer[peer]++
		}
	case "fail":
		r.failed = append(r.failed, e.Package+" "+e.Test)
		r.failedPackages[e.Package] = true
		r.printHeldBack(test.output)
	case "skip":
		r.skipped++
		r.skippedByReason[skipReason(test.output)]++
	}
}

func (r *report) endPackage(e event, pkg *pending) {
	switch e.Action {
	case "pass":
		result := pkg.output[len(pkg.output)-1:]
		if !strings.Contains(result[0], "[no tests to run]") {
			r.packages++
			r.printHeldBack(result)
		}
	case "fail":
		r.packages++
		if !r.failedPackages[e.Package] {
			r.failed = append(r.failed, e.Package)
		}
		// A crash or a timeout leaves tests without a result, and the output of one of them has the cause.
		unfinished := r.running[e.Package]
		for _, name := range slices.Sorted(maps.Keys(unfinished)) {
			r.printHeldBack(unfinished[name].output)
		}
		r.printHeldBack(pkg.output)
	}
}

// logLine matches a line of a test's log, and captures the text up to any details in parentheses.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*?)(?: \(.*\))?\n?$`)

// skipReason returns the last message of a skipped test. It drops the details, so that similar reasons add up.
func skipReason(output []string) string {
	var reason string
	for _, line := range output {
		if match := logLine.FindStringSubmatch(line); match != nil {
			reason = match[1]
		}
	}
	return cmp.Or(reason, "no reason given")
}

func (r *report) printSummary() {
	fmt.Fprintf(r.out, "\nPackages tested: %d\n", r.packages)
	r.printCounts("passed with", r.passedByPeer)
	r.printCounts("skipped:", r.skippedByReason)
	for _, name := range r.failed {
		fmt.Fprintln(r.out, "FAILED:", name)
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, len(r.failed), r.skipped)
}

func (r *report) printCounts(label string, counts map[string]int) {
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(r.out, "%6d %s %s\n", counts[text], label, text)
	}
}

// printHeldBack prints output that has waited for a result. A verbose report holds nothing back.
func (r *report) printHeldBack(output []string) {
	if !r.verbose {
		r.print(strings.Join(output, ""))
	}
}

func (r *report) print(text string) { fmt.Fprint(r.out, text) }
