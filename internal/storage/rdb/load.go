package rdb

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/rdb/envelope"
	"sigrun/internal/sys/logs"
)

// Sink receives a file's records in order. An error from it ends the load and is returned unchanged. Byte slices are
// valid only during the call.
type Sink interface {
	// SelectDB announces the database of the keys that follow; it is 0 until
	// then and below LoadOptions.Databases.
	SelectDB(db int) error
	// ResizeDB tells how many keys the database holds. The file may lie: no
	// more than a bounded amount of memory may be spent on it.
	ResizeDB(keys, expires uint64) error
	// Aux receives an AUX record, which holds metadata about the file. Unknown names must be ignored.
	Aux(name, value []byte) error
	// Key receives a key of a known type, possibly in an old encoding, and must read its whole value from r. It returns
	// ErrEmptyKey, ErrExpiredKey or ErrExpiredFields for a key that it didn't keep, and r.Corruptf for a malformed
	// value.
	Key(key []byte, m Meta, typ byte, r *Reader) error
}

// SharedSink is a Sink that stores keys concurrently with other sinks, in the same destination.
type SharedSink interface {
	Sink
	// TryKey stores a key like Key, but never waits for a lock. Instead it returns ErrBusy without reading anything,
	// and the key is delivered again later.
	TryKey(key []byte, m Meta, typ byte, r *Reader) error
	// KeyAhead announces a key early, so that its memory can be prefetched. Not every key
	// is announced.
	KeyAhead(key []byte)
}

// FunctionSink is a Sink that takes function libraries too. Without it a file
// that holds one is refused, so that nothing gets lost in silence.
type FunctionSink interface {
	Sink
	Function(code []byte) error
}

// SlotRange is the slots from First to Last.
type SlotRange = hashslot.SlotRange

// SlotImport is a slot migration to this server that is not finished.
type SlotImport struct {
	Name   string // 40 characters
	Ranges []SlotRange
}

// SlotImportSink is a Sink that takes slot imports under way too. Without it a
// file that holds one is refused: its keys aren't owned yet.
type SlotImportSink interface {
	Sink
	SlotImport(job []byte, slots []SlotRange) error
}

// Discard is a FunctionSink that keeps nothing. Sinks that care for only some of the
// records embed it.
type Discard struct{}

// SelectDB implements Sink.
func (Discard) SelectDB(int) error { return nil }

// ResizeDB implements Sink.
func (Discard) ResizeDB(_, _ uint64) error { return nil }

// Aux implements Sink.
func (Discard) Aux(_, _ []byte) error { return nil }

// Key implements Sink.
func (Discard) Key(_ []byte, _ Meta, typ byte, r *Reader) error { return Skip(r, typ) }

// Function implements FunctionSink.
func (Discard) Function([]byte) error { return nil }

// ModuleAux implements ModuleAuxSink.
func (Discard) ModuleAux(r *ModuleReader, _ ModuleWhen) error { return r.Skip() }

// SlotImport implements SlotImportSink.
func (Discard) SlotImport([]byte, []SlotRange) error { return nil }

// LoadOptions control what Load accepts and where it reports.
type LoadOptions struct {
	Databases    int         // a file with more databases is refused; 0 means 16
	Relaxed      bool        // rdb-version-check relaxed: try foreign and newer files
	SkipChecksum bool        // don't compute, don't compare
	SkipModules  bool        // leave out what belongs to unknown modules instead of refusing the file
	ShowUserData bool        // hide-user-data-from-log no
	Clock        clock.Clock // for the file's age; nil: the real one
	Log          logs.Func   // nil: no logging

	// Progress is called between records about every ProgressEvery bytes (0:
	// 2 MB) with the number of bytes read. Its error ends the load. May be nil.
	Progress      func(offset int64) error
	ProgressEvery int64

	// Helpers are additional sinks to which Load delivers keys concurrently, in no particular order. The main sink must
	// then be a SharedSink too, and it alone gets the records other than keys. Log must then be safe for concurrent
	// use.
	Helpers []SharedSink
}

