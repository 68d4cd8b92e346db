package search

import (
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/module/search/searcher"
)

// Profiler collects what a query has done, for FT.PROFILE. A query gets it as Request.Profiler.
type Profiler struct {
	Profiles          []searcher.Profile // the iterator tree of each search
	Stages            []Stage
	Steps             []Stage // aggregation steps, which come after the stages
	Warnings          []string
	Parsing, Planning float64 // milliseconds; vector searches are part of planning

	clock    clock.Clock
	lapStart clock.Mono
}

// Stage is a step from matches to the reply.
type Stage struct {
	Name   string
	Millis float64
	Count  int // number of results
}

// lap returns the milliseconds since the previous lap, and starts a new lap.
func (p *Profiler) lap() float64 {
	began := p.lapStart
	p.lapStart = p.clock.Mono()
	return Millis(p.lapStart.Sub(began))
}

func (p *Profiler) endStage(name string, count int) {
	p.Stages = append(p.Stages, Stage{name, p.lap(), count})
}

// AddStep records a step of an aggregation that has measured itself. Its time does not count for the running stage.
func (p *Profiler) AddStep(name string, count int, elapsed time.Duration) {
	p.Steps = append(p.Steps, Stage{name, Millis(elapsed), count})
	p.lapStart = p.lapStart.Add(elapsed)
}

// EndStage tells the profiler, if there is one, that a step has ended with that many results.
func (v *View) EndStage(name string, count int) {
	if p := v.request.Profiler; p != nil {
		v.profileMatches()
		p.endStage(name, count)
	}
}

// profileMatches records the searches that are not recorded yet.
func (v *View) profileMatches() {
	if v.Budget().Spent() {
		return
	}
	p := v.request.Profiler
	for _, m := range v.matches[len(p.Profiles):] {
		root := m.Profile()
		p.Profiles = append(p.Profiles, root)
		p.endStage("Index", root.Visits)
	}
	p.Warnings = v.Warnings()
}
