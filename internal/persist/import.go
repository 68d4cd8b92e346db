package persist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"

	"sigrun/internal/config"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// ImportOptions connect an import to the replica. Discard, Commit and Loading are called
// inside of Worker.
type ImportOptions struct {
	// Size is the size of the snapshot in bytes, or -1 if unknown.
	Size int64
	// CountKeys asks that newKeys be known when Discard is called, even if the snapshot must be copied to disk to count
	// them. It is ignored after such a copy has failed.
	CountKeys bool
	// Worker runs f with all partitions locked, on a Txn that tracking and blocked clients observe.
	Worker func(f func(t *keyspace.Txn))
	// Discard is called just before the old data is dropped. An error aborts the import and keeps the old data. newKeys
	// is -1 if unknown; it is always known for a snapshot below 1 MB.
	Discard func(oldKeys, newKeys int64) error
	// Commit is called when the new data are in place. It has to call SetHistory. Unless
	// Loading is called, Discard and Commit share one call of Worker.
	Commit func(streamDB int)
	// Loading is called with true when the old data is dropped ahead of the load, and with false when the load ends.
	Loading func(on bool)
	// FirstLoad is called with true before a load into a server that has no keys, and with false afterwards, possibly
	// more than once.
	FirstLoad func(on bool)
	// OpenSlots, unless nil, gets the AUX field in which a cluster node of Valkey lists the slots
	// that it migrates or imports. It must not block.
	OpenSlots func(list string)
}

// smallSnapshot is the size in bytes below which a snapshot always loads beside the old data.
const smallSnapshot = 1 << 20

var (
	errNoRoom = errors.New(
		"not enough memory to load the snapshot while keeping the old data; the next attempt frees the old data first")
	errTrailing = errors.New("unexpected data after the end of the snapshot")
)

// importer loads the snapshots of a primary. The keys always go to a keyspace.Staging, which replaces the visible data
// only after the whole snapshot has proved valid. There are two modes:
//
//   - beside drops the old data at the swap. Reads continue, and a failure loses nothing.
//   - inPlace drops the old data before the load, if both do not fit in memory. The snapshot is first stored on disk
//     and verified, unless repl-diskless-load is flush-before-load.
type importer struct {
	opt        *Options
	loader     *loader
	rewriter   *Rewriter
	jobs       *jobs
	setHistory func(id string, shift int64)

	async       atomic.Bool // a load beside the old data is under way
	emptied     atomic.Bool // see Replication.Emptied
	outOfMemory bool        // the last load ran out of memory, although it seemed to fit
	noDisk      bool        // the last attempt to store a snapshot on disk failed
}

// transfer is the state of one import.
type transfer struct {
	ImportOptions
	opt       *Options
	im        *importer
	src       io.Reader
	head      head
	copy      *download // on-disk copy of the snapshot, or nil
	staging   *keyspace.Staging
	libraries Libraries
	imports   []rdb.SlotImport
	modules   ModuleLoad
	keys      int64 // number of keys in the snapshot; -1 while unknown
	version   int   // see rdb.LoadStats.KeptVersion
}

func (im *importer) run(src io.Reader, o ImportOptions) error {
	t := &transfer{opt: im.opt, im: im, ImportOptions: o, staging: im.opt.Keyspace.NewStaging(), keys: -1}
	defer t.staging.Discard()
	t.modules = im.opt.Modules.BeginLoad()
	defer t.modules.Discard()
	var seen bytes.Buffer
	t.head = parseHead(io.TeeReader(src, &seen), im.opt.rdbRules())
	t.src = io.MultiReader(&seen, src)
	if err := t.checkHead(); err != nil {
		im.opt.Logf(logs.Warning, "Failed trying to load the PRIMARY synchronization DB: %v", err)
		return err
	}
	switch {
	case t.oldKeys() == 0:
		t.FirstLoad(true)
		defer t.FirstLoad(false)
		return t.beside(nil)
	case im.opt.Config.Int(config.ReplDisklessLoad) == config.DisklessLoadSwapDB && !im.outOfMemory:
		return t.beside(nil)
	case t.fits():
		return t.beside(im.watchRoom)
	}
	switch _, err := io.CopyN(&seen, src, smallSnapshot); {
	case err == io.EOF:
		t.src = &seen
		return t.beside(nil)
	case err != nil:
		return err
	}
	im.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Not enough memory to keep the old data while loading")
	return t.inPlace()
}

// checkHead returns an error if the snapshot's header is unreadable or selects a database that does not exist.
func (t *transfer) checkHead() error {
	if db, have := t.head.position.DB, t.opt.Keyspace.Databases(); db >= have {
		return fmt.Errorf("the primary uses database %d, but this server has only %d databases", db, have)
	}
	return t.head.err
}

