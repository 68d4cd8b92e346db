package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"sigrun/bench/cells"
	"sigrun/bench/host"
	"sigrun/bench/rig"
)

// report prints the table line by line, as the figures come in.
type report struct {
	out                    io.Writer
	text                   bytes.Buffer      // a copy of what was printed
	facts                  map[string]string // the environment
	rows                   []row
	missed, failed, notRun int
}

func newReport(r *rig.Rig, out io.Writer) *report {
	facts := host.SystemFacts()
	maps.Copy(facts, r.Versions)
	facts["cores"] = strconv.Itoa(runtime.NumCPU())
	facts["server on cores"] = host.FormatCores(r.Cores.Server)
	facts["generator on cores"] = host.FormatCores(r.Cores.Generator)
	if r.Cores.Sharing() {
		facts["generator on cores"] += " (shared with the server)"
	}
	facts["rounds"] = strconv.Itoa(r.Rounds)
	facts["scale"] = strconv.FormatFloat(r.Scale, 'g', -1, 64)
	facts["began"] = time.Now().UTC().Format(time.RFC3339)
	facts["load average before"] = host.LoadAverage()
	p := &report{facts: facts}
	p.out = io.MultiWriter(out, &p.text)
	return p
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
func (p *report) begin(c *cells.Cell) { fmt.Fprintf(p.out, name, c.Name) }

func (p *report) add(c *cells.Cell, res cells.Result) {
	entry := row{Cell: c.Name, Unit: c.Unit, Bar: c.Bar.Text(c.Higher), Goal: c.Goal.Text(c.Higher)}
	verdict, note := "", res.Note
	missing, isMissing := errors.AsType[rig.NotRunError](res.Err)
	switch {
	case isMissing:
		p.notRun++
		entry.NotRun = missing.Error()
		verdict, note = "NOT RUN", entry.NotRun
	case res.Err != nil:
		p.failed++
		entry.Error = res.Err.Error()
		verdict, note = "FAILED", strings.ReplaceAll(strings.TrimSpace(entry.Error), "\n", "; ")
	default:
		verdict = p.judge(c, res.Outcome, &entry)
	}
	fmt.Fprintf(p.out, line, c.Unit, figureText(entry.Peer), figureText(entry.Ours), figureText(entry.Ratio),
		entry.Bar, entry.Goal, verdict, note)
	for _, at := range entry.Curve {
		fmt.Fprintf(p.out, name+line, fmt.Sprint("  cores: ", at.Cores), "", rig.Number(at.Peer), rig.Number(at.Ours),
			rig.Number(at.Ours/at.Peer), "", "", "", "ours ÷ one core: "+rig.Number(at.Ours/entry.Curve[0].Ours))
	}
	p.rows = append(p.rows, entry)
}

// judge puts the figures into entry, and says how they compare with the cell's limits.
func (p *report) judge(c *cells.Cell, out rig.Outcome, entry *row) (verdict string) {
	entry.Peer, entry.Ours, entry.More = figure(out.Peer), figure(out.Ours), out.More
	entry.Curve, entry.Workloads = out.Curve, out.Workloads
	if out.Peer > 0 {
		entry.Ratio = figure(out.Ours / out.Peer)
	}
	if c.Bar == cells.NoLimit {
		return "no bar"
	}
	entry.Held, entry.Met = c.Bar.Holds(out, c.Higher), c.Goal.Holds(out, c.Higher)
	switch {
	case c.Bar.OfPeer && out.Peer == rig.None:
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
	if o.textFile != "" {
		if err := os.WriteFile(o.textFile, p.text.Bytes(), 0o644); err != nil {
			return err
		}
	}
	if o.jsonFile != "" {
		if err := measured.write(o.jsonFile); err != nil {
			return err
		}
	}
	if o.tsvFile != "" {
		if err := writeWorkloads(o.tsvFile, measured.workloads()); err != nil {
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
	if v == rig.None {
		return nil
	}
	return &v
}

func figureText(v *float64) string {
	if v == nil {
		return "-"
	}
	return rig.Number(*v)
}

func printCells(w io.Writer) {
	tab := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(tab, "cell\tgroup\tunit\tbar\tgoal\twhat")
	for _, c := range cells.All {
		bar, goal := c.Bar.Text(c.Higher), c.Goal.Text(c.Higher)
		fmt.Fprintln(tab, strings.Join([]string{c.Name, c.Group, c.Unit, bar, goal, c.About}, "\t"))
	}
	tab.Flush()
}
