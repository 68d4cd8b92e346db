package aof

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/sys/vfs"
)

// LoadOptions says how the append-only file is loaded and what is done with it.
type LoadOptions struct {
	Config
	Clock clock.Clock
	// Truncated allows the last file to be cut short: what is left of an
	// unfinished command or transaction moves to a file beside it (aof-load-truncated).
	Truncated bool
	Tolerance Tolerance
	// Apply runs one command. The arguments are valid during the call only. The
	// commands of a transaction come together, without MULTI and EXEC, once the
	// whole of it has been read. Tolerance decides about an UnknownCommandError,
	// a SyntaxError and a ReplyError. Any other error ends the loading.
	Apply func(args [][]byte) error
	// Known, unless nil, reports whether the command exists.
	Known func(args [][]byte) bool
	// Queue, unless nil, may take a command that need not be run at once, with its offset in
	// the file. Its arguments stay valid until Flush has returned. Flush runs what was queued,
	// and returns the failures in the order of the file. It precedes every Apply.
	Queue func(args [][]byte, offset int64) bool
	Flush func() []Failure
	// Space, unless nil, is where large values are read to, so that Apply need not copy them.
	Space *offheap.Space
	// NewFile is called with each file's name before the file is loaded. Every file starts in database 0.
	NewFile func(name string)
	// LoadRDB loads a snapshot from f, read from its start, and returns how many
	// bytes it takes up.
	LoadRDB func(f vfs.File, name string) (int64, error)
	// Progress, unless nil, is called periodically with the bytes loaded so far and the total size.
	Progress func(done, total int64)
	// CheckRoom, unless nil, is called as a transaction is collected, for each command. An error ends the load.
	CheckRoom func() error
	// Expect, unless nil, is told the size of a large command before that is read. All earlier commands outside its
	// transaction have run by then.
	Expect func(size int)
}

// LoadResult is what was loaded.
type LoadResult struct {
	Found     bool  // there was something to load, if only empty files or a snapshot for the first base
	Truncated bool  // an unfinished end was cut off
	Total     int64 // bytes of all files
	Base      int64 // bytes of the base
	// Position is the replication position of the loaded data, if the files prove one.
	Position Position
	Note     string // the last text of Writer.Note
	Failures Failures
}

// Load loads the files that m names, base first. An append-only file from before there were
// manifests, in the directory above, is adopted first, which changes m. Load logs any error that it
// returns. The server must then exit, because the data is incomplete.
func Load(m *Manifest, o *LoadOptions) (LoadResult, error) {
	if err := adopt(m, &o.Config); err != nil {
		return LoadResult{}, err
	}
	if m.Empty() {
		return LoadResult{}, nil
	}
	l := &loader{LoadOptions: o, judge: judge{Tolerance: o.Tolerance, logf: o.Logf}}
	files := m.Files()
	sizes, err := l.sizes(files)
	if err != nil {
		return LoadResult{}, err
	}
	for _, n := range sizes {
		l.result.Total += n
	}
	l.result.Found = true
	if l.result.Total == 0 {
		return l.result, nil
	}
	if m.Base != nil {
		l.result.Base = sizes[0]
	}
	l.report(0)
	l.tracker.base = sumBaseOf(&o.Config, m)
	last := lastWithBytes(sizes)
	if m.Base != nil && len(m.Incrs) > 0 {
		last = max(last, 1) // a base is durable before an increment follows it: no crash tears it
	}
	for i, f := range files {
		if sizes[i] == 0 {
			continue
		}
		start := o.Clock.Mono()
		if err := l.file(f.Name, i == last); err != nil {
			return l.result, fmt.Errorf("%s: %w", l.path(f.Name), err)
		}
		what := "incr"
		if f.Type == Base {
			what = "base"
		}
		l.Logf(logs.Notice, "DB loaded from %s file %s: %.3f seconds",
			what, f.Name, float64(o.Clock.Mono().Sub(start))/1e9)
	}
	l.report(l.result.Total)
	l.judge.summarize()
	l.result.Failures = l.judge.Failures
	if l.judge.Count == 0 { // after a failed command, the data no longer match the replication position
		l.result.Position, l.result.Note = l.tracker.position(), l.tracker.note
	}
	return l.result, nil
}

// lastWithBytes returns the index of the last file that is not empty. A rewrite adds its new increment to the manifest
// while the previous one is still being written, so empty files may follow a truncated one.
func lastWithBytes(sizes []int64) int {
	last := len(sizes) - 1
	for last > 0 && sizes[last] == 0 {
		last--
	}
	return last
}

