package migrate

import (
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/tools/shared/verify"
)

// Step names a part of a migration.
type Step string

// The steps, in order. Done comes last, unless the run fails.
const (
	Checking    Step = "check"
	Copying     Step = "copy"
	Verifying   Step = "verify"
	CuttingOver Step = "cut-over"
	Draining    Step = "drain"
	Done        Step = "done"
)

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
	Sentinel  string `json:"sentinel,omitempty"` // if Address is a Sentinel's, its name for the primary
	Version   string `json:"version"`
	Primaries int    `json:"primaries"`
	Keys      int64  `json:"keys"`
	Memory    int64  `json:"memory_bytes"`
	Libraries int    `json:"function_libraries"`
	Search    int    `json:"search_definitions"` // indexes, and dictionaries as far as they can be listed
}

func (r *Report) text() string {
	text := "source: " + r.Source.text() + "\ntarget: " + r.Target.text()
	separator := "\ntypes:"
	for _, kind := range slices.Sorted(maps.Keys(r.Types)) {
		text += fmt.Sprintf("%s %d %s", separator, r.Types[kind], kind)
		separator = ","
	}
	text += fmt.Sprintf("\nmethod: %s; way back: %s", r.Method, r.wayBackText())
	for _, warning := range r.Warnings {
		text += "\nwarning: " + warning
	}
	for _, problem := range r.Problems {
		text += "\nPROBLEM: " + problem
	}
	return text
}

func (r *Report) wayBackText() string {
	switch {
	case !r.WayBack:
		return "no"
	case r.Method == byReplication:
		return "yes"
	}
	return "yes, by a full copy"
}

func (s Summary) text() string {
	where := s.Address
	if s.Sentinel != "" {
		where = fmt.Sprintf("%q of the Sentinel %s", s.Sentinel, s.Address)
	} else if s.Primaries > 1 {
		where += fmt.Sprintf(" with %d shards", s.Primaries)
	}
	return fmt.Sprintf("%s at %s, %d keys, %d function libraries, %d search definitions, %s",
		s.Version, where, s.Keys, s.Libraries, s.Search, megabytes(s.Memory))
}

func resultText(r *verify.Result) string {
	text := fmt.Sprintf("%d keys equal, %d different", r.Equal, r.Different)
	if r.Unsure > 0 {
		text += fmt.Sprintf(", %d not fully compared", r.Unsure)
	}
	if r.Busy > 0 {
		text += fmt.Sprintf(", %d too busy to compare", r.Busy)
	}

	for _, e := range slices.Concat(r.Examples, r.BusyKeys) {
		text += fmt.Sprintf("\n%v: %s", e, e.Reason)
	}
	if r.Busy > 0 {
		text += "\nA cutover, or verify with --pause, compares busy keys while writes wait. --exclude leaves keys out."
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
