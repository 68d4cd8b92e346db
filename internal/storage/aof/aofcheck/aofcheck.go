// Package aofcheck examines AOFs, and truncates damaged ones on request. It takes a single
// file or a manifest. Like valkey-check-aof, it reports how far each file is well-formed.
// Then it asks Options.Load whether a server would take the file.
//
// A file holds an optional RDB preamble, followed by commands and annotations:
//
//	REDIS... or VALKEY...   everything up to the snapshot's own end
//	#TS:1700000000          an annotation: a line of text
//	*2 $3 DEL $1 k          a command, in the protocol's form
package aofcheck

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/rdb/rdbcheck"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Options says what to examine and what to do about it.
type Options struct {
	Path  string // an AOF or a manifest, relative to FS
	FS    vfs.FS
	Out   io.Writer // receives the report; write errors are ignored
	Clock clock.Clock
	// Tool is the program's name in the advice to run it again.
	Tool string
	// Fix truncates the last file after its last complete command. Check first prints a prompt, and continues only if
	// Confirm returns true.
	Fix     bool
	Confirm func() bool
	// Until, unless 0, truncates the last file before the first timestamp later than this Unix time in seconds.
	Until int64
	// Values validates the values in an RDB preamble. With nil, only their framing is checked.
	Values rdbcheck.Values
	// Load, unless nil, runs the well-formed file called name in the directory of c as a server
	// would, and skips the commands that it does not understand. The first preamble bytes are an
	// RDB. Files come in their order.
	Load func(c aof.Config, name string, preamble int64) (aof.Failures, error)
	// Logf writes what is wrong with a manifest.
	Logf logs.Func
}

// Check examines the file at o.Path, and reports whether it is valid after any requested repair.
func Check(o *Options) bool {
	head, err := readHead(o.FS, o.Path)
	switch {
	case errors.Is(err, vfs.ErrNotExist), errors.Is(err, vfs.ErrPermission):
		return o.sayf("Cannot open file %s: %s\n", o.Path, vfs.Reason(err))
	case err != nil:
		return o.sayf("Cannot read file: %s\n", o.Path)
	case isManifest(head):
		return o.manifest()
	}
	o.sayf("Start checking Old-Style AOF\n")
	return o.file(&file{path: o.Path, name: o.Path, kind: "AOF", last: true, line: new(int64(1))})
}

// sayf writes to the report. It returns false, so that a caller can report a failure and return in one statement.
func (o *Options) sayf(format string, args ...any) bool {
	fmt.Fprintf(o.Out, format, args...)
	return false
}

// headSize is how many bytes are read to detect a file's type.
const headSize = 1024

