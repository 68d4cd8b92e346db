package tscmd_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/module/timeseries/tscmd"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// onChange is a keyspace.Tracker. It is called while the writer still has its partitions.
type onChange func(t *keyspace.Txn, k keyspace.Key)

func (f onChange) Changed(t *keyspace.Txn, k keyspace.Key, _ bool) { f(t, k) }
func (onChange) Flushed(*keyspace.Txn)                             {}

// keyInAnotherPartition returns a key that shares its partition with none of the others.
func keyInAnotherPartition(ks *keyspace.Keyspace, others ...string) keyspace.Key {
	partitionOf := func(key string) int { return ks.WorkerFor(keyspace.KeyOf([]byte(key)), ks.Partitions()) }
	for i := 0; ; i++ {
		key := fmt.Sprint(i)
		if !slices.ContainsFunc(others, func(other string) bool { return partitionOf(other) == partitionOf(key) }) {
			return keyspace.KeyOf([]byte(key))
		}
	}
}

func TestRulesLockOnlyTheirOwnPartitions(t *testing.T) {
	r := newRigWith(t, config.Pair{Name: "ts-compaction-policy", Value: "max:10m:0"})
	bystander := keyInAnotherPartition(r.Keyspace(), "a", "b", "c", "d", "moved", "new", "new_MAX_10")
	changed := map[string]bool{}
	r.Ctx.Tx.Track(onChange(func(tx *keyspace.Txn, k keyspace.Key) {
		changed[string(k.B)] = true
		if !tx.Locks.HoldsAll([]keyspace.Key{k}) || tx.Locks.HoldsAll([]keyspace.Key{bystander}) {
			t.Errorf("%s changes %s with the wrong partitions locked", r.Ctx.Argv, k.B)
		}
	}))
	prepare(t, r, `TS.CREATE a; TS.CREATE b; TS.CREATE c; TS.CREATE d; TS.CREATERULE a b AGGREGATION sum 1;
		TS.CREATERULE b c AGGREGATION sum 1; TS.CREATERULE c d AGGREGATION sum 1; TS.MADD a 1 1 a 2 1 a 3 1`)
	for _, line := range []string{
		"TS.ADD a 4 1", "TS.MADD a 5 1", "TS.INCRBY a 1 TIMESTAMP 6", "TS.ADD a 1 7 ON_DUPLICATE sum", "TS.DEL a 1 1",
		"RENAME c moved",
	} {
		clear(changed)
		prepare(t, r, line)
		if !changed["b"] || !changed["d"] {
			t.Errorf("%s changed %v, want b and d among them", line, changed)
		}
	}
	prepare(t, r, "TS.ADD new 1 1; TS.GET new_MAX_10")
}

// A sample in the open bucket of a TWA can change the bucket before.
func TestFirstNumberOfABucketLocksTheDestination(t *testing.T) {
	const rule = "TS.CREATERULE s D AGGREGATION twa 10"
	for _, script := range []string{
		rule + "; TS.MADD s 5 1 s 15 2; TS.ADD s 12 9",
		rule + "; TS.MADD s 5 1 s 15 nan; TS.ADD s 16 9",
		"TS.ADD s 5 1;" + rule + "; TS.ADD s 11 nan; TS.MADD s 15 2 s 12 9",
	} {
		r := newRig(t)
		destination := keyInAnotherPartition(r.Keyspace(), "s")
		setUp := strings.ReplaceAll("TS.CREATE s; TS.CREATE D ;"+script, " D ", " "+string(destination.B)+" ")
		cut := strings.LastIndex(setUp, ";")
		prepare(t, r, setUp[:cut])

		locked := false
		r.Ctx.Tx.Track(onChange(func(tx *keyspace.Txn, k keyspace.Key) {
			locked = locked || string(k.B) == string(destination.B) && tx.Locks.HoldsAll([]keyspace.Key{k})
		}))
		prepare(t, r, setUp[cut+1:])
		if !locked {
			t.Errorf("%s: the destination has not changed under its lock", script)
		}
	}
}

// Clients rewire and feed the same few series at once. None may deadlock, and the effects, in the order in which the
// partitions were held, must give the same data again.
func TestRacingRulesReplay(t *testing.T) {
	const clients, keys = 4, 6
	first := newRig(t)
	var mu sync.Mutex
	var feed []*[]string
	var all sync.WaitGroup
	for seed := range uint64(clients) {
		r, m := first.Beside(), newMaker(moduletest.NewRand(seed))
		var effects *[]string
		r.Ctx.Tx.Track(onChange(func(*keyspace.Txn, keyspace.Key) {
			mu.Lock()
			defer mu.Unlock()
			if effects == nil {
				effects = new([]string)
				feed = append(feed, effects)
			}
		}))
		all.Go(func() {
			for range testkit.Cases(1500, 15_000) {
				effects = nil
				r.Do(rewireOrFeed(m, keys)...)
				if effects != nil {
					*effects = r.Effects()
				}
			}
		})
	}
	all.Wait()

	again := newRig(t)
	for _, effects := range feed {
		for _, line := range *effects {
			prepare(t, again, line)
		}
	}
	const query = "TS.MRANGE - + LATEST FILTER all=1"
	if got, want := again.Line(query), first.Line(query); got != want {
		t.Errorf("the replay has %q, want %q", got, want)
	}
}

func rewireOrFeed(m *maker, keys int) []string {
	a, b := m.IntN(keys), m.IntN(keys)
	add := words("TS.ADD %d %d 1 ON_DUPLICATE sum LABELS all 1", a, m.time())
	return moduletest.Pick(m.Rand, add, add, add,
		words("TS.MADD %d %d 1 %d %d 1", a, m.time(), b, m.time()),
		words("TS.CREATERULE %d %d AGGREGATION sum 5", a, b),
		words(m.pick("TS.DELETERULE %d %d", "RENAMENX %d %d", "TS.DELETERULE %d %d", "RENAME %d %d"), a, b),
		words("TS.GET %d LATEST", a),
	)
}

// Each write gives all series the same newest sample, so a query that mixes two instants shows different ones.
func TestQueriesBesideWriters(t *testing.T) {
	const count = 8
	tscmd.SetSliceSteps(t, 50)
	writer := newRig(t)
	prepare(t, writer, moduletest.Counting("TS.ADD k%d 0 0 RETENTION 1500 LABELS all 1;", count)+"EXISTS k0")
	var readers sync.WaitGroup
	for _, query := range []string{"TS.MGET FILTER all=1", "TS.MRANGE - + AGGREGATION sum 99999999 FILTER all=1"} {
		r := writer.Beside()
		readers.Go(func() { expectEqualEntries(t, r, query) })
	}
	done := make(chan struct{})
	go func() { readers.Wait(); close(done) }()
	for time := 1; ; time++ {
		select {
		case <-done:
			return
		default:
			writer.Line("TS.MADD" + moduletest.Counting(fmt.Sprintf(" k%%d %d %d", time, time), count))
		}
	}
}

func expectEqualEntries(t *testing.T, r *cmdtest.Rig, query string) {
	for range testkit.Cases(300, 3000) {
		entries := r.Ask(t, strings.Fields(query)...).Elems
		for _, entry := range entries {
			if testkit.Show(entry.Elems[2]) != testkit.Show(entries[0].Elems[2]) {
				t.Errorf("%s: got %s and %s, want equal samples",
					query, testkit.Show(entry), testkit.Show(entries[0]))
				return
			}
		}
	}
}