// adopt moves a single append-only file of the old kind into the directory, as
// the base, if this has not been done yet.
func adopt(m *Manifest, c *Config) error {
	old := c.OldPath()
	info, err := c.FS.Stat(old)
	if errors.Is(err, vfs.ErrNotExist) || err == nil && info.IsDir() {
		return nil
	}
	if err != nil {
		c.Logf(logs.Warning, "Unable to obtain the AOF file %s length. stat: %s", c.Name, vfs.Reason(err))
		return err
	}
	half := m.Base != nil && len(m.Incrs) == 0 && m.Base.Name == c.Name && !vfs.Exists(c.FS, c.path(c.Name))
	if !m.Empty() && !half {
		return nil
	}
	if err := c.MakeDir(); err != nil {
		return err
	}
	m.Base, m.baseSeq = &File{Name: c.Name, Seq: 1, Type: Base}, 1
	// If the machine dies after this, the next start sees the half-done state.
	if _, err := c.writeManifest(m); err != nil {
		return err
	}
	if err := c.FS.Rename(old, c.path(c.Name)); err != nil {
		c.Logf(logs.Warning, "Error trying to move the old AOF file %s into dir %s: %s",
			c.Name, c.shownDir(), vfs.Reason(err))
		return err
	}
	if err := errors.Join(c.FS.SyncDir(c.Dir), c.FS.SyncDir(filepath.Dir(old))); err != nil {
		c.Logf(logs.Warning, "Fail to fsync AOF directory %s: %s.", c.shownDir(), vfs.Reason(err))
		return err
	}
	c.Logf(logs.Notice, "Successfully migrated an old-style AOF file (%s) into the AOF directory (%s).",
		c.Name, c.shownDir())
	c.Logf(logs.Warning, "Redis 6.2 does not read that directory, and would start without data. "+
		"To go back to it, run CONFIG SET rdb-version 9 and SAVE here, and start it with appendonly no.")
	return nil
}

// loader is the state of one Load.
type loader struct {
	*LoadOptions
	result     LoadResult
	tracker    positionTracker
	judge      judge
	done       int64   // bytes of the files before the present one
	commands   uint64  // number of commands read so far
	txn        []byte  // the raw bytes of the commands since MULTI, from bigbuf
	txnOffsets []int64 // the file offset of each command in txn
	inTxn      bool
	txnUnknown bool // txn has a command that does not exist
}

// sizes returns the sizes of files in bytes. A file that the manifest names
// must be there.
func (l *loader) sizes(files []File) ([]int64, error) {
	out := make([]int64, len(files))
	for i, f := range files {
		info, err := vfs.StatData(l.FS, l.path(f.Name))
		if err != nil {
			l.Logf(logs.Warning, "Unable to obtain the AOF file %s length. stat: %s", f.Name, vfs.Reason(err))
			return nil, err
		}
		out[i] = info.Size()
		if out[i] == 0 && strings.HasSuffix(f.Name, baseSuffix+rdbSuffix) {
			l.Logf(logs.Warning,
				"Fatal error: the RDB base file %s is empty, so its content was lost. Restore the data from a backup.",
				f.Name)
			return nil, fmt.Errorf("%s: %w", l.path(f.Name), ErrDamaged)
		}
	}
	return out, nil
}

// file loads one file that is not empty.
func (l *loader) file(name string, last bool) error {
	f, err := vfs.Open(l.FS, l.path(name))
	if err != nil {
		l.Logf(logs.Warning, "Fatal error: can't open the append log file %s for reading: %s", name, vfs.Reason(err))
		return err
	}
	defer f.Close() // the file is only read, so the error does not matter
	l.NewFile(name)
	start, err := l.snapshot(f, name)
	if err != nil {
		return err
	}
	s, err := newScanner(f, start)
	if err != nil {
		l.Logf(logs.Warning, "Unrecoverable error reading the append only file %s: %s", name, vfs.Reason(err))
		return err
	}
	s.tracker = &l.tracker
	defer l.freeTxn()
	good, err := l.run(s, name)
	if err == nil {
		l.done += s.size
		return nil
	}
	return l.unfinished(s, name, good, last, err)
}