// LoadStats counts what a load delivered.
type LoadStats struct {
	Version int
	// KeptVersion is the Writable version in which the data's previous server can load it again. That is
	// Header.KeptVersion if the file has one. It is 0 if the file is too old for any.
	KeptVersion   int
	Lineage       Lineage
	Loaded        int64 // keys that the Sink kept
	Expired       int64
	Empty         int64 // collections without elements
	ExpiredFields int64 // hashes all of whose fields had expired
	ModuleKeys    int64 // keys with a module's value, left out
	ModuleData    int64 // other data of modules, left out
	Bytes         int64
}

const (
	defaultDatabases = 16
	defaultProgress  = 2 << 20
	emptyKeysLogged  = 10
	// bufferShared is the size in bytes of the read buffer when several workers load the keys.
	bufferShared = 256 << 10
)

// Load reads a whole file from src, including its checksum, and delivers it to sink. It logs what Valkey logs. It may
// read past the end of the RDB; LoadStats.Bytes says where that is. If the file is compressed as a whole, offsets in
// errors refer to the uncompressed content.
//
// Errors in the stream are of type *Error. Errors from sink and from callbacks are returned unchanged. Records that
// were delivered before an error are not undone.
func Load(src io.Reader, o LoadOptions, sink Sink) (LoadStats, error) {
	l := &loader{o: o, sink: sink, deliver: sink.Key, meta: NoMeta, emptyLogged: &atomic.Int64{}}
	l.setDefaults()
	var err error
	l.source, err = envelope.Open(src)
	l.r = NewReader(l.source)
	if len(o.Helpers) > 0 {
		l.r.buf = make([]byte, bufferShared)
	}
	if err != nil {
		err = l.r.Refusef("%v", err)
	} else {
		err = l.run()
	}
	l.stats.Bytes = l.source.Position(l.r.Offset())
	var bad *Error
	if errors.As(err, &bad) {
		l.logFailure(bad)
	}
	return l.stats, err
}

// loader is the state of one Load.
type loader struct {
	source envelope.File
	r      *Reader
	o      LoadOptions
	sink   Sink
	// deliver is sink.Key, or TryKey.
	deliver func(key []byte, m Meta, typ byte, r *Reader) error

	file  FileVersion
	stats LoadStats
	meta  Meta   // the next key's metadata
	key   []byte // scratch
	db    int    // the selected database
	start int64  // offset of the present record
	next  int64  // offset of the next report of progress
	done  bool

	emptyLogged *atomic.Int64 // number of empty keys that all workers have found
}

func (l *loader) setDefaults() {
	if l.o.Databases == 0 {
		l.o.Databases = defaultDatabases
	}
	if l.o.ProgressEvery == 0 {
		l.o.ProgressEvery = defaultProgress
	}
	if l.o.Clock == nil {
		l.o.Clock = clock.Real
	}
	if l.o.Log == nil {
		l.o.Log = func(logs.Level, string, ...any) {}
	}
}

func (l *loader) run() error {
	if !l.o.SkipChecksum {
		l.r.StartChecksum()
	}
	if err := l.header(); err != nil {
		return err
	}
	l.next = l.r.Offset() + l.o.ProgressEvery
	if err := l.records(); err != nil {
		return err
	}
	if err := l.footer(); err != nil {
		return err
	}
	if err := l.source.End(l.r); err != nil {
		return l.r.Corruptf("%v", err)
	}
	l.logDone()
	return nil
}

// records reads all records, alone or with helpers.
func (l *loader) records() error {
	if len(l.o.Helpers) == 0 {
		return l.oneByOne(func() error { return nil })
	}
	c := newWorkerPool(l)
	return c.end(l, l.oneByOne(func() error { return c.share(l) }))
}

