package persist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

var idA, idB = strings.Repeat("a", idLen), strings.Repeat("b", idLen)

const someLibrary = "#!lua name=lib\n"

// setReplay replays SET and SELECT.
type setReplay struct {
	noReplay
	r *rig
}

func (setReplay) Queue([][]byte, int64) bool { return false }

func (s setReplay) Select(db int) { s.r.tx.Select(db) }

func (s setReplay) Apply(args [][]byte) error {
	switch string(args[0]) {
	case "SELECT":
		db, _ := strconv.Atoi(string(args[1]))
		s.Select(db)
	case "SET":
		s.r.do(func() { s.r.tx.Strings().Set(keyspace.KeyOf(args[1]), args[2], keyspace.NoExpiry) })
	}
	return nil
}

// node returns an open rig that can replay its AOF.
func node(t *testing.T, fsys vfs.FS, settings ...string) *rig {
	t.Helper()
	r := newRig(t, fsys, settings...)
	r.Replay = setReplay{r: r}
	testkit.NoError(t, r.Open())
	return r
}

// follow makes p the position of r's data.
func (r *rig) follow(p Position) {
	r.Feed.Relay(p.DB, nil)
	r.Replication.SetHistory(p.ID, p.Offset-int64(r.Feed.End()))
}

func (r *rig) position() Position { return r.history.at(r.Feed.SnapshotPos(nil)) }

// put stores a string without appending to the feed.
func (r *rig) put(db int, key, text string, expiry clock.UnixMilli) {
	r.do(func() {
		r.tx.Select(db)
		r.tx.Strings().Set(keyspace.KeyOf([]byte(key)), []byte(text), expiry)
	})
}

// relay applies a SET of a primary's stream, which has selected db before.
func (r *rig) relay(db int, key string) {
	r.put(db, key, "v", keyspace.NoExpiry)
	r.Feed.Relay(db, resp.AppendCommand(nil, []byte("SET"), []byte(key), []byte("v")))
}

// content lists libraries and keys, expired ones included, with the sizes of their values.
func (r *rig) content() string {
	var keys []string
	r.do(func() {
		for db := range 2 {
			r.tx.Select(db)
			r.tx.Database().Each(func(o value.Object) {
				keys = append(keys, fmt.Sprintf("%d/%s=%d", db, o.Rec.Key(), len(o.AppendString(nil))))
			})
		}
	})
	slices.Sort(keys)
	return fmt.Sprintf("%q %v", r.Libraries.Sources(), keys)
}

func (r *rig) export(o ExportOptions) (x *Export, err error) {
	r.do(func() { x, err = r.Replication.Export(r.tx, o) })
	return x, err
}

// exported returns a snapshot for a replica.
func (r *rig) exported(o ExportOptions) []byte {
	r.t.Helper()
	x, err := r.export(o)
	testkit.NoError(r.t, err)
	var b bytes.Buffer
	testkit.NoError(r.t, x.Stream(&b))
	return b.Bytes()
}

var (
	newest          = ExportOptions{Version: rdb.Version}
	primaryPosition = Position{ID: idB, Offset: 5000, DB: 1}
)

// newPrimary returns a rig with 100 small keys, an expired key, a library, and a value whose size in bytes is large.
func newPrimary(t *testing.T, fsys vfs.FS, large int, settings ...string) *rig {
	r := node(t, fsys, append(settings, "rdbcompression", "no")...)
	r.fill(100)
	r.put(1, "expired", "v", clock.Millis(r.Clock)-1)
	r.put(1, "large", strings.Repeat("x", large), keyspace.NoExpiry)
	r.Libraries.KeepLibrary([]byte(someLibrary))
	r.follow(primaryPosition)
	return r
}

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func TestPositionInSnapshot(t *testing.T) {
	for _, appendOnly := range []string{"no", "yes"} {
		for _, id := range []string{idA, ""} {
			mem := vfs.NewMem()
			r := newPrimary(t, mem, 1)
			r.Replication.SetHistory(id, 77)
			testkit.NoError(t, r.save())
			again := node(t, mem.Clone(), "appendonly", appendOnly)
			p, ok := again.Replication.Restored()
			same(t, "restored", ok, id != "")
			same(t, "the position is right", p == r.position(), ok)
			same(t, "the expired key is kept", again.content() == r.content(), ok)
		}
	}
}

func TestExpiredKeyWithIdleTimeIsKept(t *testing.T) {
	var b bytes.Buffer
	w, _ := rdb.NewWriter(&b, rdb.Header{Version: rdb.Version}, true)
	key := rdb.AppendKey(nil, rdb.Meta{ExpireMs: 1, LRUIdle: 5, LFUFreq: rdb.None}, rdb.TypeString, []byte("k"), nil)
	testkit.NoError(t, errors.Join(w.WriteChunk(append(key, 1, 'v')), w.Finish()))
	r := node(t, vfs.NewMem())
	_, err := r.receive(&b, nil)
	testkit.NoError(t, err)
	same(t, "data", r.content(), "[] [0/k=1]")
}

func TestImpossiblePositions(t *testing.T) {
	for _, p := range []Position{
		{ID: "abc"}, {ID: strings.Repeat("x", idLen)}, {ID: idA, Offset: -1}, {ID: idA, DB: -1}, {ID: idA, DB: 2},
	} {
		var h history
		h.restore(p, 2)
		if _, ok := h.atStart(); ok {
			t.Errorf("%v was accepted", p)
		}
	}
}

