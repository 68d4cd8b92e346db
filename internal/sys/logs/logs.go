// Package logs writes the server's log to a file, standard output or syslog, in
// Valkey's formats:
//
//	legacy  4711:M 23 Nov 2026 11:11:53.079 * Ready to accept connections tcp
//	logfmt  pid=4711 role=primary timestamp="23 Nov 2026 11:11:53.079" level=notice message="Ready to ..."
//	json    {"pid":4711,"role":"primary","timestamp":"...","level":"notice","message":"Ready to ..."}
//
// The file is reopened for each line, so it can be rotated at any time.
package logs

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
)

// Level is the severity of a line. Scripts and the setting loglevel use the same numbers.
type Level uint8

// The levels. There is no line of level Nothing: that silences all of them.
const (
	Debug Level = iota
	Verbose
	Notice
	Warning
	Nothing
)

// levels are how a level is written.
var levels = [Nothing]struct {
	mark byte   // the level's symbol in the legacy format
	name string // the level's name in logfmt and JSON
}{{'.', "debug"}, {'-', "info"}, {'*', "notice"}, {'#', "warning"}}

// Form is a log line format.
type Form uint8

// The forms, as the values of log-format are numbered.
const (
	Legacy Form = iota
	Logfmt
	JSON
)

// Stamp is a timestamp format.
type Stamp uint8

// The forms of time, as the values of log-timestamp-format are numbered.
const (
	LegacyStamp Stamp = iota
	ISO8601
	Milliseconds
)

// maxMessage is the longest message in bytes; the rest of a longer one is cut
// off, for clients can make the server log what they like.
const maxMessage = 1023

// Options of a Logger.
type Options struct {
	PID   int
	Clock clock.Clock
	// File is the absolute name of the log; "" stands for Stdout.
	File   string
	FS     vfs.FS
	Stdout io.Writer
	// MayBlock says that the log is a pipe, socket or terminal. Its lines then pass through a
	// bounded queue, as those for Syslog always do. Call Flush before the process ends.
	MayBlock bool
	// Syslog gets each message without pid and time; nil for none.
	Syslog func(l Level, message string)
	// Sentinel makes each line show the role "sentinel".
	Sentinel bool
	// OnTerminal says that a person reads the log.
	OnTerminal bool
}

// Logger writes the log. It is safe for concurrent use.
type Logger struct {
	opt   Options
	level atomic.Uint32 // the lowest Level that is written
	form  atomic.Uint32
	stamp atomic.Uint32

	replica atomic.Bool

	mu  sync.Mutex // held while a line is put together and written
	buf []byte

	pipe, syslog queue
}

// New returns a logger that writes notices and warnings in the legacy form.
func New(o Options) *Logger {
	l := &Logger{opt: o}
	l.pipe.deliver = func(_ Level, text string) { l.writeNow([]byte(text)) }
	l.pipe.report = func(message string) { l.writeNow(l.appendLine(nil, Warning, message)) }
	l.syslog.deliver = o.Syslog
	l.syslog.report = func(message string) { o.Syslog(Warning, message) }
	l.SetLevel(Notice)
	return l
}

// Flush waits until the queued lines are written, at most d for each destination.
func (l *Logger) Flush(d time.Duration) {
	l.pipe.flush(d)
	l.syslog.flush(d)
}

// SetLevel makes lines below that level be dropped.
func (l *Logger) SetLevel(least Level) { l.level.Store(uint32(least)) }

// SetForm changes the form of lines and of their times.
func (l *Logger) SetForm(f Form, s Stamp) {
	l.form.Store(uint32(f))
	l.stamp.Store(uint32(s))
}

// SetReplica changes the role that each line shows. A nil Logger ignores it.
func (l *Logger) SetReplica(on bool) {
	if l != nil {
		l.replica.Store(on)
	}
}

// Product returns the server's name for the startup and shutdown lines. It is "Valkey" except on a terminal, because
// tools wait for Valkey's lines. l may be nil.
func (l *Logger) Product() string {
	if l != nil && l.opt.OnTerminal {
		return "Sigrun"
	}
	return "Valkey"
}

func (l *Logger) writes(level Level) bool { return uint32(level) >= l.level.Load() }

