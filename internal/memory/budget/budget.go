// Package budget limits the memory and the work of one command.
//
// A short request to a module can ask for a lot: a path with a billion matches, a filter of
// many gigabytes, a reply with a bucket for each millisecond of a year. So code that allocates
// or loops out of proportion to its request charges a Budget, and stops when that is spent.
//
//   - Memory comes from a Pool that all commands share, because they run at the same time.
//     Take is for temporary memory on the Go heap, Keep for data that outlives the command.
//     Both come before the allocation. Small amounts are always granted, at no cost.
//   - Work is counted in steps of roughly ten nanoseconds, so that a command has the same
//     outcome on a busy machine as on an idle one. A pass over stored data is in proportion
//     however long it takes, and Allow adds its steps. A search has a deadline instead.
//
// The first refusal is final: all later charges fail too, and Err says why. Deep code can
// therefore just return early, and the handler asks Err once. A write charges everything
// before its first change, so that a refusal leaves nothing half done.
//
// The zero Budget and a nil *Budget grant everything. Commands from a primary or an AOF get
// such a budget, because a server has accepted them before.
package budget

import (
	"cmp"
	"errors"
	"math"
	"math/bits"

	"sigrun/internal/memory"
	"sigrun/internal/sys/offheap"
)

// Why a budget is spent. The texts are the replies to the client.
var (
	ErrMemory   = errors.New("OOM command not allowed when it needs more memory than the server can spare.")
	ErrWork     = errors.New("ERR command needs more steps than 'command-work-limit' allows")
	ErrDeadline = errors.New("Timeout limit was reached")
)

const (
	// FreeBytes is memory.FreeBytes, for the handlers that know only this package.
	FreeBytes = memory.FreeBytes
	// pollSteps is the number of steps between two deadline checks.
	pollSteps = 1024
	// huge is more bytes or steps than any budget has. Sums of a few such amounts do not overflow.
	huge = memory.Unlimited
)

// Budget is what one command may still use. It is not safe for concurrent use.
type Budget struct {
	pool *Pool // nil if memory has no limit
	part *Part // see StoreIn; may be nil
	used int64 // resident bytes that were charged
	held int64 // bytes reserved in the pool
	need int64 // see Need

	batch *Tally // data added by the transaction or script; nil for a single command

	standing Standing
	crowded  bool // memory was refused only because other commands held it
	overPart bool // see OverPart

	steps    int64 // steps charged so far
	stepsDue int64 // step count at which Work next checks the limit or the deadline
	maxSteps int64 // 0 for no limit
	expired  func() bool
	poll     int64 // see SetPollSteps
	locks    Locks // see SetLocks

	err error
}

// Steps returns a budget that limits only work, to n steps.
func Steps(n int64) *Budget { return &Budget{maxSteps: n} }

// Tally adds up the small amounts that the commands of one transaction or script get without
// asking the pool. Nothing else would stop them, for maxmemory is not checked in between.
type Tally struct{ bytes int64 }

// Add counts n more bytes.
func (t *Tally) Add(n int) { t.bytes = min(t.bytes+clamp(n), huge) }

// Due reports whether the amounts are so large together that the pool has to be asked.
func (t *Tally) Due() bool { return t.bytes > FreeBytes }

// Reset starts again from zero. t may be nil.
func (t *Tally) Reset() {
	if t != nil {
		t.bytes = 0
	}
}

// CountDataIn marks the command as part of a transaction or script, whose new data is summed in t.
func (b *Budget) CountDataIn(t *Tally) { b.batch = t }

// Deny spends the budget for lack of memory, unless it is spent already.
func (b *Budget) Deny() {
	if b.err == nil {
		b.refuse(ErrMemory)
	}
}

// Close returns the budget's memory to the pool, and leaves the zero Budget.
func (b *Budget) Close() {
	if b.held > 0 {
		b.release()
	}
	*b = Budget{}
}

// Closed reports whether b is the zero Budget, which holds nothing.
func (b *Budget) Closed() bool { return b.pool == nil }

// Err returns nil, or the reason for the first refusal.
func (b *Budget) Err() error {
	if b == nil {
		return nil
	}
	return b.err
}

// Spent reports whether a charge was refused.
func (b *Budget) Spent() bool { return b != nil && b.err != nil }

// Need is how many bytes the command would have had in all, if the refused charge was one for
// stored data. Otherwise it is 0.
func (b *Budget) Need() int64 { return b.need }

func (b *Budget) refuse(why error) bool {
	b.err, b.stepsDue = why, 0
	return false
}

// Take charges n bytes of temporary memory on the Go heap, and reports whether the command may
// allocate them.
func (b *Budget) Take(n int) bool { return b.charge(memory.GarbageFactor*clamp(n), false) }

// TakeMapped charges n bytes of temporary memory outside the Go heap, and reports whether the command may allocate
// them. Unlike Take, it adds nothing for garbage.
func (b *Budget) TakeMapped(n int) bool { return b.charge(clamp(n), false) }

// Require raises the reservation of a core command to total bytes. Such a command has to run wherever Valkey's would,
// so Require reports false only if the command ShouldWait, or if the bytes would break the container's limit.
func (b *Budget) Require(total int) bool {
	missing := clamp(total) - b.held
	if b.pool == nil || missing <= 0 || b.reserve(missing, huge) {
		return true
	}
	if b.ShouldWait() {
		return false
	}
	b.Hold(total) // before the check, so that two commands cannot both pass it
	return b.pool.Fits(int(missing), b)
}

