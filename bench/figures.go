package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"sigrun/bench/rig"
)

// figures are the results of a run, as its JSON file has them.
type figures struct {
	Environment map[string]string `json:"environment"`
	Cells       []row             `json:"cells"`
}

// row is one line of the table. A figure that does not exist is left out.
type row struct {
	Cell   string             `json:"cell"`
	Unit   string             `json:"unit"`
	Peer   *float64           `json:"peer,omitempty"`
	Ours   *float64           `json:"ours,omitempty"`
	Ratio  *float64           `json:"ratio,omitempty"`
	Bar    string             `json:"bar"`
	Goal   string             `json:"goal"`
	Held   bool               `json:"bar_held"`
	Met    bool               `json:"goal_met"`
	More   map[string]float64 `json:"more,omitempty"`
	Curve  []rig.Point        `json:"curve,omitempty"`
	Error  string             `json:"error,omitempty"`
	NotRun string             `json:"not_run,omitempty"` // the reason

	Workloads []rig.Workload `json:"workloads,omitempty"`
}

// row returns the last row of a cell, or an empty one.
func (f figures) row(cell string) row {
	for _, r := range slices.Backward(f.Cells) {
		if r.Cell == cell {
			return r
		}
	}
	return row{}
}

func (f figures) write(file string) error {
	text, err := json.MarshalIndent(f, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

// readFigures returns the rows of all files, in the environment of the first.
func readFigures(files ...string) (all figures, err error) {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return all, err
		}
		var f figures
		if err := json.Unmarshal(text, &f); err != nil {
			return all, fmt.Errorf("%s: %w", file, err)
		}
		if all.Environment == nil {
			all.Environment = f.Environment
		}
		all.Cells = append(all.Cells, f.Cells...)
	}
	return all, nil
}
