package cells

import (
	"fmt"
	"math"
	"os"

	"sigrun/bench/rig"
	"sigrun/bench/stages"
	"sigrun/test/harness"
)

// stageCells say how many busy loops each serial stage can serve. The column of the peer has the same figure for the
// plain use of the stage's disk, socket or cache line. A stage that ends at a disk has its bar relative to that.
var stageCells = []Cell{
	stageCell("stage-feed", Flat(16), Flat(64), stage{stages.Feed, 100_000, nanosPerSet},
		"loops of pipelined SETs that the feed can serve (peer: an atomic counter)"),
	stageCell("stage-aof", Times(0.8), Times(0.95), stage{stages.AOF, 1_000_000, nanosPerSet},
		"the same for the AOF's writer with appendfsync everysec (peer: plain writes)"),
	stageCell("stage-raft-log", Times(0.8), Times(0.95), stage{stages.RaftLog, 500_000, nanosPerSet},
		"the same for the log of a quorum group (peer: plain writes and syncs)"),
	stageCell("stage-replica", Flat(16), Flat(64), stage{stages.Replica, 1_000_000, nanosPerSet},
		"the same for the goroutine that reads a primary's stream (peer: plain reads of the socket)"),
	stageCell("stage-hub", Flat(16), Flat(64), stage{stages.Hub, 100_000, nanosPerSet},
		"the same for the pub/sub hub, if a subscriber gets an event of each SET (peer: an atomic counter)"),
	stageCell("stage-hub-unheard", Flat(16), Flat(64), stage{stages.HubUnheard, 100_000, nanosPerSet},
		"the same if the subscriber wants other messages"),
	stageCell("stage-accept", Flat(16), Flat(64), stage{stages.Accept, 2000, nanosPerVisit},
		"the same for accepting, if each connection sends one pipeline (peer: plain accept4)"),

	keepingUp{}.cell("replica-plain", "replica's CPU per HSET (peer: its primary's)"),
	keepingUp{setUp: listenToEvents}.cell("replica-events", "the same with a subscriber to keyspace events on each"),
}

// stage is a measurement of package stages.
type stage struct {
	measure func(stages.Load) stages.Cost
	count   int64
	loop    func(*rig.Rig) float64 // the nanoseconds of a loop for what the stage counts
}

func stageCell(name string, bar, goal Limit, s stage, about string) Cell {
	return Cell{name, "stages", "loops", high, bar, goal, s.run, about}
}

func (s stage) run(r *rig.Rig) rig.Outcome {
	loop := s.loop(r)
	defer r.Cores.FreeGenerator()()
	least := stages.Cost{Stage: math.Inf(1), Plain: math.Inf(1)}
	for range r.Rounds {
		dir := r.Scope.TempDir()
		got := s.measure(stages.Load{Count: int(r.Scaled(s.count)), Keys: r.Keys, Dir: dir, Cores: r.Cores.All})
		least = stages.Cost{Stage: min(least.Stage, got.Stage), Plain: min(least.Plain, got.Plain)}
		harness.Must(os.RemoveAll(dir))
	}
	out := rig.Outcome{Peer: loop / least.Plain, Ours: loop / least.Stage}
	out.Note = fmt.Sprintf("ns: %s, %s; a loop takes %s",
		rig.Number(least.Plain), rig.Number(least.Stage), rig.Number(loop))
	out.Add("serial_ns", [2]float64{peer: least.Plain, ours: least.Stage})
	return out
}

// leastLoopNanos returns the least of the rounds that measure gives in microseconds, on a server with one loop.
func leastLoopNanos(r *rig.Rig, l loadSpec, measure func(s *server) float64) float64 {
	s := r.Start(r.Kind(ours), "io-threads 1")
	defer rig.Stop(s)
	l.prepare(s, r.Options)
	least := math.Inf(1)
	for range r.Rounds {
		least = min(least, measure(s))
	}
	return least * 1000
}

// nanosPerSet is the time of a loop for a SET in pipelines of 16. The server has no feed, which would slow its loop.
var nanosPerSet = rig.Once(func(r *rig.Rig) float64 {
	sets := loads["set-p16"]
	return leastLoopNanos(r, sets, func(s *server) float64 {
		micros, _ := cpuPerOp(s, sets.loop(r.Options))
		return micros
	})
})

// nanosPerVisit is the time of a loop for a client that connects, sends one pipeline of 16 SETs, and leaves.
func nanosPerVisit(r *rig.Rig) float64 {
	visits := loadSpec{command: setKey, pipeline: 16, ops: 16 * 4000}
	return leastLoopNanos(r, visits, func(s *server) float64 {
		load := visits.loop(r.Options)
		load.Reconnect = true
		micros, _ := cpuPerOp(s, load)
		return micros * float64(visits.pipeline)
	})
}

// keepingUp compares the CPU time of a replica with its primary's. Both may use all cores, and get the same set-up.
type keepingUp struct{ setUp func(f *harness.Fleet) }

func (k keepingUp) cell(name, about string) Cell {
	return Cell{name, "stages", CPUPerOpUnit, low, Times(1), Times(0.7), rig.OnAllCores(k.run), about}
}

func (k keepingUp) run(r *rig.Rig) rig.Outcome {
	f := rig.Trial{Replicas: 1, AllCores: true}.Start(r, ours)
	pair := [2]*server{peer: f.Primary, ours: f.Replicas[0]}
	if k.setUp != nil {
		k.setUp(f)
	}
	writes := loadSpec{"HSET doc:############ name user###### age ##", smallKeys, 16, 300_000, "", false}
	var micros rig.Samples
	for range r.Rounds {
		before := [2]int64{rig.CPUNanos(pair[peer]), rig.CPUNanos(pair[ours])}
		ops := writes.loop(r.Options).SendTo(f.Primary)
		rig.CatchUp(f)
		for who, s := range pair {
			micros[who] = append(micros[who], float64(rig.CPUNanos(s)-before[who])/float64(ops)/1000)
		}
	}
	return micros.Least()
}

var indexedReplicaCell = keepingUp{setUp: createIndex}.cell("replica-index", "the same with an index of the hashes")

func createIndex(f *harness.Fleet) {
	f.Primary.Run("FT.CREATE docs ON HASH PREFIX 1 doc: SCHEMA name TEXT age NUMERIC")
}

func listenToEvents(f *harness.Fleet) {
	for _, s := range append([]*server{f.Primary}, f.Replicas...) {
		s.Do("CONFIG", "SET", "notify-keyspace-events", "EA", "client-output-buffer-limit", "pubsub 0 0 0")
		subscribeTo(s, "__keyevent@0__:hset", 1, sinkRead)
	}
}
