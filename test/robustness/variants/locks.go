package variants

const (
	shardlock = "internal/storage/keyspace/locking/"
	simulated = ` "sigrun/test/sim/locks"`
)

// Locks compiles package locking against the mutexes and atomics of its simulation, and plants the bugs that
// locks.Bug switches on.
var Locks = []Edit{
	{"internal/ds/cowlist/cowlist.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "workerlock.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "workerlock.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "detach.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "locks.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "workerlock.go", "stall.Await()", "thread.Await(stall.Fired)"},

	{shardlock + "detach.go", "g.detachedLock.Lock()",
		`g.detachedLock.Lock(); if thread.Bug == "unlisted pass" { return }`},
	{shardlock + "workerlock.go", "mgr.isNotTaken)", `mgr.isNotTaken) || thread.Bug == "late pass is missed"`},
	{shardlock + "detach.go", "how != Idle", `how != Idle && thread.Bug != "no fence"`},
	{shardlock + "detach.go", "g.manager.excluded", `g.manager.excluded || thread.Bug == "waits with its gate"`},
	{shardlock + "locks.go", "!mgr.AreLoopsResumed()", `!mgr.Lending() || thread.Bug == "observes kept gates"`},
}
