package persist

import (
	"context"
	"fmt"
	"io"
	"sync"

	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// ExportOptions describe a snapshot for replicas.
type ExportOptions struct {
	Version     int // an RDB version that is rdb.Writable
	Upgrade     int // newer version to use if Version does not suit the data; 0 for none
	NoKeys      bool
	NoFunctions bool
	ToDisk      bool // the caller will use Save, not Stream; excludes NoKeys and NoFunctions
}

// VersionError says why the data can't be written in the requested RDB version.
type VersionError string

// Error implements error.
func (e VersionError) Error() string { return string(e) }

// contents is what decides which versions of RDB can hold a snapshot.
type contents struct {
	keyspace.Inventory
	newerStreams bool // some streams have producers or released entries
	importsSlots bool // a slot import is unfinished
	libraries    int
}

// unsupported names a kind of data in c that the RDB version cannot hold, or returns "".
func (c contents) unsupported(version int) string {
	holds := func(t rdb.WrappedType) bool { return version >= rdb.VersionValkey90 || t.FitsIn(version) }
	switch {
	case c.Timed > 0 && version <= rdb.VersionRedis72:
		return "hash fields with an expiry"
	case c.Arrays > 0 && !holds(rdb.Array):
		return "arrays"
	case c.PathHashes > 0 && !holds(rdb.PathHash):
		return "path hashes"
	case c.libraries > 0 && version < rdb.VersionRedis70:
		return "function libraries"
	}
	return ""
}

// suits reports whether the RDB version can hold c without loss, with any path hashes in Valkey's native encoding.
func (c contents) suits(version int) bool {
	losesStreamState := c.newerStreams && version < rdb.VersionRedis88
	wrapsPathHashes := c.PathHashes > 0 && !rdb.PathHash.FitsIn(version)
	return c.unsupported(version) == "" && !losesStreamState && !wrapsPathHashes
}

// version returns the RDB version for a snapshot of c.
func (o ExportOptions) version(c contents) (int, error) {
	if o.NoKeys {
		c = contents{libraries: c.libraries}
	}
	if o.NoFunctions {
		c.libraries = 0
	}
	version := o.Version
	if !c.suits(version) {
		version = max(version, o.Upgrade)
	}
	if unsupported := c.unsupported(version); unsupported != "" {
		return 0, VersionError(fmt.Sprintf("RDB version %d cannot hold %s", version, unsupported))
	}
	return version, nil
}

// Export is one snapshot for replicas, from its start until it has been written.
type Export struct {
	saver *Saver
	img   image // img.snap is nil if the export omits the keys
	ctx   context.Context

	mu    sync.Mutex
	ended bool // the export is over, so Cancel must not touch the running job
}

func newExport(s *Saver, t *keyspace.Txn, o ExportOptions) (*Export, error) {
	version, err := o.version(contents{
		Inventory:    t.Global().Inventory(),
		newerStreams: t.Global().AnyListed(), // only streams are listed
		libraries:    len(s.source.libraries.Sources()),
	})
	if err != nil {
		return nil, err
	}
	if s.jobs.state().scheduled[rewriting] && !s.writer.RewriteLimited() {
		return nil, ErrBusy // a series of full syncs must not starve the AOF rewrite
	}
	x := &Export{saver: s}
	if o.ToDisk {
		x.img, err = s.begin(t, saveKind{background: true, counted: true})
	} else {
		x.img, err = s.beginStream(t, !o.NoKeys)
	}
	if err != nil {
		return nil, err
	}
	s.writer.Note(string(x.img.options.Header.Lineage)) // so that a restart can show that it has all of a backup
	x.ctx = s.jobs.context()
	s.export.Store(x)
	x.img.options.Header.Version = version
	if o.NoFunctions {
		x.img.options.Functions = nil
	}
	return x, nil
}

// Stream writes the RDB to w and ends the export. The caller holds no worker lock. After an error the RDB trailer has
// not been written, so a reader cannot mistake the output for a complete file.
func (x *Export) Stream(w io.Writer) (err error) {
	s := x.saver
	s.Logf(logs.Notice, "Background RDB transfer started by pid %d to replica sockets", s.PID)
	w = untilCancelled{w, s.jobs}
	if x.img.snap == nil {
		err = snapshot.WriteFunctions(w, x.img.options)
	} else {
		err = s.source.write(x.img, w)
	}
	switch cancelled := x.end(); {
	case err == nil:
		s.Logf(logs.Notice, "Background RDB transfer terminated with success")
	case cancelled:
		s.Logf(logs.Warning, "Background RDB transfer terminated by signal %d", 10)
	default:
		s.Logf(logs.Warning, "Background RDB transfer error: %v", err)
	}
	s.endStream()
	return err
}

// StreamSlots writes the keys of ExportSlots to w as commands, and ends the export. The caller
// holds no worker lock.
func (x *Export) StreamSlots(w io.Writer) error {
	s := x.saver
	defer s.endStream()
	defer x.end()
	return snapshot.WriteCommands(x.img.snap, untilCancelled{w, s.jobs}, nil, nil, s.source.delay)
}

// Save saves the RDB as dbfilename, ends the export, and returns the open file. Later saves do not affect f or its
// size. The caller holds no worker lock, and must close f.
func (x *Export) Save() (f vfs.File, size int64, err error) {
	s := x.saver
	s.Logf(logs.Notice, "Background saving started by pid %d", s.PID)
	path := s.rdbPath()
	s.writer.SetSaving(true)
	err = s.write(x.img)
	s.writer.SetSaving(false)
	x.end()
	defer s.end(err, true) // no other save may replace the file before it is open
	if err != nil {
		return nil, 0, err
	}
	if f, err = vfs.Open(s.FS, path); err != nil {
		return nil, 0, err
	}
	if size, err = f.Size(); err != nil {
		_ = f.Close() // the file is read-only
		return nil, 0, err
	}
	if s.deletesSyncFiles() && s.FS.Remove(path) == nil {
		s.Logf(logs.Notice, "Removing the RDB file used to feed replicas in a persistence-less instance")
	}
	return f, size, nil
}

// Cancel makes Stream or Save fail soon. It never waits, and does nothing after their end.
func (x *Export) Cancel() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.ended {
		x.saver.jobs.cancel(backgroundSaving)
	}
}

