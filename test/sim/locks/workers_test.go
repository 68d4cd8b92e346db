package locks_test

import (
	"fmt"
	"slices"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/event"
	"sigrun/internal/storage/keyspace/locking"
	"sigrun/test/sim"
	"sigrun/test/sim/locks"
)

const (
	partitions = 4
	loops      = 2
	background = 2
	requests   = 5 // requests per worker
)

// server is the locks under test, and the oracle: who uses each thing that they protect.
type server struct {
	*sim.World
	manager         locking.Manager
	loopWorkerLocks []*locking.WorkerLock
	loopsResumed    bool       // what exec's admission knows
	sections        clock.Mono // how many have begun

	partitionUsers  [partitions]*worker
	workerLockUsers [loops + background]*worker
	global          *worker // the unfinished global transaction
	globals         int     // how many have begun
}

type worker struct {
	*server
	locking.Locks
	name       string
	workerLock *locking.WorkerLock
	index      int // the worker lock's number; event loops come first
}

// play gives each loop two workers, which compete for its worker lock. That includes every order that a hand-over
// allows.
func play(w *sim.World) {
	s := &server{World: w}
	s.manager.Init(partitions, 0)
	s.manager.LoopsResumed = func(on bool) { s.loopsResumed = on }
	for range loops {
		s.loopWorkerLocks = append(s.loopWorkerLocks, s.manager.NewLoopLock())
	}
	locks.Run(w, func() {
		manager := slices.Clone(s.loopWorkerLocks)
		for range background {
			manager = append(manager, s.manager.NewWorkerLock())
		}
		for i, workerLock := range manager {
			s.start(fmt.Sprint("worker", i), i, workerLock, (*worker).serve)
			if i < loops {
				s.start(fmt.Sprint("spare", i), i, workerLock.Sibling(), (*worker).serve)
			}
			s.start(fmt.Sprint("visitor", i), i, workerLock.Sibling(), (*worker).visit)
		}
	})
}

func (s *server) newWorker(name string, index int, workerLock *locking.WorkerLock) *worker {
	return &worker{server: s, Locks: workerLock.NewLocks(), name: name, workerLock: workerLock, index: index}
}

func (s *server) start(name string, index int, workerLock *locking.WorkerLock, run func(*worker)) (ended func() bool) {
	w := s.newWorker(name, index, workerLock)
	return locks.Go(name, func() { run(w) })
}

func (w *worker) onLoop() bool { return w.index >= 0 && w.index < loops }

// A request runs under the worker lock. If it returns a stall, it starts again when that has ended.
type request struct {
	name string
	run  func() event.Event
}

func (w *worker) serve() {
	kinds := []request{{"command", w.command}, {"command", w.command}, {"global", w.lockAll}, {"info", w.info}}
	if w.onLoop() {
		kinds = append(kinds, request{"long read", w.longRead})
	} else {
		kinds = append(kinds, request{"group", w.group})
	}
	for range requests {
		r := sim.Pick(w.World, kinds...)
		for again := true; again; {
			w.workerLock.Lock()
			w.Logf("%s: %s", w.name, r.name)
			stall := r.run()
			w.useWorkerLock()
			w.workerLock.Unlock()
			locks.Await(stall.Fired)
			again = stall.Exists()
		}
	}
}

func (w *worker) visit() {
	if w.workerLock.LockUnlessWithheld() {
		w.useWorkerLock()
		w.workerLock.Unlock()
	}
}

func (w *worker) someKeys() (keys []locking.Key) {
	for range 1 + w.Intn(3) {
		keys = append(keys, locking.Key{Hash: uint64(w.Intn(partitions))})
	}
	return keys
}

// command locks some partitions. Under a lent worker lock it stands for UNWATCH and the like, which are never slow.
func (w *worker) command() event.Event {
	mayWait := !w.loopsResumed || locks.Bug == "waits under lent gate"
	return w.lockSome(mayWait && (w.loopsResumed || w.OneIn(2)))
}

func (w *worker) lockSome(patient bool) (stall event.Event) {
	keys := w.someKeys()
	if patient {
		w.Lock(keys)
	} else {
		stall = w.LockUnlessStalled(keys)
	}
	if !stall.Exists() && w.OneIn(4) {
		more := w.someKeys()
		keys, stall = append(keys, more...), w.Relock(w.Release, more, patient)
	}
	if stall.Exists() {
		return stall
	}
	w.usePartitions(keys, w.onLoop() && w.loopsResumed, func() {
		if !w.loopsResumed {
			w.section(w.takeLong)
		}
		w.useWorkerLock()
	})
	w.Release()
	return stall
}

// section runs f beside a monitor, whose preemption may also come too late.
func (w *worker) section(f func()) {
	w.sections++
	since := w.sections
	w.AllowPreemption(since)
	preempted := locks.Go("monitor", func() { w.workerLock.Preempt(since) })
	if w.OneIn(3) {
		locks.Await(preempted)
	}
	f()
	w.Reattach()
}

