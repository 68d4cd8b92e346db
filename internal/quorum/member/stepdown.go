package member

import (
	"context"

	"sigrun/internal/quorum"
)

// stepDown ends the leadership in order to drop the writes of a killed script. The fence would also drop the replies
// that say so, and so it first lets the output so far leave. Their loss is harmless, so it waits for one timeout at
// most.
func (d *driver) stepDown(reason string) {
	ctx, cancel := context.WithTimeout(d.tasks.ctx, d.tasks.timeout)
	defer cancel()
	d.awaitTurns(ctx) // each reply has its barrier
	d.barrier.awaitCommit()(ctx)
	d.awaitTurns(ctx) // each reply is sent
	d.step(func(n *quorum.Node) { n.StepDown(reason) })
}

// awaitTurns waits until each loop has handled what was posted to it, and has sent the output of that turn.
func (d *driver) awaitTurns(ctx context.Context) {
	loops := d.Net.Loops()
	done := make(chan struct{}, len(loops))
	for _, l := range loops {
		l.Post(func() { l.Post(func() { done <- struct{}{} }) }) // the second message comes in a later turn
	}
	for range loops {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
