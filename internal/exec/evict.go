package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/turn"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/thread"
)

// Claim is a write that waits for a cache to make room.
type Claim struct {
	Bytes int64           // of new data
	Keys  keyspace.Hashes // of the command; they must not be evicted for it
	Own   int64           // about how many bytes their values take
	// Done lets the write try again. Any goroutine may call it, once.
	Done func(Shortage)
}

// Shortage says why eviction has made too little room for a claim. The zero value lets the write claim again at once.
type Shortage struct {
	Final bool         // no key is left that may go, so the write makes no further claim
	Stall thread.Stall // of a slow command whose shards may have more; the write waits for its end
}

// maxStalledClaims is how often a write waits for slow commands before it gets OOM. Their shards may have nothing to
// evict, and each claim evicts what has been written since the last. Several large writes cost each other one each.
const maxStalledClaims = 16

// awaitEviction implements command.Settings.AwaitEviction. The request starts again from its
// input, and so passes admission again: the server may have lost its role or the slot meanwhile.
func (w *Worker) awaitEviction(c *command.Ctx, n int64) bool {
	defer w.Turn.ResumeSection(w.Turn.EndSection())
	s, evictFirst := w.frame.Session, w.engine.Hooks.EvictFirst
	if evictFirst == nil || c != &w.frame.Ctx || s.Conn == nil {
		return false
	}
	if call := s.Calls + 1; s.Input.Claims.Call != call {
		s.Input.Claims = session.Claims{Call: call, Left: maxStalledClaims}
	}
	if s.Input.Claims.Left == 0 {
		return false
	}
	claim := &Claim{Bytes: n, Keys: keyspace.Hashes{}}
	for _, k := range c.Keys {
		if o, ok := c.Tx.LookupNoTouch(k); ok && !claim.Keys[k.Hash] {
			claim.Own += int64(o.Class().Outside(o))
		}
		claim.Keys[k.Hash] = true
	}
	claim.Done = func(short Shortage) {
		s.Conn.Post(func(home *turn.Turn) { short.resume(s, home) })
	}
	return evictFirst(claim)
}

// resume lets the write of s try again, now or after a slow command. t is a turn of the session's loop.
func (short Shortage) resume(s *session.Session, t *turn.Turn) {
	switch {
	case short.Final:
		s.Input.Claims.Left = 0
	case short.Stall.Exists():
		s.Input.Claims.Left--
	}
	release := func(home *turn.Turn) { s.Release(home.Now) }
	if short.Stall.Ended() {
		release(t)
		return
	}
	t.Parking.PostAfter(short.Stall, func() { s.Conn.Post(release) })
}
