package persist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/persist/snapshot"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
)

// source turns the server's data into the content of a file: a snapshot, or the base of
// the AOF. It knows nothing of where that goes.
type source struct {
	*Options
	jobs      *jobs
	libraries *Libraries
	history   *history
	version   *fileVersion
	committed Committed     // nil without NewGroup
	record    func() []byte // nil without Manager.SetShardRecord
}

// form is the kind of file that an image becomes.
type form uint8

const (
	snapshotFile form = iota
	rdbBase
	commandBase
)

// baseForm returns the format of an AOF base file. asRDB is the aof-use-rdb-preamble setting.
func baseForm(asRDB bool) form {
	if asRDB {
		return rdbBase
	}
	return commandBase
}

// image is the data as they were at one moment. It has to be written or discarded.
type image struct {
	form    form
	snap    *keyspace.Snapshot
	options snapshot.Options
	// awaitCommit waits until the quorum group has committed the image's data (see Committed). It may be nil.
	awaitCommit func(context.Context) bool
}

// capture starts the snapshot of the running job. t has locked all partitions.
func (s *source) capture(t *keyspace.Txn, f form) image {
	img := image{form: f, options: s.snapshotOptions(t, f != snapshotFile)}
	if f == commandBase {
		img.options.Definitions = s.Modules.Commands()
		commands := snapshot.Commands{}
		img.snap = t.Global().StartSnapshot(commands, commands)
	} else {
		img.options.Definitions = s.Modules.Records()
		img.snap = t.Global().StartSnapshot(snapshot.NewEncoders(img.options))
	}
	s.jobs.attach(img.snap)
	return img
}

// captureFile is capture for one of the server's own files, whose RDB version depends on the data.
func (s *source) captureFile(t *keyspace.Txn, f form) image {
	img := s.capture(t, f)
	if f != commandBase {
		s.version.apply(&img.options.Header, contents{
			Inventory:    t.Global().Inventory(),
			libraries:    len(img.options.Functions),
			importsSlots: len(img.options.Header.Imports) > 0,
		})
	}
	return img
}

// snapshotOptions returns the options for a snapshot in rdb.Version, taken now. base is true for an AOF base file.
func (s *source) snapshotOptions(t *keyspace.Txn, base bool) snapshot.Options {
	var record []byte
	if s.record != nil {
		record = s.record()
	}
	s.Settle()
	kept, auto := s.version.preferred()
	if !auto {
		kept = 0
	}
	return snapshot.Options{
		Keyspace: s.Keyspace,
		Header: rdb.Header{
			Version:   rdb.Version,
			ValkeyVer: version.Valkey,
			CTime:     s.now(),
			UsedMem:   s.Keyspace.DataSize(),
			AOFBase:   base,
			Repl:      s.position(),
			Lineage:   s.history.lineage(s.Dirty.Load()),
			Imports:   s.history.imports.Unfinished(),

			KeptVersion:    kept,
			ShardRecord:    record,
			DropsEmptyJSON: s.history.dropsEmptyJSON.Load(),
		},
		Compress: s.Config.Bool(config.RDBCompression),
		Checksum: s.Config.Bool(config.RDBChecksum),
		Access:   t.Clocks(),

		Functions: s.libraries.Sources(),
	}
}

// position returns the current replication position, or nil if there is none. The caller has locked all partitions.
func (s *source) position() *rdb.ReplPosition {
	p := s.history.at(s.Feed.SnapshotPos(nil))
	if p.ID == "" {
		return nil
	}
	return &rdb.ReplPosition{ID: p.ID, Offset: p.Offset, DB: p.DB}
}

// write writes img to w. It releases the snapshot even on failure.
func (s *source) write(img image, w io.Writer) error {
	if img.form != commandBase {
		err := snapshot.Write(img.snap, w, img.options, s.delay)
		if unsupported := (*rdb.UnsupportedError)(nil); errors.As(err, &unsupported) {
			s.logUnsupported(unsupported)
		}
		return err
	}
	var head []byte
	if s.Config.Bool(config.AOFTimestampEnabled) {
		head = aof.AppendTimestamp(nil, img.options.Header.CTime)
	}
	head = s.history.imports.AppendCommands(head, img.options.Header.Imports)
	heads := [][]byte{head, img.options.Definitions}
	began := false
	write := func(w io.Writer) error {
		began = true
		return snapshot.WriteCommands(img.snap, w, heads, img.options.Functions, s.delay)
	}
	if !s.Config.Bool(config.AOFChecksum) {
		return write(w)
	}
	err := aof.WriteBlock(w, write)
	if !began {
		img.discard()
	}
	return err
}

// logUnsupported logs which data the configured rdb-version cannot hold, and what to do about it.
func (s *source) logUnsupported(e *rdb.UnsupportedError) {
	where := ""
	if e.Key != nil && !s.Config.Bool(config.HideUserDataFromLog) {
		where = fmt.Sprintf(" (key %q)", e.Key)
	}
	s.Logf(logs.Warning, "Can't save: %v%s. Delete the affected keys, or raise rdb-version.", e, where)
}

// discard releases the snapshot without writing anything.
func (img image) discard() {
	img.snap.Abort()
	_ = img.snap.Walk(func([]byte) error { return nil }) // Walk fails only if its callback does
}

// delay sleeps for rdb-key-save-delay times the number of keys. It returns early if the job is cancelled or the setting
// is lowered.
func (s *source) delay(keys int64) {
	duration := func() time.Duration {
		return time.Duration(s.Config.Int(config.RDBKeySaveDelay)*keys) * time.Microsecond
	}
	if duration() <= 0 {
		return
	}
	began := clock.Deadline(0)
	for interrupted := true; interrupted; {
		changed := s.jobs.changed.Next()
		ctx, cancel := context.WithDeadline(context.Background(), began.Add(duration()))
		interrupted = !s.jobs.cancelled() && event.Wait(ctx, changed)
		cancel()
	}
}
