package metrics

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// This file writes Prometheus's text format, version 0.0.4:
// https://prometheus.io/docs/instrumenting/exposition_formats/. Prometheus's own encoder would add more modules to
// the server, so it only serves the tests, as their oracle.

// metricType is the type of a metric, as its TYPE line spells it.
type metricType string

const (
	gauge     metricType = "gauge"
	counter   metricType = "counter"
	summary   metricType = "summary"
	histogram metricType = "histogram"
)

var (
	helpEscaper  = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// page collects the metrics of one scrape. The format wants all samples of a metric to stand together.
type page struct {
	families []*family // in the order of their first samples
	byName   map[string]*family
	fields   map[string]string // INFO field names and values

	userLines      []string // the values of INFO users
	otherDatabases databaseSums
}

// family is a metric with all its samples.
type family struct {
	name, help string
	kind       metricType
	samples    []byte // one line each
}

// family returns the metric of that name, and adds it to the page if it is new.
func (p *page) family(name string, kind metricType) *family {
	f := p.byName[name]
	if f == nil {
		f = &family{name: name, help: help[name], kind: kind}
		p.byName[name] = f
		p.families = append(p.families, f)
	}
	if f.kind != kind {
		panic("BUG: samples of two types under the name " + name)
	}
	return f
}

// sample adds a line. Its name is the metric's, followed by suffix. The labels come from the function labels.
func (f *family) sample(suffix string, labels []string, v float64) {
	f.samples = append(f.samples, f.name+suffix...)
	if len(labels) > 0 {
		f.samples = fmt.Appendf(f.samples, "{%s}", strings.Join(labels, ","))
	}
	f.samples = fmt.Appendf(f.samples, " %s\n", formatFloat(v))
}

// totals adds the two lines that end a summary or a histogram.
func (f *family) totals(labels []string, sum, count float64) {
	f.sample("_sum", labels, sum)
	f.sample("_count", labels, count)
}

// add adds a sample of a gauge or counter.
func (p *page) add(name string, kind metricType, labels []string, v float64) {
	p.family(name, kind).sample("", labels, v)
}

func (p *page) one(name string, kind metricType, v float64) { p.add(name, kind, nil, v) }

// states adds a sample for each state, so that an alert needs no test for absence.
func (p *page) states(name string, all []string, now string) {
	for _, state := range all {
		p.add(name, gauge, labels("state", state), oneIf(state == now))
	}
}

// described adds an unlabelled sample with the given help text, for a metric that is not in the help table.
func (p *page) described(name, text string, kind metricType, v float64) {
	p.one(name, kind, v)
	p.byName[name].help = text
}

func (p *page) append(dst []byte) []byte {
	for _, f := range p.families {
		dst = fmt.Appendf(dst, "# HELP %s %s\n", f.name, helpEscaper.Replace(f.help))
		dst = fmt.Appendf(dst, "# TYPE %s %s\n", f.name, f.kind)
		dst = append(dst, f.samples...)
	}
	return dst
}

// labels takes names and values in turn, and returns each pair as name="value". Scripts choose the names of errors,
// and Prometheus rejects a whole page for one byte that is not UTF-8, so such values are quoted once more.
func labels(pairs ...string) (all []string) {
	for pair := range slices.Chunk(pairs, 2) {
		name, value := pair[0], pair[1]
		if !utf8.ValidString(value) {
			value = strconv.Quote(value)
		}
		all = append(all, name+`="`+labelEscaper.Replace(value)+`"`)
	}
	return all
}

// formatFloat returns the shortest text that parses as v. Go spells NaN, +Inf and -Inf as the format does.
func formatFloat(v float64) string { return strconv.FormatFloat(v, 'g', -1, 64) }
