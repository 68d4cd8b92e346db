package acl

import (
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/ring"
	"sigrun/internal/command"
)

// Context is where something was denied.
type Context uint8

// Contexts.
const (
	TopLevel Context = iota
	InTransaction
	InScript
)

// String returns the name that ACL LOG shows.
func (c Context) String() string { return [...]string{"toplevel", "multi", "lua"}[c] }

// String returns the name that ACL LOG shows.
func (r Reason) String() string {
	return [...]string{"granted", "database", "command", "key", "channel", "auth", "tls-cert"}[r]
}

// Entry is an entry of the ACL log: one denial, which may have been repeated.
type Entry struct {
	ID      uint64
	Count   uint64
	Reason  Reason
	Context Context
	Object  string // the command, key, channel or database
	User    string
	Client  string // the most recently denied client, in CLIENT LIST format
	Created clock.UnixMilli
	Updated clock.UnixMilli
}

// Log is the ACL log of recent denials, newest first. It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	entries ring.Buffer[Entry]
	next    uint64 // ID of the next entry

	denied [DeniedCert + 1]atomic.Int64
}

// Denied returns the number of denials for reason r since startup.
func (l *Log) Denied(r Reason) int64 { return l.denied[r].Load() }

// A repeated denial is merged into an existing entry that is at most groupMillis old and among the latest groupEntries.
const (
	groupMillis  = 60_000
	groupEntries = 10
)

// Add records a denial at time e.Updated. It ignores e.ID, e.Count and e.Created. At
// most limit entries are kept.
func (l *Log) Add(e Entry, limit int) {
	l.denied[e.Reason].Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case limit <= 0:
		l.entries.Reset()
	case l.merge(&e):
		l.entries.Trim(limit)
	default:
		e.ID, e.Count, e.Created = l.next, 1, e.Updated
		l.next++
		l.entries.Push(e, limit)
	}
}

// merge counts e in a recent entry like it, which becomes the latest. It reports
// whether there was one.
func (l *Log) merge(e *Entry) bool {
	for i := range min(l.entries.Len(), groupEntries) {
		old := *l.entries.At(i)
		if !old.like(e) {
			continue
		}
		old.Count++
		old.Client, old.Updated = e.Client, e.Updated
		for j := i; j > 0; j-- {
			*l.entries.At(j) = *l.entries.At(j - 1)
		}
		*l.entries.At(0) = old
		return true
	}
	return false
}

func (e *Entry) like(o *Entry) bool {
	return e.Reason == o.Reason && e.Context == o.Context && e.Object == o.Object && e.User == o.User &&
		max(e.Updated.MillisSince(o.Updated), o.Updated.MillisSince(e.Updated)) <= groupMillis
}

// Latest returns up to n entries, newest first.
func (l *Log) Latest(n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries.Latest(n)
}

// Reset removes all entries.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries.Reset()
}

// Object returns what was denied, as the ACL log names it.
func (d Denial) Object(spec *command.Spec, argv [][]byte) string {
	if d.Arg == 0 && d.Reason != DeniedAuth {
		return spec.Name
	}
	return string(argv[d.Arg])
}

// Message returns the error reply for the denied client, without its code.
func (d Denial) Message(u *User, spec *command.Spec) string {
	switch d.Reason {
	case DeniedCommand:
		return "User " + u.name + " has no permissions to run the '" + spec.Name + "' command"
	case DeniedKey:
		return "No permissions to access a key"
	case DeniedChannel:
		return "No permissions to access a channel"
	}
	return "No permissions to access database"
}

// Explain returns the reply to ACL DRYRUN, which includes the details that Message
// withholds.
func (d Denial) Explain(u *User, spec *command.Spec, argv [][]byte) string {
	object := string(argv[d.Arg])
	switch d.Reason {
	case DeniedKey, DeniedChannel:
		return "User " + u.name + " has no permissions to access the '" + object + "' " + d.Reason.String()
	case DeniedDB:
		return "User " + u.name + " has no permissions to access database " + object
	}
	return d.Message(u, spec)
}

// Changed returns the reply to a command that lost its permission after it was queued.
func (d Denial) Changed() string {
	return "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + changedReasons[d.Reason]
}

var changedReasons = [...]string{
	DeniedDB:      "no permission",
	DeniedCommand: "no permission to execute the command or subcommand",
	DeniedKey:     "no permission to touch the specified keys",
	DeniedChannel: "no permission to access one of the channels used as arguments",
}
