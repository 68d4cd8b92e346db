package searchcmd

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

const readAll = "FT.SEARCH i * SORTBY t RETURN 2 t x LIMIT 0 999"

// atSlice returns a function that calls f at the end of slice number n, counted from 1.
func atSlice(n int, f func()) func() error {
	return func() error {
		n--
		if n == 0 {
			f()
		}
		return nil
	}
}

func (w *world) rewriteHalf() {
	for i := 0; i < w.keys; i += 2 {
		w.writer.exec(w.fill(fmt.Sprint("HSET d:", i, " ", allFields)))
	}
}

// Each event happens early, in the middle and late in a query, and half of the documents change afterwards.
func TestEventsOfTheWholeIndexDuringAQuery(t *testing.T) {
	flush := func(w *world) { w.writer.lockingAll(func() { w.writer.Tx.Global().Flush(-1, false) }) }
	for name, test := range map[string]struct {
		event  func(w *world)
		reruns int
	}{
		"FT.ALTER":     {func(w *world) { w.writer.exec("FT.ALTER i SCHEMA ADD x TEXT SORTABLE") }, 0},
		"FT.SYNUPDATE": {func(w *world) { w.writer.exec("FT.SYNUPDATE i group w0 w1") }, 0},
		"SWAPDB": {func(w *world) {
			w.writer.lockingAll(func() { w.writer.Tx.Global().Swap(0, 1) })
			w.writer.db = 1
		}, 0},
		"FT.DROPINDEX":    {func(w *world) { w.writer.exec("FT.DROPINDEX i") }, 1},
		"FT.DROPINDEX DD": {func(w *world) { w.writer.exec("FT.DROPINDEX i DD", createHashes) }, 1},
		"FLUSHALL":        {flush, 1},
		"a load": {func(w *world) {
			resume := search.NewState(w.Service).IgnoreChanges()
			w.rewriteHalf()
			resume()
		}, 1},
		"a full sync": {func(w *world) {
			load, keys := search.NewState(w.Service).BeginLoad(), w.Keyspace.NewStaging()
			load.Stage(keys)
			w.writer.lockingAll(func() {
				w.writer.Tx.Global().Replace(keys)
				load.Install(w.writer.Tx.Global(), true)
			})
		}, 1},
	} {
		for quarter := 1; quarter < 4; quarter++ {
			w := newWorld(t, 1, 20)
			got, want := w.compare(readAll, func(slices int) func() error {
				return atSlice(slices*quarter/4, func() {
					test.event(w)
					w.rewriteHalf()
				})
			})
			if test.reruns > 0 {
				want = canonical(w.reader.exec(readAll))
			}
			if got != want || w.reader.reruns != test.reruns {
				t.Fatalf("%s, %d reruns:\n got %s\nwant %s", name, w.reader.reruns, got, want)
			}
			w.verify()
		}
	}
}

