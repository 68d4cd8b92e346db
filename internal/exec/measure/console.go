package measure

import (
	"sigrun/internal/exec/session"
	"sigrun/internal/storage/keyspace"
)

// IsConsole reports whether a client is Sigrun's console and only looks at keys. Its reads stay out of the hit rate
// and the hot keys. CLIENT NO-TOUCH alone does not have that effect, because it does not in Valkey.
func IsConsole(s *session.Session) bool { return s.Is(session.NoTouch) && s.Name == "sigrun-console" }

// WithoutHits calls run, and takes back the hits and misses that it has counted in t.
func WithoutHits(t *keyspace.Txn, run func()) {
	before := t.Stats
	run()
	now := &t.Stats // lower than before if CONFIG RESETSTAT has run
	now.Hits = min(now.Hits, before.Hits)
	now.Misses = min(now.Misses, before.Misses)
}
