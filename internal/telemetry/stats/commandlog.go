package stats

import (
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/base/ring"
)

// LogKind is one of the three logs of COMMANDLOG.
type LogKind uint8

// The values of LogKind.
const (
	Slow LogKind = iota
	LargeRequest
	LargeReply
	LogKinds
)

// Entry is an entry of a command log.
type Entry struct {
	ID     int64
	Time   int64 // Unix seconds
	Value  int64 // microseconds, or bytes
	Args   [][]byte
	Client string // address
	Name   string // client name
}

// LogLimits say how much a command log keeps.
type LogLimits struct {
	Entries int
	Args    int // arguments per entry; at least 2
	Bytes   int // bytes per argument
}

// CommandLog holds the logs of slow commands, large requests and large replies. It is safe for concurrent use.
type CommandLog struct {
	mu   sync.Mutex
	logs [LogKinds]struct {
		entries ring.Buffer[Entry]
		nextID  int64
	}
}

// maxClientName is how many bytes of a client's name an entry keeps. Any client can choose a name of megabytes, which
// would make the log unreadable long after that client has gone.
const maxClientName = 1024

// Add appends e to a log, truncating its arguments and client name.
func (l *CommandLog) Add(kind LogKind, e Entry, limits LogLimits) {
	if limits.Entries <= 0 {
		return // existing entries are kept
	}
	e.Args = limits.Cut(e.Args)
	if len(e.Name) > maxClientName {
		e.Name = strings.Clone(e.Name[:maxClientName])
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	g := &l.logs[kind]
	e.ID = g.nextID
	g.nextID++
	g.entries.Push(e, limits.Entries)
}

// Get is the newest n entries, newest first; all of them if n is negative.
func (l *CommandLog) Get(kind LogKind, n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := &l.logs[kind].entries
	if n < 0 {
		n = entries.Len()
	}
	return entries.Latest(n)
}

// Len is the number of entries.
func (l *CommandLog) Len(kind LogKind) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.logs[kind].entries.Len()
}

// Reset removes all entries.
func (l *CommandLog) Reset(kind LogKind) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logs[kind].entries.Reset()
}

// Cut copies as much of args as the limits allow, and says what it left out as Valkey does.
func (l LogLimits) Cut(args [][]byte) [][]byte {
	n := min(len(args), l.Args)
	out := make([][]byte, n)
	for i := range n {
		switch {
		case n != len(args) && i == n-1:
			out[i] = more("... (", len(args)-n+1, " more arguments)")
		case len(args[i]) > l.Bytes:
			out[i] = append(append([]byte(nil), args[i][:l.Bytes]...),
				more("... (", len(args[i])-l.Bytes, " more bytes)")...)
		default:
			out[i] = append([]byte(nil), args[i]...)
		}
	}
	return out
}

func more(before string, n int, after string) []byte {
	b := append([]byte(nil), before...)
	return append(strconv.AppendInt(b, int64(n), 10), after...)
}
