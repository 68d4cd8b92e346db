package memory

import (
	"cmp"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/event"
)

// DataLimit is the limit on a server's data, or on a share of it. The zero value is no limit. It is safe for concurrent
// use.
type DataLimit struct {
	bytes  atomic.Int64 // the lowest of configured, frozenAt and what piece leaves
	lowest atomic.Int64 // see Usage.Lowest
	piece  atomic.Int64 // see Usage.Piece

	configured atomic.Int64
	elsewhere  atomic.Int64 // see Usage.Elsewhere

	mu       sync.Mutex
	frozenAt int64
	process  int64 // Limiter.Limit
}

// Bytes returns the limit, or 0 for none.
func (d *DataLimit) Bytes() int64 { return d.bytes.Load() }

// Configure sets the limit to l.DataLimit of the setting maxMemory, and reports whether that has changed.
func (d *DataLimit) Configure(l *Limiter, maxMemory uint64) (changed bool) {
	limit := l.DataLimit(maxMemory)
	defer d.Forget()
	return d.ConfigureShare(l, limit, limit)
}

// ConfigureShare is Configure for limit bytes out of whole, which may be 0 for any amount.
func (d *DataLimit) ConfigureShare(l *Limiter, limit, whole int64) (changed bool) {
	d.update(func() {
		changed, d.process = d.configured.Swap(limit) != limit, l.Limit()
		d.elsewhere.Store(max(whole-limit, 0))
		if changed {
			d.lowest.Store(Unlimited)
		}
	})
	return changed
}

// Configured returns the limit without what Freeze and SetPiece take away.
func (d *DataLimit) Configured() int64 { return d.configured.Load() }

// Forget takes the present size of the data as its least; see Usage.Lowest. Call it when the data has been replaced.
func (d *DataLimit) Forget() { d.lowest.Store(Unlimited) }

// Freeze lowers the limit to a little above size, so that an overwrite evicts nothing. With 0, it lifts that again.
func (d *DataLimit) Freeze(size int64) {
	d.update(func() {
		d.frozenAt = size + min(size, FreeBytes)
		d.lowest.Store(Unlimited)
	})
}

// Admit raises a frozen limit to size. A freeze only stops growth, and must not evict what a load has brought since.
func (d *DataLimit) Admit(size int64) {
	d.update(func() {
		if d.frozenAt > 0 {
			d.frozenAt = max(d.frozenAt, size+FreeBytes)
		}
	})
}

// SetPiece makes the limit leave room for the copies of a piece of that size.
func (d *DataLimit) SetPiece(size int64) { d.update(func() { d.piece.Store(size) }) }

func (d *DataLimit) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
	limit := min(d.configured.Load(), cmp.Or(d.frozenAt, Unlimited))
	if d.process > 0 {
		limit = min(limit, max(capacityOf(d.process, d.piece.Load())-d.elsewhere.Load(), limit/bestRatio))
	}
	d.bytes.Store(limit)
}

// Usage begins a snapshot of data of that size in the process of l.
func (d *DataLimit) Usage(l *Limiter, used int64) Usage {
	lowest := d.lowest.Load()
	if used < lowest {
		d.lowest.Store(used)
	}
	return Usage{
		Machine: l.Size(), Enforced: l.enforced.Load(), Room: l.Room(),
		MaxMemory: d.Bytes(), Elsewhere: d.elsewhere.Load(),
		Used: used, Lowest: min(lowest, used), Piece: d.piece.Load(),
	}
}

// Means is how a server carries out steps. W says on whose thread and with which locks.
type Means[W any] interface {
	// Usage measures the server.
	Usage(w W) Usage
	// Free takes a step that frees memory. It aims at goal bytes of data, and takes a time that suits the caller.
	// hurry says that the margin is running out.
	Free(w W, step Step, c Caller, goal int64, hurry bool) Result
	// Progress has the background go on with a step until the data is down to goal. The event fires when that has
	// freed memory, or has found that it cannot.
	Progress(w W, step Step, goal int64) event.Event
	// Await blocks until e fires.
	Await(w W, e event.Event)
}

// Verdict is the answer to a request for room.
type Verdict struct {
	Step    Step // Run, Wait or Refuse
	Awaited Step
	Until   event.Event // ends a Wait
	Over    bool        // the data has not reached the goal
	Full    bool        // a replay has found the server Full
	Behind  bool        // a step has only run out of time, so the housekeeper should go on
}

// MakeRoom takes the steps that the policy chooses, until it has a verdict. That is always Run for a replay.
func MakeRoom[W any, M Means[W]](m M, w W, caller Caller, need int64) Verdict {
	a := Attempt{Caller: caller, Need: need}
	u := m.Usage(w)
	for {
		step, awaited := u.Next(&a)
		switch {
		case step < Run:
			a.Results[step] = m.Free(w, step, caller, u.aim(step, &a), u.overFloor() > u.Headroom())
			if result := a.Results[step]; result == Working || step == Evict && (result != Done || u.DiskBatch > 0) {
				u = m.Usage(w)
			}
			continue
		case step != Wait:
			over := a.Results[Evict] != Done && u.Used > u.Goal(&a)
			full := caller.Replays() && u.Full()
			return Verdict{Step: step, Over: over, Full: full, Behind: a.Results[Evict] == Working}
		}
		until := m.Progress(w, awaited, u.target(&a))
		// What has happened before the event existed would wake nobody.
		u = m.Usage(w)
		switch again, same := u.Next(&a); {
		case again != Wait || same != awaited:
		case !caller.Replays():
			return Verdict{Step: Wait, Awaited: awaited, Until: until, Over: true}
		default:
			m.Await(w, until)
			a.Results, u = [Run]Result{}, m.Usage(w)
		}
	}
}

// target is the Goal, plus what the tier takes in the background. A replay has waited for the tier already.
func (u *Usage) target(a *Attempt) int64 {
	if a.Caller.Replays() {
		return u.Goal(a)
	}
	return u.Goal(a) + u.Disk
}

// aim returns the size that a step should take the data down to. Evicting a cold key changes what the tier can take, so
// Evict has to follow that itself.
func (u *Usage) aim(step Step, a *Attempt) int64 {
	if step == Compress {
		return u.target(a) + u.floor() - u.MaxMemory
	}
	return u.Goal(a)
}
