package metrics

import (
	"bytes"
	"slices"
	"strconv"
	"unicode/utf8"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// The two types of single values.
const (
	gauge   = dto.MetricType_GAUGE
	counter = dto.MetricType_COUNTER
)

// page collects the metrics of one scrape.
type page struct {
	families []*dto.MetricFamily // in the order of their first samples
	byName   map[string]*dto.MetricFamily
	fields   map[string]string // of INFO
}

// sample adds a sample, whose value the caller fills in.
func (p *page) sample(name string, kind dto.MetricType, labels []*dto.LabelPair) *dto.Metric {
	f := p.byName[name]
	if f == nil {
		f = &dto.MetricFamily{Name: &name, Type: &kind, Help: new(help[name])}
		p.byName[name] = f
		p.families = append(p.families, f)
	}
	m := &dto.Metric{Label: labels}
	f.Metric = append(f.Metric, m)
	return m
}

// add adds a sample of a gauge or counter.
func (p *page) add(name string, kind dto.MetricType, labels []*dto.LabelPair, v float64) {
	m := p.sample(name, kind, labels)
	if kind == counter {
		m.Counter = &dto.Counter{Value: &v}
	} else {
		m.Gauge = &dto.Gauge{Value: &v}
	}
}

func (p *page) one(name string, kind dto.MetricType, v float64) { p.add(name, kind, nil, v) }

// described is one for a metric whose help text is not in the table.
func (p *page) described(name, text string, kind dto.MetricType, v float64) {
	p.one(name, kind, v)
	p.byName[name].Help = &text
}

func (p *page) append(dst []byte) []byte {
	b := bytes.NewBuffer(dst)
	for _, f := range p.families {
		if _, err := expfmt.MetricFamilyToText(b, f); err != nil {
			panic("BUG: " + err.Error()) // samples of two types under one name
		}
	}
	return b.Bytes()
}

// labels pairs names and values, given in turn. Scripts choose the names of errors, and
// Prometheus rejects a whole page for one byte that is not UTF-8, so such values are quoted.
func labels(pairs ...string) (all []*dto.LabelPair) {
	for pair := range slices.Chunk(pairs, 2) {
		value := pair[1]
		if !utf8.ValidString(value) {
			value = strconv.Quote(value)
		}
		all = append(all, &dto.LabelPair{Name: &pair[0], Value: &value})
	}
	return all
}