// Logf writes a line. A nil Logger writes nothing.
func (l *Logger) Logf(level Level, format string, args ...any) {
	if l == nil || !l.writes(level) {
		return
	}
	message := format
	if len(args) > 0 {
		message = fmt.Sprintf(format, args...)
	}
	if len(message) > maxMessage {
		message = message[:maxMessage]
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf = l.appendLine(l.buf[:0], level, message)
	l.write(l.buf)
	if l.opt.Syslog != nil {
		l.syslog.put(level, message)
	}
}

// Raw writes text as it is, as the logo at the start and the lines of a crash
// report.
func (l *Logger) Raw(text string) {
	if l == nil || !l.writes(Notice) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.write([]byte(text))
}

// write puts b at the end of the log. Where that fails there is nobody left to
// tell. REQUIRES: l.mu.
func (l *Logger) write(b []byte) {
	if l.opt.MayBlock {
		l.pipe.put(Notice, string(b))
		return
	}
	l.writeNow(b)
}

func (l *Logger) writeNow(b []byte) {
	if l.opt.File == "" {
		if l.opt.Stdout != nil {
			_, _ = l.opt.Stdout.Write(b)
		}
		return
	}
	f, err := vfs.OpenAppend(l.opt.FS, l.opt.File, 0o644)
	if err != nil {
		return
	}
	_, _ = f.Write(b)
	_ = f.Close()
}

func (l *Logger) appendLine(b []byte, level Level, message string) []byte {
	now := l.opt.Clock.Wall()
	stamp := Stamp(l.stamp.Load())
	name := levels[level].name
	role, letter := "primary", ":M "
	if l.replica.Load() {
		role, letter = "replica", ":S "
	}
	if l.opt.Sentinel {
		role, letter = "sentinel", ":X "
	}
	switch Form(l.form.Load()) {
	case Logfmt:
		b = strconv.AppendInt(append(b, "pid="...), int64(l.opt.PID), 10)
		b = append(appendTime(append(b, ` role=`+role+` timestamp="`...), now, stamp), `" level=`...)
		b = append(append(b, name...), ` message="`...)
		return append(AppendJSON(b, plain.Replace(message)), "\"\n"...)
	case JSON:
		b = strconv.AppendInt(append(b, `{"pid":`...), int64(l.opt.PID), 10)
		b = append(appendTime(append(b, `,"role":"`+role+`","timestamp":"`...), now, stamp), `","level":"`...)
		b = append(append(b, name...), `","message":"`...)
		return append(AppendJSON(b, message), "\"}\n"...)
	}
	b = strconv.AppendInt(b, int64(l.opt.PID), 10)
	b = append(appendTime(append(b, letter...), now, stamp), ' ', levels[level].mark, ' ')
	return append(appendLegacy(b, message), '\n')
}

// appendTime appends a time.
func appendTime(b []byte, wall clock.UnixMicro, s Stamp) []byte {
	t := wall.Time()
	switch s {
	case ISO8601:
		return t.AppendFormat(b, "2006-01-02T15:04:05.000-07:00")
	case Milliseconds:
		return strconv.AppendInt(b, int64(wall.Milli()), 10)
	}
	return t.AppendFormat(b, "02 Jan 2006 15:04:05.000")
}

const hexDigits = "0123456789abcdef"

// appendLegacy appends a message, which may quote users. It indents further lines, so that none passes for an entry,
// and escapes what would control a terminal.
func appendLegacy(b []byte, s string) []byte {
	for i := range len(s) {
		switch c := s[i]; {
		case c == '\n':
			b = append(b, "\n\t"...)
		case c < ' ' && c != '\t':
			b = AppendJSON(b, s[i:i+1])
		default:
			b = append(b, c)
		}
	}
	return b
}

// plain replaces double quotes and line breaks in a logfmt value, as Valkey does.
var plain = strings.NewReplacer(`"`, "'", "\n", " ", "\r", " ")

// escapeLetters are the letters of JSON's short escapes, by the byte that they
// stand for.
var escapeLetters = [256]byte{'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}

// AppendJSON appends s as the content of a JSON string. JSON must be valid UTF-8, so an
// invalid byte becomes the code point with the same number.
func AppendJSON(b []byte, s string) []byte {
	for i := 0; i < len(s); {
		c := s[i]
		r, size := utf8.DecodeRuneInString(s[i:])
		switch letter := escapeLetters[c]; {
		case letter != 0:
			b = append(b, '\\', letter)
		case c < ' ', r == utf8.RuneError && size == 1:
			b = append(b, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		default:
			b = append(b, s[i:i+size]...)
		}
		i += size
	}
	return b
}

// Func writes one line to the server's log, formatted as by fmt.Sprintf. It is safe for concurrent use.
type Func = func(level Level, format string, args ...any)
