package cells

import (
	"net"
	"slices"
	"strings"
	"time"

	"sigrun/bench/rig"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// shardCells measure a cluster of quorum groups with three members each, which share all cores with the generator. The
// column of the peer has the baseline that the cell names, which is Sigrun too.
var shardCells = []Cell{
	shardCell("shards-get-p1", CPUPerOpUnit, 1.05, 1, shardCPU("GET "+coordinatorKeys, 1),
		"CPU of a shard's members per single GET ÷ one group with cluster-enabled"),
	shardCell("shards-get-p16", CPUPerOpUnit, 1.05, 1, shardCPU("GET "+coordinatorKeys, 16),
		"the same in pipelines of 16"),
	shardCell("shards-set-p16", CPUPerOpUnit, 1.05, 1, shardCPU(setCoordinatorKey, 16), "the same for SET"),
	shardCell("shards-idle", "ms CPU/s", 1.2, 1, idleCoordinator,
		"CPU of the coordinator's idle leader with three shards ÷ alone"),
	shardCell("shards-move", "s", 1.5, 1, moveAllKeys, "moving 1 M keys ÷ writing them to a group in pipelines"),
	shardCell("shards-hold", "ms", 8, 5, holdOfMoves,
		"p99 over 200 moves of the slowest SET in each, with its redirection ÷ the median before; syncs of 5 ms"),
	shardCell("shards-kill", "ms", 2, 1.2, shardGap,
		"median time to the next write through the coordinator after kill -9 of another shard's leader ÷ in one group"),
}

func shardCell(name, unit string, bar, goal float64, measure rig.Runner, about string) Cell {
	return Cell{name, "shards", unit, low, Times(bar), Times(goal), rig.OnAllCores(measure), about}
}

// With up to three shards, coordinatorKeys are at the coordinator, and lastShardKey is at the last.
const (
	coordinatorKeys = "{b}:############"
	lastShardKey    = "a"
)

var setCoordinatorKey = "SET " + coordinatorKeys + " " + value64

// startShards returns a cluster whose slots are spread evenly.
func startShards(r *rig.Rig, k harness.Kind, count int) *harness.Shards {
	var groups []*harness.Group
	var numbers []int
	for i := range count {
		groups = append(groups, startGroup(r, k.With("cluster-enabled yes", "quorum-sharded yes")))
		numbers = append(numbers, i)
	}
	s := harness.ShardsOf(r.NewScope(), groups...)
	s.Add(numbers[1:]...)
	return s
}

func startLoneGroup(r *rig.Rig) *harness.Group {
	return startGroup(r, r.Kinds[ours].With("cluster-enabled yes"))
}

func stopGroups(groups ...*harness.Group) {
	for _, g := range groups {
		rig.Stop(g.Members[0].Node)
	}
}

// aloneAndCoordinator returns one group as the peer, and the coordinator of three shards as ours.
func aloneAndCoordinator(r *rig.Rig) [2]deployment {
	coordinator := startShards(r, r.Kinds[ours], 3).Groups[0]
	return [2]deployment{peer: deploymentOf(startLoneGroup(r)), ours: deploymentOf(coordinator)}
}

func shardCPU(command string, pipeline int) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		both := aloneAndCoordinator(r)
		for _, d := range both {
			fillWith(d.servers[0], setCoordinatorKey, quorumKeys)
			d.settle()
		}
		return rig.Sample(r.Rounds, func(who int) float64 {
			d := both[who]
			load := d.sets(r, speedConns, pipeline)
			load.Args = strings.Fields(command)
			return d.cpuPerOp(load)
		}).Medians()
	}
}

// idleCoordinator measures both leaders at the same time, because the cost of idling depends on what else the machine
// does.
func idleCoordinator(r *rig.Rig) rig.Outcome {
	both := aloneAndCoordinator(r)
	time.Sleep(r.Settling(5 * time.Second)) // until the loops rest
	millis := idleMillis(r, both[peer].servers[0], both[ours].servers[0])
	return rig.Outcome{Peer: millis[peer], Ours: millis[ours]}
}

// assign asks the coordinator to give the slots from first to last to a shard.
func assign(coordinator *server, first, last int, to *server) {
	coordinator.Run("CLUSTER MIGRATESLOTS SLOTSRANGE %d %d NODE %s", first, last, to.Do("CLUSTER", "MYID").Text)
}