func TestReloadKeepsEquality(t *testing.T) {
	r := newPrimary(t, vfs.NewMem(), 1)
	reload := func(noSave bool, want error) {
		before := r.content()
		r.Keyspace.WithTxn(func(tx *keyspace.Txn) { same(t, "reload", r.Reload(tx, noSave, false), want) })
		same(t, "data", r.content(), before)
	}
	reload(false, nil)
	reload(true, nil)
	r.relay(1, "later")
	reload(true, errDiverges)
	r.Keyspace.WithTxn(func(tx *keyspace.Txn) { same(t, "an AOF that is off", r.ReloadAOF(tx), errDiverges) })
}

func TestExportVersionChoice(t *testing.T) {
	var (
		library   = contents{libraries: 1}
		timed     = contents{Inventory: keyspace.Inventory{Timed: 1}}
		array     = contents{Inventory: keyspace.Inventory{Arrays: 1}}
		pathHash  = contents{Inventory: keyspace.Inventory{PathHashes: 1}}
		producers = contents{newerStreams: true}
		backup    = ExportOptions{Version: 11, Upgrade: 80}
		redis8    = ExportOptions{Version: 12, Upgrade: 14}
		valkey92  = ExportOptions{Version: 80, Upgrade: 81}
	)
	for _, c := range []struct {
		o    ExportOptions
		data contents
		want int // 0 for a refusal
	}{
		{ExportOptions{Version: 9}, contents{}, 9},
		{ExportOptions{Version: 9}, library, 0},
		{ExportOptions{Version: 9, NoFunctions: true}, library, 9},
		{ExportOptions{Version: 9, NoKeys: true}, timed, 9},
		{ExportOptions{Version: 10}, library, 10},
		{ExportOptions{Version: 11}, timed, 0},
		{ExportOptions{Version: 11}, producers, 11},
		{ExportOptions{Version: 13}, array, 0},
		{ExportOptions{Version: 80}, array, 80},
		{backup, library, 11}, {backup, timed, 80}, {backup, producers, 80}, {backup, pathHash, 80},
		{redis8, timed, 12}, {redis8, array, 14}, {redis8, producers, 14}, {redis8, pathHash, 0},
		{valkey92, producers, 80}, {valkey92, pathHash, 81},
	} {
		got, err := c.o.version(c.data)
		if got != c.want || errors.As(err, new(VersionError)) != (c.want == 0) {
			t.Errorf("%+v: version = %d, %v; want %d (0 means a VersionError)", c, got, err, c.want)
		}
	}
}

func TestExportForms(t *testing.T) {
	r, replica := newPrimary(t, vfs.NewMem(), 1), node(t, vfs.NewMem())
	r.Saver.Schedule()
	for _, o := range []ExportOptions{
		{Version: 9, NoFunctions: true}, {Version: 10}, {Version: 11, NoKeys: true}, {Version: 12}, newest,
	} {
		b := r.exported(o)
		same(t, "version", string(b[6:9]), fmt.Sprintf("%03d", o.Version))
		same(t, "position", parseHead(bytes.NewReader(b), rdb.LoadOptions{}).position, primaryPosition)
		_, err := replica.receive(bytes.NewReader(b), nil)
		testkit.NoError(t, err)
		same(t, "keys", strings.Contains(replica.content(), "expired"), !o.NoKeys)
		same(t, "functions", strings.Contains(replica.content(), "name=lib"), !o.NoFunctions)
	}
	same(t, "unsaved changes", r.Info().Dirty, 100)
	same(t, "the save is still scheduled", r.jobs.state().scheduled[backgroundSaving], true)
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestCancelledExportIsIncomplete(t *testing.T) {
	r := newPrimary(t, vfs.NewMem(), 1)
	for name, cancel := range map[string]func(*Export){
		"Cancel":        (*Export).Cancel,
		"BGSAVE CANCEL": func(*Export) { _, _ = r.Saver.Cancel() },
		"FLUSHALL":      func(*Export) { r.Saver.BeforeFlushAll(false) },
	} {
		x, err := r.export(newest)
		testkit.NoError(t, err)
		same(t, "shown as a save", r.Info().Saving, true)
		var b bytes.Buffer
		err = x.Stream(writerFunc(func(p []byte) (int, error) {
			cancel(x)
			return b.Write(p)
		}))
		_, loadErr := rdb.Load(&b, rdb.LoadOptions{}, rdb.Discard{})
		if err == nil || loadErr == nil || !x.Cancelled() {
			t.Errorf("%s: Stream = %v, Load = %v, Cancelled = %t; want two errors and true",
				name, err, loadErr, x.Cancelled())
		}
		next, err := r.export(newest)
		testkit.NoError(t, err)
		x.Cancel()
		testkit.NoError(t, next.Stream(io.Discard))
	}
}

func TestExportToDisk(t *testing.T) {
	for _, del := range []string{"no", "yes"} {
		r := newPrimary(t, vfs.NewMem(), 1, "save", "", "rdb-del-sync-files", del)
		x, err := r.export(ExportOptions{Version: rdb.Version, ToDisk: true})
		testkit.NoError(t, err)
		want := r.content()
		r.relay(1, "after the snapshot")
		f, size, err := x.Save()
		testkit.NoError(t, err)
		same(t, "the file stays", vfs.Exists(r.FS, r.rdbPath()), del == "no")
		testkit.NoError(t, r.save())
		replica := node(t, vfs.NewMem())
		_, err = replica.receive(io.NewSectionReader(f, 0, size), nil)
		testkit.NoError(t, errors.Join(err, f.Close()))
		same(t, "data", replica.content(), want)
	}
}
