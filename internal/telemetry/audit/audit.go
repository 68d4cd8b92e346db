// Package audit records who did what, and what was refused, as JSON lines in a file.
//
// Callers append a line to a bounded buffer and never wait; a goroutine writes the
// buffer out. If the disk is slow, full or broken, lines are dropped and counted. The
// next line that gets through reports how many. Refusals have a limit, and those beyond it
// are only counted.
package audit

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Event is one audit record.
type Event struct {
	Time   clock.UnixMicro
	Kind   string // one of auth, denied, admin, write, read
	Result string // "ok", "pending", or the code of the error
	User   string
	As     string // the user that a refused login named
	Client uint64 // client ID
	Addr   string
	Name   string // from CLIENT SETNAME
	DB     int
	Cmd    string
	Within string // "script" or "transaction" for a command inside one
	Keys   [][]byte
	Args   [][]byte // without secrets; nil to omit them
	Rights string   // all rules of a changed user, without passwords; never shortened
}

// Limits on how much of an event is written.
const (
	maxList = 16  // keys or arguments per event
	maxText = 128 // bytes per string
)

// Log is an open audit file. It is safe for concurrent use.
type Log struct {
	file     vfs.File
	most     int // limit on len(waiting), in bytes
	kick     event.Wakeup
	done     chan struct{}
	dropped  atomic.Int64 // lines dropped since Open
	written  atomic.Int64
	refusals logs.Limiter[source]

	mu      sync.Mutex
	waiting []byte
	lines   int // number of events in waiting
	closed  bool
}

// perm makes the audit file accessible only to its owner.
const perm = 0o600

// Open opens or creates the file at path for appending. most limits the bytes that may
// be queued.
func Open(fs vfs.FS, path string, most int) (*Log, error) {
	f, err := vfs.OpenAppend(fs, path, perm)
	if err != nil {
		return nil, fmt.Errorf("audit file %s: %w", path, err)
	}
	l := &Log{file: f, most: most, kick: event.NewWakeup(), done: make(chan struct{})}
	l.refusals = logs.Limiter[source]{Clock: clock.Real, PerSource: refusalsPerSource, Total: refusalsInAll}
	l.refusals.Report = l.addSuppressed
	go l.write()
	return l, nil
}

// Counts returns how many events were written and how many were dropped.
func (l *Log) Counts() (written, dropped int64) { return l.written.Load(), l.dropped.Load() }

// Add records an event. It retains nothing that e refers to.
func (l *Log) Add(e *Event) { l.addLine(e.append, 1) }

// addLine queues the JSON object that appendTo appends. events is how much the line adds to the count of written
// events.
func (l *Log) addLine(appendTo func([]byte) []byte, events int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.waiting) >= l.most {
		l.dropped.Add(1)
		return
	}
	l.waiting = append(appendTo(l.waiting), '\n')
	l.lines += events
	l.kick.Raise()
}

// Close writes the queued events and closes the file.
func (l *Log) Close() {
	l.refusals.Flush()
	l.mu.Lock()
	closed := l.closed
	l.closed = true
	l.mu.Unlock()
	if !closed {
		close(l.kick)
	}
	<-l.done
}

// write writes queued events until the audit file is closed.
func (l *Log) write() {
	defer close(l.done)
	w := writer{log: l}
	for range l.kick {
		w.round()
	}
	w.round()
	_ = l.file.Close() // the audit file promises no durability
}

// writer is the state of the goroutine that writes.
type writer struct {
	log   *Log
	spare []byte // swapped with Log.waiting in each round (double buffering)
	torn  bool   // the file ends in the middle of a line
	told  int64  // dropped lines already reported in the file
}

func (w *writer) round() {
	l := w.log
	l.mu.Lock()
	lines, n := l.waiting, l.lines
	l.waiting, l.lines = w.spare[:0], 0
	l.mu.Unlock()
	w.spare = lines
	if len(lines) == 0 {
		return
	}
	dropped := l.dropped.Load()
	var head []byte
	if w.torn {
		head = append(head, '\n')
	}
	if dropped > w.told {
		head = strconv.AppendInt(append(head, `{"event":"dropped","lines":`...), dropped-w.told, 10)
		head = append(head, "}\n"...)
	}
	if len(head) > 0 {
		if k, err := l.file.Write(head); err != nil {
			w.torn = w.torn || k > 0
			l.dropped.Add(int64(n))
			return
		}
		w.told, w.torn = dropped, false
	}
	if k, err := l.file.Write(lines); err != nil {
		w.torn = k > 0 && lines[k-1] != '\n'
		whole := min(count(lines[:k]), n)
		l.dropped.Add(int64(n - whole))
		l.written.Add(int64(whole))
		return
	}
	l.written.Add(int64(n))
}

