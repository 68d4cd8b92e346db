package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/testkit"
)

func init() {
	const group = "slots"
	cells = append(cells, []cell{
		{"slots-memory", group, "× standalone", false, flat(1.02), flat(1), slotMemory("k###############"), "memory per key of a node with all slots, 16-byte keys and values"},
		{"slots-memory-tag", group, "× standalone", false, flat(1.02), flat(1), slotMemory("{t}#############"), "the same with all keys in one slot"},
		{"slots-get-p1", group, "× standalone", false, flat(1.03), flat(1), slotSpeed("get-p1"), "CPU per GET of such a node, median"},
		{"slots-get-p16", group, "× standalone", false, flat(1.03), flat(1), slotSpeed("get-p16"), "the same in pipelines of 16"},
		{"slots-set-p16", group, "× standalone", false, flat(1.03), flat(1), slotSpeed("set-p16"), "the same for SET"},
		{"slots-move", group, "s", false, times(0.7), times(0.4), slotMove(false), "atomic migration of 1 M keys under writes, between shards with a replica each"},
		{"slots-move-p99", group, "× before", false, flat(1.5), flat(1.2), slotMove(true), "p99 of those writes meanwhile ÷ before"},
	}...)
}

// besideStandalone returns what compare says of a standalone server and a cluster of one node.
func (r *rig) besideStandalone(compare func(pair [2]*server) (float64, error)) (outcome, error) {
	var pairs [2][2]*server
	for who, m := range r.makers { // together, because a new node waits two seconds
		busPort, release, err := testkit.ReservePort()
		if err != nil {
			return outcome{}, err
		}
		defer release()
		for i, mode := range []string{"no", "yes"} {
			if pairs[who][i], err = m.start("--cluster-enabled", mode, "--cluster-port", strconv.Itoa(busPort)); err != nil {
				return outcome{}, err
			}
			defer pairs[who][i].stop()
		}
	}
	var ratios [2]float64
	err := inTurns(1, func(who int) (err error) {
		node := pairs[who][1]
		if err = errors.Join(node.insist("OK", "CLUSTER", "ADDSLOTSRANGE", "0", "16383"), node.insist("state:ok", "CLUSTER", "INFO")); err == nil {
			ratios[who], err = compare(pairs[who])
		}
		return err
	})
	return outcome{peer: ratios[peer], ours: ratios[ours]}, err
}

func slotMemory(key string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.besideStandalone(func(pair [2]*server) (float64, error) {
			var growth [2]float64
			for i, s := range pair {
				idle, err1 := resident(s.pid)
				err2 := fillKeys(s, key, value64[:16], r.scaled(memoryKeys))
				full, err3 := settled(s)
				if err := errors.Join(err1, err2, err3); err != nil {
					return 0, err
				}
				growth[i] = max(full-idle, 1)
			}
			return growth[1] / growth[0], nil
		})
	}
}

func slotSpeed(name string) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		return r.besideStandalone(func(pair [2]*server) (float64, error) {
			if err := errors.Join(dataSets["strings"](r, pair[0]), dataSets["strings"](r, pair[1])); err != nil {
				return 0, err
			}
			var micros [2][]float64
			err := inTurns(r.opts.rounds, func(i int) error {
				us, _, err := cpuPerOp(pair[i], r.loop(loads[name]))
				micros[i] = append(micros[i], us)
				return err
			})
			if err != nil {
				return 0, err
			}
			ratios := micros[1]
			for round, standalone := range micros[0] {
				ratios[round] /= max(standalone, 0.001)
			}
			slices.Sort(ratios)
			return ratios[len(ratios)/2], nil
		})
	}
}

const (
	movedSlots  = 4096 // from 0 on
	slotWriters = 8    // each waits a millisecond between two writes
)

