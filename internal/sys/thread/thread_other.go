//go:build !linux

package thread

import (
	"runtime"
	"sync"
	"time"

	"sigrun/internal/base/clock"
)

// Yield lets others run that wait for this core.
func Yield() { runtime.Gosched() }

// Nap is clock.Sleep for short times.
func Nap(d time.Duration) { clock.Sleep(d) }

// Doze is Nap.
func Doze(d time.Duration) { clock.Sleep(d) }

// Niceness of threads that have time.
const (
	patient = iota
	veryPatient
)

// stepBack does nothing here.
func stepBack(int) {}

// Mutex is a lock for what is held for microseconds.
type Mutex struct{ sync.Mutex }

// Wanted always returns false, because waiters cannot be detected on this system.
func (*Mutex) Wanted() bool { return false }
