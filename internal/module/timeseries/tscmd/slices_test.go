package tscmd_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/timeseries"
	"sigrun/internal/module/timeseries/series"
	"sigrun/internal/module/timeseries/tscmd"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// atPauses has r call f at the end of each slice, as the executor would let other commands run there.
func atPauses(t *testing.T, r *cmdtest.Rig, f func() error) {
	r.Ctx.Settings.EndSlice = func(c *command.Ctx) (err error) {
		if c.Tx.Locks.Held() {
			t.Fatal("a partition is locked at the end of a slice")
		}
		c.Tx.Locks.WithoutWorkerLock(func() { err = f() })
		return err
	}
}

// addSamples adds n samples to a series, at the times from first on.
func addSamples(r *cmdtest.Rig, key string, first, n int) {
	args := []string{"TS.MADD"}
	for time := first; time < first+n; time++ {
		args = append(args, key, fmt.Sprint(time), fmt.Sprint(time*time%101))
	}
	r.Do(args...)
}

// world is a few series, and a client that does all sorts of things to them.
type world struct {
	*maker
	t          *testing.T
	reader     *cmdtest.Rig
	writer     *cmdtest.Rig
	workerLock *keyspace.WorkerLock // for changes that no command of the rig makes
	tx         *keyspace.Txn
}

const worldKeys = 10

// newWorld returns a test world. With asPart, queries run the handlers that give a cluster node's partial reply.
func newWorld(t *testing.T, seed uint64, asPart bool) *world {
	in := startModule(t)
	for name, rule := range in.Gather {
		if asPart && rule.Part != nil {
			in.Handlers[name] = rule.Part
		}
	}
	reader := cmdtest.NewWithRows(t, tscmd.Module.Specs, in.Handlers)
	w := &world{maker: newMaker(moduletest.NewRand(seed)), t: t, reader: reader, writer: reader.Beside()}
	w.workerLock = reader.Keyspace().NewWorkerLock()
	w.tx = reader.Keyspace().NewTxn(w.workerLock, nil)
	w.now += 1200
	return w
}

func (w *world) key() string { return fmt.Sprint("k", w.IntN(worldKeys)) }

func (w *world) do(format string, args ...any) { w.writer.Do(words(format, args...)...) }

// refill creates the series that are missing, each with several chunks, and some rules.
func (w *world) refill() {
	for i := range worldKeys {
		key := fmt.Sprint("k", i)
		if w.writer.Do(words("TS.CREATE %s DUPLICATE_POLICY last %s", key, w.labels())...) != "+OK\r\n" {
			continue
		}
		if w.IntN(3) == 0 {
			w.do("TS.CREATERULE %s %s AGGREGATION sum 50", w.key(), key)
		} else {
			addSamples(w.writer, key, w.now-w.IntN(1200), w.IntN(700))
		}
	}
	w.writer.Do(w.write(w.key())...)
}

func (w *world) globally(f func(g keyspace.Global)) {
	w.workerLock.Lock()
	defer w.workerLock.Unlock()
	w.tx.LockAll()
	defer w.tx.Unlock()
	f(w.tx.Global())
}

func (w *world) defragment() {
	w.workerLock.Lock()
	defer w.workerLock.Unlock()
	var pass keyspace.Compaction
	for !pass.Step(w.tx, 1000) {
	}
}

