package server

import (
	"context"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
)

// watchdog logs stack traces when a loop is stuck.
type watchdog struct {
	*core
	ctx    context.Context    // ends when the server stops
	cancel context.CancelFunc // ends the current watch; nil before the first
}

// apply starts, restarts or stops the watchdog according to watchdog-period.
func (d *watchdog) apply() {
	if d.cancel != nil {
		d.cancel()
	}
	if period := d.opt.Config.Int(config.WatchdogPeriod); period > 0 {
		ctx, cancel := context.WithCancel(d.ctx)
		d.cancel = cancel
		least := 2 * time.Second / time.Duration(max(d.opt.Config.Int(config.Hz), 1))
		go d.watch(ctx, max(time.Duration(period)*time.Millisecond, least))
	}
}

// watch pings all loops, and logs the stacks if one has not answered for a whole period.
func (d *watchdog) watch(ctx context.Context, period time.Duration) {
	loops := d.net.Loops()
	silent := make([]atomic.Bool, len(loops))
	for ctx.Err() == nil {
		stuck := false
		for i, l := range loops {
			if silent[i].Swap(true) {
				stuck = true // the loop has not answered the last ping
				continue
			}
			l.Post(func() { silent[i].Store(false) })
		}
		if stuck {
			d.opt.Logf(logs.Warning, "--- WATCHDOG TIMER EXPIRED ---")
			d.opt.logTrace()
			d.opt.Logf(logs.Warning, "--------")
		}
		clock.SleepContext(ctx, period)
	}
}