// snapshot loads the RDB that f begins with, if it does, and returns the offset
// after it.
func (l *loader) snapshot(f vfs.File, name string) (int64, error) {
	var head [6]byte
	n, err := f.ReadAt(head[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		l.Logf(logs.Warning, "Unrecoverable error reading the append only file %s: %s", name, vfs.Reason(err))
		return 0, err
	}
	if !rdb.HasMagic(head[:n]) {
		return 0, nil
	}
	old := name == l.Name
	if old {
		l.Logf(logs.Notice, "Reading RDB preamble from AOF file...")
	} else {
		l.Logf(logs.Notice, "Reading RDB base file on AOF loading...")
	}
	size, err := l.LoadRDB(f, name)
	switch {
	case err != nil && old:
		l.Logf(logs.Warning, "Error reading the RDB preamble of the AOF file %s, AOF loading aborted", name)
	case err != nil:
		l.Logf(logs.Warning, "Error reading the RDB base file %s, AOF loading aborted", name)
	case old:
		l.Logf(logs.Notice, "Reading the remaining AOF tail...")
	}
	return size, err
}

// run applies the commands that s finds up to the end of the file. good is the
// offset after the last command or transaction that was applied.
func (l *loader) run(s *scanner, name string) (good int64, err error) {
	l.inTxn = false
	good = s.off
	r := readAhead(s, l.Space, l.Expect)
	defer r.stop()
	for {
		if r.drained() {
			if err := l.flush(name); err != nil {
				return good, err
			}
		}
		args, raw, off, err := r.command()
		if errors.Is(err, io.EOF) {
			if !l.inTxn {
				return off, nil
			}
			err = errShort
		}
		if errors.Is(err, errShort) && l.inTxn {
			l.Logf(logs.Warning, "Revert incomplete MULTI/EXEC transaction in AOF file %s", name)
		}
		if err != nil {
			return good, err
		}
		l.commands++
		if l.commands%1024 == 0 {
			l.report(l.done + off)
		}
		if err := l.command(args, raw, off-int64(len(raw)), name); err != nil {
			return good, err
		}
		if !l.inTxn {
			good = off
		}
	}
}

func (l *loader) report(done int64) {
	if l.Progress != nil {
		l.Progress(done, l.result.Total)
	}
}

// command applies the command at offset off, or buffers it if it is part of a transaction. Older servers could truncate
// a file inside a transaction, so it follows their rules: a second MULTI is ignored, and an EXEC without MULTI is
// reported.
func (l *loader) command(args [][]byte, raw []byte, off int64, name string) error {
	switch {
	case isWord(args, "MULTI"):
		if !l.inTxn {
			l.inTxn, l.txn, l.txnOffsets, l.txnUnknown = true, l.txn[:0], l.txnOffsets[:0], false
		}
	case isWord(args, "EXEC") && !l.inTxn:
		return l.judge.failed(Failure{off, "exec", ReplyError("EXEC without MULTI")}, name)
	case isWord(args, "EXEC"):
		l.inTxn = false
		return l.transaction(name)
	case len(args) > 1 && isWord(args[:1], "EXEC"):
		// Reject an EXEC with arguments. Buffering it would make the rest of the file look like an unfinished
		// transaction, which would be truncated.
		l.inTxn = false
		return l.judge.failed(NewFailure(off, args, SyntaxError("EXEC with conditions")), name)
	case l.inTxn:
		l.txnUnknown = l.txnUnknown || l.Known != nil && !l.Known(args)
		return l.buffer(raw, off)
	case l.Queue != nil && l.Queue(args, off):
	default:
		return l.apply(args, off, name)
	}
	return nil
}

// buffer adds the command at offset off to the transaction.
func (l *loader) buffer(raw []byte, off int64) error {
	if size := len(l.txn) + len(raw); size > cap(l.txn) {
		l.txn = bigbuf.Grow(l.txn, 2*size)
	}
	l.txn, l.txnOffsets = append(l.txn, raw...), append(l.txnOffsets, off)
	if l.CheckRoom == nil {
		return nil
	}
	return l.CheckRoom()
}

// transaction applies the commands that were buffered since MULTI.
func (l *loader) transaction(name string) error {
	var s scanner
	rest := l.txn
	for _, off := range l.txnOffsets {
		args, n, err := s.parser.Next(rest, s.args[:0], noLimits)
		if err != nil || n == 0 {
			panic("BUG: aof: a command that was read once cannot be read again")
		}
		if err := l.apply(args, off, name); err != nil {
			return err
		}
		s.args, rest = args, rest[n:]
	}
	if cap(l.txn) > bigbuf.Min {
		l.freeTxn()
	}
	return nil
}

func (l *loader) freeTxn() {
	bigbuf.Free(l.txn)
	l.txn = nil
}

// apply runs what was queued, and then the command at offset off.
func (l *loader) apply(args [][]byte, off int64, name string) error {
	if err := l.flush(name); err != nil {
		return err
	}
	if err := l.Apply(args); err != nil {
		return l.judge.failed(NewFailure(off, args, err), name)
	}
	return nil
}

// flush runs what was queued.
func (l *loader) flush(name string) error {
	if l.Flush == nil {
		return nil
	}
	for _, f := range l.Flush() {
		if err := l.judge.failed(f, name); err != nil {
			return err
		}
	}
	return nil
}

// unfinished handles a file whose reading ended with err. It truncates a torn end if that is allowed, and otherwise
// returns an error. The file is valid up to offset good.
func (l *loader) unfinished(s *scanner, name string, good int64, last bool, err error) error {
	if errors.As(err, new(*applyError)) {
		return err
	}
	err = l.diagnose(s, good, last, err)
	switch {
	case errors.Is(err, ErrDamaged):
		if bad := (*SumError)(nil); errors.As(err, &bad) {
			l.Logf(logs.Warning,
				"Checksum error in the append only file %s: the %d bytes before offset %d are not what was written. "+
					"If you have edited the file, also delete its lines that begin with #CRC.",
				name, bad.Bytes, s.off)
		} else {
			l.Logf(logs.Warning, "The AOF %s is damaged at %v. It has not been changed.", name, err)
		}
		l.Logf(logs.Warning, "Bad file format reading the append only file %s: make a backup of your AOF file, "+
			"then use ./valkey-check-aof --fix <filename.manifest>", name)
		return err
	case !errors.Is(err, errShort):
		l.Logf(logs.Warning, "Unrecoverable error reading the append only file %s: %s", name, vfs.Reason(err))
		return err
	case l.Truncated && !last:
		l.Logf(logs.Warning, "!!! Warning: short read while loading the AOF file %s!!!", name)
		l.Logf(logs.Warning, "Fatal error: the truncated file is not the last file")
	case l.Truncated:
		return l.truncate(name, good)
	default:
		l.Logf(logs.Warning, "Unexpected end of file reading the append only file %s. You can: "+
			"1) Make a backup of your AOF file, then use ./valkey-check-aof --fix <filename.manifest>. "+
			"2) Alternatively you can set the 'aof-load-truncated' configuration option to yes and restart the server.",
			name)
	}
	return fmt.Errorf("%w after offset %d: %w", ErrDamaged, good, errShort)
}

// errNoExec is a transaction that seems unfinished because its EXEC is damaged.
var errNoExec = errors.New("a transaction has an unknown command and no EXEC")

// errHiddenExec is a transaction that seems unfinished because a wrong length covers its EXEC.
var errHiddenExec = errors.New("a transaction's EXEC appears inside an argument, whose length is probably corrupt")

// diagnose takes a closer look at where the scanner stopped with err. It returns errShort
// only for a torn end.
func (l *loader) diagnose(s *scanner, good int64, last bool, err error) error {
	short := errors.Is(err, errShort)
	if !short && !errors.Is(err, ErrDamaged) {
		return err
	}
	switch closer := checkTorn(s.f, s.off, s.size); {
	case closer != nil && (short || errors.Is(closer, errLineEnds)):
		return closer
	// Trailing zeros are tolerated only in a file that may be truncated.
	case closer != nil, !short && !(last && l.Truncated):
		return err
	case l.inTxn && l.txnUnknown:
		return &formatError{good, errNoExec}
	case l.inTxn && hidesExec(l.txn):
		return &formatError{good, errHiddenExec}
	}
	return errShort
}

// truncate durably cuts the last file off at offset good.
func (l *loader) truncate(name string, good int64) error {
	l.Logf(logs.Warning, "!!! Warning: short read while loading the AOF file %s!!!", name)
	l.Logf(logs.Warning, "!!! Truncating the AOF %s at offset %d !!!", name, good)
	cut, err := TruncateTail(l.FS, l.path(name), good)
	if err != nil {
		l.Logf(logs.Warning, "Error truncating the AOF file %s: %s", name, vfs.Reason(err))
		return err
	}
	l.Logf(logs.Warning, "%v", cut)
	l.Logf(logs.Warning, "AOF %s loaded anyway because aof-load-truncated is enabled", name)
	l.result.Truncated = true
	return nil
}
