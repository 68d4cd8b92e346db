//go:build clients

package clients

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"sigrun/test/harness"
)

// shardStage is a change of the cluster.
type shardStage struct {
	name   string
	change func(s *harness.Shards)
	idle   bool // the library makes no call during the change
	// cuts says that calls can lose their reply. A library may then report an error, or append twice.
	cuts bool
}

var shardStages = []shardStage{
	{name: "start", change: func(*harness.Shards) {}},
	{name: "grow", change: func(s *harness.Shards) { s.Add(1, 2) }},
	{name: "kill a leader", change: func(s *harness.Shards) { killLeader(s.Groups[1]) }, cuts: true},
	{name: "kill the coordinator's leader", change: func(s *harness.Shards) { killLeader(s.Groups[0]) }, cuts: true},
	{name: "shrink", change: func(s *harness.Shards) { s.Remove(2) }},
	{name: "stop the removed group", change: stopLastGroup, cuts: true},
	{name: "shrink and stop unnoticed", change: removeAndStop, idle: true, cuts: true},
}

// killLeader leaves it dead, so that a library gets no redirection from it.
func killLeader(g *harness.Group) {
	g.Leader().Kill()
	g.Leader()
}

func stopLastGroup(s *harness.Shards) {
	last := len(s.Groups) - 1
	for _, m := range s.Groups[last].Members {
		m.Kill()
	}
	s.Groups = s.Groups[:last]
}

func removeAndStop(s *harness.Shards) {
	s.Remove(len(s.Groups) - 1)
	stopLastGroup(s)
}

// TestClusterOfShards takes each library through all shardStages, and accounts for each of its writes.
func TestClusterOfShards(t *testing.T) {
	libraries := maps.Clone(clusterLibraries)
	libraries["go-redis"] = goRedisCluster(2 * time.Second) // as docs/operating/shards.md advises
	for library, connect := range libraries {
		t.Run(library, func(t *testing.T) {
			s := harness.StartShards(t, 3, 3)
			s.Add()
			w := &listWriter{t: t, library: library, client: connect(t, coordinatorPorts(s))}
			for _, stage := range shardStages {
				stage.run(t, s, w)
			}
		})
	}
}

// coordinatorPorts returns the seeds that docs/operating/shards.md asks for.
func coordinatorPorts(s *harness.Shards) (ports []string) {
	for _, m := range s.Groups[0].Members {
		ports = append(ports, m.Public.Port)
	}
	return ports
}

func (stage shardStage) run(t *testing.T, s *harness.Shards, w *listWriter) {
	first := len(w.writes)
	if stage.idle {
		stage.change(s)
	}
	stop := w.start()
	if !stage.idle {
		stage.change(s)
	}
	changed := time.Now()
	awaitWorking(w)
	stop()
	took := time.Since(changed).Round(100 * time.Millisecond)

	copies, failures, doubled := awaitAcknowledged(t, s, w), map[string]int{}, 0
	for token := first; token < len(w.writes); token++ {
		if err := w.writes[token].err; err != nil {
			failures[fmt.Sprintf("%.100s", err)]++
		}
		if copies[token] > 1 {
			doubled++
		}
	}
	t.Logf("%s: %d writes, 0 lost, %d doubled; working after %v; errors: %v",
		stage.name, len(w.writes)-first, doubled, took, failures)
	if !stage.cuts && doubled+len(failures) > 0 {
		t.Errorf("%s: the application saw errors or duplicate writes, want none", stage.name)
	}
}

// awaitAcknowledged returns how often each token is in its list, once all acknowledged ones of all stages are.
func awaitAcknowledged(t *testing.T, s *harness.Shards, w *listWriter) map[int]int {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		copies, lost := w.audit(s.Do)
		if len(lost) == 0 {
			return copies
		}
		if time.Since(began) > shardWaitLimit {
			t.Fatalf("these acknowledged writes are missing: %v", lost)
		}
	}
}