func moveAllKeys(r *rig.Rig) rig.Outcome {
	var seconds rig.Samples
	for range r.Rounds {
		s := startShards(r, r.Kinds[ours], 2)
		coordinator, target, keys := s.Coordinator(), s.Leader(1), r.Scaled(memoryKeys)
		assign(coordinator, 0, hashslot.Slots-1, coordinator)
		s.AwaitMoves()

		begin := time.Now()
		fillWith(coordinator, setKey, keys)
		seconds[peer] = append(seconds[peer], time.Since(begin).Seconds())
		deploymentOf(s.Groups[0]).settle()

		begin = time.Now()
		assign(coordinator, 0, hashslot.Slots-1, target)
		s.AwaitMoves()
		seconds[ours] = append(seconds[ours], time.Since(begin).Seconds())
		if got := target.Do("DBSIZE").Int(); got < keys {
			rig.Failf("%d of %d keys have arrived", got, keys)
		}
		stopGroups(s.Groups...)
	}
	return seconds.Medians()
}

// holdOfMoves moves a slot back and forth. Its writer has a connection to both leaders, as a cluster client would.
func holdOfMoves(r *rig.Rig) rig.Outcome {
	s := startShards(r, withSlowSyncs(r.Kinds[ours]), 2)
	coordinator, slot := s.Coordinator(), hashslot.Slot([]byte(lastShardKey))
	leaders := [2]*server{s.Leader(1), coordinator}
	writers := [2]*testkit.Client{leaders[0].Dial(), leaders[1].Dial()}
	set := []string{"SET", lastShardKey, value64}
	lone := medianMicros(r.Scaled(500), func() { writers[0].MustDo(set...) }) / 1000

	var holds []float64
	for move := range r.Scaled(200) {
		source, target := move%2, 1-move%2
		order := rig.InBackground(func() { assign(coordinator, slot, slot, leaders[target]) })
		var slowest time.Duration
		rig.PollUntil(0, rig.ReplyTimeout, "the end of a move", func() (moved bool) {
			begin := time.Now()
			moved = writers[source].Do(set...).IsError()
			if moved {
				writers[target].MustDo(set...)
			}
			slowest = max(slowest, time.Since(begin))
			return moved
		})
		order.Wait()
		s.AwaitMoves()
		holds = append(holds, slowest.Seconds()*1000)
	}
	slices.Sort(holds)
	return rig.Outcome{Peer: lone, Ours: holds[len(holds)*99/100], Note: "median " + rig.Number(rig.Median(holds))}
}

func shardGap(r *rig.Rig) rig.Outcome {
	return rig.Sample(r.Rounds, func(who int) float64 {
		if who == peer {
			g := startLoneGroup(r)
			defer stopGroups(g)
			return gapAfterKill(r, g.Leader(), g.Followers()[0].Public.Addr)
		}
		s := startShards(r, r.Kinds[ours], 3)
		defer stopGroups(s.Groups...)
		return gapAfterKill(r, s.Groups[2].Leader(), s.Groups[0].Leader().Public.Addr)
	}).Medians()
}

// gapAfterKill returns the milliseconds until a client can write again that keeps asking at entry.
func gapAfterKill(r *rig.Rig, leader *harness.Member, entry string) float64 {
	scope := r.NewScope()
	leader.Do("SET", lastShardKey, "before")
	begin := time.Now()
	leader.Kill()
	rig.PollUntil(5*time.Millisecond, time.Minute, "a write under a new leader", func() bool {
		reply := setAt(scope, entry)
		if words := strings.Fields(reply.Text); reply.IsError() && words[0] == "MOVED" {
			reply = setAt(scope, words[2])
		}
		return reply.IsOK()
	})
	return time.Since(begin).Seconds() * 1000
}

// setAt writes on a new connection. The reply is empty if that fails.
func setAt(scope *harness.Scope, addr string) (reply testkit.Reply) {
	if socket, err := net.Dial("tcp", addr); err == nil {
		c := testkit.NewClient(scope, socket)
		defer c.Close()
		reply, _ = c.TryDo("SET", lastShardKey, "after")
	}
	return reply
}
