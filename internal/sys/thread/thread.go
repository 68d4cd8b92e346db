// Package thread provides what Go's scheduler does not: a lock whose waiters the kernel
// wakes directly, and thread priorities.
//
// Outside Linux it falls back on Go's scheduler.
package thread

import "sync/atomic"

// Spare says that Go has processors (GOMAXPROCS) to spare, so that event loops may keep
// theirs while they sleep for moments. The program sets it before starting any loop.
var Spare atomic.Bool
