package defrag_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/config"
	"sigrun/internal/datatype/array/arraycmd"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/hash/hashcmd"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/list"
	"sigrun/internal/datatype/list/listcmd"
	"sigrun/internal/datatype/pathhash/pathhashcmd"
	"sigrun/internal/datatype/set/setcmd"
	"sigrun/internal/datatype/stream"
	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
)

// rig runs commands and slices of defragmentation in turns.
type rig struct {
	*cmdtest.Rig
	t          *testing.T
	workerLock *keyspace.WorkerLock
	tx         *keyspace.Txn
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, Rig: cmdtest.New(t, keycmd.Handlers(), stringcmd.Handlers(), listcmd.Handlers(), setcmd.Handlers(),
		hashcmd.Handlers(), zsetcmd.Handlers(), streamcmd.Handlers(), arraycmd.Handlers(), pathhashcmd.Handlers())}
	limits := *config.New(config.Options{}).Limits()
	limits.ListSize, limits.StreamNodes = 3, 3 // many nodes, and so an index and a deep tree
	r.Ctx.Settings.Limits = &limits
	r.workerLock = r.Keyspace().NewWorkerLock()
	r.tx = r.Keyspace().NewTxn(r.workerLock, nil)
	return r
}

func (r *rig) step(pass *keyspace.Compaction, budget int) (done bool) {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	return pass.Step(r.tx, budget)
}

func (r *rig) withAll(f func()) {
	r.workerLock.Lock()
	defer r.workerLock.Unlock()
	r.tx.LockAll()
	defer r.tx.Unlock()
	f()
}

// check verifies the structures of all values.
func (r *rig) check() {
	r.withAll(func() {
		r.tx.Database().Each(func(o value.Object) {
			switch {
			case o.Table() != nil:
				testkit.NoError(r.t, o.Table().Check(o.Heap))
			case stream.Is(o):
				testkit.NoError(r.t, stream.Of(o).Check())
			case list.Is(o):
				l := list.Of(o)
				if q, ok := l.Quick(); ok {
					testkit.NoError(r.t, q.Check())
				}
			}
		})
	})
}

// A dataType is command lines, in which $k is a key, $n a number and $v a value that depends on
// the number. A semicolon separates commands.
type dataType struct {
	name, add string
	others    []string
	read      string
}

var dataTypes = []dataType{
	{"string", "SET $k $v", []string{"APPEND $k $n", "EXPIRE $k 1$n", "GET $k"}, "GET $k;TTL $k"},
	{
		"list", "RPUSH $k $v", []string{"LPOP $k 2", "LPUSH $k $v", "LINDEX $k $n", "LSET $k $n x", "LREM $k 1 $v"},
		"LRANGE $k 0 -1",
	},
	{"set", "SADD $k $v", []string{"SREM $k $v", "SISMEMBER $k $v"}, "SMEMBERS $k"},
	{"intset", "SADD $k $n", []string{"SREM $k $n"}, "SMEMBERS $k"},
	{"hash", "HSET $k f$n $v", []string{"HDEL $k f$n", "HEXPIRE $k 1$n FIELDS 1 f$n", "HGET $k f$n"}, "HGETALL $k"},
	{
		"zset", "ZADD $k 7 $v", []string{"ZREM $k $v", "ZINCRBY $k $n $v", "ZRANK $k $v", "ZPOPMIN $k"},
		"ZRANGE $k 0 -1 WITHSCORES",
	},
	{
		"stream", "XADD $k 1-* f $v;XGROUP CREATE $k g 0;XREADGROUP GROUP g c STREAMS $k >",
		[]string{
			"XDEL $k 1-$n", "XACK $k g 1-$n", "XCLAIM $k g c$n 0 1-$n", "XGROUP DELCONSUMER $k g c$n",
			"XGROUP CREATE $k g$n 0",
		},
		"XRANGE $k - +;XPENDING $k g - + 99999",
	},
	{
		"claimed", "XADD $k IDMP p$n i * f v;XADD $k IDMP p $v * f v;XGROUP CREATE $k g 0;" +
			"XREADGROUP GROUP g c CLAIM 9 STREAMS $k >;XNACK $k g FAIL IDS 1 1700000000000-$n",
		[]string{"XACKDEL $k g IDS 1 1700000000000-$n", "XREADGROUP GROUP g c$n CLAIM 0 COUNT 2 STREAMS $k >"},
		"XINFO STREAM $k FULL COUNT 0",
	},
	{"array", "ARSET $k $n0 $v", []string{"ARDELRANGE $k $n0 $n9", "ARSET $k $n $v"}, "ARSCAN $k 0 99999"},
	{
		"pathhash", "PHMSET $k $n FIELDS 1 f $v wide FIELDS 1 f$n $v", []string{"PHDEL $k wide f$n", "PHPATHDEL $k $n"},
		"PHPATHSCAN $k 0 COUNT 9999;PHGETALL $k 96;PHGETALL $k wide",
	},
}

