package server

import (
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
)

// watchdog logs stack traces when a loop is stuck.
type watchdog struct {
	*core
	quit <-chan struct{} // closed when the server stops
	end  chan struct{}   // ends the current watch; nil if there is none
}

// apply starts, restarts or stops the watchdog according to watchdog-period.
func (d *watchdog) apply() {
	if d.end != nil {
		close(d.end)
		d.end = nil
	}
	if period := d.opt.Config.Int(config.WatchdogPeriod); period > 0 {
		d.end = make(chan struct{})
		least := 2 * time.Second / time.Duration(max(d.opt.Config.Int(config.Hz), 1))
		go d.watch(max(time.Duration(period)*time.Millisecond, least), d.end)
	}
}

// watch pings all loops, and logs the stacks if one has not answered for a whole period.
func (d *watchdog) watch(period time.Duration, end <-chan struct{}) {
	ticker := clock.NewTicker(period)
	defer ticker.Stop()
	loops := d.net.Loops()
	silent := make([]atomic.Bool, len(loops))
	for {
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
		select {
		case <-end:
			return
		case <-d.quit:
			return
		case <-ticker.C:
		}
	}
}