// A document whose indexed values stay keeps its id, and only its expiry changes.
func TestAKeyThatHadExpiredStaysAway(t *testing.T) {
	for _, line := range []string{"FT.SEARCH i * NOCONTENT LIMIT 0 99", "FT.SEARCH i same LIMIT 0 0"} {
		w := newWorld(t, 1, 20)
		w.writer.exec("HSET d:99 t same", "PEXPIRE d:99 1")
		w.clock.Advance(time.Second)
		revive := func() { w.writer.exec("HSET d:99 t same") }
		if got, want := w.compare(line, func(int) func() error { return atSlice(1, revive) }); got != want {
			t.Errorf("%s:\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestAQueryStopsWhenItsClientHasGone(t *testing.T) {
	w := newWorld(t, 1, 40)
	for _, template := range append(queries, "FT.SPELLCHECK i w0x", "FT.PROFILE i AGGREGATE QUERY * WITHCURSOR") {
		line, calls := w.fill(template), 0
		got, _ := w.compare(line, func(slices int) func() error {
			calls = -w.random.IntN(slices/2 + 1)
			return func() error {
				calls++
				if calls <= 0 {
					return nil
				}
				w.change()
				return command.ErrAbandoned
			}
		})
		if !strings.Contains(got, command.ErrAbandoned.Error()) || calls != 1 {
			t.Fatalf("%.99s ran %d more slices and gave %.99s, want 0 and ErrAbandoned", line, calls-1, got)
		}
	}
	w.verify()
}

func TestNoSliceEndsInATransaction(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.reader.Settings.EndSlice = func(*command.Ctx) error { return command.ErrAbandoned }
	if got := w.reader.exec(readAll); got.IsError() {
		t.Error(got.Text)
	}
}

// hold begins a transaction on a key, and returns the function that ends it.
func (c *conn) hold(key string, lines ...string) (finish func()) {
	c.workerLock.Lock()
	c.Tx.Locks.LockOne(keyspace.KeyOf([]byte(key)).Hash)
	for _, line := range lines {
		c.begin(line)
		c.run()
	}
	return func() {
		c.Tx.Unlock()
		c.workerLock.Unlock()
	}
}

// A writer that began before the query has made no copy. Its second change must not pass for the old value either.
func TestAQueryStartsAgainForAValueThatItHasMissed(t *testing.T) {
	w := newWorld(t, 1, 20)
	finish := w.writer.hold("d:7", "HSET d:7 x half")
	got := w.reader.query(readAll, atSlice(1, func() {
		w.writer.begin("HSET d:7 t whole x whole")
		w.writer.run()
		finish()
	}))
	if want := w.reader.exec(readAll); canonical(got) != canonical(want) {
		t.Errorf(" got %s\nwant %s", canonical(got), canonical(want))
	}
}

// inOtherPartition returns a key of the index that does not share its partition with key.
func (w *world) inOtherPartition(key string) string {
	partition := func(key string) int {
		return w.Keyspace.WorkerFor(keyspace.KeyOf([]byte(key)), w.Keyspace.Partitions())
	}
	for i := 0; ; i++ {
		if other := fmt.Sprint("d:", i); partition(other) != partition(key) {
			return other
		}
	}
}

func TestAQueryHoldsNothingWhileItWaitsForAPartition(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.Slice.Time = time.Hour // so only the busy partition ends a slice
	want := canonical(w.reader.exec(readAll))
	finish := w.connect(t).hold("d:7")
	waits, done := make(chan struct{}), make(chan string)
	go func() { done <- canonical(w.reader.query(readAll, atSlice(1, func() { close(waits) }))) }()

	<-waits
	other := w.inOtherPartition("d:7")
	for range 100 {
		w.writer.hold(other, w.fill("HSET "+other+" "+allFields))()
		w.writer.query("FT.INFO i", nil)
	}
	finish()
	if got := <-done; got != want {
		t.Errorf(" got %s\nwant %s", got, want)
	}
}

func TestExpiredFieldsNeedOnlyTheirOwnPartitions(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.writer.exec("HSET d:7 n 999", "HPEXPIRE d:7 1 FIELDS 1 n")
	w.clock.Advance(time.Second)
	defer w.writer.hold(w.inOtherPartition("d:7"))()
	got := w.reader.query("FT.SEARCH i '@n:[999 999]' NOCONTENT", func() error { return nil })
	if testkit.Show(got) != "*[:0]" {
		t.Errorf("got %s, want no matches", got)
	}
}

func TestInfoTakesNoLock(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.writer.lockingAll(func() {
		ix := w.Catalog.All()[0]
		ix.Lock()
		defer ix.Unlock()
		info := make(chan string)
		go func() { info <- string(appendInfo(nil, w.Service)) }()
		if got := <-info; !strings.Contains(got, "indexes:2\r") || strings.Contains(got, "memory_indexes:0\r") {
			t.Errorf("got %s, want 2 indexes with nonzero memory", got)
		}
	})
}

func TestAQueryPaysForOldValues(t *testing.T) {
	large := "HSET d:%d x " + strings.Repeat("x", 100<<10)
	small := memory.Usage{Machine: 8 << 20, Room: 4 << 20}
	limiter := &memory.Limiter{Measure: func() int64 { return 0 }}
	limiter.Configure(small.Machine/2, false)
	for name, limit := range map[string]func(*world){
		"its budget": func(w *world) {
			w.reader.Settings.Memory = &budget.Pool{Limiter: limiter, Usage: func() memory.Usage { return small }}
		},
		"the writers": func(w *world) {
			w.writer.lockingAll(func() { w.Memory = func() search.Memory { return search.Memory{Usage: small} } })
		},
	} {
		w := newWorld(t, 1, 60)
		write := func() {
			for i := range w.keys {
				w.writer.exec(fmt.Sprintf(large, i))
			}
		}
		write()
		limit(w)
		const count = "FT.AGGREGATE i * LOAD 1 @t GROUPBY 0 REDUCE COUNT_DISTINCT 1 @t"
		got, _ := w.compare(count, func(int) func() error { return atSlice(1, write) })
		if !strings.Contains(got, "OOM") {
			t.Errorf("beyond the limit of %s, a query gives %s, want an OOM error", name, got)
		}
		w.verify()
	}
}

// A node has said which slots it answers for before its query begins.
func TestSlotsThatLeaveDuringAQuery(t *testing.T) {
	for _, missesValue := range []bool{false, true} {
		r := newRigWith(t, keyspace.Options{Databases: 2, Partitions: 4, Slotted: true})
		w := populate(t, r, 1, 20)
		want, reruns := canonical(w.reader.exec(readAll)), 0
		finish := func() {}
		if missesValue {
			finish, reruns = r.connect(t).hold("d:3", "HSET d:3 x new"), 1
		}
		got := w.reader.query(readAll, atSlice(1, func() {
			finish()
			var slots hashslot.SlotSet
			slots.Add(hashslot.Slot([]byte("d:7")))
			w.writer.lockingAll(func() { w.writer.Tx.HashSlots().Hide(slots) })
			if docs := moduletest.Field(w.writer.exec("FT.INFO i"), "num_docs").Int(); docs != 19 {
				t.Errorf("FT.INFO counts %d documents, want 19", docs)
			}
			w.writer.exec("DEL d:7")
			w.writer.lockingAll(func() { w.writer.Tx.HashSlots().Hide(hashslot.SlotSet{}) })
		}))
		if missesValue {
			want = canonical(w.reader.exec(readAll))
		}
		if canonical(got) != want || w.reader.reruns != reruns {
			t.Errorf("%d reruns:\n got %s\nwant %s", w.reader.reruns, canonical(got), want)
		}
	}
}

// Writers on other goroutines move amounts between documents, in an indexed field and in one outside the schema.
func TestSumsStayWhileWritersRun(t *testing.T) {
	const accounts = 100
	r := newRig(t)
	setUp := r.loop()
	setUp("FT.CREATE i SCHEMA n NUMERIC")
	for i := range accounts {
		setUp(fmt.Sprintf("HSET %d n 10 x 10", i))
	}

	var running sync.WaitGroup
	var done atomic.Bool
	for seed, field := range []string{"n", "x"} {
		write, random := r.loop(), moduletest.NewRand(uint64(seed))
		running.Go(func() {
			for !done.Load() {
				from, to := random.IntN(accounts), random.IntN(accounts)
				write(fmt.Sprint("HINCRBY ", from, " ", field, " -1"), fmt.Sprint("HINCRBY ", to, " ", field, " 1"))
				runtime.Gosched()
			}
		})
	}
	reader := r.connect(t)
	yield := func() error {
		runtime.Gosched()
		return nil
	}
	const sums = "FT.AGGREGATE i * LOAD 1 @x GROUPBY 0 REDUCE SUM 1 @n AS n REDUCE SUM 1 @x AS x"
	for range testkit.Cases(20, 300) {
		if got := testkit.Show(reader.query(sums, yield)); got != `*[:1 *["n" "1000" "x" "1000"]]` {
			t.Errorf("got %s, want both sums to be 1000", got)
			break
		}
	}
	done.Store(true)
	running.Wait()
}

// Long queries take turns, and must not time out because of each other.
func TestTheTimeBetweenSlicesCountsOnlyTowardsTheCeiling(t *testing.T) {
	w := newWorld(t, 1, 20)
	wait := func() error {
		w.clock.Advance(time.Second)
		return nil
	}
	if got := w.reader.query(readAll+" TIMEOUT 1", wait); got.IsError() {
		t.Error(got.Text)
	}
	testkit.NoError(t, w.Config.Assign(search.SettingMaxTimeout, "5000"))
	if got := w.reader.query(readAll, wait); !strings.Contains(got.Text, "Timeout") {
		t.Errorf("got %s, want a timeout error", got)
	}
}
