package pipe

import (
	"context"

	"sigrun/internal/base/clock"
)

// outage is a period in which no pipe to the leader could be opened. It is immutable.
type outage struct {
	since clock.Mono // when the first attempt began
	cause error      // the error of the first failed attempt
}

// Failure returns why no client can be relayed to the leader, once that has lasted for a timeout. Otherwise it returns
// nil. It is cheap.
func (r *Router) Failure() error {
	o := r.view.Load().leadership.outage.Load()
	if o == nil || -timeUntil(o.since) < r.opts.Timeout {
		return nil
	}
	return o.cause
}

// noteAttempt records the outcome of an attempt to open a pipe to v's leader. The first failure starts background
// retries. The caller must be counted in r.tasks.
func (r *Router) noteAttempt(v *view, began clock.Mono, err error) {
	if err == nil {
		v.leadership.outage.Store(nil)
		return
	}
	o := &outage{since: began, cause: err}
	if v.leadership.outage.CompareAndSwap(nil, o) {
		r.tasks.Go(func() { r.retryDuring(o, v) })
	}
}

// retryDuring opens test pipes until the outage is over. A member that reports itself as not ready gets no clients, so
// it would otherwise never notice that pipes work again.
func (r *Router) retryDuring(o *outage, v *view) {
	pause := clock.NewTimer(checkPeriod)
	defer pause.Stop()
	for {
		select {
		case <-v.leadership.ctx.Done():
			return
		case <-pause.C:
		}
		if v.leadership.outage.Load() != o {
			return
		}
		ctx, cancel := context.WithTimeout(v.leadership.ctx, r.opts.Timeout)
		leader, err := r.openPipe(ctx, v, nil)
		cancel()
		if err == nil {
			closeSocket(leader)
			v.leadership.outage.Store(nil)
			return
		}
		pause.Reset(checkPeriod)
	}
}
