package cells

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/hashslot"
	"sigrun/test/harness"
)

var slotCells = []Cell{
	{"slots-memory", "slots", "× standalone", low, Flat(1.02), Flat(1), slotMemory("k###############"),
		"memory per key of a node with all slots, 16-byte keys and values"},
	{"slots-memory-tag", "slots", "× standalone", low, Flat(1.02), Flat(1), slotMemory("{t}#############"),
		"the same with all keys in one slot"},
	{"slots-get-p1", "slots", "× standalone", low, Flat(1.03), Flat(1), slotSpeed("get-p1"),
		"CPU per GET of such a node, median"},
	{"slots-get-p16", "slots", "× standalone", low, Flat(1.03), Flat(1), slotSpeed("get-p16"),
		"the same in pipelines of 16"},
	{"slots-set-p16", "slots", "× standalone", low, Flat(1.03), Flat(1), slotSpeed("set-p16"), "the same for SET"},
	{"slots-move", "slots", "s", low, Times(0.7), Times(0.4), slotMove(false),
		"atomic migration of 1 M keys under writes, between shards with a replica each"},
	{"slots-move-p99", "slots", "× before", low, Flat(1.5), Flat(1.2), slotMove(true),
		"p99 of those writes meanwhile ÷ before"},
}

// The two servers of besideStandalone.
const (
	standalone = iota
	clustered
)

// besideStandalone returns what compare says of a standalone server and a cluster of one node.
func besideStandalone(compare func(pair [2]*server, o rig.Options) float64) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		var pairs [2][2]*server
		rig.ForBoth(func(who int) { // together, because a new node waits two seconds
			pairs[who][standalone] = r.Start(r.Kind(who))
			pairs[who][clustered] = harness.StartClusterNode(r.NewScope(), r.Kind(who))
			pairs[who][clustered].Run("CLUSTER ADDSLOTSRANGE 0 %d", hashslot.Slots-1)
		})
		return rig.Sample(1, func(who int) float64 {
			pairs[who][clustered].AwaitReply("CLUSTER INFO", "cluster_state:ok")
			return compare(pairs[who], r.Options)
		}).Least()
	}
}

func slotMemory(key string) rig.Runner {
	return besideStandalone(func(pair [2]*server, o rig.Options) float64 {
		var growth [2]float64
		for i, s := range pair {
			idle := rig.Resident(s)
			fillKeys(s, key, value64[:16], o.Scaled(memoryKeys))
			growth[i] = max(settled(s, o)-idle, 1)
		}
		return growth[clustered] / growth[standalone]
	})
}

func slotSpeed(name string) rig.Runner {
	return besideStandalone(func(pair [2]*server, o rig.Options) float64 {
		for _, s := range pair {
			loads[name].prepare(s, o)
		}
		micros := rig.Alternate(o.Rounds, func(i int) float64 {
			cost, _ := cpuPerOp(pair[i], loads[name].loop(o))
			return cost
		})
		var ratios []float64
		for round, cost := range micros[clustered] {
			ratios = append(ratios, cost/max(micros[standalone][round], 0.001))
		}
		return rig.Median(ratios)
	})
}

const (
	movedSlots  = 4096 // from 0 on
	slotWriters = 8    // each waits a millisecond between two writes
)

// slotMove moves slots back and forth between the first two shards.
func slotMove(latency bool) rig.Runner {
	return func(r *rig.Rig) rig.Outcome {
		keys := keysOfMovedSlots(r.Scaled(memoryKeys))
		var notes []string
		out := onClusters(func(c *harness.Cluster, round int, o rig.Options) float64 {
			m := slotMover{from: c.Nodes[round%2], to: c.Nodes[1-round%2], keys: keys}
			if round == 0 {
				m.fill()
			}
			before := m.p99While(func() { time.Sleep(time.Duration(o.Scaled(int64(time.Second)))) })
			during := m.p99While(m.move)
			m.awaitCleanUp()

			seconds := m.took.Seconds()
			notes = append(notes, fmt.Sprintf("%s %.2f s, p99 %.0f → %.0f µs", m.from.Kind, seconds, before, during))
			if latency {
				return during / before
			}
			return seconds
		})(r)
		out.Note = strings.Join(notes, "; ")
		return out
	}
}

func keysOfMovedSlots(n int64) (keys []string) {
	for number := int64(1e11); int64(len(keys)) < n; number++ {
		if key := strconv.AppendInt([]byte("key:"), number, 10); hashslot.Slot(key) < movedSlots {
			keys = append(keys, string(key))
		}
	}
	return keys
}

// slotMover is one migration.
type slotMover struct {
	from, to *server
	keys     []string
	took     time.Duration
}

func (m *slotMover) fill() {
	for keys := range slices.Chunk(m.keys, 1000) {
		var batch [][]string
		for _, key := range keys {
			batch = append(batch, []string{"SET", key, value64})
		}
		rig.PipelineOK(m.from.Client(), batch)
	}
	m.from.Do("WAIT", "1", "0")
}

func (m *slotMover) move() {
	begin := time.Now()
	order := fmt.Sprintf("CLUSTER MIGRATESLOTS SLOTSRANGE 0 %d NODE %s", movedSlots-1, m.to.ID)
	rig.PollUntil(rig.InfoEvery, rig.ReplyTimeout, "the start of the migration",
		func() bool { return m.from.Ask(order).IsOK() })
	rig.PollUntil(rig.InfoEvery, rig.ReplyTimeout, "the end of the migration", func() bool {
		newest := m.from.Do("CLUSTER", "GETSLOTMIGRATIONS").Elems[0]
		state, _ := newest.Get("state")
		if state.Text == "failed" {
			rig.Failf("the migration failed: %v", newest)
		}
		return state.Text == "success"
	})
	m.took = time.Since(begin)
}

// awaitCleanUp keeps the deletion of the source's keys out of the next round.
func (m *slotMover) awaitCleanUp() {
	time.Sleep(m.took / 2) // for the replica
	if m.from.Kind.Name == rig.ContenderNames[ours] {
		m.from.AwaitField("sigrun_cluster_dirty_keys", "0")
	}
}

// p99While returns the p99 of writes to the keys while f runs, in microseconds.
func (m *slotMover) p99While(f func()) float64 {
	var over atomic.Bool
	defer over.Store(true)
	var times [slotWriters][]time.Duration
	var writers []*rig.Job
	for i := range slotWriters {
		keys := traffic.Random(int64(len(m.keys)))(i)
		writers = append(writers, rig.InBackground(func() { times[i] = m.write(keys, &over) }))
	}
	f()
	over.Store(true)
	for _, writer := range writers {
		writer.Wait()
	}
	all := slices.Concat(times[:]...)
	slices.Sort(all)
	return all[len(all)*99/100].Seconds() * 1e6
}

// write writes at least once, and then until it is over or redirected.
func (m *slotMover) write(keys traffic.Numbers, over *atomic.Bool) (times []time.Duration) {
	c := m.from.Dial()
	defer c.Close()
	for len(times) == 0 || !over.Load() {
		begin := time.Now()
		reply := c.Do("SET", m.keys[keys.Next()], value64)
		times = append(times, time.Since(begin))
		if strings.HasPrefix(reply.Text, "MOVED") {
			break
		}
		if reply.IsError() {
			rig.Failf("SET: %s", reply)
		}
		time.Sleep(time.Millisecond)
	}
	return times
}
