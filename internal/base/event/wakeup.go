package event

import "context"

// Wakeup tells one goroutine that it has work to do. Wake-ups that the goroutine has not received yet count as one.
// Wakeup is a channel, so that a select statement can wait for it too. Use a [Signal] if there can be several waiters.
type Wakeup chan struct{}

// NewWakeup returns a Wakeup that is not raised.
func NewWakeup() Wakeup { return make(Wakeup, 1) }

// Raise ends the present or the next Wait. It never blocks.
func (w Wakeup) Raise() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// Wait blocks until w is raised or ctx ends. It returns false if ctx has ended.
func (w Wakeup) Wait(ctx context.Context) bool {
	select {
	case <-w:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
