package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"sigrun/bench/chart"
	"sigrun/bench/rig"
)

// workloads returns the last figures of the group breadth or commands, or nil if neither was measured.
func (f figures) workloads() []rig.Workload {
	for _, r := range slices.Backward(f.Cells) {
		if r.Workloads != nil {
			return r.Workloads
		}
	}
	return nil
}

// writeWorkloads writes a line for each workload, with tabs between its figures.
func writeWorkloads(file string, workloads []rig.Workload) error {
	if workloads == nil {
		return errors.New("-tsv needs figures of the group breadth or commands")
	}
	var text strings.Builder
	text.WriteString("workload\tratio\tsigrun_us\tvalkey_us\tredis_us\trounds\n")
	for _, w := range workloads {
		fmt.Fprintf(&text, "%s\t%.3f\t%s\t%s\t%s\t%d\n", w.Name, w.Ratio(),
			figureText(figure(w.Ours)), figureText(figure(w.Valkey)), figureText(figure(w.Redis)), w.Rounds)
	}
	return os.WriteFile(file, []byte(text.String()), 0o644)
}

// drawWorkloads returns the chart of those workloads. The origin says where the figures come from.
func drawWorkloads(f figures, origin string) []byte {
	var all []chart.Ranked
	for _, w := range f.workloads() {
		all = append(all, chart.Ranked{Name: w.Name, Ratio: w.Ratio()})
	}
	title := fmt.Sprintf("CPU time on %d workloads: Sigrun ÷ the best peer", len(all))
	if mean := cmp.Or(f.row("commands-mean").Ours, f.row("breadth-mean").Ours); mean != nil {
		return chart.Ranking(title, all, "The geometric mean is "+rig.Number(*mean)+".", origin)
	}
	return chart.Ranking(title, all, origin)
}
