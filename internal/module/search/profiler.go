package search

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search/searcher"
)

// Profiler stands in for the Caller of a command, and collects what its queries have done.
type Profiler struct {
	command.Caller
	Profiles          []searcher.Profile
	Stages            []Stage
	Warnings          []string
	Parsing, Planning float64 // milliseconds; vector searches are part of planning

	last int64 // when the previous lap ended
}

// MayUsePrefixes allows for a command without a Caller.
func (p *Profiler) MayUsePrefixes(prefixes []string, write bool) bool {
	return p.Caller == nil || p.Caller.MayUsePrefixes(prefixes, write)
}

// Stage is a step from matches to the reply.
type Stage struct {
	Name   string
	Millis float64
	Count  int
}

// lap returns the milliseconds since the last one.
func (v *View) lap() float64 {
	began := v.profiler.last
	v.profiler.last = v.service.Clock.Mono()
	return float64(v.profiler.last-began) / 1e6
}

// Stage tells FT.PROFILE, if it runs, that a step has ended with that many results.
func (v *View) Stage(name string, count int) {
	p := v.profiler
	if p == nil {
		return
	}
	v.endMatching()
	p.Stages = append(p.Stages, Stage{name, v.lap(), count})
}

// endMatching records the queries that are not recorded yet.
func (v *View) endMatching() {
	p := v.profiler
	if v.Budget().Spent() {
		return
	}
	for _, m := range v.matches[len(p.Profiles):] {
		root := m.Profile()
		p.Profiles, p.Stages = append(p.Profiles, root), append(p.Stages, Stage{"Index", v.lap(), root.Visits})
	}
	p.Warnings = v.Warnings()
}
