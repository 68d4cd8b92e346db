package server

import (
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// ticker calls a function periodically. Its goroutine does nothing else, so one of Go's timers is
// always pending. A bare time.Ticker is pending only while its reader waits for it.
//
// That timer limits the damage of a race in Go's runtime (seen in 1.26 and 1.27). Very rarely, a
// stop of the world overlooks a thread in a system call. All goroutines then stand still until
// that call returns, which may need one of them, or until Go's monitor thread steps in. The monitor
// sleeps until the next timer is due. Without a timer the server froze for up to two minutes.
type ticker struct {
	ticks *time.Ticker
	stop  func() // idempotent; does not wait for a tick in progress
}

// startTicker calls tick once in each period of real time, until stop. tick must not block.
func startTicker(period time.Duration, tick func()) *ticker {
	ticks, quit := clock.NewTicker(period), make(chan struct{})
	go func() {
		defer ticks.Stop()
		for {
			select {
			case <-ticks.C:
				tick()
			case <-quit:
				return
			}
		}
	}()
	return &ticker{ticks: ticks, stop: sync.OnceFunc(func() { close(quit) })}
}