// slotMove moves slots back and forth between the first two shards.
func slotMove(latency bool) func(r *rig) (outcome, error) {
	return func(r *rig) (outcome, error) {
		var keys []string
		for i := 0; int64(len(keys)) < r.scaled(memoryKeys); i++ {
			if key := strconv.AppendInt([]byte("key:"), 1e11+int64(i), 10); hashslot.Slot(key) < movedSlots {
				keys = append(keys, string(key))
			}
		}
		var notes []string
		out, err := onClusters(func(c *sixNodes, round int) (float64, error) {
			m := slotMover{from: c.nodes[round%2], to: c.nodes[1-round%2], keys: keys}
			if err := m.prepare(round == 0); err != nil {
				return 0, err
			}
			before, err1 := m.p99While(func() error { time.Sleep(time.Duration(r.scaled(1e9))); return nil })
			during, err2 := m.p99While(m.move)
			notes = append(notes, fmt.Sprintf("%s %.2f s, p99 %.0f → %.0f µs", m.from.name, m.took.Seconds(), before, during))
			if err := errors.Join(err1, err2, m.awaitCleanUp()); err != nil || latency {
				return during / before, err
			}
			return m.took.Seconds(), nil
		})(r)
		out.note = strings.Join(notes, "; ")
		return out, err
	}
}

// slotMover is one migration.
type slotMover struct {
	from, to *server
	keys     []string
	took     time.Duration
}

func (m *slotMover) prepare(fill bool) error {
	if !fill {
		return nil
	}
	wire := testkit.AppendCommand(nil, "CLIENT", "REPLY", "OFF")
	for batch := range slices.Chunk(m.keys, 1000) {
		for _, key := range batch {
			wire = testkit.AppendCommand(wire, "SET", key, value64)
		}
		if _, err := m.from.control.conn.Write(wire); err != nil {
			return err
		}
		wire = wire[:0]
	}
	return errors.Join(m.from.insist("OK", "CLIENT", "REPLY", "ON"), m.from.insist(":1", "WAIT", "1", "0"))
}

func (m *slotMover) move() error {
	id, err := m.to.control.do("CLUSTER", "MYID")
	begin := time.Now()
	err = errors.Join(err, m.from.insist("OK", "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", strconv.Itoa(movedSlots-1), "NODE", id.Text))
	for ; err == nil; time.Sleep(infoEvery) {
		var jobs testkit.Reply
		if jobs, err = m.from.control.do("CLUSTER", "GETSLOTMIGRATIONS"); err != nil {
			break
		}
		switch state, _ := jobs.Elems[0].Get("state"); state.Text {
		case "success":
			m.took = time.Since(begin)
			return nil
		case "failed":
			err = fmt.Errorf("the migration failed: %v", jobs.Elems[0])
		}
	}
	return err
}

// awaitCleanUp keeps the deletion of the source's keys out of the next round.
func (m *slotMover) awaitCleanUp() error {
	time.Sleep(m.took / 2) // for the replica
	if m.from.name == "peer" {
		return nil
	}
	return m.from.insist("dirty_keys:0", "INFO", "sigrun")
}

// p99While returns the p99 of writes to the keys while f runs, in microseconds.
func (m *slotMover) p99While(f func() error) (float64, error) {
	var stop atomic.Bool
	var writers sync.WaitGroup
	var times [slotWriters][]time.Duration
	var errs [slotWriters + 1]error
	for i := range slotWriters {
		writers.Go(func() { times[i], errs[i] = m.write(random(int64(len(m.keys)))(i), &stop) })
	}
	errs[slotWriters] = f()
	stop.Store(true)
	writers.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return 0, err
	}
	all := slices.Sorted(slices.Values(slices.Concat(times[:]...)))
	return all[len(all)*99/100].Seconds() * 1e6, nil
}

// write writes until it is stopped or redirected.
func (m *slotMover) write(src numbers, stop *atomic.Bool) (times []time.Duration, err error) {
	c, err := dial(m.from.addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	for ; err == nil && (len(times) == 0 || !stop.Load()); time.Sleep(time.Millisecond) {
		begin := time.Now()
		var reply testkit.Reply
		reply, err = c.do("SET", m.keys[src.next()], value64)
		times = append(times, time.Since(begin))
		if strings.HasPrefix(reply.Text, "MOVED") {
			return times, nil
		}
	}
	return times, err
}
