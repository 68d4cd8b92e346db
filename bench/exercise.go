package main

import (
	"time"

	"sigrun/bench/retrieval"
)

// profileScale is the part of each load that is run.
const profileScale = 0.5

// profiledWork is the work of the cells that have no entry in loads.
var profiledWork = map[string]func(r *rig, s *server){
	"bullmq":       func(r *rig, s *server) { bullMQClient(r.inputs, 3*r.scaled(bullMQJobs))(s) },
	"word-tantivy": profileTextQueries,
}

// profileTextQueries repeats the queries until they weigh about as much as another load.
func profileTextQueries(r *rig, s *server) {
	const rounds = 40
	corpus, _ := startLibrary(r, retrieval.Text)
	engine := retrieval.Server{Node: s, Scorer: "BM25STD", Quiet: r.settling(time.Second)}.Load(corpus, retrieval.Text)
	for range rounds {
		engine.Meter(retrieval.Word)()
		engine.Meter(retrieval.AnyOfFour)()
	}
}

// exercise puts the loads of the chosen cells on s, for a CPU profile. It measures nothing.
func exercise(r *rig, s *server, chosen []*cell) {
	o := r.options
	o.scale *= profileScale

	loaded := map[string]bool{}
	for _, c := range chosen {
		if work := profiledWork[c.name]; work != nil {
			work(r, s)
		}
		l, ok := loads[c.name]
		if !ok {
			continue
		}
		if !loaded[l.needs] {
			l.prepare(s, o)
			loaded[l.needs] = true
		}
		l.loop(o).sendTo(s)
	}
}
