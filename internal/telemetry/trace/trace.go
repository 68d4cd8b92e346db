// Package trace collects the commands that match a filter, for TRACE.
//
// Unlike MONITOR, a trace filters before it copies anything, ends by itself, and drops what its reader does not take
// in time. So it is safe to start one on a busy server.
package trace

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/glob"
	"sigrun/internal/storage/keyspace"
)

const (
	// MaxTraces is how many traces a Set has, including those that have ended.
	MaxTraces = 4
	// MaxUnread is how many entries wait for the reader of a trace.
	MaxUnread = 1000
	// keepEnded is how long a trace and its unread entries are kept after its deadline.
	keepEnded = time.Minute
)

// Filter selects commands. Each pattern is a glob, and an empty one selects everything.
type Filter struct {
	Command     []byte // the full name, such as client|list, in any case
	Key         []byte // must match at least one of the command's keys
	Client      []byte // the client's name or address
	User        []byte
	MinDuration time.Duration
}

// SelectsCommand applies the part of the filter that concerns the command.
func (f *Filter) SelectsCommand(name string, keys []keyspace.Key, elapsed time.Duration) bool {
	if elapsed < f.MinDuration || len(f.Command) > 0 && !glob.MatchFold(f.Command, []byte(name)) {
		return false
	}
	return len(f.Key) == 0 || slices.ContainsFunc(keys, func(k keyspace.Key) bool { return matches(f.Key, k.B) })
}

// maxMatched is how many bytes of a name a pattern sees. Clients choose names, and the match holds up their loop.
const maxMatched = 512

func matches(pattern, name []byte) bool {
	return glob.Match(pattern, name[:min(len(name), maxMatched)])
}

// SelectsClient applies the User and Client patterns. It calls addr only if necessary.
func (f *Filter) SelectsClient(user, name string, addr func() string) bool {
	if len(f.User) > 0 && !glob.Match(f.User, []byte(user)) {
		return false
	}
	return len(f.Client) == 0 || matches(f.Client, []byte(name)) || glob.Match(f.Client, []byte(addr()))
}

// Entry is a command that has run.
type Entry struct {
	Time             clock.UnixMicro
	Duration         time.Duration
	ReplyBytes       int
	DB               int
	Addr, Name, User string
	Within           string // "script", "transaction" or ""
	Args             [][]byte
}

// Trace is one trace. Set the exported fields before Set.Start. It is safe for concurrent use.
type Trace struct {
	Filter
	Owner    string     // the user who may read the trace
	Sample   uint64     // record one in Sample of the selected commands
	Count    int        // number of entries after which the trace ends
	Deadline clock.Mono // when the trace ends

	id      int64
	ended   atomic.Bool
	dropped atomic.Int64
	full    atomic.Bool // unread is full; lets Add drop entries without locking

	mu     sync.Mutex
	unread []Entry
	taken  int
}

// Running reports whether the trace still takes entries.
func (t *Trace) Running() bool { return !t.ended.Load() }

// Add records the entry that describe returns. If MaxUnread entries are waiting, it only counts a drop.
func (t *Trace) Add(describe func() Entry) {
	if t.full.Load() {
		t.dropped.Add(1)
		return
	}
	e := describe()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case !t.Running():
	case len(t.unread) == MaxUnread:
		t.full.Store(true)
		t.dropped.Add(1)
	default:
		t.unread = append(t.unread, e)
		t.taken++
		if t.taken == t.Count {
			t.ended.Store(true)
		}
	}
}

// Stop ends the trace. Its unread entries stay.
func (t *Trace) Stop() { t.ended.Store(true) }

// Read removes and returns the unread entries, the oldest first, with the number of drops since the start. No entry
// follows once running is false.
func (t *Trace) Read() (entries []Entry, dropped int64, running bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	entries, t.unread = t.unread, nil
	t.full.Store(false)
	return entries, t.dropped.Load(), t.Running()
}

// Set is the traces of a server. It is safe for concurrent use. The zero value is empty.
type Set struct {
	mu      sync.Mutex
	all     []*Trace
	lastID  int64
	running atomic.Pointer[[]*Trace] // nil for none
}

// Start starts t and returns its ID. A full set evicts an ended trace. ok is false if MaxTraces traces are running.
func (s *Set) Start(t *Trace) (id int64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.all) == MaxTraces {
		i := slices.IndexFunc(s.all, hasEnded)
		if i < 0 {
			return 0, false
		}
		s.all = slices.Delete(s.all, i, i+1)
	}
	s.lastID++
	t.id = s.lastID
	s.all = append(s.all, t)
	s.publish()
	return t.id, true
}

func hasEnded(t *Trace) bool { return !t.Running() }

// Find returns the trace with this ID and owner, or nil.
func (s *Set) Find(id int64, owner string) *Trace {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.all {
		if t.id == id && t.Owner == owner {
			return t
		}
	}
	return nil
}

// Running returns the traces that ran at the last Start or Expire. The caller must not change the slice.
func (s *Set) Running() []*Trace {
	if running := s.running.Load(); running != nil {
		return *running
	}
	return nil
}

// Expire ends the traces whose time is up, and forgets old ones.
func (s *Set) Expire(now clock.Mono) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.all {
		if now >= t.Deadline {
			t.Stop()
		}
	}
	s.all = slices.DeleteFunc(s.all, func(t *Trace) bool { return now >= t.Deadline.Add(keepEnded) })
	s.publish()
}

func (s *Set) publish() {
	if !slices.ContainsFunc(s.all, (*Trace).Running) {
		s.running.Store(nil)
		return
	}
	s.running.Store(new(slices.DeleteFunc(slices.Clone(s.all), hasEnded)))
}
