package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Finding is an error in a config file, or a line that Sigrun ignores or treats differently than other servers do.
type Finding struct {
	File    string // absolute; empty for the command line and standard input
	Line    int    // from 1; 0 if the finding is not about one line of the file
	Message string // one line, without passwords
	Fatal   bool   // the server would not start
}

// String returns "file:line: error: message", or the same with "note".
func (f Finding) String() string {
	place, kind := cmp.Or(f.File, "command line"), "note"
	if f.Line != 0 {
		place = fmt.Sprintf("%s:%d", place, f.Line)
	}
	if f.Fatal {
		kind = "error"
	}
	return place + ": " + kind + ": " + f.Message
}

// Check reads the same arguments as Load, and only reads files. It returns all errors and notes, sorted by file and
// line, and the settings of the lines without errors.
func Check(args []string, opt Options) (*Store, []Finding) {
	l := newLoader(args, opt)
	l.checking = true
	if err := l.read(args); err != nil {
		return l.s, append(l.findings(nil), l.s.Fatal(err))
	}
	l.noteSettings()
	conflicts := l.conflicts() // adds notes too
	return l.s, l.findings(conflicts)
}

// Fatal returns the Finding for an error that keeps the server from starting with s. A *FileError gives the line.
func (s *Store) Fatal(err error) Finding {
	f := Finding{File: s.file, Message: err.Error(), Fatal: true}
	if wrong, ok := errors.AsType[*FileError](err); ok {
		f.Message = wrong.Reason
		if wrong.Text != "" {
			f.File, f.Message = wrong.File, "'"+wrong.Text+"': "+wrong.Reason
		}
		if wrong.File != "" {
			f.Line = wrong.Line
		}
	}
	f.Message = strings.ReplaceAll(strings.TrimSpace(f.Message), "\n", ". ")
	return f
}

func (l *loader) findings(conflicts []error) []Finding {
	var all []Finding
	for _, wrong := range l.mistakes {
		all = append(all, l.s.Fatal(wrong))
	}
	for _, err := range conflicts {
		all = append(all, l.s.Fatal(err))
	}
	all = append(all, l.notes...)
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line))
	})
	return all
}

// note records a remark on a line for Check.
func (l *loader) note(ln *line, message string) {
	f := Finding{File: ln.file, Message: message}
	if ln.file != "" {
		f.Line = ln.num
	}
	l.notes = append(l.notes, f)
}

// warn is note for a remark that the server also logs at the start.
func (l *loader) warn(ln *line, level int64, message string) {
	l.note(ln, message)
	l.s.log(level, message)
}

// noteSettings adds the notes on settings. Like the log, it passes over a setting without effect that has its default.
func (l *loader) noteSettings() {
	for id, ln := range l.lines {
		if ln == nil {
			continue
		}
		if id := ID(id); !id.Effective() && !l.s.IsDefault(id) {
			l.note(ln, ineffective(id))
		}
		if difference := l.s.difference(ID(id), ln); difference != "" {
			l.note(ln, difference)
		}
	}
}

// difference says how Sigrun treats a setting's line differently than Valkey and Redis do, or returns "".
func (s *Store) difference(id ID, ln *line) string {
	switch {
	case id == IOThreads:
		return "'io-threads' limits the threads that run commands. Without this line, Sigrun can use all cores."
	case id == ActiveDefrag && !s.Bool(id):
		return "Without this line, Sigrun defragments memory, unlike Valkey and Redis."
	case id == RDBCompression && slices.Contains([]string{"lz4", "zstd"}, strings.ToLower(ln.words[1])):
		return "'rdbcompression " + ln.words[1] + "' is treated as yes, which means LZF."
	}
	return ""
}
