package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"sigrun/bench/host"
)

// report prints the table line by line, as the figures come in.
type report struct {
	out                    io.Writer
	facts                  map[string]string // the environment
	rows                   []row
	missed, failed, notRun int
}

func newReport(r *rig, out io.Writer) *report {
	facts := host.SystemFacts()
	maps.Copy(facts, r.versions)
	facts["cores"] = strconv.Itoa(runtime.NumCPU())
	facts["server on cores"] = host.FormatCores(r.cores.server)
	facts["generator on cores"] = host.FormatCores(r.cores.generator)
	if r.cores.sharing() {
		facts["generator on cores"] += " (shared with the server)"
	}
	facts["rounds"] = strconv.Itoa(r.rounds)
	facts["scale"] = strconv.FormatFloat(r.scale, 'g', -1, 64)
	facts["began"] = time.Now().UTC().Format(time.RFC3339)
	facts["load average before"] = host.LoadAverage()
	return &report{out: out, facts: facts}
}

// The forms of the table's lines: the name, which is printed first because some
// cells take minutes; then unit, figures, bar, goal and note.
const (
	name = "%-22s "
	line = "%-10s %10s %10s %7s  %-7s %-7s %-9s %s\n"
)

func (p *report) head() {
	for _, fact := range slices.Sorted(maps.Keys(p.facts)) {
		fmt.Fprintf(p.out, "%s: %s\n", fact, p.facts[fact])
	}
	fmt.Fprintln(p.out)
	fmt.Fprintf(p.out, name+line, "cell", "unit", "peer", "ours", "ratio", "bar", "goal", "", "")
}

// begin says what is being measured.
func (p *report) begin(c *cell) { fmt.Fprintf(p.out, name, c.name) }

func (p *report) add(c *cell, res result) {
	entry := row{Cell: c.name, Unit: c.unit, Bar: c.bar.text(c.higher), Goal: c.goal.text(c.higher)}
	verdict, note := "", res.note
	missing, isMissing := errors.AsType[notRunError](res.err)
	switch {
	case isMissing:
		p.notRun++
		entry.NotRun = missing.Error()
		verdict, note = "NOT RUN", entry.NotRun
	case res.err != nil:
		p.failed++
		entry.Error = res.err.Error()
		verdict, note = "FAILED", strings.ReplaceAll(strings.TrimSpace(entry.Error), "\n", "; ")
	default:
		verdict = p.judge(c, res.outcome, &entry)
	}
	fmt.Fprintf(p.out, line, c.unit, figureText(entry.Peer), figureText(entry.Ours), figureText(entry.Ratio),
		entry.Bar, entry.Goal, verdict, note)
	p.rows = append(p.rows, entry)
}

// judge puts the figures into entry, and says how they compare with the cell's limits.
func (p *report) judge(c *cell, out outcome, entry *row) (verdict string) {
	entry.Peer, entry.Ours, entry.More = figure(out.peer), figure(out.ours), out.more
	if out.peer > 0 {
		entry.Ratio = figure(out.ours / out.peer)
	}
	if c.bar == noLimit {
		return "no bar"
	}
	entry.Held, entry.Met = c.bar.holds(out, c.higher), c.goal.holds(out, c.higher)
	switch {
	case c.bar.ofPeer && out.peer == none:
		return "no peer"
	case !entry.Held:
		p.missed++
		return "MISSED"
	case entry.Met:
		return "goal met"
	}
	return "bar held"
}

func (p *report) foot() {
	p.facts["load average after"] = host.LoadAverage()
	fmt.Fprintf(p.out, "\n%d cells, %d bars missed, %d failed, %d not run; load average after: %s\n",
		len(p.rows), p.missed, p.failed, p.notRun, p.facts["load average after"])
}

// verdict is the outcome of the whole run.
func (p *report) verdict(check bool) error {
	if p.failed > 0 {
		return fmt.Errorf("%d cells could not be measured", p.failed)
	}
	if check && p.missed > 0 {
		return errMissed
	}
	if check && p.notRun > 0 {
		return fmt.Errorf("%d cells were not run", p.notRun)
	}
	return nil
}

// save writes the files that the options ask for.
func (p *report) save(o flags) error {
	measured := figures{p.facts, p.rows}
	if o.jsonFile != "" {
		if err := measured.write(o.jsonFile); err != nil {
			return err
		}
	}
	if o.chartFile != "" {
		return writeChart(o.chartFile, measured)
	}
	return nil
}

// figure is v for the JSON file, nil for none.
func figure(v float64) *float64 {
	if v == none {
		return nil
	}
	return &v
}

func figureText(v *float64) string {
	if v == nil {
		return "-"
	}
	return number(*v)
}

func printCells(w io.Writer) {
	tab := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(tab, "cell\tgroup\tunit\tbar\tgoal\twhat")
	for _, c := range cells {
		bar, goal := c.bar.text(c.higher), c.goal.text(c.higher)
		fmt.Fprintln(tab, strings.Join([]string{c.name, c.group, c.unit, bar, goal, c.about}, "\t"))
	}
	tab.Flush()
}
