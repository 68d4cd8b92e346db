package variants

const (
	shardlock = "internal/storage/keyspace/locking/"
	simulated = ` "sigrun/test/sim/locks"`
)

// Locks compiles package locking against the mutexes and atomics of its simulation, and plants the bugs that
// locks.Bug switches on.
var Locks = []Edit{
	{"internal/ds/cowlist/cowlist.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "gate.go", `"sync/atomic"`, "atomic" + simulated},
	{shardlock + "gate.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "aside.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "locks.go", `"sigrun/internal/sys/thread"`, "thread" + simulated},
	{shardlock + "gate.go", "stall.Await()", "thread.Await(stall.Fired)"},

	{shardlock + "aside.go", "g.pass.Lock()", `g.pass.Lock(); if thread.Bug == "unlisted pass" { return }`},
	{shardlock + "gate.go", "gs.isNotTaken)", `gs.isNotTaken) || thread.Bug == "late pass is missed"`},
	{shardlock + "aside.go", "how != Idle", `how != Idle && thread.Bug != "no fence"`},
	{shardlock + "aside.go", "g.gates.excluded", `g.gates.excluded || thread.Bug == "waits with its gate"`},
	{shardlock + "locks.go", "!gs.Lending()", `!gs.Lending() || thread.Bug == "observes kept gates"`},
}
