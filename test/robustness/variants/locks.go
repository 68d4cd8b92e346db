package variants

const (
	locking   = "internal/storage/keyspace/locking/"
	simulated = ` "sigrun/test/sim/locks"`
)

// Locks compiles package locking against the mutexes and atomics of its simulation, and plants the bugs that
// locks.Bug switches on.
var Locks = []Edit{
	{"internal/ds/cowlist/cowlist.go", `"sync/atomic"`, "atomic" + simulated},
	{"internal/ds/cowlist/cowlist.go", `"sync"`, "sync" + simulated},
	{locking + "workerlock.go", `"sync/atomic"`, "atomic" + simulated},
	{locking + "workerlock.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{locking + "detach.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{locking + "locks.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{locking + "workerlock.go", "stall.Await()", "thread.Await(stall.Fired)"},

	{locking + "detach.go", "g.detachedLock.Lock()",
		`g.detachedLock.Lock(); if thread.Bug == "unlisted detached lock" { return }`},
	{locking + "workerlock.go", "mgr.isNotTaken)", `mgr.isNotTaken) || thread.Bug == "late detached lock"`},
	{locking + "detach.go", "how != Idle", `how != Idle && thread.Bug != "no fence"`},
	{locking + "detach.go", "if g.state.Load() == detached",
		`if g.state.Load() == detached || thread.Bug == "waits attached"`},
	{locking + "locks.go", "!mgr.AreLoopsResumed()", `!mgr.AreLoopsResumed() || thread.Bug == "observes held locks"`},
}
