package main

import (
	"fmt"
	"math"
	"sync"
	"time"

	"sigrun/test/harness"
)

const (
	failoverConns = 8
	failoverLoad  = 300 * time.Millisecond // before the failover, and again after it
)

func failoverGap(r *rig) outcome {
	measure := func(_ int, f *harness.Fleet) float64 { return failOver(f, r.options) }
	return trial{replicas: 1, allCores: true, measure: measure}.run(r).medians()
}

// failOver swaps the roles in f under load, and returns the longest gap in milliseconds.
func failOver(f *harness.Fleet, o options) float64 {
	old, next := f.Primary, f.Replicas[0]
	f.Primary, f.Replicas[0] = next, old
	span := o.shortened(failoverLoad)
	var acks gaps
	load := loads["set-p16"].loop(o)
	load.conns, load.total = failoverConns, math.MaxInt64

	// The order follows some time after the first reply. Clients move when the old primary refuses their writes.
	order := sync.OnceValue(func() *job {
		return inBackground(func() {
			time.Sleep(span)
			old.Do("FAILOVER")
		})
	})
	load.done = func() bool {
		acks.note()
		return order().ended() && order().err != nil
	}
	_, _, refusal := load.run(old.Addr, func() {})
	order().wait()

	moved := time.Now()
	load.done = func() bool {
		acks.note()
		return time.Since(moved) > span
	}
	pollUntil(0, replyTimeout, fmt.Sprint("writes on the new primary, after ", refusal), func() bool {
		_, _, err := load.run(next.Addr, func() {})
		return err == nil
	})
	old.AwaitLink()
	catchUp(f)
	return acks.longest.Seconds() * 1000
}

// gaps finds the longest time between two events. Any goroutine may call note.
type gaps struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

func (g *gaps) note() {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.last.IsZero() {
		g.longest = max(g.longest, now.Sub(g.last))
	}
	g.last = now
}