// takeLong may make a worker that is detached last until INFO has answered. So it is a deadlock if INFO waits for it.
func (w *worker) takeLong() {
	if !w.Detached() || !w.OneIn(3) {
		return
	}
	w.Logf("%s: is aside until INFO answers", w.name)
	i := w.Intn(loops)
	locks.Await(w.start("info", i, w.loopWorkerLocks[i].Sibling(), func(client *worker) {
		client.workerLock.Lock()
		client.info()
		client.workerLock.Unlock()
	}))
}

func (w *worker) info() event.Event {
	w.Observe()
	w.use("gate", w.workerLockUsers[:], locks.Yield)
	if w.All() {
		w.use("shard", w.partitionUsers[:], w.expectNoGlobal)
	}
	w.Release()
	return event.Event{}
}

func (w *worker) lockAll() event.Event {
	if !w.onLoop() {
		w.LockAll()
	} else if stall := w.LockAllUnlessStalled(); stall.Exists() {
		return stall
	}
	w.useAll()
	w.Release()
	return event.Event{}
}

func (w *worker) useAll() {
	w.expectNoGlobal()
	w.global = w
	w.globals++
	for range w.Intn(8) {
		if w.OneIn(3) {
			w.Detach(locking.Idle)
			w.takeLong()
			w.Reattach()
		} else {
			w.use("shard", w.partitionUsers[:], func() { w.section(w.takeLong) })
		}
		w.use("gate", w.workerLockUsers[:], locks.Yield)
	}
	if w.OneIn(4) {
		w.start("walker", -1, w.NewWorkerLock(), (*worker).walk)
	}
	w.global = nil
}

// walk is the walker of a snapshot, whose worker lock comes and goes.
func (w *worker) walk() {
	w.workerLock.Lock()
	w.slice()
	w.workerLock.Unlock()
	w.manager.DropWorkerLock(w.workerLock)
}

func (w *worker) slice() {
	keys, before := w.someKeys(), w.globals
	w.Lock(keys)
	if w.globals != before {
		w.Failf(locks.Exclusion, "%s has missed a global transaction", w.name)
	}
	w.usePartitions(keys, false, locks.Yield)
	w.Release()
}

// longRead begins in a section, and goes on in slices.
func (w *worker) longRead() event.Event {
	if w.loopsResumed {
		return w.manager.GlobalStall()
	}
	w.section(w.slice)
	w.Detach(locking.InSlices)
	for range 2 {
		w.BetweenSlices(func(bool) { w.takeLong() })
		w.slice()
	}
	w.Reattach()
	return event.Event{}
}

// group is a replica's group of writes. The lead detaches, and each member locks partitions under a worker lock of its
// own. The members unlock while the lead has its worker lock again.
func (w *worker) group() event.Event {
	members := make([]*worker, 2)
	for i := range members {
		var workerLock *locking.WorkerLock
		w.WithoutWorkerLock(func() { workerLock = w.manager.NewWorkerLock() })
		members[i] = w.newWorker(fmt.Sprint("member", i), -1, workerLock)
	}
	before := w.globals
	w.Detach(locking.Working)
	var ends []func() bool
	for _, m := range members {
		keys := w.someKeys()
		m.workerLock.Lock()
		if m.LockUnlessStalled(keys).Exists() {
			keys = nil
		}
		m.Detach(locking.Working)
		ends = append(ends, locks.Go(m.name, func() {
			m.Reattach()
			m.usePartitions(keys, false, func() { m.section(m.takeLong) })
			m.Detach(locking.Working)
		}))
	}
	for _, ended := range ends {
		locks.Await(ended)
	}
	w.Reattach()
	for _, m := range members {
		m.Reattach()
		m.Release()
		m.workerLock.Unlock()
	}
	if w.globals != before {
		w.Failf(locks.Exclusion, "a global transaction has seen a part of the group of %s", w.name)
	}
	for _, m := range members {
		w.WithoutWorkerLock(func() { w.manager.DropWorkerLock(m.workerLock) })
	}
	return event.Event{}
}

// use makes w the user of some things while f runs.
func (w *worker) use(what string, users []*worker, f func()) {
	for i, other := range users {
		if other != nil && other != w {
			w.Failf(locks.Exclusion, "%s and %s use the same %s", w.name, other.name, what)
		}
		users[i] = w
	}
	f()
	clear(users)
}

func (w *worker) useWorkerLock() { w.use("gate", w.workerLockUsers[w.index:][:1], locks.Yield) }

// usePartitions is use for the partitions of keys. Only a worker that needs no data may come during a global
// transaction.
func (w *worker) usePartitions(keys []locking.Key, noData bool, f func()) {
	if len(keys) > 0 {
		w.use("shard", w.partitionUsers[keys[0].Hash:][:1], func() { w.usePartitions(keys[1:], noData, f) })
		return
	}
	f()
	if !noData {
		w.expectNoGlobal()
	}
}

func (w *worker) expectNoGlobal() {
	if w.global != nil {
		w.Failf(locks.Exclusion, "%s uses data during the global transaction of %s", w.name, w.global.name)
	}
}