func readHead(fs vfs.FS, path string) ([]byte, error) {
	f, err := vfs.Open(fs, path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, err := io.ReadFull(f, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, err
	}
	return head[:n], nil
}

// isManifest reports whether the first line after any comments begins like a manifest's.
func isManifest(head []byte) bool {
	for len(head) > 0 && head[0] == '#' {
		_, head, _ = bytes.Cut(head, []byte("\n"))
	}
	return bytes.HasPrefix(head, []byte("file"))
}

// hasPreamble reports whether a file that begins with head has an RDB preamble.
func hasPreamble(head []byte) bool {
	return len(head) >= 8 && rdb.HasMagic(head)
}

// manifest examines all files that a manifest names, up to the first damaged one.
func (o *Options) manifest() bool {
	o.sayf("Start checking Multi Part AOF\n")
	m, err := aof.LoadManifest(o.FS, o.Path)
	if err != nil {
		if bad := (*aof.ManifestError)(nil); errors.As(err, &bad) {
			bad.Log(o.Logf)
			return false
		}
		return o.sayf("Cannot read file %s: %s, aborting...\n", o.Path, vfs.Reason(err))
	}
	dir, line := filepath.Dir(o.Path), new(int64(1))
	files, valid := m.Files(), true
	for i, part := range files {
		f := &file{
			path: dir + string(filepath.Separator) + part.Name, name: part.Name, kind: "INCR AOF",
			last: o.allEmpty(dir, files[i+1:]), line: line,
		}
		if part.Type == aof.Base {
			f.kind = "BASE AOF"
			head, err := readHead(o.FS, f.path)
			if err != nil {
				return o.sayf("Cannot open file %s: %s\n", f.path, vfs.Reason(err))
			}
			form := "RESP"
			if hasPreamble(head) {
				form = "RDB"
			}
			o.sayf("Start to check BASE AOF (%s format).\n", form)
		}
		if i == len(files)-len(m.Incrs) {
			o.sayf("Start to check INCR files.\n")
		}
		if !o.file(f) && !f.refused {
			return false
		}
		valid = valid && !f.refused // go on, to name all unknown commands at once
	}
	if valid {
		o.sayf("All AOF files and manifest are valid\n")
	}
	return valid
}

// allEmpty reports whether all these files in dir exist and have no bytes.
func (o *Options) allEmpty(dir string, files []aof.File) bool {
	for _, f := range files {
		if info, err := o.FS.Stat(filepath.Join(dir, f.Name)); err != nil || info.Size() > 0 {
			return false
		}
	}
	return true
}

// file is one file under examination.
type file struct {
	path, name string
	kind       string // the file's type as the report names it, such as "BASE AOF"
	last       bool   // all later files in the manifest are empty
	line       *int64 // lines of commands read so far, in all files
	size       int64
	preamble   int64 // size of the RDB preamble in bytes
	refused    bool  // the file is well-formed, but a server would not load it
}

// file examines f, repairs it if requested, and reports whether it is then valid.
func (o *Options) file(f *file) bool {
	flag := vfs.Read
	if o.Fix || o.Until != 0 {
		flag = vfs.ReadWrite
	}
	opened, err := o.FS.OpenFile(f.path, flag, 0)
	if err != nil {
		return o.sayf("Cannot open file %s: %s, aborting...\n", f.path, vfs.Reason(err))
	}
	defer opened.Close()
	in := &source{File: opened}
	if f.size, err = in.Size(); err != nil {
		return o.sayf("Cannot stat file: %s, aborting...\n", f.path)
	}
	if f.size == 0 {
		o.sayf("%s %s is empty\n", f.kind, f.name)
		return o.loads(f)
	}
	s, ok := o.scan(in, f)
	switch {
	case !ok:
		return false
	case s.late:
		return o.cutToTime(f, s.good)
	case o.Until != 0 && s.good == f.size:
		o.sayf("Truncate nothing in AOF %s to timestamp %d\n", f.name, o.Until)
	default:
		o.sayf("AOF analyzed: filename=%s, size=%d, ok_up_to=%d, ok_up_to_line=%d, diff=%d\n",
			f.name, f.size, s.good, *f.line, f.size-s.good)
		if s.good < f.size {
			return o.cut(f, s.good) && o.loads(f)
		}
	}
	if !o.loads(f) {
		return false
	}
	o.sayf("%s %s is valid\n", f.kind, f.name)
	return true
}

// loads reports whether a server would load f, which is well-formed.
func (o *Options) loads(f *file) bool {
	if o.Load == nil {
		return true
	}
	var reason string // the last line of the log says why a load has ended
	logf := func(_ logs.Level, format string, args ...any) { reason = fmt.Sprintf(format, args...) }
	c := aof.Config{FS: o.FS, Dir: filepath.Dir(f.path), Logf: logf}
	failures, err := o.Load(c, filepath.Base(f.path), f.preamble)
	for _, s := range failures.Skipped {
		o.sayf("The server does not understand the command %q: %v (count=%d, first_offset=%d)\n",
			s.Command, s.Err, s.Count, s.Offset)
	}
	switch {
	case err != nil:
		o.sayf("%s\nAOF %s is not valid. The server refuses to load it: %v\n", reason, f.name, err)
	case len(failures.Skipped) > 0:
		o.sayf("AOF %s is not valid for this server. It loads only with aof-skip-unknown-commands yes, "+
			"and then without these commands.\n", f.name)
	case failures.Count > 0:
		o.sayf("WARNING: %d commands of %s fail when they run. The server starts without their changes, "+
			"and its log names them.\n", failures.Count, f.name)
		return true
	default:
		return true
	}
	f.refused = true
	return false
}

// source is a file that records read errors. The data after such an error may be intact, so the file must not be
// truncated.
type source struct {
	vfs.File
	err error
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (int, error) {
	n, err := s.File.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	return n, err
}

// scan reads f up to its end or the first malformed entry. ok is false after a bad preamble, a bad timestamp or a read
// error.
func (o *Options) scan(in *source, f *file) (s *scanner, ok bool) {
	s = newScanner(in, f.path, f.line, o.Until)
	head, _ := s.r.Peek(8)
	if hasPreamble(head) {
		if _, err := in.Seek(0, io.SeekStart); err != nil || !o.preamble(in, f, s) {
			return nil, false
		}
	}
	s.run()
	if in.err != nil {
		return nil, o.sayf("Cannot read file %s: %s, aborting...\n", f.path, vfs.Reason(in.err))
	}
	if s.badTimestamp {
		return nil, o.sayf("Invalid timestamp annotation\n")
	}
	if s.format {
		o.sayf("AOF %s format error\n", f.name)
	}
	if s.problem != "" {
		o.sayf("0x%16x: %s\n", s.item, s.problem)
	}
	return s, true
}

// preamble examines the RDB that f begins with, and moves s past it.
func (o *Options) preamble(in vfs.File, f *file, s *scanner) bool {
	found := rdbcheck.Check(in, o.Out, rdbcheck.Options{Name: f.name, Clock: o.Clock, Values: o.Values})
	if !found.OK {
		return o.sayf("RDB preamble of AOF file is not sane, aborting.\n")
	}
	o.sayf("RDB preamble is OK, proceeding with AOF tail...\n")
	end := found.Size // the check has read ahead
	if _, err := in.Seek(end, io.SeekStart); err != nil {
		return o.sayf("Cannot read file: %s\n", f.path)
	}
	f.preamble = end
	s.restart(in, end)
	return true
}

// cut offers to truncate f at offset good, where its valid content ends.
func (o *Options) cut(f *file, good int64) bool {
	switch {
	case !o.Fix:
		return o.sayf("AOF %s is not valid. Use the --fix option to try fixing it.\n", f.name)
	case !f.last:
		return o.sayf("Failed to truncate AOF %s because it is not the last file\n", f.name)
	}
	o.sayf("This will shrink the AOF %s from %d bytes, with %d bytes, to %d bytes\n", f.name, f.size, f.size-good, good)
	if o.FS.Available(filepath.Dir(f.path)) < f.size-good {
		o.sayf("The disk has no room for a copy of these bytes.\n")
	}
	o.sayf("Continue? [y/N]: ")
	if !o.Confirm() {
		return o.sayf("Aborting...\n")
	}
	if err := o.shorten(f, good); err != nil {
		return o.sayf("Failed to truncate AOF %s: %s\n", f.name, vfs.Reason(err))
	}
	o.sayf("Successfully truncated AOF %s\n", f.name)
	return true
}

// cutToTime truncates f at offset good, which drops the commands after Options.Until.
func (o *Options) cutToTime(f *file, good int64) bool {
	switch {
	case good == 0:
		return o.sayf("AOF %s has nothing before timestamp %d, aborting...\n", f.path, o.Until)
	case !f.last:
		o.sayf("Failed to truncate AOF %s to timestamp %d to offset %d because it is not the last file.\n",
			f.path, o.Until, good)
		return o.sayf("If you insist, please delete all files after this file according to the manifest file "+
			"and delete the corresponding records in manifest file manually. Then re-run %s.\n", o.Tool)
	}
	if err := o.shorten(f, good); err != nil {
		return o.sayf("Failed to truncate AOF %s to timestamp %d: %s\n", f.name, o.Until, vfs.Reason(err))
	}
	o.sayf("Successfully truncated AOF %s to timestamp %d\n", f.name, o.Until)
	return true
}

// shorten truncates f to size bytes, and saves the removed bytes in a new file. It fails if a server is using the AOF.
func (o *Options) shorten(f *file, size int64) error {
	c := aof.Config{FS: o.FS, Dir: filepath.Dir(o.Path), Name: aof.NameOf(filepath.Base(o.Path)), Logf: o.Logf}
	unlock, ok := c.Lock()
	if !ok {
		return vfs.ErrLocked
	}
	defer unlock()
	cut, err := aof.TruncateTail(o.FS, f.path, size)
	if err == nil {
		o.sayf("%v\n", cut)
	}
	return err
}