func (t *transfer) oldKeys() (n int64) {
	t.opt.Keyspace.StopTheWorld(func(tx *keyspace.Txn) { n = tx.Global().Inventory().Keys })
	return n
}

// room is how many bytes the data may still grow by.
func (im *importer) room() int64 {
	room := int64(math.MaxInt64)
	if im.opt.FreeMemory != nil {
		room = im.opt.FreeMemory() - im.opt.Limiter.Reserve() + im.opt.Keyspace.Space().Idle()
	}
	if im.opt.Limiter.Limit() > 0 {
		room = min(room, im.opt.Limiter.Surplus())
	}
	limit := int64(im.opt.Config.Uint(config.MaxMemory))
	if limit > 0 && !im.opt.Config.Bool(config.ReplicaIgnoreMaxMemory) {
		room = min(room, limit-im.opt.Keyspace.Used())
	}
	return room
}

// fits reports whether the snapshot is likely to fit beside the old data.
func (t *transfer) fits() bool {
	needed := max(t.head.usedMem, t.Size) - t.opt.Keyspace.Tier.Stats().FreeBytes
	return !t.im.outOfMemory && needed < t.im.room()
}

// watchRoom is called as a load progresses, and returns errNoRoom once memory runs out.
func (im *importer) watchRoom() error {
	im.outOfMemory = im.room() <= 0
	if im.outOfMemory {
		return errNoRoom
	}
	return nil
}

// keepsCopy reports whether the primary's snapshot should be kept as dbfilename. It is not kept while the AOF is on,
// because the next startup would warn of a snapshot newer than the AOF and make a backup of it.
func (im *importer) keepsCopy() bool {
	return im.opt.Config.Int(config.ReplDisklessLoad) == config.DisklessLoadDisabled &&
		im.rewriter.writer.State() == aof.Off && !im.opt.deletesSyncFiles()
}

// beside loads the snapshot while the old data stay in use. An error of watch, which may be
// nil, ends the load.
func (t *transfer) beside(watch func() error) (err error) {
	if t.im.keepsCopy() {
		t.copy = newDownload(t.im.loader.file)
		defer t.copy.close()
		t.src = io.TeeReader(t.src, t.copy)
	}
	t.im.async.Store(true)
	defer t.im.async.Store(false)
	if err := t.load(watch); err != nil {
		t.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Discarding temporary DB in background")
		return err
	}
	t.im.loader.replacing.Lock()
	defer t.im.loader.replacing.Unlock()
	_ = t.im.rewriter.writer.WriteAll() // only so that retire has little left to sync
	t.Worker(func(tx *keyspace.Txn) {
		if err = t.retire(tx); err == nil {
			t.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Swapping active DB with loaded DB")
			t.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Discarding old DB in background")
			t.commit(tx)
		}
	})
	return err
}

// inPlace frees the old data and then loads the snapshot.
func (t *transfer) inPlace() (err error) {
	count := t.CountKeys && !t.im.noDisk
	if count || t.opt.Config.Int(config.ReplDisklessLoad) != config.DisklessLoadFlushBeforeLoad {
		t.copy = newDownload(t.im.loader.file)
		defer t.copy.close()
		if err := t.store(); err != nil {
			t.im.noDisk = t.copy.err != nil
			if t.im.noDisk {
				t.opt.Logf(logs.Warning, "PRIMARY <-> REPLICA sync: This sync needs room for the snapshot in dir, "+
					"unless repl-diskless-load is flush-before-load.")
			}
			return err
		}
	}
	t.im.loader.replacing.Lock()
	defer t.im.loader.replacing.Unlock()
	t.Worker(func(tx *keyspace.Txn) {
		if err = t.retire(tx); err == nil {
			t.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Flushing old data")
			t.Loading(true)
			t.im.emptied.Store(true)
			t.im.jobs.loadNext()
			t.im.jobs.cancel(rewriting) // a rewrite started since retire would save an empty keyspace
			tx.Global().Replace(t.opt.Keyspace.NewStaging())
			t.opt.Modules.BeginLoad().Install(tx.Global(), true)
			t.im.loader.libraries.FlushLibraries()
		}
	})
	if err != nil {
		return err
	}
	t.im.jobs.changed.WaitFor(context.Background(), func() bool { return t.im.jobs.state().running == loading })
	t.opt.Keyspace.AwaitFrees()
	err = t.load(nil)
	t.Worker(func(tx *keyspace.Txn) {
		t.im.jobs.end()
		if err == nil {
			t.commit(tx)
		}
		t.Loading(false)
	})
	return err
}