// run runs the commands of a template and returns their replies.
func (r *rig) run(template, key string, n int) (replies string) {
	size := n % 7 * 9
	if n%97 == 96 {
		size = 5000 // too large to be stored inline
	}
	number := strconv.Itoa(n)
	template = strings.ReplaceAll(strings.ReplaceAll(template, "$k", key), "$n", number)
	for line := range strings.SplitSeq(strings.ReplaceAll(template, "$v", "v"+number+strings.Repeat(".", size)), ";") {
		replies += r.Line(line)
	}
	return replies
}

const (
	modelKeys     = 12  // keys per type; the first is large
	modelElements = 700 // elements in a large value
)

// contents is all that the keys of the model hold.
func (r *rig) contents() (all []string) {
	for _, typ := range dataTypes {
		for i := range modelKeys {
			lines := strings.Fields(r.run(typ.read, fmt.Sprint(typ.name, i), 0))
			if typ.read == "SMEMBERS $k" || strings.Contains(typ.read, "HGETALL") {
				slices.Sort(lines)
			}
			all = append(all, lines...)
		}
	}
	return all
}

// twins gives the same commands to two keyspaces, of which only one is defragmented.
type twins struct {
	moving, model *rig
	random        *rng.Source
	pass          keyspace.Compaction
	ballast       []func() // each frees a block
}

func (w *twins) intn(n int) int { return int(w.random.Uint64n(uint64(n))) }

func (w *twins) run(template, key string, n int) {
	if got, want := w.moving.run(template, key, n), w.model.run(template, key, n); got != want {
		w.model.t.Fatalf("%s with %s and %d: got %q, want %q", template, key, n, got, want)
	}
	// Allocate filler blocks between the value's blocks, so that its slabs become sparse when they are freed.
	h := w.moving.heapOf(key)
	for range 8 {
		r := h.Alloc(1+w.intn(32<<w.intn(8)), offheap.Transient)
		w.ballast = append(w.ballast, func() { h.Free(r, offheap.Transient) })
	}
}

// turn runs a random command, and then a short defragmentation step.
func (w *twins) turn() {
	typ := dataTypes[w.intn(len(dataTypes))]
	key, template := fmt.Sprint(typ.name, w.intn(modelKeys)*w.intn(2)), typ.add
	switch dice := w.intn(100); {
	case dice == 0: // elements added under the other name come from another heap
		template = "RENAME $k t$n;" + strings.ReplaceAll(typ.add, "$k", "t$n") + ";RENAME t$n $k"
	case dice == 1 && !strings.HasSuffix(key, "0"):
		template = "DEL $k"
	case dice < 60:
		template = typ.others[w.intn(len(typ.others))]
	}
	w.run(template, key, w.intn(modelElements))
	for range min(20, len(w.ballast)) {
		i, last := w.intn(len(w.ballast)), len(w.ballast)-1
		w.ballast[i]()
		w.ballast[i], w.ballast = w.ballast[last], w.ballast[:last]
	}
	w.moving.step(&w.pass, 1+w.intn(60))
}

// saveAndLoad takes a snapshot, calling turn between its steps, and loads it.
func (w *twins) saveAndLoad() *rig {
	r := w.moving
	o := snapshot.Options{Keyspace: r.Keyspace(), Header: rdb.Header{Version: rdb.Version}}
	var snap *keyspace.Snapshot
	r.withAll(func() { snap = r.tx.Global().StartSnapshot(snapshot.NewEncoders(o)) })
	snap.Pacer.UseShortTimeSlices() // keeps the turns on this goroutine
	for range 500 {
		w.turn()
	}
	var file bytes.Buffer
	err := snapshot.Write(snap, &file, o, func(int64) { w.turn() })
	testkit.NoError(r.t, err)
	loaded := newRig(r.t)
	loader := snapshot.NewLoader(loaded.Keyspace(), loaded.Ctx.Settings.Limits, true)
	defer loader.Close()
	_, err = rdb.Load(&file, rdb.LoadOptions{Databases: 16, Clock: clock.NewManual(cmdtest.Start * 1000)}, loader)
	testkit.NoError(r.t, err)
	return loaded
}

func TestDefragAgainstModel(t *testing.T) {
	seed := rng.NewRandom().Uint64()
	t.Log("seed", seed)
	w := &twins{moving: newRig(t), model: newRig(t), random: rng.New(seed)}
	for _, typ := range dataTypes {
		for n := range modelElements {
			w.run(typ.add, typ.name+"0", n)
		}
	}
	for range 3 {
		for range 1000 {
			w.turn()
		}
		w.moving.check()
		if want := w.model.contents(); !slices.Equal(w.saveAndLoad().contents(), want) {
			t.Fatal("the snapshot differs from the data at its start")
		}
		if !slices.Equal(w.moving.contents(), w.model.contents()) {
			t.Fatal("the data differ from the model")
		}
	}
	if moved := w.pass.Mover.Moved; moved < modelElements || !w.pass.Skipped {
		t.Errorf("Moved = %d, Skipped = %v; want at least %d and true", moved, w.pass.Skipped, modelElements)
	}
}

