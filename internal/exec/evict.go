package exec

import (
	"sigrun/internal/command"
	"sigrun/internal/exec/turn"
	"sigrun/internal/storage/keyspace"
)

// Claim is a write that waits for a cache to make room.
type Claim struct {
	Bytes int64           // of new data
	Keys  keyspace.Hashes // of the command; they must not be evicted for it
	Own   int64           // about how many bytes their values take
	// Done lets the write try again. Any goroutine may call it, once. failed says that there is too little room, and
	// no key left that may go. The write then makes no further claim.
	Done func(failed bool)
}

// awaitEviction implements command.Settings.AwaitEviction. The request starts again from its
// input, and so passes admission again: the server may have lost its role or the slot meanwhile.
func (w *Worker) awaitEviction(c *command.Ctx, n int64) bool {
	defer w.Turn.ResumeSection(w.Turn.EndSection())
	s, evictFirst := w.frame.Session, w.engine.Hooks.EvictFirst
	if evictFirst == nil || c != &w.frame.Ctx || s.Conn == nil {
		return false
	}
	call := s.Calls + 1
	if s.Input.FailedClaim == call {
		return false
	}
	claim := &Claim{Bytes: n, Keys: keyspace.Hashes{}}
	for _, k := range c.Keys {
		if o, ok := c.Tx.LookupNoTouch(k); ok && !claim.Keys[k.Hash] {
			claim.Own += int64(o.Class().Outside(o))
		}
		claim.Keys[k.Hash] = true
	}
	claim.Done = func(failed bool) {
		s.Conn.Post(func(home *turn.Turn) {
			if failed {
				s.Input.FailedClaim = call
			}
			s.Release(home.Now)
		})
	}
	return evictFirst(claim)
}
