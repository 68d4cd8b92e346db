package cells

import (
	"fmt"
	"math"
	"sync"
	"time"

	"sigrun/bench/rig"
	"sigrun/test/harness"
)

const (
	failoverConns = 8
	failoverLoad  = 300 * time.Millisecond // before the failover, and again after it
)

func failoverGap(r *rig.Rig) rig.Outcome {
	measure := func(_ int, f *harness.Fleet) float64 { return failOver(f, r.Options) }
	return rig.Trial{Replicas: 1, AllCores: true, Measure: measure}.Run(r).Medians()
}

// failOver swaps the roles in f under load, and returns the longest gap in milliseconds.
func failOver(f *harness.Fleet, o rig.Options) float64 {
	old, next := f.Primary, f.Replicas[0]
	f.Primary, f.Replicas[0] = next, old
	span := o.Shortened(failoverLoad)
	var acks gaps
	load := loads["set-p16"].loop(o)
	load.Conns, load.Total = failoverConns, math.MaxInt64

	// The order follows some time after the first reply. Clients move when the old primary refuses their writes.
	order := sync.OnceValue(func() *rig.Job {
		return rig.InBackground(func() {
			time.Sleep(span)
			old.Do("FAILOVER")
		})
	})
	load.Done = func() bool {
		acks.note()
		return order().Ended() && order().Err != nil
	}
	_, _, refusal := load.Run(old.Addr, func() {})
	order().Wait()

	moved := time.Now()
	load.Done = func() bool {
		acks.note()
		return time.Since(moved) > span
	}
	rig.PollUntil(0, rig.ReplyTimeout, fmt.Sprint("writes on the new primary, after ", refusal), func() bool {
		_, _, err := load.Run(next.Addr, func() {})
		return err == nil
	})
	old.AwaitLink()
	rig.CatchUp(f)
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