// Context ends when Cancel, the shutdown, FLUSHALL, BGSAVE CANCEL or an import cancels the export. A writer that blocks
// Stream has to give up then.
func (x *Export) Context() context.Context { return x.ctx }

// Cancelled reports whether Context has ended.
func (x *Export) Cancelled() bool { return x.ctx.Err() != nil }

// end turns Cancel into a no-op, and reports whether the export was cancelled. Call it before ending the job.
func (x *Export) end() (cancelled bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ended = true
	x.saver.export.CompareAndSwap(x, nil)
	return x.Cancelled()
}

// untilCancelled refuses writes once the running job is cancelled. An aborted snapshot omits keys, and the file would
// otherwise still end with a valid checksum.
type untilCancelled struct {
	to   io.Writer
	jobs *jobs
}

// Write implements io.Writer.
func (w untilCancelled) Write(p []byte) (int, error) {
	if w.jobs.cancelled() {
		return 0, errCancelled
	}
	return w.to.Write(p)
}

// beginStream starts a background job for a snapshot that is streamed instead of saved to dbfilename. This does not
// count as a save: a scheduled save stays scheduled, and the status of the last save is unchanged.
func (s *Saver) beginStream(t *keyspace.Txn, withKeys bool) (image, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	scheduled := s.jobs.state().scheduled[backgroundSaving]
	if err := s.jobs.begin(backgroundSaving, false); err != nil {
		return image{}, err
	}
	if scheduled {
		s.Schedule()
	}
	s.history.lastTry = s.now()
	if !withKeys {
		return image{options: s.source.snapshotOptions(t, false)}, nil
	}
	return s.source.capture(t, snapshotFile), nil
}

// endStream ends the job that beginStream started, and records its duration.
func (s *Saver) endStream() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.history.lastSeconds = s.now() - s.history.lastTry
	s.jobs.end()
}