// changeKey changes one series or two.
func (w *world) changeKey() {
	key, other := w.key(), w.key()
	moduletest.Pick(w.Rand,
		func() { w.writer.Do(w.write(key)...) },
		func() { addSamples(w.writer, key, w.now, 80) },
		func() { w.do("TS.MADD %s %d 1 %s %d 2", key, w.past(), other, w.past()) },
		func() { w.do("TS.DEL %s %d %d", key, w.past(), w.past()) },
		func() { w.do("TS.ALTER %s %s", key, w.labels()) },
		func() { w.do("TS.ALTER %s RETENTION %s", key, w.pick("0", "50", "900")) },
		func() { w.do("TS.ADD %s %d 1 %s", key, w.time(), w.labels()) },
		func() { w.do("TS.CREATERULE %s %s AGGREGATION max 30", key, other) },
		func() { w.do("TS.DELETERULE %s %s", key, other) },
		func() { w.do("%s %s", w.pick("DEL", "UNLINK", "PERSIST"), key) },
		func() { w.do("%s %s %s", w.pick("RENAME", "SET"), key, other) },
		func() { w.do("COPY %s %s REPLACE", key, other) },
		func() { w.do("MOVE %s 1", key) },
		func() { w.do("PEXPIREAT %s %d", key, w.writer.Now().AddMillis(int64(w.IntN(9)))) },
		func() { w.writer.Advance(3) },
	)()
}

// changeAll changes a database as a whole, as a flush, a swap or a full sync does.
func (w *world) changeAll() {
	moduletest.Pick(w.Rand,
		func() { w.globally(func(g keyspace.Global) { g.Flush(-1, false) }) },
		func() { w.globally(func(g keyspace.Global) { g.Flush(0, true) }) },
		func() { w.globally(func(g keyspace.Global) { g.Swap(0, 1) }) },
		func() { w.globally(func(g keyspace.Global) { g.Replace(w.tx.Keyspace().NewStaging()) }) },
	)()
	w.refill()
}

func (w *world) change() {
	switch n := w.IntN(150); {
	case n == 0:
		w.changeAll()
	case n < 8:
		w.defragment()
	default:
		w.changeKey()
	}
}

func (w *world) query() []string {
	query := moduletest.Pick(w.Rand,
		w.rangeByLabels(), w.rangeByLabels(), w.newestByLabels(),
		words("TS.MRANGE - + WITHLABELS FILTER %s", w.filter()),
		words("TS.MREVRANGE - + AGGREGATION twa,last 9 EMPTY FILTER %s", w.filter()),
		words("TS.QUERYINDEX %s", w.filter()),
		words("TS.QUERYLABELS %s", w.pick("LABELS", "VALUES a", "VALUES c FILTER a=1")),
	)
	if strings.HasPrefix(query[0], "TS.M") && w.IntN(2) == 0 {
		return slices.Insert(query, slices.Index(query, "FILTER"), "LATEST")
	}
	return query
}

// misread runs queries with change at their pauses. It returns the first one that does not answer as it did just
// before, when nothing disturbed it.
func (w *world) misread(queries int, change func()) (query []string) {
	for range queries {
		w.refill()
		w.reader.SetNow(w.writer.Now() + 4) // a writer may have begun before the query
		query = w.query()
		w.reader.Ctx.Settings.EndSlice = nil
		tscmd.SetSliceSteps(w.t, 1<<30)
		want := w.reader.Do(query...)

		changes := 12 // so that something is left to read in place
		tscmd.SetSliceSteps(w.t, moduletest.Pick(w.Rand, 1, 100, 700))
		atPauses(w.t, w.reader, func() error {
			if changes > 0 && w.IntN(2) == 0 {
				changes--
				change()
			}
			return nil
		})
		if w.reader.Do(query...) != want {
			return query
		}
	}
	return nil
}

func TestQueriesSeeOneInstant(t *testing.T) {
	for seed := range uint64(testkit.Cases(4, 40)) {
		w := newWorld(t, seed, seed%4 == 3)
		if query := w.misread(150, w.change); query != nil {
			t.Fatalf("seed %d: writes have changed the reply to %s", seed, query)
		}
	}
}

// The control: the test above notices a writer that does not announce its changes.
func TestUnannouncedChangesAreNoticed(t *testing.T) {
	w := newWorld(t, 1, false)
	sneak := func() {
		s := timeseries.Of(w.writer.Object(w.key()))
		last, _ := s.Last()
		s.Put(series.Sample{Time: last.Time, Value: last.Value + 1}, series.KeepLast)
	}
	if w.misread(150, sneak) == nil {
		t.Error("no reply has changed")
	}
}

