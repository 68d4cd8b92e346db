package searchcmd

import (
	"bufio"
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/module"
	"sigrun/internal/module/json/jsoncmd"
	"sigrun/internal/module/search"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// rig runs commands on any number of goroutines, the way that loops do.
type rig struct {
	*search.Service
	table *command.Table
	clock *clock.Manual
}

func newRig(t testing.TB) *rig { return newRigWith(t, keyspace.Options{Databases: 2, Partitions: 4}) }

// newRigWith returns a rig whose queries end a slice whenever they count a step.
func newRigWith(t testing.TB, o keyspace.Options) *rig {
	now, store := clock.NewManual(0), config.New(config.Options{})
	o.Clock = now
	ks, err := keyspace.New(o)
	testkit.NoError(t, err)
	testkit.NoError(t, store.Assign(search.SettingTimeout, "0"))
	if o.Slotted {
		testkit.NoError(t, store.Assign(config.ClusterEnabled, "yes"))
	}
	s := search.New(search.Options{
		Keyspace: ks,
		Config:   store,
		FS:       vfs.NewMem(),
		Clock:    now,
		Logf:     func(logs.Level, string, ...any) {},
		Slice:    search.Slice{Steps: 1},
	})
	t.Cleanup(func() {
		s.Close()
		testkit.NoError(t, ks.Close())
	})
	all := handlers(s)
	maps.Copy(all, hashcmd.Handlers())
	maps.Copy(all, keycmd.Handlers())
	maps.Copy(all, stringcmd.Handlers())
	maps.Copy(all, jsoncmd.Module.Start(&module.Env{Config: store}).Handlers)
	table, err := command.NewTable(slices.Concat(catalog.Specs(), Module.Specs, jsoncmd.Module.Specs), all)
	testkit.NoError(t, err)
	return &rig{s, table, now}
}

func (r *rig) newCtx(workerLock *keyspace.WorkerLock) *command.Ctx {
	return &command.Ctx{
		Tx:       r.Keyspace.NewTxn(workerLock, nil),
		W:        &resp.Writer{},
		Settings: &command.Settings{MaxBulk: 1 << 20, Limits: r.Config.Limits()},
	}
}

// loop returns a function that runs its lines as one transaction, and returns their replies.
func (r *rig) loop() func(lines ...string) string {
	workerLock := r.Keyspace.NewWorkerLock()
	c := r.newCtx(workerLock)
	begin := func(line string) {
		argv := bytes.Fields([]byte(line))
		c.Begin(r.table.LookupReplayed(argv[0]), argv)
		c.Keys = new(command.KeyFinder).Find(c.Spec, argv)
	}
	return func(lines ...string) string {
		workerLock.Lock()
		defer workerLock.Unlock()
		var keys []keyspace.Key
		for _, line := range lines {
			begin(line)
			keys = append(keys, c.Keys...)
		}
		c.W.Buf = c.W.Buf[:0]
		if c.Spec.Is(command.AllPartitions) {
			c.Tx.LockAll()
		} else if len(keys) > 0 {
			c.Tx.Lock(keys)
		}
		defer c.Tx.Unlock()
		for _, line := range lines {
			begin(line)
			if err := c.Spec.Run(c); err != nil {
				c.W.Error(err.Error())
			}
		}
		return string(c.W.Buf)
	}
}

// Each writer moves its token from document to document. A search must find every token once, in
// a document that has it.
func TestSearchesSeeWholeTransactions(t *testing.T) {
	r := newRig(t)
	do := r.loop()
	do("FT.CREATE i SCHEMA g TAG")
	do("HSET a0 g token", "HSET b0 g token")
	var running sync.WaitGroup
	for _, name := range []string{"a", "b"} {
		write, read := r.loop(), r.loop()
		running.Go(func() {
			for i := range 2000 {
				write(fmt.Sprintf("HSET %s%d g none", name, i%9), fmt.Sprintf("HSET %s%d g token", name, (i+1)%9))
			}
		})
		running.Go(func() {
			for i := 0; i < 2000 && !t.Failed(); i++ {
				got := read("FT.SEARCH i @g:{token}")
				if !strings.HasPrefix(got, "*5\r\n:2\r\n") || strings.Count(got, "token") != 2 {
					t.Errorf("found %q, want two documents that each have the token", got)
				}
			}
		})
	}
	running.Wait()
	do("FT.DROPINDEX i DD")
	testkit.Eventually(t, "the memory to be freed", func() bool {
		return r.Keyspace.Used() == r.Keyspace.UsedFor(offheap.Tables)
	})
}

// Every command survives the loss of any argument, and an odd value in its place.
func TestDamagedCommands(t *testing.T) {
	do := newRig(t).loop()
	for _, line := range []string{
		"FT.CREATE i PREFIX 1 k STOPWORDS 1 x SCORE 1 SCHEMA t TEXT WEIGHT 2 g TAG SEPARATOR , n NUMERIC l GEO v VECTOR HNSW 8 TYPE INT8 DIM 2 DISTANCE_METRIC IP M 4",
		"HSET k t one,two,three g a n 1 l 1,1 v ab",
		"FT.PROFILE i SEARCH LIMITED QUERY one|tw* LIMIT 0 1 RETURN 3 t AS t SORTBY n DESC WITHSORTKEYS SLOP 1 INKEYS 1 k INFIELDS 1 t TIMEOUT 9",
		"FT.SEARCH i two FILTER n 0 2 GEOFILTER l 1 1 1 km SUMMARIZE FIELDS 1 t FRAGS 1 LEN 2 HIGHLIGHT TAGS a b WITHSCORES EXPLAINSCORE",
		"FT.SEARCH i one=>[KNN$k@v$b,EF_RUNTIME$e,HYBRID_POLICY,BATCHES] DIALECT 2 PARAMS 6 k 1 b ab e 1",
		"FT.SEARCH i @v:[VECTOR_RANGE$r$b]=>{$epsilon:$e} DIALECT 2 PARAMS 6 r 1 b ab e 1",
		"FT.SPELLCHECK i onn DISTANCE 2 DIALECT 1",
	} {
		words := strings.Fields(line)
		for i := 2; i < len(words); i++ {
			for _, odd := range []string{"", "0", "-1", "0.5", "x", "inf", "2147483647", "9223372036854775807"} {
				got := do(strings.Join(slices.Concat(words[:i], []string{odd}, words[i+1:]), " "))
				reply, err := testkit.ReadReply(bufio.NewReader(strings.NewReader(got)))
				if err != nil || len(reply.Raw) != len(got) {
					t.Fatalf("%s with %q as argument %d: got %q, want one valid reply", line, odd, i, got)
				}
				if words[0] == "FT.CREATE" {
					do("FT.DROPINDEX i")
				}
			}
		}
		if got := do(line); got[0] == '-' {
			t.Fatalf("%s: %s", line, got)
		}
	}
}

func TestFilterReadsEachFieldOnce(t *testing.T) {
	r := newRig(t)
	r.loop()("FT.CREATE i FILTER @a==@b||@a==@a||@b SCHEMA a TEXT")
	if n := len(r.Catalog.Named(0, []byte("i")).Schema().Filter.Inputs); n != 2 {
		t.Errorf("the filter has %d inputs, want 2", n)
	}
}

func TestFormsForReplicasCanBeRepeated(t *testing.T) {
	do := newRig(t).loop()
	for _, line := range []string{
		"FT._CREATEIFNX i SCHEMA a TEXT", "FT._ALTERIFNX i SCHEMA ADD path AS name TAG", "FT._ALIASADDIFNX a i",
		"FT._ALIASDELIFX a", "FT._DROPINDEXIFX i",
	} {
		if got := do(line, line); got != strings.Repeat("+OK\r\n", 2) {
			t.Errorf("%s twice = %q, want OK twice", line, got)
		}
	}
}

func TestNoAnswerDuringALoad(t *testing.T) {
	r := newRig(t)
	search.NewState(r.Service).IgnoreChanges()
	do := r.loop()
	do("FT.CREATE i SCHEMA t TEXT")
	do("HSET k t word")
	if got := do("FT.SEARCH i word"); got[0] != '-' {
		t.Errorf("FT.SEARCH during a load = %q, want an error", got)
	}
}