// count is the number of whole lines.
func count(b []byte) (n int) {
	for _, c := range b {
		if c == '\n' {
			n++
		}
	}
	return n
}

// appendTime begins a JSON object with a time.
func appendTime(b []byte, micros clock.UnixMicro) []byte {
	b = append(b, `{"time":"`...)
	b = micros.Time().UTC().AppendFormat(b, "2006-01-02T15:04:05.000000Z")
	return append(b, '"')
}

// append appends the event as a JSON object.
func (e *Event) append(b []byte) []byte {
	b = appendTime(b, e.Time)
	b = field(b, "event", e.Kind)
	b = field(b, "result", e.Result)
	b = field(b, "user", e.User)
	if e.As != "" {
		b = field(b, "as", e.As)
	}
	b = strconv.AppendUint(append(b, `,"client":`...), e.Client, 10)
	b = field(b, "addr", e.Addr)
	if e.Name != "" {
		b = field(b, "name", e.Name)
	}
	b = strconv.AppendInt(append(b, `,"db":`...), int64(e.DB), 10)
	b = field(b, "cmd", e.Cmd)
	if e.Within != "" {
		b = field(b, "within", e.Within)
	}
	b = list(b, "keys", e.Keys)
	b = list(b, "args", e.Args)
	if e.Rights != "" {
		b = logs.AppendJSON(append(b, `,"rights":"`...), e.Rights)
		b = append(b, '"')
	}
	return append(b, '}')
}

func field(b []byte, name, value string) []byte {
	b = append(append(append(b, `,"`...), name...), `":`...)
	return text(b, []byte(value))
}

func list(b []byte, name string, all [][]byte) []byte {
	if len(all) == 0 {
		return b
	}
	b = append(append(append(b, `,"`...), name...), `":[`...)
	for i, item := range all[:min(len(all), maxList)] {
		if i > 0 {
			b = append(b, ',')
		}
		b = text(b, item)
	}
	b = append(b, ']')
	if left := len(all) - maxList; left > 0 {
		b = append(append(append(b, `,"more_`...), name...), `":`...)
		b = strconv.AppendInt(b, int64(left), 10)
	}
	return b
}

// text appends a JSON string of at most maxText bytes.
func text(b, s []byte) []byte {
	b = logs.AppendJSON(append(b, '"'), string(s[:min(len(s), maxText)]))
	if len(s) > maxText {
		b = append(b, "..."...)
	}
	return append(b, '"')
}

// Limits on the refusals recorded per logs.LimitPeriod. Without them, a client with no permissions could flood the
// file.
const (
	refusalsPerSource = 50
	refusalsInAll     = 500
)

// source is the rate-limiting key for refusals: one kind of event from one host, over any number of connections.
type source struct{ kind, host string }

func sourceOf(kind, addr string) source {
	if port := strings.LastIndexByte(addr, ':'); port >= 0 {
		addr = addr[:port]
	}
	return source{kind, addr}
}

// AllowRefusal reports whether a refusal of that kind, of the client at addr, may be added. If
// there have been too many, it counts the refusal instead.
func (l *Log) AllowRefusal(kind, addr string) bool { return l.refusals.Allow(sourceOf(kind, addr)) }

// CountRefusal counts a refusal that is not worth a line.
func (l *Log) CountRefusal(kind, addr string) { l.refusals.Suppress(sourceOf(kind, addr)) }

// Suppressed returns how many refusals were only counted.
func (l *Log) Suppressed() int64 { return l.refusals.Suppressed() }

// addSuppressed logs, at the end of a rate-limiting period, that n refusals from s were suppressed.
func (l *Log) addSuppressed(s source, n int64) {
	l.addLine(func(b []byte) []byte {
		b = appendTime(b, l.refusals.Clock.Wall())
		b = field(b, "event", "suppressed")
		if s != (source{}) {
			b = field(b, "kind", s.kind)
			b = field(b, "host", s.host)
		}
		b = strconv.AppendInt(append(b, `,"lines":`...), n, 10)
		return append(b, '}')
	}, 0)
}
