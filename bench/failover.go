package main

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"
)

const (
	failoverConns = 8
	failoverLoad  = 300 * time.Millisecond // before the failover, and again after it
)

func failoverGap(r *rig) (outcome, error) {
	return trial{replicas: 1, allCores: true, measure: r.failOver}.median(r)
}

// failOver swaps the roles in f under load, and returns the longest gap in milliseconds.
func (r *rig) failOver(f *fleet) (float64, error) {
	old, next := f.primary, f.replicas[0]
	f.primary, f.replicas[0] = next, old
	span := time.Duration(min(1, 10*r.opts.scale) * float64(failoverLoad))
	var acks gaps
	load := r.loop(loads["set-p16"])
	load.conns, load.total = failoverConns, math.MaxInt64

	ordered := make(chan error, 1)
	order := sync.OnceFunc(func() {
		time.AfterFunc(span, func() {
			_, err := old.control.do("FAILOVER")
			ordered <- err
			if err != nil {
				_ = old.cmd.Process.Kill() // or the load would never end
			}
		})
	})
	load.done = func() bool {
		acks.note()
		order()
		return false
	}
	// Clients move to the new primary when the old one refuses their writes.
	_, _, refusal := load.run(old.addr, func() {})
	order()
	if err := <-ordered; err != nil {
		return 0, err
	}
	moved := time.Now()
	load.done = func() bool {
		acks.note()
		return time.Since(moved) > span
	}
	for err := refusal; err != nil; _, _, err = load.run(next.addr, func() {}) {
		if time.Since(moved) > startTimeout {
			return 0, fmt.Errorf("after %w, the new primary takes no writes: %w", refusal, err)
		}
	}
	return acks.longest.Seconds() * 1000, errors.Join(old.awaitInfo("replication", "master_link_status", "up"), f.catchUp())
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