// Whatever makes a query long, it pauses in proportion, and ends at the pause at which its client has gone.
func TestLongQueriesPause(t *testing.T) {
	testkit.Slow(t)
	r := newRig(t)
	prepare(t, r, moduletest.Counting("TS.ADD many%[1]d 1 1 LABELS is many host h%[1]d;", 5000)+`
		TS.CREATE long LABELS is long; TS.ADD gap 0 1 LABELS is gap; TS.ADD gap 50000 1; TS.CREATE nan LABELS is nan`)
	addSamples(r, "long", 0, 100_000)
	prepare(t, r, "TS.MADD"+moduletest.Counting(" nan %d nan", 50_000))
	least := map[string]int{
		"TS.QUERYINDEX is=many":                                20,
		"TS.QUERYLABELS VALUES host":                           20,
		"TS.MGET FILTER is=many":                               40,
		"TS.MRANGE - + FILTER is=many GROUPBY host REDUCE max": 40,
		"TS.MRANGE - + AGGREGATION avg 9999999 FILTER is=long": 9,
		"TS.MREVRANGE - + FILTER is=long":                      45,
		"TS.MRANGE - + FILTER is=long GROUPBY is REDUCE sum":   55,
		"TS.MRANGE - + AGGREGATION min,max 1 FILTER is=long":   150,
		"TS.MRANGE - + AGGREGATION sum 1 EMPTY FILTER is=gap":  35,
		"TS.MRANGE 5 9 AGGREGATION twa 1 EMPTY FILTER is=nan":  4,
	}
	for _, query := range slices.Sorted(maps.Keys(least)) {
		pauses, last := 0, 0
		atPauses(t, r, func() error {
			pauses++
			if pauses == last {
				return command.ErrAbandoned
			}
			return nil
		})
		if reply := r.Line(query); reply[0] == '-' || pauses < least[query] {
			t.Errorf("%s: %d pauses, want %d: %.50q", query, pauses, least[query], reply)
		}
		for _, last = range []int{1, pauses / 2, pauses} {
			pauses = 0
			if reply := r.Line(query); pauses != last || !strings.HasSuffix(reply, "the client has gone\r\n") {
				t.Errorf("%s made %d pauses, want it to fail at pause %d", query, pauses, last)
			}
		}
	}
}

// Writers make before-images for a query only while memory allows. Beyond that, the query must fail instead of
// returning partial data.
func TestQueryFailsWithoutMemoryForImages(t *testing.T) {
	r := newRig(t)
	writer := r.Beside()
	withoutRoom := &memory.Limiter{Measure: func() int64 { return 0 }}
	r.Ctx.Settings.Memory = &budget.Pool{Limiter: withoutRoom}
	prepare(t, writer, moduletest.Counting("TS.ADD many%d 1 1 LABELS is many;", 1000)+"TS.CREATE long LABELS is long")
	long, random := timeseries.Of(writer.Object("long")), moduletest.NewRand(1)
	for time := range 50_000 { // random values do not compress
		long.Put(series.Sample{Time: int64(time), Value: random.Float64()}, series.Block)
	}

	for label, keys := range map[string]string{"many": moduletest.Counting(" many%d", 1000), "long": "long"} {
		query := "TS.MRANGE - + AGGREGATION count 9999999 FILTER is=" + label
		atPauses(t, r, func() error { return nil })
		if reply := r.Line(query); reply[0] == '-' {
			t.Fatalf("%s without writes: %s", label, reply)
		}
		atPauses(t, r, func() error {
			writer.Line("DEL " + keys)
			testkit.Eventually(t, "the keys to be freed", func() bool { return r.Keyspace().PendingFrees() == 0 })
			return nil
		})
		if reply := r.Line(query); !strings.HasPrefix(reply, "-OOM") {
			t.Errorf("%s: got %.50q, want an OOM error", label, reply)
		}
	}
}