// Hold raises the reservation to total bytes, whether they fit or not.
func (b *Budget) Hold(total int) {
	if missing := clamp(total) - b.held; b.pool != nil && missing > 0 {
		b.pool.held.Add(missing)
		b.hold(missing)
	}
}

// Release takes back n bytes that Take has charged and that are garbage now.
func (b *Budget) Release(n int) {
	if b != nil && b.pool != nil {
		b.used = max(b.used-memory.GarbageFactor*clamp(n), 0)
	}
}

// Keep charges n bytes by which the stored data will grow, and reports whether it may.
func (b *Budget) Keep(n int) bool { return b.charge(clamp(n), true) }

// KeepPiece reports whether something that is saved whole may grow to size bytes. It charges nothing. Ask it before
// Keep, which may have a cache evict keys.
func (b *Budget) KeepPiece(size int64) bool {
	return b == nil || b.pool == nil || b.pool.Limiter.HoldsPiece(size) || b.refuse(ErrMemory)
}

func (b *Budget) charge(n int64, lasting bool) bool {
	if b == nil {
		return true
	}
	if b.err != nil || b.pool == nil {
		return b.err == nil
	}
	free := int64(FreeBytes)
	tallied := lasting && n > 0 && b.batch != nil
	if lasting && n > memory.FreeDataBytes || tallied && b.batch.Due() {
		free = 0
	}
	if missing := b.used + n - b.held - free; missing > 0 {
		missing = max(missing, FreeBytes)
		switch {
		case lasting && !b.reserveData(missing):
			b.need = b.used + n
			return b.refuse(ErrMemory)
		case !lasting && !b.reserve(missing, huge):
			return b.refuse(ErrMemory)
		}
		if tallied {
			b.batch.Reset()
		}
	} else if tallied {
		b.batch.Add(int(n))
	}
	b.used += n
	return true
}

// Work charges n steps, and reports whether the command may do them.
func (b *Budget) Work(n int) bool {
	if b == nil {
		return true
	}
	b.steps += clamp(n)
	return b.steps < b.stepsDue || b.Check()
}

// Check reports whether the command may go on. It looks at the deadline at once, so it suits
// a large piece of work whose steps nobody has counted.
func (b *Budget) Check() bool {
	if b == nil {
		return true
	}
	b.steps = min(b.steps, huge)
	switch {
	case b.err != nil:
		return false
	case b.expired != nil && b.expired():
		return b.refuse(ErrDeadline)
	case b.expired != nil:
		b.stepsDue = b.nextPoll()
	case b.maxSteps == 0:
		b.stepsDue = huge
	case b.steps > b.maxSteps || b.steps == huge:
		return b.refuse(ErrWork)
	default:
		b.stepsDue = b.maxSteps
	}
	return true
}

// StepsLeft is how many steps Work will still grant, for code that counts its steps itself and charges them
// afterwards. Without a limit of steps, it is more than any command takes. Eight times that does not overflow.
func (b *Budget) StepsLeft() int64 {
	if b == nil || b.maxSteps == 0 {
		return huge
	}
	return max(b.maxSteps-b.steps, 0)
}

// Allow raises the limit by n steps, for work in proportion to stored data or to the request.
func (b *Budget) Allow(n int) {
	if b != nil && b.maxSteps > 0 {
		b.maxSteps = min(b.maxSteps+clamp(n), huge)
	}
}

// SetDeadline limits work by time instead of steps: it ends with ErrDeadline once expired returns true. It clears an
// earlier ErrDeadline, so that a search can still write what it has found.
func (b *Budget) SetDeadline(expired func() bool) {
	if errors.Is(b.err, ErrDeadline) {
		b.err = nil
	}
	b.expired = expired
	if b.err == nil {
		b.stepsDue = b.nextPoll()
	}
}

// SetPollSteps makes Work look at the deadline every n steps, or with 0 about every thousand. Call it before
// SetDeadline.
func (b *Budget) SetPollSteps(n int) { b.poll = int64(n) }

func (b *Budget) nextPoll() int64 { return b.steps + cmp.Or(b.poll, pollSteps) }

// clamp treats a negative amount as one that has overflowed.
func clamp(n int) int64 { return int64(min(uint64(n), huge)) }

// Product multiplies sizes or counts that a client has chosen. Instead of overflowing, the
// result stops at an amount that no limited budget grants.
func Product[N ~int | ~int64 | ~uint32 | ~uint64](factors ...N) int {
	product := uint64(1)
	for _, f := range factors {
		high, low := bits.Mul64(product, uint64(f))
		product = min(low, huge)
		if high != 0 {
			product = huge
		}
	}
	return int(min(product, math.MaxInt))
}

// Grow is slices.Grow for temporary memory that b has to grant. If it does not, s stays as it is.
func Grow[T any](b *Budget, s []T, n int) (_ []T, ok bool) {
	if n <= cap(s)-len(s) {
		return s, true
	}
	size, room := offheap.SizeOf[T](), max(len(s)+n, cap(s)+cap(s)/2, 16)
	if !b.Take(Product(room, size)) {
		return s, false
	}
	b.Release(cap(s) * size)
	return append(make([]T, 0, room), s...), true
}
