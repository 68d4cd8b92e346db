package clock

import (
	"sync/atomic"
	"time"
)

// Mono is an instant on the monotonic clock, in nanoseconds since some fixed point. Readings are positive, so 0 can
// stand for no time.
type Mono int64

// Add returns the instant d after t.
func (t Mono) Add(d time.Duration) Mono { return t + Mono(d) }

// Sub returns the time from u to t.
func (t Mono) Sub(u Mono) time.Duration { return time.Duration(t - u) }

// UnixMicro is an instant on the wall clock, in microseconds since the Unix epoch.
type UnixMicro int64

// Add returns the instant d after t. It truncates d to microseconds.
func (t UnixMicro) Add(d time.Duration) UnixMicro { return t + UnixMicro(d.Microseconds()) }

// Milli truncates t to milliseconds.
func (t UnixMicro) Milli() UnixMilli { return UnixMilli(t / 1000) }

// Unix returns t in whole seconds since the Unix epoch.
func (t UnixMicro) Unix() int64 { return int64(t / 1e6) }

// Time returns t in the local time zone.
func (t UnixMicro) Time() time.Time { return time.UnixMicro(int64(t)) }

// UnixMilli is an instant on the wall clock, in milliseconds since the Unix epoch. Its differences are plain
// milliseconds, because clients may name times that lie further apart than the 292 years of a time.Duration.
type UnixMilli int64

// AddMillis returns the instant ms milliseconds after t.
func (t UnixMilli) AddMillis(ms int64) UnixMilli { return t + UnixMilli(ms) }

// MillisSince returns the milliseconds from u to t.
func (t UnixMilli) MillisSince(u UnixMilli) int64 { return int64(t - u) }

// Unix returns t in whole seconds since the Unix epoch.
func (t UnixMilli) Unix() int64 { return int64(t / 1000) }

// Micro returns the first microsecond of t.
func (t UnixMilli) Micro() UnixMicro { return UnixMicro(t * 1000) }

// Atomic holds an instant that is read and written atomically. The zero Atomic holds 0.
type Atomic[T Mono | UnixMicro | UnixMilli] struct{ v atomic.Int64 }

// Load returns the instant.
func (a *Atomic[T]) Load() T { return T(a.v.Load()) }

// Store sets the instant to t.
func (a *Atomic[T]) Store(t T) { a.v.Store(int64(t)) }

// Swap sets the instant to t and returns the previous one.
func (a *Atomic[T]) Swap(t T) T { return T(a.v.Swap(int64(t))) }

// CompareAndSwap sets the instant to t if it is old, and reports whether it did.
func (a *Atomic[T]) CompareAndSwap(old, t T) bool { return a.v.CompareAndSwap(int64(old), int64(t)) }
