package shadow

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// Verdict sums up a report.
type Verdict string

// The verdicts.
const (
	Equal     Verdict = "equal"     // some reads were compared, none differed, and nothing would be refused
	Different Verdict = "different" // a read differed, or a command would be refused
	Undecided Verdict = "undecided" // no read was compared
)

// Report is the result of a run.
type Report struct {
	Verdict Verdict `json:"verdict"`
	Progress
	Commands map[string]*Command `json:"commands"` // by lower-case name; "xinfo|stream" for a subcommand
	Old      Side                `json:"old"`
	New      Side                `json:"new"`
	Notes    []string            `json:"notes,omitempty"` // sentences about the limits of this run
}

// Progress is the totals so far.
type Progress struct {
	Seconds int64 `json:"seconds"`
	Counts
	Dropped int64 `json:"dropped"` // commands that came too fast or were too long; not a part of Sampled
}

// Counts divides commands by their outcome.
type Counts struct {
	Sampled     int64 `json:"sampled"` // the sum of the next five
	Equal       int64 `json:"equal"`
	Different   int64 `json:"different"`
	NotCompared int64 `json:"not_compared"`
	Accepted    int64 `json:"accepted"` // commands other than reads, in which the checks found nothing
	Refused     int64 `json:"refused"`
	Empty       int64 `json:"equal_but_empty"` // the part of Equal whose replies were nil, zero or empty
}

// Command is the outcomes of one command.
type Command struct {
	Counts
	Reasons  map[string]int64 `json:"not_compared_because,omitempty"`
	Examples []Example        `json:"examples,omitempty"`
}

// Example is a read that differed, or a command that would be refused. It shows the beginnings of keys and values.
type Example struct {
	DB      int    `json:"db"` // on the old side
	Command string `json:"command"`
	Refused bool   `json:"refused"`
	Problem string `json:"problem"`
}

// Side describes the old or the new servers. The sizes are sums, from the start of the run.
type Side struct {
	Addresses []string `json:"addresses"`
	Version   string   `json:"version"`
	Keys      int64    `json:"keys"`
	Memory    int64    `json:"memory_bytes"`
	ColdBytes int64    `json:"cold_bytes"` // values in a tier on disk
	Latency   Latency  `json:"latency"`
}

// Latency describes the round trips of single reads, the same ones on both sides. It includes the network.
type Latency struct {
	Reads  int   `json:"reads"`
	Median int64 `json:"p50_microseconds"`
	P99    int64 `json:"p99_microseconds"`
}

// String returns one line.
func (p Progress) String() string {
	return fmt.Sprintf("%d s: %d equal, %d different, %d not compared; %d accepted, %d refused; %d dropped",
		p.Seconds, p.Equal, p.Different, p.NotCompared, p.Accepted, p.Refused, p.Dropped)
}

// String formats the report for people, without a final newline.
func (r *Report) String() string {
	var text strings.Builder
	names := slices.Sorted(maps.Keys(r.Commands))
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "command\tequal\tdifferent\taccepted\trefused\tnot compared\t")
	for _, name := range names {
		row := r.Commands[name]
		writeRow(table, displayName(name), row.Counts, row.Reasons)
	}
	writeRow(table, "total", r.Counts, nil)
	_ = table.Flush() // a Builder cannot fail

	fmt.Fprintf(&text, "\nOLD: %v\nNEW: %v\n", r.Old, r.New)
	fmt.Fprintln(&text, "Round trips include the network, and only OLD serves the applications meanwhile.")
	fmt.Fprintf(&text, "%d of the equal replies were nil, zero or empty. ", r.Empty)
	fmt.Fprintf(&text, "%d commands were dropped, because they came too fast or were too long.\n", r.Dropped)
	for _, note := range r.Notes {
		fmt.Fprintln(&text, note)
	}
	for _, name := range names {
		for _, example := range r.Commands[name].Examples {
			fmt.Fprintln(&text, example)
		}
	}
	return text.String() + r.conclusion()
}

func writeRow(table *tabwriter.Writer, name string, c Counts, reasons map[string]int64) {
	fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\t", name, c.Equal, c.Different, c.Accepted, c.Refused, c.NotCompared)
	separator := "  "
	for _, reason := range slices.Sorted(maps.Keys(reasons)) {
		fmt.Fprintf(table, "%s%s: %d", separator, reason, reasons[reason])
		separator = "; "
	}
	fmt.Fprintln(table)
}

func (r *Report) conclusion() string {
	switch r.Verdict {
	case Different:
		return fmt.Sprintf("%d reads differ, and NEW would refuse %d commands.", r.Different, r.Refused)
	case Equal:
		return fmt.Sprintf("All %d compared reads are equal, and no command was found that NEW would refuse.", r.Equal)
	}
	return "No read was compared. Run this while applications use OLD."
}

// String returns one line.
func (e Example) String() string {
	label := "DIFFERENT"
	if e.Refused {
		label = "REFUSED"
	}
	return fmt.Sprintf("%s: db %d, %s: %s", label, e.DB, e.Command, e.Problem)
}

// String returns one line.
func (s Side) String() string {
	const megabyte = 1 << 20
	text := fmt.Sprintf("%s at %s, %d keys, %.1f MB", s.Version, strings.Join(s.Addresses, " "), s.Keys,
		float64(s.Memory)/megabyte)
	if s.ColdBytes > 0 {
		text += fmt.Sprintf(" and %.1f MB on disk", float64(s.ColdBytes)/megabyte)
	}
	if l := s.Latency; l.Reads > 0 {
		text += fmt.Sprintf("; round trip of %d reads: median %d µs, p99 %d µs", l.Reads, l.Median, l.P99)
	}
	return text
}
