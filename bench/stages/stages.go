// Package stages times the parts of the server that exist only once, however many loops it has. It runs each alone, in
// this process. docs/internals/stages.md explains the method.
//
// A failure ends the cell, as in package rig.
package stages

import (
	"fmt"
	"runtime"
	"strings"

	"sigrun/bench/host"
	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/net/resp"
)

// Cost is the nanoseconds that one write or connection takes where nothing can overlap it.
type Cost struct {
	Stage float64
	Plain float64 // the same for the simplest use of what the stage needs: a disk, a socket or a cache line
}

// Load is what a stage is measured with.
type Load struct {
	Count int   // writes or connections
	Keys  int64 // the writes are spread over that many keys
	Dir   string
	Cores []int // those that the process may use
}

// Loops is how many loops the stages are set up for, whatever the machine has.
const Loops = 16

// tickWrites is how many writes a busy loop makes in one tick: 50 clients with pipelines of 16.
const tickWrites = 50 * 16

var value = strings.Repeat("x", 64)

func key(n uint64) string { return fmt.Sprintf("key:%012d", n) }

// sets returns n SETs of random keys, as the feed has them.
func (l Load) sets(n int) (effects []byte) {
	numbers := traffic.NewUniform(traffic.Seed, l.Keys)
	for range n {
		effects = resp.AppendCommand(effects, "SET", key(numbers.Next()), value)
	}
	return effects
}

// threadNanos returns the CPU time that f takes on the calling goroutine.
func threadNanos(f func()) float64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := rig.Checked(host.ThreadNanos())
	f()
	return float64(rig.Checked(host.ThreadNanos()) - before)
}
