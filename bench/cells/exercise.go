package cells

import (
	"time"

	"sigrun/bench/retrieval"
	"sigrun/bench/rig"
)

// profileScale is the part of each load that is run.
const profileScale = 0.5

// profiledWork is the work of the cells that have no entry in loads.
var profiledWork = map[string]func(r *rig.Rig, s *server){
	"bullmq":       func(r *rig.Rig, s *server) { bullMQClient(r.Inputs, 3*r.Scaled(bullMQJobs))(s) },
	"word-tantivy": profileTextQueries,
	"sidekiq":      sidekiq.profile,
	"celery":       celery.profile,
}

// profile runs jobs until they weigh about as much as another load. It leaves no worker blocked.
func (q queue) profile(r *rig.Rig, s *server) {
	const rounds = 25
	round := q.prepare(s, r.Options)
	for range rounds {
		round()
	}
	s.Run("CLIENT KILL TYPE normal")
}

// profileTextQueries repeats the queries until they weigh about as much as another load.
func profileTextQueries(r *rig.Rig, s *server) {
	const rounds = 40
	corpus, _ := startLibrary(r, retrieval.Text)
	engine := retrieval.Server{Node: s, Scorer: "BM25STD", Quiet: r.Settling(time.Second)}.Load(corpus, retrieval.Text)
	for range rounds {
		engine.Meter(retrieval.Word)()
		engine.Meter(retrieval.AnyOfFour)()
	}
}

// Exercise puts the loads of the chosen cells on s, for a CPU profile. It measures nothing.
func Exercise(r *rig.Rig, s *server, chosen []*Cell) {
	o := r.Options
	o.Scale *= profileScale

	loaded := map[string]bool{}
	for _, c := range chosen {
		if work := profiledWork[c.Name]; work != nil {
			work(r, s)
		}
		l, ok := loads[c.Name]
		if !ok {
			continue
		}
		if !loaded[l.needs] {
			l.prepare(s, o)
			loaded[l.needs] = true
		}
		l.loop(o).SendTo(s)
	}
}
