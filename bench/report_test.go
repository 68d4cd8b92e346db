package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/bench/chart"
	"sigrun/internal/testkit"
)

func TestMissingInputIsReported(t *testing.T) {
	r := &rig{inputs: inputs(t.TempDir())}
	runs := 0
	shared := once(func(r *rig) string {
		runs++
		return r.inputs.folder("wordnet")
	})
	c := &cell{name: "needy", bar: times(1), run: func(r *rig) outcome { return outcome{note: shared(r)} }}

	var table strings.Builder
	rep := &report{out: &table}
	rep.add(c, c.measure(r))
	rep.add(c, c.measure(r))
	const want = "NOT RUN   `make bench-inputs` has not installed wordnet"
	if strings.Count(table.String(), want) != 2 || runs != 1 || rep.rows[1].NotRun == "" {
		t.Errorf("after %d runs the rows are %+v, and the table is\n%s", runs, rep.rows, table.String())
	}
	if plain, checking := rep.verdict(false), rep.verdict(true); plain != nil || checking == nil {
		t.Errorf("the verdict is %v, and with -check %v", plain, checking)
	}
}

func TestChartNamesRealCells(t *testing.T) {
	chosen, err := chooseCells(realWorkloads)
	testkit.NoError(t, err)
	for _, section := range slices.Concat(costSections, waitSections) {
		for _, row := range section.rows {
			removed := strings.Contains(row[0], "mrange") && !testkit.HasModule("timeseries")
			if !removed && !slices.ContainsFunc(chosen, func(c *cell) bool { return c.name == row[0] }) {
				t.Errorf("-cells %s does not measure %s", realWorkloads, row[0])
			}
		}
	}
}

func TestChartRows(t *testing.T) {
	for _, c := range []struct {
		cell       cell
		peer, ours float64
		want       chart.Row
	}{
		{cell{unit: cpuPerOpUnit, bar: times(0.7)}, 200, 100,
			chart.Row{Ratio: 0.5, Bar: 0.7, Ours: "100 µs", Peer: "200 µs"}},
		{cell{unit: "ms", bar: flat(15)}, 120, 240, chart.Row{Ratio: 2, Bar: 0.125, Ours: "240 ms", Peer: "120 ms"}},
		{cell{unit: "keys", higher: true, bar: times(2)}, 100, 400,
			chart.Row{Ratio: 0.25, Bar: 0.5, Ours: "400 keys", Peer: "100 keys"}},
		{cell{unit: "B/key", bar: noLimit}, 100, 100, chart.Row{Ratio: 1, Ours: "100 B", Peer: "100 B"}},
		{cell{unit: "ms", bar: flat(15)}, none, 100, chart.Row{}},
	} {
		var measured row
		new(report).judge(&c.cell, outcome{peer: c.peer, ours: c.ours}, &measured)
		if got := chartRow("", &c.cell, measured); got != c.want {
			t.Errorf("%v beside %v gives %+v, want %+v", c.ours, c.peer, got, c.want)
		}
	}
}

func TestRedrawTakesTheLastFigures(t *testing.T) {
	dir := t.TempDir()
	save := func(name string, ratio float64) string {
		file := filepath.Join(dir, name)
		measured := row{Cell: "bullmq", Peer: figure(100), Ours: figure(100 * ratio), Ratio: figure(ratio)}
		testkit.NoError(t, figures{Cells: []row{measured}}.write(file))
		return file
	}
	o := flags{from: save("old", 1.41) + "," + save("new", 0.63), chartFile: filepath.Join(dir, "chart.svg")}
	testkit.NoError(t, redraw(o))

	svg, err := os.ReadFile(o.chartFile)
	testkit.NoError(t, err)
	if strings.Contains(string(svg), ">1.41<") || !strings.Contains(string(svg), ">0.63<") {
		t.Errorf("the chart is\n%s", svg)
	}
}

func TestChooseCells(t *testing.T) {
	for list, want := range map[string]string{
		"get-p16":       "get-p16",
		"evict,get-p16": "get-p16 evict-lru evict-lfu",
		"evict, idle":   "idle evict-lru evict-lfu",
	} {
		chosen, err := chooseCells(list)
		testkit.NoError(t, err)
		var names []string
		for _, c := range chosen {
			names = append(names, c.name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%q chose %s; want %s", list, got, want)
		}
	}
	if all, err := chooseCells("all"); err != nil || len(all) != len(cells) {
		t.Errorf("all are %d cells, %v; want %d", len(all), err, len(cells))
	}
	if _, err := chooseCells("get-p16,nonsense"); err == nil {
		t.Error("an unknown name was accepted")
	}
	seen := map[string]bool{}
	for _, c := range cells {
		if seen[c.name] {
			t.Errorf("two cells are named %s", c.name)
		}
		seen[c.name] = true
	}
}
