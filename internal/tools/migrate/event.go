package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/shared/verify"
)

// Step names a part of a migration.
type Step string

// The steps, in order. Done or Failed comes last.
const (
	Checking    Step = "check"
	Copying     Step = "copy"
	Verifying   Step = "verify"
	CuttingOver Step = "cut-over"
	Draining    Step = "drain"
	Done        Step = "done"
	Failed      Step = "failed"
)

// Event is something to tell the user. One field besides Step is set.
type Event struct {
	Step     Step           `json:"step"`
	Message  string         `json:"message,omitempty"`
	Report   *Report        `json:"report,omitempty"`
	Progress *Progress      `json:"progress,omitempty"`
	Result   *verify.Result `json:"result,omitempty"`
}

// Report is what the checks found.
type Report struct {
	Source   Summary        `json:"source"`
	Target   Summary        `json:"target"`
	Types    map[string]int `json:"sampled_types"` // keys of each type on the source, or in a sample
	Method   string         `json:"method"`        // "replication", "stream" or "scan"
	WayBack  bool           `json:"way_back"`      // the same command with the sides swapped can roll back
	Warnings []string       `json:"warnings,omitempty"`
	Problems []string       `json:"problems,omitempty"` // each prevents the migration

	replaces bool // the target has data that the copy would delete
}

// Summary describes the source or the target.
type Summary struct {
	Address   string `json:"address"`
	Version   string `json:"version"`
	Primaries int    `json:"primaries"`
	Keys      int64  `json:"keys"`
	Memory    int64  `json:"memory_bytes"`
	Libraries int    `json:"function_libraries"`
	Search    int    `json:"search_definitions"` // indexes, and dictionaries as far as they can be listed
}

// Progress is how far a step has come. What is unknown is zero.
type Progress struct {
	Keys        int64 `json:"keys"`
	TotalKeys   int64 `json:"total_keys"`
	Bytes       int64 `json:"bytes"`
	Lag         int64 `json:"lag_bytes"`
	SecondsLeft int64 `json:"seconds_left"`

	WaitingFor string `json:"waiting_for,omitempty"` // what must happen before the numbers move
}

// String formats the event for people, in one or more lines without a final newline.
func (e Event) String() string {
	text := e.Message
	switch {
	case e.Report != nil:
		text = e.Report.text()
	case e.Progress != nil:
		text = e.Progress.text()
	case e.Result != nil:
		text = resultText(e.Result)
	}
	const indent = "          "
	return fmt.Sprintf("%-*s%s", len(indent), e.Step, strings.ReplaceAll(text, "\n", "\n"+indent))
}

func (r *Report) text() string {
	text := "source: " + r.Source.text() + "\ntarget: " + r.Target.text()
	separator := "\ntypes:"
	for _, kind := range slices.Sorted(maps.Keys(r.Types)) {
		text += fmt.Sprintf("%s %d %s", separator, r.Types[kind], kind)
		separator = ","
	}
	text += fmt.Sprintf("\nmethod: %s; way back: %s", r.Method, yesNo(r.WayBack))
	for _, warning := range r.Warnings {
		text += "\nwarning: " + warning
	}
	for _, problem := range r.Problems {
		text += "\nPROBLEM: " + problem
	}
	return text
}

func (s Summary) text() string {
	where := s.Address
	if s.Primaries > 1 {
		where += fmt.Sprintf(" with %d shards", s.Primaries)
	}
	return fmt.Sprintf("%s at %s, %d keys, %d function libraries, %d search definitions, %s",
		s.Version, where, s.Keys, s.Libraries, s.Search, megabytes(s.Memory))
}

func (p *Progress) text() string {
	if p.WaitingFor != "" {
		return "Waiting for " + p.WaitingFor + "."
	}
	text := fmt.Sprintf("%d of %d keys", p.Keys, p.TotalKeys)
	if p.Bytes > 0 {
		text += ", " + megabytes(p.Bytes) + " received"
	}
	if p.Lag > 0 {
		text += fmt.Sprintf(", %d bytes behind", p.Lag)
	}
	if p.SecondsLeft > 0 {
		text += fmt.Sprintf(", about %v left", time.Duration(p.SecondsLeft)*time.Second)
	}
	return text
}

func resultText(r *verify.Result) string {
	text := fmt.Sprintf("%d keys equal, %d different", r.Equal, r.Different)
	if r.Unsure > 0 {
		text += fmt.Sprintf(", %d not fully compared", r.Unsure)
	}
	if r.Busy > 0 {
		text += fmt.Sprintf(", %d too busy to compare", r.Busy)
	}

	for _, e := range r.Examples {
		text += fmt.Sprintf("\ndb %d, key %.200q: %s", e.DB, e.Key, e.Reason)
	}
	if r.FunctionsDiffer {
		text += "\nThe function libraries differ."
	}
	for _, name := range slices.Sorted(maps.Keys(r.Definitions)) {
		text += fmt.Sprintf("\n%.200q: %s", name, r.Definitions[name])
	}
	return text
}

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/(1<<20)) }

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
