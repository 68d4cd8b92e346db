package prefixes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/thread"
)

const (
	// MaxWalks is how many walks a Walker has, complete ones included.
	MaxWalks = 8
	// MaxWalksPerUser limits the running walks of one ACL user, so that other users can still start theirs.
	MaxWalksPerUser = 4
	// A walk that no client asks for is dropped after this long: soon while it costs CPU, later once it is complete.
	keepRunning  = 3 * time.Second
	keepComplete = time.Minute
	// AskEvery is how often a waiting client should ask for the result, so that its walk is kept.
	AskEvery = keepRunning / 3
)

// Walker runs the walks of a server on one goroutine, which gives way to the event loops. So they take at most one
// core, in equal shares. That goroutine exists only while a walk can make progress.
//
// Set the exported fields before the first use. A Walker is safe for concurrent use.
type Walker struct {
	Keyspace *keyspace.Keyspace
	SizeOf   func(value.Object) int // includes the length of a cold value
	// Loading reports whether the data is being replaced, which ends all walks. It is called with a worker lock held.
	Loading func() bool
	// Published fires when a walk has a new result or has ended.
	Published event.Signal

	mu      sync.Mutex
	walks   []*Walk
	running bool
	closed  bool
	stopped sync.WaitGroup
}

// Join returns the walk for a query that is under way, or one that ended less than maxAge ago, or else a new one.
// It counts only the keys that match one of the readable patterns. Join returns nil if too many others are under way.
func (k *Walker) Join(q Query, user string, readable []string, maxAge time.Duration) *Walk {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := clock.Real.Mono()
	if i := slices.IndexFunc(k.walks, func(w *Walk) bool { return w.Answers(q, readable) }); i >= 0 {
		if r := k.walks[i].Result(); !r.Complete || now.Sub(r.Taken) < maxAge {
			return k.walks[i]
		}
		k.walks = slices.Delete(k.walks, i, i+1)
	}
	if k.closed || k.underWay(user) >= MaxWalksPerUser || !k.makeRoom() {
		return nil
	}
	w := &Walk{query: q, user: user, readable: readable, scan: &scan{
		Query: q, readable: readable, sizeOf: k.SizeOf, tree: NewTree(q.Separator), due: now.Add(firstResult),
	}}
	w.result.Store(&Result{Taken: now})
	w.asked.Store(now)
	if least := k.leastServed(); least != nil { // so that new walks cannot starve old ones
		w.served = least.served
	}
	k.walks = append(k.walks, w)
	k.start()
	return w
}

// start makes sure that the goroutine runs. REQUIRES: k.mu.
func (k *Walker) start() {
	if !k.running && !k.closed {
		k.running = true
		k.stopped.Go(k.run)
	}
}

// suspend passes over w until the slow command that holds its next partition has ended.
func (k *Walker) suspend(w *Walk, stall event.Event) {
	k.mu.Lock()
	w.stall = stall
	k.mu.Unlock()
	stall.Subscribe(func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.start()
	})
}

func (k *Walker) underWay(user string) (walks int) {
	for _, w := range k.walks {
		if w.user == user && !w.Ended() {
			walks++
		}
	}
	return walks
}

// makeRoom reports whether another walk can be added. At MaxWalks, it evicts the least recently requested complete one.
func (k *Walker) makeRoom() bool {
	if len(k.walks) < MaxWalks {
		return true
	}
	slices.SortFunc(k.walks, func(a, b *Walk) int { return cmp.Compare(a.asked.Load(), b.asked.Load()) })
	i := slices.IndexFunc(k.walks, (*Walk).Ended)
	if i >= 0 {
		k.walks = slices.Delete(k.walks, i, i+1)
	}
	return i >= 0
}

// Expire drops the walks that no client has asked for lately. Call it about once a second, with the time of the real
// clock.
func (k *Walker) Expire(now clock.Mono) {
	k.drop(func(w *Walk) bool {
		idle := now.Sub(w.asked.Load())
		return idle > keepComplete || idle > keepRunning && !w.Ended()
	})
}

func (k *Walker) drop(unwanted func(*Walk) bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.walks = slices.DeleteFunc(k.walks, func(w *Walk) bool {
		if !unwanted(w) {
			return false
		}
		w.ended.Store(true)
		return true
	})
}

// Close waits until the Walker no longer uses the keyspace. The caller holds no worker lock.
func (k *Walker) Close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	k.stopped.Wait()
}

func (k *Walker) run() {
	workerLock := k.Keyspace.NewWorkerLock()
	defer k.Keyspace.DropWorkerLock(workerLock)
	t := k.Keyspace.NewTxn(workerLock, nil)
	var pacer thread.Pacer
	pacer.Run(func() bool {
		w := k.next()
		if w != nil {
			k.step(w, workerLock, t)
		}
		return w != nil
	})
}

// charge adds elapsed to the runtime of w. Walks are scheduled by time instead of by steps, because a costly pattern
// makes a step thousands of times slower.
func (k *Walker) charge(w *Walk, elapsed time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	w.served += elapsed
}

// next returns the walk whose turn it is. After nil, the goroutine must end.
func (k *Walker) next() *Walk {
	k.mu.Lock()
	defer k.mu.Unlock()
	w := k.leastServed()
	if w == nil || k.closed {
		k.running = false
		return nil
	}
	return w
}

// leastServed returns the walk under way that has had the least time and is not suspended, or nil.
func (k *Walker) leastServed() (least *Walk) {
	for _, w := range k.walks {
		if !w.Ended() && w.stall.Fired() && (least == nil || w.served < least.served) {
			least = w
		}
	}
	return least
}

func (k *Walker) step(w *Walk, workerLock *keyspace.WorkerLock, t *keyspace.Txn) {
	workerLock.Lock()
	began := clock.Real.Mono() // after locking, so that the walk is not charged for the wait
	defer func() { k.charge(w, clock.Real.Mono().Sub(began)) }()
	if k.Loading() {
		workerLock.Unlock()
		k.drop(func(*Walk) bool { return true })
		k.Published.Fire()
		return
	}
	t.SetNow(k.Keyspace.Time.Read().Milli())
	stall := w.scan.copyKeys(t)
	workerLock.Unlock()

	if w.query.Generation.Ended() {
		k.drop(func(other *Walk) bool { return other == w })
		k.Published.Fire()
		return
	}
	if stall.Exists() {
		w.scan.due = 0 // clients that time out meanwhile get all that has been counted
		k.suspend(w, stall)
	}
	r := w.scan.count()
	if r == nil {
		return
	}
	w.result.Store(r)
	if r.Complete {
		w.scan = nil
		w.ended.Store(true)
	}
	k.Published.Fire()
}