// store receives the whole snapshot into the copy, checks its structure and checksum on the
// way, and makes the copy the source.
func (t *transfer) store() error {
	o := t.opt.rdbRules()
	o.SkipChecksum, o.Log = false, t.opt.logWarnings
	o.Progress = func(int64) error { return t.copy.err }
	src := &counter{Reader: io.TeeReader(t.src, t.copy)}
	stats, err := rdb.Load(src, o, rdb.Discard{})
	if err == nil {
		err = errors.Join(src.endsAt(stats.Bytes), t.copy.err)
	}
	if err == nil {
		t.src, t.Size, t.keys = io.NewSectionReader(t.copy.file, 0, stats.Bytes), stats.Bytes, stats.Loaded
	}
	return err
}

// load reads the snapshot into the staging area.
func (t *transfer) load(watch func() error) error {
	t.opt.Logf(logs.Notice, "PRIMARY <-> REPLICA sync: Loading DB in memory")
	t.im.loader.progress.begin(t.opt.now(), max(t.Size, 0))
	size := t.Size
	if size < 0 { // tables are sized in advance, but not beyond what memory could hold
		size = min(t.head.usedMem, t.im.room()) / 4
	}
	src := &counter{Reader: t.src}
	stats, err := t.im.loader.readInto(src, target{
		size: size, keepExpired: true, staging: t.staging, libraries: &t.libraries, imports: &t.imports,
		modules: t.modules, watch: watch,
		openSlots: t.OpenSlots,
	})
	if err == nil {
		err = src.endsAt(stats.Bytes)
	}
	if err != nil {
		t.im.outOfMemory = t.im.outOfMemory || errors.Is(err, errDoesNotFit)
		t.opt.Logf(logs.Warning, "Failed trying to load the PRIMARY synchronization DB: %v", err)
		return err
	}
	t.keys, t.version = stats.Loaded, stats.KeptVersion
	t.modules.Stage(t.staging)
	if t.copy != nil {
		t.copy.prepare()
	}
	return nil
}

// retire asks the Discard callback whether the old data can be dropped. If so, it cancels any background save or
// rewrite, restarts the AOF writer and clears the replication history. The AOF on disk keeps the old state until a
// rewrite replaces it.
func (t *transfer) retire(tx *keyspace.Txn) error {
	if t.im.jobs.state().stopped {
		return errStopped
	}
	old := tx.Global().Inventory().Keys
	if err := t.Discard(old, t.keys); err != nil {
		return err
	}
	t.im.jobs.cancel(backgroundSaving)
	t.im.jobs.cancel(rewriting)
	t.im.rewriter.writer.Restart()
	t.im.setHistory("", 0)
	return nil
}

// commit puts the new data in place.
func (t *transfer) commit(tx *keyspace.Txn) {
	tx.Global().Replace(t.staging)
	t.im.loader.history.imports.Loaded(t.imports)
	t.im.loader.history.inherit("") // the primary's own count of changes goes on, and a replica does not learn it
	t.im.loader.version.keep(t.version)
	t.modules.Install(tx.Global(), true)
	t.im.loader.libraries.FlushLibraries()
	for _, code := range t.libraries.Sources() {
		t.im.loader.libraries.KeepLibrary(code)
	}
	saving := t.im.jobs.state().running.saves() // a running save may still write the old data to disk
	if saved := t.copy != nil && t.im.keepsCopy() && t.copy.install(); !saved || saving {
		t.opt.Dirty.Add(max(t.keys, 1))
	}
	t.im.outOfMemory, t.im.noDisk = false, false
	t.im.emptied.Store(false)
	t.im.async.Store(false)
	t.FirstLoad(false)
	t.Commit(max(t.head.position.DB, 0))
	if t.im.rewriter.writer.State() == aof.Waiting {
		t.im.rewriter.Schedule()
		t.im.rewriter.startAutomatic()
	}
}

// counter is a reader that counts the bytes read. Its first error is sticky.
type counter struct {
	io.Reader
	n   int64
	err error
}

// Read implements io.Reader.
func (c *counter) Read(p []byte) (n int, _ error) {
	if c.err == nil {
		n, c.err = c.Reader.Read(p)
		c.n += int64(n)
	}
	return n, c.err
}

// endsAt returns nil if the source ends after size bytes, all of which have been read.
func (c *counter) endsAt(size int64) error {
	_, err := io.ReadFull(c, make([]byte, 1))
	switch {
	case c.n > size:
		return errTrailing
	case err == io.EOF:
		return nil
	}
	return err
}