// oneByOne reads records up to the end of the file. Ahead of each record it runs the callback, which may consume some
// records itself.
func (l *loader) oneByOne(before func() error) error {
	for !l.done {
		if err := before(); err != nil {
			return err
		}
		if err := l.record(); err != nil {
			return err
		}
		if err := l.progress(); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) header() (err error) {
	if l.file, err = l.r.ReadVersion(); err != nil {
		return err
	}
	l.stats.Version, l.stats.KeptVersion = l.file.Version, newestWritable(l.file.Version)
	if !l.file.Accepted(l.o.Relaxed) {
		return l.r.Refusef("Can't handle RDB format version %d", l.file.Version)
	}
	return nil
}

func (l *loader) progress() error {
	if l.o.Progress == nil || l.r.Offset() < l.next {
		return nil
	}
	l.next = l.r.Offset() + l.o.ProgressEvery
	return l.o.Progress(l.source.Position(l.r.Offset()))
}

// record reads one record: an opcode's or a key's.
func (l *loader) record() error {
	l.start = l.r.Offset()
	code, err := l.r.Byte()
	if err != nil {
		return err
	}
	typ, known := TypeOf(code, l.file.Version)
	handle := l.handler(code)
	inValkeysRange := code >= FirstOwnType && code <= lastOwnOpcode
	if !l.file.Valkey && inValkeysRange && !((known || handle != nil) && l.file.Foreign()) {
		return l.refuseType(code)
	}
	if handle != nil {
		return handle(l)
	}
	if !known {
		return l.unknownType(code)
	}
	return l.readKey(typ)
}

// refuseType returns the error for a type or opcode that only other servers write.
func (l *loader) refuseType(code byte) error {
	if name, ok := l.file.unsupportedType(code); ok {
		return l.r.Refusef("The RDB file contains %s (type %d), which Sigrun does not support", name, code)
	}
	return l.r.Refusef("Can't handle foreign type or opcode %d in RDB with version %d", code, l.file.Version)
}

func (l *loader) unknownType(code byte) error {
	if _, ok := l.file.unsupportedType(code); ok {
		return l.refuseType(code)
	}
	if l.o.Relaxed {
		return l.r.Refusef("Unknown type or opcode when loading DB. Unrecoverable error, aborting now.")
	}
	return l.r.Corruptf("Unknown RDB encoding type %d", code)
}

func (l *loader) readKey(typ byte) (err error) {
	if l.key, err = l.r.AppendString(l.key[:0]); err != nil {
		return err
	}
	m := l.meta
	l.meta = NoMeta
	if typ == TypeModule2 && !AtKnownModule(l.r) {
		return l.unknownModule()
	}
	switch err := l.deliver(l.key, m, typ, l.r); err {
	case nil:
		l.stats.Loaded++
	case ErrExpiredKey:
		l.stats.Expired++
	case ErrExpiredFields:
		l.stats.ExpiredFields++
	case ErrEmptyKey:
		l.stats.Empty++
		if l.emptyLogged.Add(1) <= emptyKeysLogged {
			l.logEmpty()
		}
	default:
		return err
	}
	return nil
}

// footer verifies the checksum that follows the EOF opcode.
func (l *loader) footer() error {
	if !l.file.HasChecksum() {
		return nil
	}
	want := l.r.Checksum()
	got, err := l.r.Uint64()
	switch {
	case err != nil || l.o.SkipChecksum:
		return err
	case got == 0 && l.source.Compressed():
	case got == 0:
		l.o.Log(logs.Notice, "RDB file was saved with checksum disabled: no check performed.")
	case got != want:
		l.o.Log(logs.Warning, "Wrong RDB checksum expected: (%x) but got (%x). Aborting now.", want, got)
		return l.r.Corruptf("RDB CRC error")
	}
	return nil
}

func (l *loader) logEmpty() {
	if l.o.ShowUserData {
		l.o.Log(logs.Notice, "rdbLoadObject skipping empty key: %s", l.key)
		return
	}
	l.o.Log(logs.Notice, "rdbLoadObject skipping empty key")
}

func (l *loader) logDone() {
	s := &l.stats
	if s.ModuleKeys > 0 || s.ModuleData > 0 {
		l.o.Log(logs.Warning, "Skipped module data: %d keys and %d other records.", s.ModuleKeys, s.ModuleData)
	}
	notes := l.r.state().notes.Load()
	for i, text := range noteTexts {
		if notes&(1<<i) != 0 {
			l.o.Log(logs.Warning, "%s", text)
		}
	}
	empty := ""
	if s.Empty > 0 {
		empty = fmt.Sprintf(", empty keys skipped: %d", s.Empty)
	}
	l.o.Log(logs.Notice, "Done loading RDB, keys loaded: %d, keys expired: %d%s, all fields expired hashes: %d.",
		s.Loaded, s.Expired, empty, s.ExpiredFields)
}

func (l *loader) logFailure(e *Error) {
	text := e.Internal()
	switch e.Kind {
	case Refused:
		text = e.Msg
	case Short:
		l.o.Log(logs.Warning, "Short read or OOM loading DB. Unrecoverable error, aborting now.")
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	l.o.Log(logs.Warning, "%s", text)
}
