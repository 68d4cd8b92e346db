package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"sigrun/bench/cells"
	"sigrun/bench/chart"
	"sigrun/bench/rig"
)

// realWorkloads chooses the cells of these groups, and all others that the chart shows.
const realWorkloads = "real"

var realGroups = []string{"scripts", "cache", "text", "embeddings", "stalls"}

// chartSection is a heading in the chart, and the name and the label of each cell under it.
type chartSection struct {
	heading string
	rows    [][2]string
}

var costSections = []chartSection{
	{"Scripts: CPU, beside Valkey", [][2]string{
		{"bullmq", "a job of BullMQ"},
		{"limiter", "a call of a rate limiter"},
	}},
	{"A cache of JSON, beside Valkey", [][2]string{
		{"doc-mem", "memory per document"},
		{"page-mem", "memory per page of 20"},
		{"doc-mem-zstd", "memory per compressed document"},
		{"page-mem-zstd", "memory per compressed page"},
		{"doc-held-oom", "maxmemory per key held, until OOM"},
		{"doc-held-lru", "maxmemory per key held, with LRU"},
		{"doc-get-zstd", "CPU per GET of a compressed document"},
	}},
	{"Search: CPU per query", [][2]string{
		{"word-tantivy", "one word, beside tantivy"},
		{"any4-tantivy", "any of four words, beside tantivy"},
		{"word-redis", "one word, beside Redis Search"},
		{"any4-redis", "any of four words, beside Redis Search"},
		{"nearest-faiss", "10 nearest, beside FAISS"},
		{"nearest-redis", "10 nearest, beside Redis Search"},
		{"nearest-tagged-redis", "the same with a filter"},
	}},
	{"Large values: CPU, beside Valkey", [][2]string{
		{"set-1m", "SET of 1 MB"},
		{"get-10m", "GET of 10 MB"},
		{"lrange-5m", "LRANGE of 5 MB"},
		{"set-tls-1m", "SET of 1 MB over TLS"},
		{"get-tls-10m", "GET of 10 MB over TLS"},
		{"lrange-tls-5m", "LRANGE of 5 MB over TLS"},
	}},
	{"Heavy commands: time", [][2]string{
		{"stall-aggregate", "FT.AGGREGATE of 300,000 hashes"},
		{"stall-search", "FT.SEARCH with a wildcard and SORTBY"},
		{"stall-mrange", "TS.MRANGE of 5 M samples"},
		{"stall-smembers", "SMEMBERS of 2 M members"},
		{"stall-zunionstore", "ZUNIONSTORE of 2.5 M members"},
		{"stall-sort", "SORT of 2 M members"},
		{"stall-keys", "KEYS over 3 M keys"},
	}},
}

var waitSections = []chartSection{
	{"Longest wait of another client's GET", [][2]string{
		{"stall-aggregate-get", "during FT.AGGREGATE"},
		{"stall-search-get", "during FT.SEARCH"},
		{"stall-mrange-get", "during TS.MRANGE"},
		{"stall-smembers-get", "during SMEMBERS"},
		{"stall-zunionstore-get", "during ZUNIONSTORE"},
		{"stall-sort-get", "during SORT"},
		{"stall-keys-get", "during KEYS"},
	}},
	{"Longest wait of an indexed HSET", [][2]string{
		{"stall-aggregate-hset", "during FT.AGGREGATE"},
		{"stall-search-hset", "during FT.SEARCH"},
	}},
}

func isReal(c *cells.Cell) bool {
	shows := func(s chartSection) bool {
		return slices.ContainsFunc(s.rows, func(row [2]string) bool { return row[0] == c.Name })
	}
	return slices.Contains(realGroups, c.Group) || slices.ContainsFunc(costSections, shows)
}

// writeChart draws Sigrun ÷ peer for the real workloads, or throughput against cores if nothing else was measured.
// Without real workloads, it draws those of the group breadth if there are any.
func writeChart(file string, f figures) error {
	env := f.Environment
	peerVersion, _, _ := strings.Cut(env["peer"], " sha=")
	day, _, _ := strings.Cut(env["began"], "T")
	origin := fmt.Sprintf("%s; %s cores of %s; scale %s; %s", peerVersion, env["cores"], env["cpu"], env["scale"], day)
	if plots := f.plots(); len(plots) > 0 {
		picture := chart.Curves("Million operations per second, by the server's cores", plots, origin)
		return os.WriteFile(file, picture, 0o644)
	}
	isRealAndMeasured := func(c cells.Cell) bool { return isReal(&c) && f.row(c.Name).Ours != nil }
	if f.workloads() != nil && !slices.ContainsFunc(cells.All, isRealAndMeasured) {
		return os.WriteFile(file, drawWorkloads(f, origin), 0o644)
	}
	picture := chart.Chart{
		Title: "Sigrun beside its peers on real workloads",
		Panels: []chart.Panel{
			{Axis: "cost: Sigrun ÷ peer, logarithmic; left is better", Step: 2, Sections: f.sections(costSections)},
			{Axis: "wait: Sigrun ÷ peer, logarithmic; left is better", Step: 10, Sections: f.sections(waitSections)},
		},
		Notes: []string{
			"The wait of GET is the one that 24 of 32 clients stay under. A key may share its lock with the command.",
			"The peer of the heavy commands and the waits is Valkey with the modules of Redis Stack.",
			origin,
		},
	}
	return os.WriteFile(file, picture.SVG(), 0o644)
}

// plots returns the curves of the cells, or nil if a cell was measured that has none.
func (f figures) plots() (plots []chart.Plot) {
	for _, c := range cells.All {
		got, plot := f.row(c.Name), chart.Plot{Heading: c.About}
		if got.Ours == nil {
			continue
		}
		if got.Curve == nil {
			return nil
		}
		for _, at := range got.Curve {
			plot.X = append(plot.X, float64(at.Cores))
			plot.Ours, plot.Peer = append(plot.Ours, at.Ours/1e6), append(plot.Peer, at.Peer/1e6)
		}
		plots = append(plots, plot)
	}
	return plots
}

func (f figures) sections(plan []chartSection) (sections []chart.Section) {
	for _, planned := range plan {
		section := chart.Section{Heading: planned.heading}
		for _, row := range planned.rows {
			name, label := row[0], row[1]
			// A cell is missing if its module has been removed from the tree.
			if at := slices.IndexFunc(cells.All, func(c cells.Cell) bool { return c.Name == name }); at >= 0 {
				section.Rows = append(section.Rows, chartRow(label, &cells.All[at], f.row(name)))
			}
		}
		sections = append(sections, section)
	}
	return sections
}

// chartRow inverts the ratio of a cell in which more is better, so that left is always better.
func chartRow(label string, c *cells.Cell, got row) chart.Row {
	if got.Ratio == nil || *got.Ratio <= 0 {
		return chart.Row{Label: label}
	}
	ratio, bar := *got.Ratio, c.Bar.Value
	if !c.Bar.OfPeer {
		bar /= *got.Peer
	}
	if c.Higher {
		ratio = 1 / ratio
		if c.Bar != cells.NoLimit {
			bar = 1 / bar
		}
	}
	unit := strings.Fields(strings.ReplaceAll(c.Unit, "/", " "))[0] // the label says the rest
	return chart.Row{
		Label: label, Ratio: ratio, Bar: bar,
		Ours: rig.Number(*got.Ours) + " " + unit, Peer: rig.Number(*got.Peer) + " " + unit,
	}
}
