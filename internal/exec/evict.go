package exec

import (
	"errors"

	"sigrun/internal/command"
)

// errEvicting means that the request has to be held until awaitEviction releases it.
var errEvicting = errors.New("postponed until keys are evicted")

// awaitEviction implements command.Settings.AwaitEviction. The request starts again from its
// input, and so passes admission again: the server may have lost its role or the slot meanwhile.
func (w *Worker) awaitEviction(c *command.Ctx, n int64) bool {
	s, evictFirst := w.frame.Session, w.engine.Hooks.EvictFirst
	if evictFirst == nil || c != &w.frame.Ctx || s.Conn == nil {
		return false
	}
	call := s.Calls + 1
	if s.Input.LastTry == call {
		return false
	}
	return evictFirst(n, bytesOfKeys(c), func(fits bool) {
		s.Conn.Post(func(home *Worker) {
			if !fits {
				s.Input.LastTry = call
			}
			s.Release(home.Turn.Now)
		})
	})
}

// bytesOfKeys is about how much memory the values of the command's keys take.
func bytesOfKeys(c *command.Ctx) (bytes int64) {
	for _, k := range c.Keys {
		if o, ok := c.Tx.Peek(k); ok {
			bytes += int64(o.Class().Outside(o))
		}
	}
	return bytes
}
