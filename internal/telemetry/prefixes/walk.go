package prefixes

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/base/glob"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Query says which keys to count, and how. Clients with equal queries and equal rights share a walk.
type Query struct {
	DB         int
	Generation keyspace.Generation // generation of DB; the walk is dropped when the generation ends
	Separator  string
	Match      string // a glob pattern; "" for all keys
	Type       string // as TYPE names it; "" for all
	NoTTL      bool   // only keys that never expire
	MinMemory  int64  // bytes, as MEMORY USAGE counts them
}

// Result is what a walk has counted so far. It never changes.
type Result struct {
	Rows     []Row
	Progress float64 // the share of the database that the walk has passed, from 0 to 1
	Complete bool
	Taken    clock.Mono // on the real clock
}

// Walk is one count of a database. It is no snapshot: a key that comes or goes meanwhile may be counted or not.
type Walk struct {
	query    Query
	user     string   // the ACL user who started the walk
	readable []string // glob patterns, of which a key must match one
	result   atomic.Pointer[Result]
	ended    atomic.Bool              // the walk is complete, or the Walker has dropped it
	asked    clock.Atomic[clock.Mono] // when a client last showed interest
	served   time.Duration            // virtual runtime, for fair scheduling; guarded by Walker.mu
	stall    event.Event              // the walk gets no turn until this has fired; guarded by Walker.mu
	scan     *scan                    // only the Walker's goroutine uses it; nil once the walk is complete
}

// Result returns the latest result. A walk goes on only while clients call it.
func (w *Walk) Result() *Result {
	w.asked.Store(clock.Real.Mono())
	return w.result.Load()
}

// Ended reports whether the result is final.
func (w *Walk) Ended() bool { return w.ended.Load() }

// Dropped reports whether the walk has ended before it was complete.
func (w *Walk) Dropped() bool { return w.Ended() && !w.result.Load().Complete }

// Answers reports whether w is a walk for this query and these patterns of readable keys.
func (w *Walk) Answers(q Query, readable []string) bool {
	return w.query == q && slices.Equal(w.readable, readable)
}

// scan is the state of a walk that is under way. It copies a few keys while their partition is locked, and counts them
// afterwards.
type scan struct {
	Query
	readable []string
	sizeOf   func(value.Object) int
	cursor   keyspace.DatabaseCursor
	tree     *Tree
	copied   []copiedKey
	names    []byte     // the names of the copied keys, concatenated
	due      clock.Mono // when the next result is due
}

type copiedKey struct {
	nameLen int
	memory  int64
	cold    int64
	expires bool
}

const (
	// stepBuckets is how many buckets, of about ten keys each, a scan copies at a time. It takes a few microseconds.
	stepBuckets = 6

	// maxMatched is how many bytes of a name a pattern sees. It bounds both the copy and the cost of a match.
	maxMatched = 4096

	firstResult = 40 * time.Millisecond
	nextResult  = 250 * time.Millisecond
)

// copyKeys copies the next keys. The owner of t holds its worker lock.
func (s *scan) copyKeys(t *keyspace.Txn) (stall event.Event) {
	s.copied, s.names = s.copied[:0], s.names[:0]
	t.Select(s.DB)
	return s.cursor.Next(t, stepBuckets, func(o value.Object) {
		if t.Expiry().Hides(o) || !s.selects(o) {
			return
		}
		cold := int64(o.ColdLength())
		memory := int64(s.sizeOf(o)) - cold
		if memory < s.MinMemory {
			return
		}
		name := o.Rec.Key()
		name = name[:min(len(name), maxMatched+1)] // the extra byte shows that the name exceeds maxMatched
		s.names = append(s.names, name...)
		s.copied = append(s.copied, copiedKey{len(name), memory, cold, o.Rec.HasExpiry()})
	})
}

func (s *scan) selects(o value.Object) bool {
	if s.NoTTL && o.Rec.HasExpiry() {
		return false
	}
	return s.Type == "" || strings.EqualFold(s.Type, o.TypeName())
}

// selectsName reports whether the user may read the key and its name matches the query. It may take milliseconds, so it
// runs without a lock. Permissions are checked first, or the timing would leak the names of other keys.
func (s *scan) selectsName(name []byte) bool {
	mayRead := slices.ContainsFunc(s.readable, func(pattern string) bool { return matches(pattern, name) })
	return mayRead && (s.Match == "" || matches(s.Match, name))
}

// matches reports whether a copied name certainly matches pattern. A truncated name can match only a pattern that ends
// in a wildcard.
func matches(pattern string, name []byte) bool {
	if len(name) > maxMatched && !endsInWildcard(pattern) {
		return false
	}
	return pattern == "*" || glob.Match([]byte(pattern), name)
}

func endsInWildcard(pattern string) bool {
	return strings.HasSuffix(pattern, "*") && !strings.ContainsAny(pattern, `\[`) // \ or [ may make the star literal
}

// count adds the copied keys to the tree. It returns a new result if one is due, or else nil.
func (s *scan) count() *Result {
	names := s.names
	for _, k := range s.copied {
		if name := names[:k.nameLen]; s.selectsName(name) {
			s.tree.Add(name, k.memory, k.cold, k.expires)
		}
		names = names[k.nameLen:]
	}
	if s.cursor.Done() {
		if next := s.tree.ForRecount(); next != nil {
			s.tree, s.cursor = next, keyspace.DatabaseCursor{}
		}
	}
	now := clock.Real.Mono()
	if now < s.due && !s.cursor.Done() {
		return nil
	}
	s.due = now.Add(nextResult)
	return &Result{Rows: s.tree.Rows(), Progress: s.cursor.Progress(), Complete: s.cursor.Done(), Taken: now}
}