func (r *rig) heapOf(key string) (h *offheap.Heap) {
	r.withAll(func() { h = r.tx.Heap(keyspace.KeyOf([]byte(key))) })
	return h
}

// neighbours returns n keys of one partition.
func (r *rig) neighbours(n int) (keys []string) {
	ks := r.Keyspace()
	for i := 0; len(keys) < n; i++ {
		if key := strconv.Itoa(i); ks.WorkerFor(keyspace.KeyOf([]byte(key)), ks.Partitions()) == 0 {
			keys = append(keys, key)
		}
	}
	return keys
}

// thin grows values side by side, deletes three of four, and returns the keys of the rest.
func (r *rig) thin(typ dataType, values, elements int) (kept []string) {
	keys := r.neighbours(values)
	for n := range elements {
		for i, key := range keys {
			r.run(typ.add, key, n+i/4)
		}
	}
	for i, key := range keys {
		if i%4 == 0 {
			kept = append(kept, key)
		} else {
			r.Do("DEL", key)
		}
	}
	testkit.Eventually(r.t, "the values to be freed", func() bool { return r.Keyspace().PendingFrees() == 0 })
	return kept
}

// mustCompact fails unless a few passes, in short slices, remove most of the slack.
func (r *rig) mustCompact() {
	const budget = 20
	ks := r.Keyspace()
	before := ks.Slack()
	var pass keyspace.Compaction
	for passes := 0; passes < 3; {
		moved := pass.Mover.Moved
		if r.step(&pass, budget) {
			passes++
		}
		moved = pass.Mover.Moved - moved
		if moved > 10*budget {
			r.t.Fatalf("one step moved %d blocks, want at most %d", moved, 10*budget)
		}
	}
	r.withAll(func() { r.tx.Heap(keyspace.KeyOf([]byte(r.neighbours(1)[0]))).Trim() })
	r.check()
	// Each size class in use keeps a part of a page.
	if after := ks.Slack(); after > before/8+64<<10 {
		r.t.Errorf("%d of %d bytes of slack are left, want at most %d", after, before, before/8+64<<10)
	}
}

func TestDefragReachesAllBlocks(t *testing.T) {
	for _, typ := range dataTypes {
		t.Run(typ.name+"/small", func(t *testing.T) {
			r := newRig(t)
			r.thin(typ, 10_000, 1)
			r.mustCompact()
		})
		if typ.name == "string" {
			continue
		}
		t.Run(typ.name+"/large", func(t *testing.T) {
			r := newRig(t)
			r.thin(typ, 4, 5000)
			r.mustCompact()
		})
	}
}

func TestDefragFollowsRenamedValues(t *testing.T) {
	r := newRig(t)
	for _, key := range r.thin(dataTypes[4], 4, 5000) {
		to := "x"
		for r.heapOf(to) == r.heapOf(key) {
			to += "x"
		}
		r.Do("RENAME", key, to)
	}
	r.mustCompact()
}

func TestDefragReachesStagedKeys(t *testing.T) {
	r := newRig(t)
	staging := r.Keyspace().NewStaging()
	staging.Select(r.tx, 0)
	keys := r.neighbours(10_000)
	text := func(i int) string { return strings.Repeat(strconv.Itoa(i), 25) }
	r.withAll(func() {
		for i, key := range keys {
			r.tx.Strings().Set(keyspace.KeyOf([]byte(key)), []byte(text(i)), keyspace.NoExpiry)
		}
		for i, key := range keys {
			if i%4 > 0 {
				r.tx.Delete(keyspace.KeyOf([]byte(key)))
			}
		}
	})
	r.tx.Select(0)
	r.mustCompact()
	r.withAll(func() { r.tx.Global().Replace(staging) })
	for i := 0; i < len(keys); i += 4 {
		if got := r.Do("GET", keys[i]); !strings.Contains(got, text(i)) {
			t.Fatalf("key %s holds %q, want %q", keys[i], got, text(i))
		}
	}
}

func TestBuffersAreNoSlack(t *testing.T) {
	r := newRig(t)
	ks := r.Keyspace()
	b, pin, _ := ks.Space().Borrow(1 << 20)
	check := func(state string, ownerless int) {
		if got := ks.Space().Ownerless(); got != int64(ownerless) || ks.Slack() > 64<<10 {
			t.Errorf("%s: %d bytes are ownerless, want %d; %d are slack", state, got, ownerless, ks.Slack())
		}
	}
	check("borrowed", 1<<20)
	r.Run([][]byte{[]byte("SET"), []byte("k"), b})
	check("stored", 0)
	r.Do("DEL", "k")
	check("deleted", 1<<20)
	pin.Release()
	check("released", 0)
}
