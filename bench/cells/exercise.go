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
	"breadth-mean": profileBreadth,
	"full-set":     profileFullCache,
	"sidekiq":      sidekiq.profile,
	"celery":       celery.profile,
	"stream":       consumerGroup.profile,
}

// profile runs jobs until even the short calls on their long path have some samples. It leaves no worker blocked.
func (q queue) profile(r *rig.Rig, s *server) {
	const rounds = 100
	round := q.prepare(s, r.Options)
	for range rounds {
		round()
	}
	s.Run("CLIENT KILL TYPE normal")
}

// profileFullCache writes and reads a cache that evicts, under the usual policy and the recommended one. It removes the
// keys of the loads before it.
func profileFullCache(r *rig.Rig, s *server) {
	const rounds = 15
	s.Run("FLUSHALL")
	write, read := fullCache(setCached, 20, 16)(s, r.Options), fullCache(getCached, 20, 16)(s, r.Options)
	for _, policy := range []string{"allkeys-lru", "allkeys-adaptive"} {
		s.Do("CONFIG", "SET", "maxmemory-policy", policy)
		for range rounds {
			write()
			read()
		}
	}
	s.Run("CONFIG SET maxmemory 0 maxmemory-policy noeviction")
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
