package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/bench/cells"
	"sigrun/bench/chart"
	"sigrun/bench/rig"
	"sigrun/internal/testkit"
)

func TestMissingInputIsReported(t *testing.T) {
	r := &rig.Rig{Inputs: rig.Inputs(t.TempDir())}
	runs := 0
	shared := rig.Once(func(r *rig.Rig) string {
		runs++
		return r.Inputs.Folder("wordnet")
	})
	c := &cells.Cell{Name: "needy", Bar: cells.Times(1), Run: func(r *rig.Rig) rig.Outcome {
		return rig.Outcome{Note: shared(r)}
	}}

	var table strings.Builder
	rep := &report{out: &table}
	rep.add(c, c.Measure(r))
	rep.add(c, c.Measure(r))
	const want = "NOT RUN   `bench/inputs/install` has not installed wordnet"
	if strings.Count(table.String(), want) != 2 || runs != 1 || rep.rows[1].NotRun == "" {
		t.Errorf("got %d runs and rows %+v, want 1 run and two NOT RUN rows in\n%s", runs, rep.rows, table.String())
	}
	if plain, checking := rep.verdict(false), rep.verdict(true); plain != nil || checking == nil {
		t.Errorf("the verdict is %v, and with -check %v, want an error only with -check", plain, checking)
	}
}

func TestChartNamesRealCells(t *testing.T) {
	chosen, err := chooseCells(realWorkloads)
	testkit.NoError(t, err)
	for _, section := range slices.Concat(costSections, waitSections) {
		for _, row := range section.rows {
			removed := strings.Contains(row[0], "mrange") && !testkit.HasModule("timeseries")
			if !removed && !slices.ContainsFunc(chosen, func(c *cells.Cell) bool { return c.Name == row[0] }) {
				t.Errorf("-cells %s does not measure %s", realWorkloads, row[0])
			}
		}
	}
}

func TestChartRows(t *testing.T) {
	for _, c := range []struct {
		cell       cells.Cell
		peer, ours float64
		want       chart.Row
	}{
		{cells.Cell{Unit: cells.CPUPerOpUnit, Bar: cells.Times(0.7)}, 200, 100,
			chart.Row{Ratio: 0.5, Bar: 0.7, Ours: "100 µs", Peer: "200 µs"}},
		{cells.Cell{Unit: "ms", Bar: cells.Flat(15)}, 120, 240,
			chart.Row{Ratio: 2, Bar: 0.125, Ours: "240 ms", Peer: "120 ms"}},
		{cells.Cell{Unit: "keys", Higher: true, Bar: cells.Times(2)}, 100, 400,
			chart.Row{Ratio: 0.25, Bar: 0.5, Ours: "400 keys", Peer: "100 keys"}},
		{cells.Cell{Unit: "B/key", Bar: cells.NoLimit}, 100, 100, chart.Row{Ratio: 1, Ours: "100 B", Peer: "100 B"}},
		{cells.Cell{Unit: "ms", Bar: cells.Flat(15)}, rig.None, 100, chart.Row{}},
	} {
		var measured row
		new(report).judge(&c.cell, rig.Outcome{Peer: c.peer, Ours: c.ours}, &measured)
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
		t.Errorf("want 0.63 instead of 1.41 in the chart, got\n%s", svg)
	}
}

func TestFilesOfWorkloads(t *testing.T) {
	dir := t.TempDir()
	o := flags{jsonFile: filepath.Join(dir, "json"), tsvFile: filepath.Join(dir, "tsv")}
	rep := &report{out: t.Output()}
	if rep.save(o) == nil {
		t.Error("-tsv without workloads is no error")
	}
	rep.add(&cells.Cell{Name: "breadth-mean"}, cells.Result{Outcome: rig.Outcome{Ours: 0.87, Workloads: []rig.Workload{
		{Name: "won", Rounds: 3, Ours: 1, Valkey: 4, Redis: 2},
		{Name: "lost", Rounds: 12, Ours: 3, Valkey: rig.None, Redis: 2},
	}}})
	testkit.NoError(t, rep.save(o))
	o.from, o.chartFile = o.jsonFile, filepath.Join(dir, "svg")
	testkit.NoError(t, redraw(o))

	for file, wanted := range map[string][]string{
		o.tsvFile:   {"\nwon\t0.500\t1.00\t4.00\t2.00\t3\nlost\t1.500\t3.00\t-\t2.00\t12\n"},
		o.chartFile: {"on 2 workloads", ">lost<", ">1.50<", "mean is 0.87"},
	} {
		text, err := os.ReadFile(file)
		testkit.NoError(t, err)
		for _, want := range wanted {
			if !strings.Contains(string(text), want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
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
			names = append(names, c.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%q chose %s; want %s", list, got, want)
		}
	}
	if all, err := chooseCells("all"); err != nil || len(all) != len(cells.All) {
		t.Errorf("all are %d cells, %v; want %d", len(all), err, len(cells.All))
	}
	if _, err := chooseCells("get-p16,nonsense"); err == nil {
		t.Error("an unknown name was accepted")
	}
	seen := map[string]bool{}
	for _, c := range cells.All {
		if seen[c.Name] {
			t.Errorf("two cells are named %s", c.Name)
		}
		seen[c.Name] = true
	}
}
