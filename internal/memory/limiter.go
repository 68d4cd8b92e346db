package memory

import (
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
)

// Limiter compares the memory of the process with its limit.
//
//	0                                     Capacity                                 Limit
//	| data ...............................|  reserve  |  reserve  |  reserve  |  reserve  |
//	                                                              Short       Exhausted
//
// The last reserve is never handed out. It holds the program's code, which the kernel would otherwise have to read
// again and again, and what is allocated between two measurements. The room is what lies below it.
//
// The zero value enforces nothing: memory is never short, and everything fits. Set the fields before calling Configure;
// the methods are then safe for concurrent use.
type Limiter struct {
	// Measure returns the memory that counts against the limit, and that the kernel cannot take back.
	Measure func() int64
	// Release, unless nil, returns unused memory to the kernel, in the hope of gaining missing bytes. If collect is
	// set, it may block for a garbage collection. It must not take a worker lock.
	Release func(missing int64, collect bool)
	// Tightened, unless nil, is called when memory becomes short or exhausted, and again while it keeps growing from
	// there. urgent says that it is exhausted, and has grown by more than a negligible amount. It must not block or
	// measure.
	Tightened func(urgent bool)

	limit    atomic.Int64
	enforced atomic.Bool
	room     atomic.Int64
	level    atomic.Int32
	due      clock.Atomic[clock.Mono] // the time of the next measurement by Poll
	mu       sync.Mutex               // keeps an older measurement from replacing a newer one
	alarm    int64                    // the room below which Tightened is urgent; guarded by mu

	releasing           sync.Mutex // held during Release; guards the fields below
	pausedUntil         clock.Mono // the end of the last collection, plus collectionPause
	roomAfterCollection int64
}

// The values of Limiter.level.
const (
	ample = iota
	short
	exhausted
)

// Configure sets the limit. If enforced is false, limit is just the size of the machine.
func (l *Limiter) Configure(limit int64, enforced bool) {
	l.limit.Store(limit)
	l.enforced.Store(enforced)
	l.Refresh()
}

// Limit returns the limit, or 0 if none is enforced.
func (l *Limiter) Limit() int64 {
	if !l.enforced.Load() {
		return 0
	}
	return l.limit.Load()
}

// Size returns the limit, or the size of the machine if none is enforced.
func (l *Limiter) Size() int64 { return l.limit.Load() }

// Reserve returns the unit of the picture above.
func (l *Limiter) Reserve() int64 { return reserveOf(l.Size()) }

// negligible returns the size below which a buffer or a queue is not to blame for a shortage.
func (l *Limiter) negligible() int64 { return negligibleOf(l.Size()) }

// capacity returns the most data that the limit allows, or 0 if no limit is enforced.
func (l *Limiter) capacity() int64 { return capacityOf(l.Limit(), 0) }

// DataLimit returns the setting maxMemory, or the capacity if that is less. It is 0 if there is neither.
func (l *Limiter) DataLimit(maxMemory uint64) int64 {
	limit, capacity := int64(min(maxMemory, Unlimited)), l.capacity()
	if limit == 0 || capacity == 0 {
		return max(limit, capacity)
	}
	return min(limit, capacity)
}

// Room returns the memory that was left at the last measurement. It is negative while memory is exhausted. Without an
// enforced limit it is half of what the process leaves of the machine, since other processes need memory too.
func (l *Limiter) Room() int64 {
	if l.Measure == nil {
		return Unlimited
	}
	return l.room.Load()
}

// Short reports whether less than one reserve of room was left at the last measurement.
func (l *Limiter) Short() bool { return l.level.Load() >= short }

// Exhausted reports whether no room was left at the last measurement.
func (l *Limiter) Exhausted() bool { return l.level.Load() == exhausted }

// A measurement costs a system call. Poll repeats it as soon as memory could have become short, if the process grew by
// fastestGrowth bytes per nanosecond, but at most once per minInterval.
const fastestGrowth, minInterval = 8, 500 * time.Microsecond

// Poll measures again if that is due. Code that allocates without asking calls Poll after each small step of work.
func (l *Limiter) Poll() {
	if l.enforced.Load() && clock.Real.Mono() >= l.due.Load() {
		l.Refresh()
	}
}

// Refresh measures now, and returns the room.
func (l *Limiter) Refresh() int64 {
	if l.Measure == nil {
		return l.Room()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	limit, reserve := l.limit.Load(), l.Reserve()
	free := limit - l.Measure()
	room, level := free-reserve, int32(ample)
	switch {
	case !l.enforced.Load():
		room = max(free/2, limit/32) // with swap, a process can be larger than its machine
	case room < 0:
		level = exhausted
	case room < reserve:
		level = short
	}
	l.room.Store(room)
	l.due.Store(clock.Real.Mono().Add(max(time.Duration((room-reserve)/fastestGrowth), minInterval)))
	urgent := room < l.alarm
	if next := min(room-l.negligible(), 0); urgent || next > l.alarm {
		l.alarm = next
	}
	before := l.level.Swap(level)
	if (urgent || level > before) && l.Tightened != nil {
		l.Tightened(urgent)
	}
	return room
}

// reclaim measures the room. If that is less than wanted, it first has unused memory released, which may take as long
// as a garbage collection. But it does not repeat a recent collection unless memory has been allocated since, or every
// refused request would cost one.
func (l *Limiter) reclaim(wanted int64) int64 {
	if room := l.Refresh(); room >= wanted || l.Release == nil {
		return room
	}
	l.releasing.Lock()
	defer l.releasing.Unlock()
	room := l.Refresh()
	if room >= wanted { // another goroutine has released enough meanwhile
		return room
	}
	collect := clock.Real.Mono() >= l.pausedUntil || l.roomAfterCollection-room >= l.negligible()
	l.Release(wanted-room, collect)
	room = l.Refresh()
	if collect {
		l.pausedUntil, l.roomAfterCollection = clock.Real.Mono().Add(collectionPause), room
	}
	return room
}

// collectionPause is how long a collection counts as recent.
const collectionPause = 100 * time.Millisecond

// Available is like reclaim, but returns how much of the room one allocation may take. That leaves a negligible amount,
// or else the allocation would exhaust the memory, and its client would be dropped before it could read its reply.
func (l *Limiter) Available(wanted int64) int64 {
	return l.reclaim(wanted+l.negligible()) - l.negligible()
}
